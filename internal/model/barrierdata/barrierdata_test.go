package barrierdata

import "testing"

func TestCountReadsWhatEncodeWrites(t *testing.T) {
	for _, d := range []Data{{Count: 3}, {Count: 12, Owner: `{"count":4,`, Protocol: "rest"}, {Owner: "a"}} {
		data, err := d.Encode()
		if err != nil || Count(data) != d.Count || Decode(data) != d {
			t.Errorf("%+v is encoded as %s, %v, and has the count %d", d, data, err, Count(data))
		}
	}
	if count := Count([]byte("192.0.2.7")); count != 0 {
		t.Errorf("the data of a ZooKeeper client has the count %d", count)
	}
}
