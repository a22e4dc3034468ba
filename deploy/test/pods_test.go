//go:build linux && pods

package deploy

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// oneNode has the values with which the members of two releases fit on one small node.
const oneNode = " --set antiAffinity=preferred,resources.requests.cpu=150m,resources.requests.memory=256Mi "

// TestPods runs the pods that we ship under a real kubelet. "make pods" starts it on the node.
func TestPods(t *testing.T) {
	if os.Getenv("LK_TEST_ON_NODE") == "" {
		t.Fatal(`this test would change the cluster of your kubectl; run "make pods"`)
	}
	shell(t, `kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
		helm install lockkeeper deploy/helm --set tls.enabled=false,security.insecureNoAccounts=true`+oneNode+`
		kubectl wait pod lockkeeper-0 --for=create --timeout=5m
		kubectl wait pod lockkeeper-0 --for=jsonpath='{.status.phase}'=Running --timeout=5m
		kubectl exec lockkeeper-0 -- /lockkeeper init
		kubectl rollout status statefulset lockkeeper --timeout=5m`)
	t.Run("rolling-updates", testRollingUpdates)
	t.Run("crashes", testCrashes)
	t.Run("killed-sidecar", func(t *testing.T) { testKilledSidecar(t, "") })
	t.Run("killed-sidecar-without-probe", func(t *testing.T) { testKilledSidecar(t, "livenessProbe: null") })
	t.Run("restart-of-members", testRestartOfMembers)
	t.Run("broken-rollout", testBrokenRollout)
	t.Run("jobs", testJobs)
	t.Run("without-accounts", testPodsWithoutAccounts)
	t.Run("page", testPodsOfThePage)
}

// startOrders runs deploy/kubernetes/sidecar unchanged, which is also the chart's example.
func startOrders(t *testing.T) *workload {
	w := newWorkload(t, "default", "default")
	w.kubectl(t, "apply -k deploy/kubernetes/sidecar")
	w.settle(t, "orders")
	w.holder(t, 0)
	return w
}

// containerPatch returns the flag of "kubectl patch" that sets fields of a container, such as "name: app, image: orders".
func containerPatch(fields string) string {
	return " --patch 'spec: {template: {spec: {containers: [{" + fields + "}]}}}'"
}

// createExample creates the object of a file in examples/kubernetes, with the test's image and these fields of its container.
func createExample(t *testing.T, file, fields string) {
	t.Helper()
	patch := containerPatch("image: orders, imagePullPolicy: Never, " + fields)
	shell(t, "kubectl patch --local -o yaml -f examples/kubernetes/"+file+patch+" | kubectl create -f -")
}

func testRollingUpdates(t *testing.T) {
	w := startOrders(t)
	for update := range 5 {
		i := len(w.holders(t)) - 1
		w.kubectl(t, "rollout restart deployment orders")
		w.settle(t, "orders")
		old, next := w.holder(t, i), w.holder(t, i+1)
		worked := old.last.Sub(old.signaled)
		t.Logf("update %d: the holder worked for %.1f s after SIGTERM, and the next one started %.2f s later",
			update+1, worked.Seconds(), next.first.Sub(old.last).Seconds())
		if old.signaled.IsZero() || worked < 25*time.Second {
			t.Error("the holder could not finish its work")
		}
	}
}

func testCrashes(t *testing.T) {
	w := startOrders(t)
	for i := range 10 {
		crashHolder(t, w, i)
		// The kubelet restarts a container at once only after its first crash. A later restart would be easier to notice.
		w.kubectl(t, "delete pod "+w.holder(t, i).pod)
		w.settle(t, "orders")
	}
}

// crashHolder kills the application of holder i while another one waits, which must start within 2 s after the grace.
func crashHolder(t *testing.T, w *workload, i int) {
	const grace = 5 * time.Second
	pod := w.holder(t, i).pod
	waitFor(t, "the other pod waits for the lock", func() bool {
		return w.ask(t, "inspect orders/42", ".contenders") == "2"
	})
	killed := w.kill(t, pod, "app")
	delay := w.holder(t, i+1).first.Sub(killed)
	t.Logf("crash %d: the next holder started after %.2f s", i+1, delay.Seconds())
	if delay < grace || delay > grace+2*time.Second {
		t.Error("want the next holder 5 to 7 s after the crash")
	}
}

// testKilledSidecar kills the leader's sidecar in worker.yaml. Without the liveness probe, only the restarted sidecar can
// send the signal.
func testKilledSidecar(t *testing.T, change string) {
	w := newWorkload(t, "default", "default")
	createExample(t, "worker.yaml", "name: worker, args: [/orders, --finish=1s], "+change)
	w.settle(t, "worker")
	killed := w.kill(t, w.holder(t, 0).pod, "lockkeeper")
	next, old := w.holder(t, 1), w.holder(t, 0)
	if old.signaled.Before(killed) || old.signaled.After(next.first) {
		t.Fatal("the leader got no signal between the kill and its successor's start")
	}
	t.Logf("the leader was notified after %.1f s, and its successor started after %.1f s",
		old.signaled.Sub(killed).Seconds(), next.first.Sub(killed).Seconds())
}

// keepsHolds checks that the lock and the leadership of startOrders keep their tokens during a change.
func keepsHolds(t *testing.T, w *workload, change func()) {
	leadership := w.ask(t, "leader orders/leader", ".leader.token")
	change()
	wantText(t, w.ask(t, "leader orders/leader", ".leader.token"), leadership)
	wantText(t, w.ask(t, "inspect orders/42", ".holder.token"), w.holder(t, 0).token)
	if holders := w.holders(t); len(holders) != 1 || !holders[0].signaled.IsZero() {
		t.Errorf("the holders are %+v; want one that still works", holders)
	}
}

func testRestartOfMembers(t *testing.T) {
	w := startOrders(t)
	keepsHolds(t, w, func() {
		began := time.Now()
		w.kubectl(t, "rollout restart statefulset lockkeeper")
		w.kubectl(t, "rollout status statefulset lockkeeper --timeout=5m")
		t.Logf("three members restarted in %.0f s", time.Since(began).Seconds())
		time.Sleep(25 * time.Second) // more than the TTL and the grace, so that a session without renewals expires
	})
}

func testBrokenRollout(t *testing.T) {
	w := startOrders(t)
	keepsHolds(t, w, func() {
		w.kubectl(t, "get deployment orders -o yaml | sed s/:7070/:7079/g | kubectl replace -f -")
		waitFor(t, "the new sidecar has failed 15 probes", func() bool {
			return strings.Contains(w.kubectl(t, "get events -o jsonpath='{.items[?(@.count>=15)].message}'"), "Startup probe failed: HTTP")
		})
		pods := w.kubectl(t, "get pods --selector lockkeeper-client")
		t.Logf("with wrong endpoints:\n%s", pods)
		if strings.Count(pods, "Running") != 2 || strings.Count(pods, "Init:0/1") != 1 {
			t.Error("want two running pods, and one that waits for its sidecar")
		}
	})
}

func testJobs(t *testing.T) {
	w := newWorkload(t, "default", "default")
	w.kubectl(t, "create -f examples/kubernetes/job.yaml -f examples/kubernetes/job.yaml") // as in its README; these report no work
	for range 2 {
		createExample(t, "job.yaml", "name: import, args: [/orders, --work=10s]")
	}
	w.kubectl(t, "wait jobs --all --for=condition=Complete --timeout=3m")
	if holders := w.holders(t); len(holders) != 2 || !holders[0].signaled.IsZero() || !holders[1].signaled.IsZero() {
		t.Errorf("the holders are %+v; want two that got no signal", holders)
	}
}

// nodeTerminal returns a terminal whose working directory has the chart. Its installations fit on the node.
func nodeTerminal(t *testing.T) terminal {
	dir := t.TempDir()
	shell(t, "ln -s \"$PWD/deploy\" "+dir)
	return func(script string) (string, error) {
		script = strings.Replace(script, " --set image.", oneNode+"--set image.", 1)
		return output(pasted(fmt.Sprintf("exec 2>&1; cd %q; PATH=%q:$PATH\n%s", dir, filepath.Dir(lockkeeperBinary(t)), script))...)
	}
}

// testPodsWithoutAccounts checks that the kubelet leaves members alone while they wait for init.
func testPodsWithoutAccounts(t *testing.T) {
	term, page := nodeTerminal(t), readPage(t)
	t.Cleanup(func() { term.run(t, page.block(t, "#uninstall", 0)+page.block(t, "#uninstall", 1)) })
	term.installWithoutAccounts(t, page)
	term.run(t, deleteAllVolumes)
	term.wantWaitForInit(t)
	time.Sleep(75 * time.Second) // longer than a liveness probe may fail
	const state = `{range .items[*].status.containerStatuses[0]}started={.started} ready={.ready} restarts={.restartCount}{"\n"}{end}`
	got := term.run(t, "kubectl -n locks get pods -o jsonpath='"+state+"'")
	if strings.Count(got, "started=true ready=false restarts=0") != 3 {
		t.Errorf("want three members that have passed their startup probe, and still wait:\n%s", got)
	}
	term.wantWaitForInit(t)
	term.run(t, page.block(t, noAccountsSection, 1)+acquireAt(2))
}

// testPodsOfThePage follows "Install" in docs/cluster/kubernetes.md, changes to an image without a shell, and deletes all volumes.
func testPodsOfThePage(t *testing.T) {
	w, term, page, dir := newWorkload(t, "billing", "locks"), nodeTerminal(t), readPage(t), t.TempDir()
	for _, step := range []string{certificatesStep, membersStep, accountStep, lockStep, sidecarStep} {
		term.run(t, page.block(t, step, 0))
	}
	waitFor(t, "a pod leads", func() bool {
		leader, _ := output("bash", "-c", page.block(t, sidecarStep, 1))
		return strings.HasPrefix(leader, "first-sidecar-")
	})
	w.kubectl(t, "delete pod first-lock")

	writeFile(t, dir+"/patch.yaml", page.block(t, noShellSection, 0))
	w.kubectl(t, "patch deployment first-sidecar --patch-file "+dir+"/patch.yaml")
	w.kubectl(t, "patch deployment first-sidecar"+containerPatch(`name: app, image: "orders:no-shell", args: [/orders, --finish=1s]`))
	w.settle(t, "first-sidecar")
	crashHolder(t, w, 0)
	term.loseVolumesWithAccounts(t, page)
}
