//go:build linux

package operations

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// Each member saves snapshots while clients write. The comparisons must find no difference, no client may fail, and each
// snapshot must have the changes that were confirmed before it.
func TestBackupsWhileClientsWork(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	load := startLoad(t, c, c.Endpoints())
	for i := range 6 {
		load.waitRounds(t, 10)
		hold, err := client.Acquire(t.Context(), fmt.Sprint("kept/", i), clustertest.Acquire{TTL: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		m, file := c.Members[i%3], filepath.Join(t.TempDir(), "snapshot")
		c.MustRun(t, "snapshot", "save", file, "--endpoints", m.URL())
		var info struct {
			Revision int64
			Locks    int
		}
		if err := json.Unmarshal([]byte(c.MustRun(t, "snapshot", "verify", file, "--json")), &info); err != nil {
			t.Fatal(err)
		}
		if info.Revision < hold.Revision || info.Locks <= i {
			t.Errorf("the snapshot of %s has %+v; want at least revision %d and %d locks", m.Name, info, hold.Revision, i+1)
		}
	}
	load.waitRounds(t, 10)
	for _, m := range c.Members {
		if strings.Contains(m.Log(t), "members have different data") {
			t.Errorf("%s reports a difference", m.Name)
		}
	}
}

// Of three members, the corrupt one is outvoted and stops. Of two, it keeps asking until the request's time has run out.
func TestBackupOfACorruptMemberNamesTheCause(t *testing.T) {
	t.Parallel()
	for _, n := range []int{2, 3} {
		t.Run(fmt.Sprint(n, " members"), func(t *testing.T) {
			t.Parallel()
			const owner = "a sound owner"
			c := clustertest.Start(t, n, clustertest.Options{})
			c.MustRun(t, "acquire", "l", "--ttl", "1h", "--owner", owner)
			var result clustertest.Result
			clustertest.EventuallyEvery(t, slowPoll, clustertest.WaitTimeout, "the backup fails", func() bool {
				corruptInPlace(t, c.Members[0], owner) // the text may not be in the file yet
				result = c.Run(t, "snapshot", "save", "-", "--endpoints", c.Members[0].URL())
				return result.Code != 0
			})
			t.Log(result.Err)
			if result.Code != 5 || !strings.Contains(result.Err, "from another member") ||
				strings.Contains(result.Err, "--local") || strings.Contains(result.Err, "no quorum") {
				t.Errorf("the exit code is %d; want 5, and a message that advises another member and does not blame the quorum", result.Code)
			}
		})
	}
}

// corruptInPlace changes each occurrence of text in the database of a running member.
func corruptInPlace(t *testing.T, m *clustertest.Member, text string) {
	t.Helper()
	m.Pause(t)
	defer m.Resume(t)
	m.WaitPaused(t)
	path := filepath.Join(m.DataDir, "member", "snap", "db")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	// The member's memory map shows the new content, which has the same length.
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.Write(bytes.ReplaceAll(data, []byte(text), []byte(strings.ToUpper(text)))); err != nil {
		t.Fatal(err)
	}
}
