// Package barrierdata has the format of the data in the znodes of barriers and participants. Package barrier writes
// it, and the leader reads a participant's count to decide when a double barrier opens.
package barrierdata

import (
	"bytes"
	"encoding/json"
	"strconv"
	"unicode/utf8"
)

// Data is the data of a barrier or a participant. ZooKeeper clients write their own, mostly the address or the name of
// their host.
type Data struct {
	Count    int    `json:"count,omitempty"` // the number of participants that a participant waits for; see countPrefix
	Owner    string `json:"owner,omitempty"`
	Protocol string `json:"door,omitempty"` // the client's protocol; stored data have it under this old name
}

// countPrefix begins the data of a participant. Leaders of all versions look for the count there.
const countPrefix = `{"count":`

// Encode returns the data as JSON.
func (d *Data) Encode() ([]byte, error) { return json.Marshal(d) }

// Decode also accepts the data of ZooKeeper clients. Short text becomes the owner.
func Decode(data []byte) Data {
	var d Data
	if bytes.HasPrefix(data, []byte("{")) && json.Unmarshal(data, &d) == nil {
		return d
	}
	return Plain(data)
}

// Plain is Decode for data that a ZooKeeper client has written, even if it looks like Lockkeeper's.
func Plain(data []byte) Data {
	d := Data{Protocol: "zookeeper"}
	if len(data) > 0 && len(data) <= 256 && utf8.Valid(data) {
		d.Owner = string(data)
	}
	return d
}

// Count returns the count in a participant's data, without a JSON parser. It returns 0 for data without one, such as
// that of ZooKeeper clients.
func Count(data []byte) int {
	rest, ok := bytes.CutPrefix(data, []byte(countPrefix))
	end := bytes.IndexAny(rest, ",}")
	if !ok || end < 0 {
		return 0
	}
	count, _ := strconv.Atoi(string(rest[:end])) // 0 if it is no number
	return count
}

// MayBeBarrier reports, without a JSON parser, whether data begins like that of a barrier that a Lockkeeper client
// has closed.
func MayBeBarrier(data []byte) bool {
	return len(data) <= maxBarrierBytes && (bytes.HasPrefix(data, []byte(`{"owner":"`)) || bytes.HasPrefix(data, []byte(`{"door":"`)))
}

// maxBarrierBytes keeps large values from being parsed. It is far above the size of the data with the longest owner.
const maxBarrierBytes = 64 << 10

// DecodeBarrier decodes the data of a barrier that a Lockkeeper client has closed. ok is false for other data, such as
// a value that also has the field "owner".
func DecodeBarrier(data []byte) (d Data, ok bool) {
	if !MayBeBarrier(data) {
		return Data{}, false
	}
	d = Decode(data)
	encoded, err := d.Encode()
	return d, err == nil && d.Protocol != "" && bytes.Equal(encoded, data)
}
