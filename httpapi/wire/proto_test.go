package wire_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/bufbuild/protocompile"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// compileProto returns the definitions of stream.proto.
func compileProto(t testing.TB) protoreflect.FileDescriptor {
	t.Helper()
	c := protocompile.Compiler{Resolver: &protocompile.SourceResolver{}, SourceInfoMode: protocompile.SourceInfoStandard}
	files, err := c.Compile(context.Background(), "stream.proto")
	if err != nil {
		t.Fatal(err)
	}
	return files[0]
}

// decode returns the frames of a batch.
func decode(b []byte) (frames []wire.Frame, err error) {
	d := wire.NewDecoder(b)
	for {
		var f wire.Frame
		if err := d.Next(&f); err != nil {
			if errors.Is(err, io.EOF) {
				err = nil
			}
			return frames, err
		}
		frames = append(frames, f)
	}
}

// The official protobuf library decodes our encoding according to stream.proto, and we decode the library's.
func TestEncodingMatchesProtobuf(t *testing.T) {
	batch := compileProto(t).Messages().ByName("Batch")
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		f := randomFrame(r)
		encoded := wire.AppendFrame(nil, &f)
		m := dynamicpb.NewMessage(batch)
		if err := proto.Unmarshal(encoded, m); err != nil {
			t.Fatalf("the protobuf library cannot decode %x: %v", encoded, err)
		}
		failOnUnknownFields(t, m)
		list := m.Get(batch.Fields().ByName("frames")).List()
		if list.Len() != 1 {
			t.Fatalf("%d frames; want 1", list.Len())
		}
		if want := list.Get(0).Message(); !equalMessage(t, want, reflect.ValueOf(f)) {
			t.Fatalf("the protobuf library decoded %v; want %+v", want, f)
		}
		reencoded, err := proto.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		got, err := decode(reencoded)
		if err != nil || len(got) != 1 {
			t.Fatalf("decode: %d frames, %v", len(got), err)
		}
		if diff := cmp.Diff(f, got[0]); diff != "" {
			t.Fatalf("decoding the protobuf library's encoding (-want +got)\n%s", diff)
		}
	}
}

// A new kind or state in stream.proto fails this test until it has a constant.
func TestConstantsMatchTheProtoFile(t *testing.T) {
	file := compileProto(t)
	want := map[string]wire.Kind{
		"KIND_UNSPECIFIED": 0, "HELLO": wire.Hello, "OPEN": wire.Open, "ATTACH": wire.Attach, "CLOSE": wire.Close,
		"TOUCH": wire.Touch, "ACQUIRE": wire.Acquire, "ENQUEUE": wire.Enqueue, "AWAIT": wire.Await, "LEAVE": wire.Leave,
		"RELEASE": wire.Release, "QUEUE": wire.Queue, "FENCE": wire.Fence, "CHECK": wire.Check, "SUBSCRIBE": wire.Subscribe,
		"UNSUBSCRIBE": wire.Unsubscribe, "CANCEL": wire.Cancel,
		"DOWNGRADE": wire.Downgrade, "ACQUIRE_ALL": wire.AcquireAll, "RELEASE_ALL": wire.ReleaseAll, "OK": wire.OK, "ERROR": wire.Error, "WAITING": wire.Waiting,
		"EVENT": wire.Event, "SESSION_LOST": wire.SessionLost, "HOLD_LOST": wire.HoldLost, "DETACHED": wire.Detached, "GOING": wire.Going,
		"ACQUIRE_PERMITS": wire.AcquirePermits, "ENQUEUE_PERMITS": wire.EnqueuePermits, "RELEASE_PERMITS": wire.ReleasePermits,
		"SEMAPHORE": wire.Semaphore, "SET_LIMIT": wire.SetLimit,
		"SET_BARRIER": wire.SetBarrier, "REMOVE_BARRIER": wire.RemoveBarrier, "AWAIT_BARRIER": wire.AwaitBarrier,
		"ENTER": wire.Enter, "EXIT": wire.Exit, "BARRIER": wire.Barrier,
		"GET_VALUE": wire.GetValue, "PUT_VALUE": wire.PutValue, "DELETE_VALUE": wire.DeleteValue,
		"DEADLOCKS": wire.Deadlocks, "BLOCKERS": wire.Blockers,
		"CAMPAIGN": wire.Campaign, "CANDIDATES": wire.Candidates, "PROCLAIM": wire.Proclaim, "HANDOVER": wire.HandOver, "OBSERVE": wire.Observe,
		"LEADERSHIP": wire.Leadership, "ASKED": wire.Asked,
		"REST": wire.REST, "BODY": wire.Body, "ACK": wire.Ack, "PART": wire.Part,
	}
	got := map[string]wire.Kind{}
	values := file.Enums().ByName("Kind").Values()
	for i := range values.Len() {
		got[string(values.Get(i).Name())] = wire.Kind(values.Get(i).Number())
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("kinds (-constants +stream.proto)\n%s", diff)
	}
	states := file.Enums().ByName("State").Values()
	if states.Len() != 4 || int(states.ByName("RESTS").Number()) != int(wire.Rests) || int(states.ByName("HELD").Number()) != int(wire.Held) || int(states.ByName("WAITS").Number()) != int(wire.Waits) {
		t.Error("the constants of State do not match stream.proto")
	}
	known := file.Enums().ByName("Known").Values()
	if known.Len() != 4 || int(known.ByName("LEADS").Number()) != int(wire.HasLeader) || int(known.ByName("NOBODY_DOES").Number()) != int(wire.NoLeader) || int(known.ByName("NOT_KNOWN").Number()) != int(wire.LeaderUnknown) {
		t.Error("the constants of Known do not match stream.proto")
	}
}

// equalMessage compares a message with a struct, whose fields must have the order of stream.proto.
func equalMessage(t *testing.T, m protoreflect.Message, v reflect.Value) bool {
	t.Helper()
	fields := m.Descriptor().Fields()
	if fields.Len() != v.NumField() {
		t.Fatalf("%s has %d fields in stream.proto, and %d in Go", m.Descriptor().Name(), fields.Len(), v.NumField())
	}
	for i := range fields.Len() {
		fd, value := fields.Get(i), v.Field(i)
		protoValue := m.Get(fd)
		switch {
		case fd.IsMap():
			if protoValue.Map().Len() != value.Len() {
				return false
			}
			for _, k := range value.MapKeys() {
				if got := protoValue.Map().Get(protoreflect.ValueOf(k.String()).MapKey()); got.String() != value.MapIndex(k).String() {
					return false
				}
			}
		case fd.IsList():
			if protoValue.List().Len() != value.Len() {
				return false
			}
			for k := range value.Len() {
				if fd.Kind() == protoreflect.MessageKind {
					if !equalMessage(t, protoValue.List().Get(k).Message(), value.Index(k)) {
						return false
					}
				} else if !equalScalar(protoValue.List().Get(k), value.Index(k)) {
					return false
				}
			}
		case !equalScalar(protoValue, value):
			return false
		}
	}
	return true
}

func equalScalar(protoValue protoreflect.Value, value reflect.Value) bool {
	switch v := protoValue.Interface().(type) {
	case string:
		return v == value.String()
	case []byte:
		return bytes.Equal(v, value.Bytes())
	case bool:
		return v == value.Bool()
	case int64:
		return v == value.Int()
	case uint64:
		return v == value.Uint()
	case protoreflect.EnumNumber:
		return int64(v) == value.Int()
	}
	return false
}

// failOnUnknownFields fails the test if m has fields that are not in stream.proto.
func failOnUnknownFields(t *testing.T, m protoreflect.Message) {
	t.Helper()
	if len(m.GetUnknown()) > 0 {
		t.Fatalf("%s: fields that are not in stream.proto: %x", m.Descriptor().Name(), m.GetUnknown())
	}
	m.Range(func(fd protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if fd.IsList() && fd.Kind() == protoreflect.MessageKind {
			for i := range v.List().Len() {
				failOnUnknownFields(t, v.List().Get(i).Message())
			}
		}
		return true
	})
}

// randomFrame sets about half of a frame's fields. It uses reflection, so that it covers new fields.
func randomFrame(r *rand.Rand) (f wire.Frame) {
	fillRandom(r, reflect.ValueOf(&f).Elem())
	return f
}

func fillRandom(r *rand.Rand, v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if r.IntN(2) == 0 {
				fillRandom(r, v.Field(i))
			}
		}
	case reflect.Slice:
		n := 1 + r.IntN(3)
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			fillRandom(r, v.Index(i))
		}
	case reflect.Map:
		pairs := map[string]string{}
		for range 1 + r.IntN(3) {
			pairs[randomText(r)] = randomText(r)
		}
		v.Set(reflect.ValueOf(pairs))
	case reflect.String:
		v.SetString(randomText(r))
	case reflect.Bool:
		v.SetBool(r.IntN(2) == 0)
	case reflect.Uint8:
		v.SetUint(uint64(r.UintN(256)))
	case reflect.Int32:
		v.SetInt(int64(int32(r.Uint32())))
	case reflect.Int64:
		v.SetInt(int64(r.Uint64()) >> r.IntN(64))
	case reflect.Uint64:
		v.SetUint(r.Uint64() >> r.IntN(64))
	}
}

func randomText(r *rand.Rand) string {
	runes := make([]rune, r.IntN(100))
	for i := range runes {
		runes[i] = rune('ä' + r.IntN(500))
	}
	return string(runes)
}
