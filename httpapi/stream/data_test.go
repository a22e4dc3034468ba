package stream_test

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestDataOverAStream(t *testing.T) {
	t.Parallel()
	url := serveWithData(t)
	p, session := dialWithSession(t, url)
	put := wire.Frame{Kind: wire.PutValue, Name: "x", Data: []byte("\x00one"), DataVersion: -1}
	if a := p.mustOK(put); a.DataVersion != 0 || a.Mzxid == 0 || a.SinceMS == 0 || a.TimeMS == 0 {
		t.Errorf("PUT_VALUE: %+v", a)
	}
	if a := p.mustOK(wire.Frame{Kind: wire.GetValue, Name: "x"}); string(a.Data) != "\x00one" || a.DataVersion != 0 {
		t.Errorf("GET_VALUE: %+v", a)
	}
	hold := p.mustOK(wire.Frame{Kind: wire.Acquire, Session: session, Name: "l", Owner: "ann"})
	put.Lock, put.Token, put.DataVersion = "l", hold.Token, 0
	if a := p.mustOK(put); a.DataVersion != 1 {
		t.Errorf("PUT_VALUE guarded by a lock: %+v", a)
	}
	if a := p.mustFail(put, wire.CodeBadVersion); a.DataVersion != 1 {
		t.Errorf("PUT_VALUE with an old version: %+v", a)
	}
	put.Token = hold.Token - 1
	a := p.mustFail(put, wire.CodeNotHolder)
	if a.Name != "l" || a.Token != put.Token || len(a.Contenders) != 1 || a.Contenders[0].Owner != "ann" {
		t.Errorf("PUT_VALUE with an old token: %+v", a)
	}
	p.mustFail(wire.Frame{Kind: wire.GetValue, Name: "nothing"}, wire.CodeNoValue)
	p.mustFail(wire.Frame{Kind: wire.PutValue, Name: "y", DataVersion: -1, Data: make([]byte, data.DefaultMaxBytes+1)}, wire.CodeBodyTooLarge)
	p.mustFail(wire.Frame{Kind: wire.PutValue, Name: "y", DataVersion: -3}, wire.CodeBadRequest)
	for field, f := range map[string]wire.Frame{"lock": {Token: 3}, "token": {Lock: "l"}} { // by the missing field
		f.Kind, f.Name, f.DataVersion = wire.DeleteValue, "x", -1
		if a := p.mustFail(f, wire.CodeBadRequest); a.Field != field {
			t.Errorf("DELETE_VALUE without %s: field %q, %s", field, a.Field, a.Message)
		}
	}
	p.mustOK(wire.Frame{Kind: wire.DeleteValue, Name: "x", DataVersion: 1})
}

func TestGuardedWriteOfAnEarlierStreamIsRejected(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	_, url := serveConfig(t, m, func(cfg *stream.Config) { cfg.ErrorCode = errorCodeWithData })
	for name, kind := range map[string]wire.Kind{"put": wire.PutValue, "delete": wire.DeleteValue} {
		earlier, session := dialWithSession(t, url)
		token := earlier.mustOK(wire.Frame{Kind: wire.Acquire, Session: session, Name: name + "-lock"}).Token
		write := wire.Frame{Kind: wire.PutValue, Session: session, Name: name, DataVersion: -1, Lock: name + "-lock", Token: token}
		earlier.mustOK(write)
		write.Kind = kind
		membertest.MoveUnseen(t, m, lease.ID(session), 2)
		earlier.mustFail(write, wire.CodeSessionMoved) // only the leader knows of the move
		earlier.mustFail(write, wire.CodeSessionMoved)
		write.Session = 0 // the token still holds the lock
		earlier.mustOK(write)
	}
}
