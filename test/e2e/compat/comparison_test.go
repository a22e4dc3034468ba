//go:build linux

package compat

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// Only both other members together, one of each version, outvote the damaged one.
func TestBackupFindsDifferentDataAmongBothVersions(t *testing.T) {
	t.Parallel()
	old, current := buildtest.Release(t).Binary, clustertest.Binary(t)
	for name, binary := range map[string]string{"at an old member": old, "at a current member": current} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.Start(t, 3, clustertest.Options{Binary: binary})
			damaged, changed := c.Members[0], c.Members[1]
			changed.Stop(t)
			changed.SetBinary(map[string]string{old: current, current: old}[binary])
			changed.Restart(t)
			c.WaitReady(t, c.Members...)
			client := c.Client(clustertest.ClientOptions{})
			defer client.Close()
			const value = "a value that a disk will damage"
			if err := client.Do(t.Context(), http.MethodPut, "/v1/data/a", fields{"text": value}, 0, new(any)); err != nil {
				t.Fatal(err)
			}
			save := func(m *clustertest.Member) clustertest.Result {
				return c.Run(t, "snapshot", "save", filepath.Join(t.TempDir(), "snapshot"), "--endpoints", m.URL())
			}
			mustSave := func(members []*clustertest.Member) {
				for _, m := range members {
					clustertest.Eventually(t, clustertest.WaitTimeout, m.Name+" saves a snapshot", func() bool { return save(m).Code == 0 })
				}
			}
			mustSave(c.Members)

			damageValue(t, damaged, value)
			if save(damaged).Code == 0 {
				t.Fatal("the damaged member has saved a snapshot")
			}
			if err := damaged.WaitExit(t); err == nil || !strings.Contains(damaged.Log(t), "a majority differs") {
				t.Errorf("the damaged member ends with %v; want that it reports the difference", err)
			}
			mustSave(c.Others(damaged))
		})
	}
}

// damageValue changes each copy of a value in the database of a running member. It repeats that, because the member may have
// read the value's page before, and write it again.
func damageValue(t *testing.T, m *clustertest.Member, value string) {
	file, err := os.OpenFile(filepath.Join(m.DataDir, "member", "snap", "db"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the database has no sound copy", func() bool {
		m.Get(t, "/v1/snapshot?consistency=local") // commits the database
		m.Pause(t)
		defer m.Resume(t)
		m.WaitPaused(t)
		content, err := os.ReadFile(file.Name())
		sound := bytes.Contains(content, []byte(value))
		if err == nil {
			_, err = file.WriteAt(bytes.ReplaceAll(content, []byte(value), []byte(strings.ToUpper(value))), 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		return !sound
	})
}
