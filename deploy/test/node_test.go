//go:build linux && pods

package deploy

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// shell runs a script in the repository's root until a command fails, and returns its output.
func shell(t *testing.T, script string) string {
	t.Helper()
	out, err := output("bash", "-euo", "pipefail", "-c", script)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// A workload is the pods of one test on the node of scripts/one-node-kubernetes.sh. They run the program in ./orders.
type workload struct {
	namespace string
	members   string // the namespace of the members
	logs      string // the directory with the log of each container, also of deleted pods
}

// newWorkload collects the logs of new containers. The end of the test checks that no two holders have worked at once, and
// deletes the namespace's Deployments and Jobs.
func newWorkload(t *testing.T, namespace, members string) *workload {
	w := &workload{namespace: namespace, members: members, logs: filepath.Join("/var/log", t.Name())}
	if err := os.MkdirAll(w.logs, 0o755); err != nil {
		t.Fatal(err)
	}
	const pattern = "/var/log/containers/*.log" // the names are POD_NAMESPACE_CONTAINER-ID.log
	earlier, _ := filepath.Glob(pattern)
	var wg sync.WaitGroup
	wg.Go(func() {
		poll.Until(t.Context(), 100*time.Millisecond, func() bool {
			links, _ := filepath.Glob(pattern)
			for _, link := range links {
				if file, err := os.Readlink(link); err == nil && !slices.Contains(earlier, link) {
					_ = os.Link(file, filepath.Join(w.logs, filepath.Base(link))) // succeeds once
				}
			}
			return false
		})
	})
	t.Cleanup(func() {
		wg.Wait()
		w.checkNoOverlap(t)
		if t.Failed() {
			t.Log(w.kubectl(t, "get pods,pvc --all-namespaces"))
			w.kubectl(t, "get events --all-namespaces > "+w.logs+"/events.txt")
		}
		w.kubectl(t, "delete deployments,jobs --all --cascade=foreground")
	})
	return w
}

func (w *workload) kubectl(t *testing.T, args string) string {
	t.Helper()
	return shell(t, "kubectl -n "+w.namespace+" "+args)
}

// ask runs a command in a member's pod, and returns a field of its result, such as ".holder.token".
func (w *workload) ask(t *testing.T, command, field string) string {
	t.Helper()
	return shell(t, fmt.Sprintf("kubectl -n %s exec lockkeeper-0 -- lockkeeper %s --json | jq -e %s", w.members, command, field))
}

// A holder is a process that has reported work.
type holder struct {
	pod, token  string
	first, last time.Time // its first and last report
	signaled    time.Time // when it got SIGTERM, or zero
}

// holders returns all holders so far, in the order of their starts.
func (w *workload) holders(t *testing.T) []holder {
	t.Helper()
	var all []holder
	files, _ := filepath.Glob(w.logs + "/*")
	for _, file := range files {
		var h holder
		h.pod, _, _ = strings.Cut(filepath.Base(file), "_")
		for i, found := range reportLine.FindAllStringSubmatch(readText(t, file), -1) {
			nanoseconds, _ := strconv.ParseInt(found[1], 10, 64)
			h.last, h.token = time.Unix(0, nanoseconds), found[3]
			if i == 0 {
				h.first = h.last
			}
			if found[2] == "signaled" {
				h.signaled = h.last
			}
		}
		if h.token != "" {
			all = append(all, h)
		}
	}
	slices.SortFunc(all, func(a, b holder) int { return a.first.Compare(b.first) })
	return all
}

var reportLine = regexp.MustCompile(`stdout F (\d+) (\w+) (\d+)\n`)

// holder waits for a holder, counted from 0.
func (w *workload) holder(t *testing.T, i int) holder {
	t.Helper()
	waitFor(t, fmt.Sprintf("holder %d works", i), func() bool { return len(w.holders(t)) > i })
	return w.holders(t)[i]
}

func (w *workload) checkNoOverlap(t *testing.T) {
	holders, overlaps := w.holders(t), 0
	for i, h := range holders {
		for _, later := range holders[i+1:] {
			if later.first.Before(h.last) {
				overlaps++
				t.Errorf("%s started %v before the work of %s ended", later.pod, h.last.Sub(later.first), h.pod)
			}
		}
	}
	t.Logf("holders: %d, overlaps: %d", len(holders), overlaps)
}

// settle waits until a Deployment has two ready pods of its current version, and its other pods are gone.
func (w *workload) settle(t *testing.T, deployment string) {
	t.Helper()
	w.kubectl(t, "rollout status --timeout=3m deployment "+deployment)
	waitFor(t, "only two pods remain, and are ready", func() bool {
		pods := w.kubectl(t, "get pods --selector lockkeeper-client")
		return strings.Count(pods, deployment) == 2 && strings.Count(pods, "2/2") == 2
	})
}

// kill sends SIGKILL to the main process of a container, and returns the time of the signal when the kubelet has restarted it.
func (w *workload) kill(t *testing.T, pod, container string) time.Time {
	t.Helper()
	containerID := func() string {
		path := fmt.Sprintf(`{.status['containerStatuses','initContainerStatuses'][?(@.name=='%s')].containerID}`, container)
		return strings.TrimPrefix(w.kubectl(t, fmt.Sprintf("get pod %s -o jsonpath=%q", pod, path)), "containerd://")
	}
	id := containerID()
	pid, err := strconv.Atoi(readText(t, "/run/containerd/io.containerd.runtime.v2.task/k8s.io", id, "init.pid"))
	if err != nil {
		t.Fatal(err)
	}
	killed := time.Now()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the container restarts", func() bool { return containerID() != id })
	return killed
}
