package history

import (
	"path/filepath"
	"reflect"
	"testing"
)

func TestLoadReturnsTheSavedHistory(t *testing.T) {
	h, path := New("l", 3), filepath.Join(t.TempDir(), "history.json")
	if err := h.Save(path); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(path); err == nil {
		t.Error("Load accepts a file without calls")
	}
	h.Acquire(Claim{Owner: "a", Shared: true, Permits: 2, Value: "v"}).Granted(1<<60 + 1)
	h.Acquire(Claim{Owner: "b"}).Rejected()
	h.Acquire(Claim{Owner: "c"}).TimedOut()
	h.Proclaim("a", "w").Done()
	h.ReadHolders().Holders(Holder{Owner: "a", Token: 1, Permits: 2, Value: "w"})
	h.HandOver("a", Claim{Owner: "d"})
	if err := h.Save(path); err != nil {
		t.Fatal(err)
	}
	if loaded, err := Load(path); err != nil || !reflect.DeepEqual(loaded, h) {
		t.Errorf("Load = %+v, %v; want %+v", loaded, err, h)
	}
}
