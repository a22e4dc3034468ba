package zkapi_test

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// Anyone can compute this password from the owner in a znode's Stat. test/e2e/operations tests imported sessions.
func TestOnlyImportedSessionsAcceptApachePassword(t *testing.T) {
	if got := hex.EncodeToString(zkapi.ApachePassword(72058431572475905)); got != "6230d937d0fb02e23a3325d8cd1c10eb" {
		t.Fatalf("the password is %s; want that of Apache ZooKeeper 3.8", got)
	}
	owner, err := zktest.Dial(member.ZooKeeper, 30*time.Second, jute.ConnectResponse{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer owner.Close()
	guessed := owner.Session
	copy(guessed.Password[:], zkapi.ApachePassword(guessed.SessionID))
	if c, err := zktest.Dial(member.ZooKeeper, 30*time.Second, guessed, 0); err == nil {
		_ = c.Close()
		t.Error("a session that was not imported accepts ZooKeeper's password")
	}
	if r, err := owner.Call(jute.Request{Operation: jute.Operation{Op: jute.OpCloseSession}}); err != nil || r.Code != 0 {
		t.Errorf("the owner's request: %v, %v", r.Code, err)
	}
}
