package presence

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestStartScriptsNewWorkerIsNoSurvivor(t *testing.T) {
	t.Parallel()
	f, again := watchPIDFile(t), filepath.Join(t.TempDir(), "again")
	_, oldWorker := startShell(t, `
		(sleep 1000 & master=$!; sleep 1000 & echo $master >`+f.path+`; echo $!)
		until [ -e `+again+` ]; do sleep 0.01; done
		(sleep 1000 & sleep 0.05; sleep 1000 & echo $! >`+again+`.pid); mv `+again+`.pid `+f.path+`; exec sleep 1000`)
	awaitOther := func(previous *Instance) (app *Instance) {
		eventually(t, "a new process is watched", func() bool {
			app, _, _ = f.monitor.Status()
			return app != nil && app != previous
		})
		return app
	}
	old := awaitOther(nil)
	killWatched(t, old, false)
	check(t, os.WriteFile(again, nil, 0o600))
	if got := awaitOther(old).EarlierSurvivors(); !slices.Equal(got, []int{oldWorker}) {
		t.Errorf("the survivors are %v; want only %d", got, oldWorker)
	}
}
