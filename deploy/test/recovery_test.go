//go:build linux

package deploy

import (
	"fmt"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// loseVolume kills a member, and deletes the files of its volume.
func (r *reader) loseVolume(t *testing.T, pod string) {
	t.Helper()
	var claim corev1.PersistentVolumeClaim
	r.read(t, "/api/v1/namespaces/locks/persistentvolumeclaims/data-"+pod, &claim)
	r.podman.run(t, "kill", "locks_"+pod)
	r.podman.wantExit(t, "locks_"+pod, "137")
	if err := os.RemoveAll(r.dir + "/volumes/" + string(claim.UID)); err != nil {
		t.Fatal(err)
	}
	r.run(t, "kubectl -n locks wait pod "+pod+" --for=condition=Ready=false --timeout=2m")
}

func (r *reader) testLostVolume(t *testing.T) {
	r.loseVolume(t, "lockkeeper-2")
	r.follow(t, "#replace-a-lost-volume")
}

// restoreBlock returns the block of a reader who has stopped the clients, whose TTL is an hour.
func (r *reader) restoreBlock(t *testing.T) string {
	t.Helper()
	return withWait(r.block(t, restoreStep, 0), "1s")
}

// withWait fills in the wait of the block that restores. It leaves other blocks unchanged.
func withWait(block, wait string) string {
	return strings.Replace(block, " wait=\n", " wait="+wait+"\n", 1)
}

func (r *reader) testRestore(t *testing.T) {
	r.follow(t, "#save-a-snapshot")
	lost := r.acquire(t, "orders/later")
	r.run(t, r.block(t, saveMembersStep, 0)) // these files stay, and no block may restore them unasked
	restore := r.restoreBlock(t)
	if out := r.run(t, "cp locks.snapshot chosen.snapshot\n"+restore); strings.Count(out, "restored to:") != 3 {
		t.Errorf("not all three members have restored the snapshot:\n%s", out)
	}
	if token := r.acquire(t, "orders/later"); token <= lost {
		t.Errorf("the token after the restore is %d; want more than %d", token, lost)
	}
	r.wantSamePods(t, func() { r.wantRefused(t, restore, "chosen.snapshot") }) // a second restore would repeat tokens
	// The next restore must not inherit this wait.
	r.wantRefused(t, upgradeKeepingValues+"--set restore.enabled=true --dry-run=client", "set restore.wait")
}

// testTwoLostVolumes checks that the changes since the last snapshot survive with the last volume.
func (r *reader) testTwoLostVolumes(t *testing.T) {
	save, restore := r.block(t, "#save-a-snapshot", 0), r.restoreBlock(t)
	r.run(t, save+inFirstPod+"account create newest --role user --names orders")
	token := r.acquire(t, "orders/newest")
	r.loseVolume(t, "lockkeeper-1")
	r.loseVolume(t, "lockkeeper-2")
	r.wantSamePods(t, func() {
		r.wantRefused(t, r.block(t, "#replace-a-lost-volume", 0), "lockkeeper: ")
		r.wantRefused(t, save, "add --local")
		r.wantRefused(t, restore, "chosen.snapshot") // the reader has skipped the first step
	})
	r.run(t, "sha256sum *.snapshot > earlier.sha256")
	wantText(t, r.follow(t, saveMembersStep), "NOT SAVED: lockkeeper-1")
	r.run(t, "sha256sum --check earlier.sha256") // an earlier file can be the only copy of the data
	r.run(t, "cp "+r.highestRevision(t)+" chosen.snapshot")
	r.wantSamePods(t, func() {
		r.wantRefused(t, r.block(t, restoreStep, 0), "lock-delay is longer\nNothing is deleted")
		r.wantRefused(t, withWait(r.block(t, restoreStep, 0), "65"), "wait") // without a unit
	})
	r.run(t, restore)
	wantText(t, r.run(t, inFirstPod+"account list"), "newest")
	wantText(t, r.run(t, inFirstPod+"inspect orders/newest"), fmt.Sprint(token))
	if next := r.acquire(t, "orders/next"); next <= token {
		t.Errorf("the token after the restore is %d; want more than %d", next, token)
	}
}

// highestRevision chooses as the page does, among all snapshots since the installation. A failed save has left an empty one.
func (r *reader) highestRevision(t *testing.T) string {
	t.Helper()
	return r.run(t, `for file in *.snapshot; do
		echo $(lockkeeper snapshot verify $file 2>&1 | grep ^revision:) $file
	done | sort -n -k2 | tail -1 | cut -d' ' -f3`)
}

// testWrongTag corrects an upgrade that has stopped at its first pod. The right tag is a number, which later steps reuse.
func (r *reader) testWrongTag(t *testing.T) {
	images := func() string {
		return r.run(t, "kubectl -n locks get pods -o jsonpath='{.items[*].spec.containers[*].image}'")
	}
	setState := func(state string) {
		r.run(t, "kubectl -n locks patch pod lockkeeper-2 --subresource=status --type=merge "+
			"--patch 'status: {containerStatuses: [{name: lockkeeper, state: {"+state+"}}]}'")
	}
	r.run(t, upgradeKeepingValues+"--set image.tag=typo")
	waitFor(t, "the last pod has the wrong tag", func() bool { return strings.HasSuffix(images(), ":typo") })
	correction := strings.Replace(r.block(t, "#upgrade", 0), "tag=v2", "tag=20261231", 1)
	for _, starting := range []string{"", "waiting: {reason: ContainerCreating}", `running: {startedAt: "2026-01-01T00:00:00Z"}`} {
		setState(starting)
		r.wantRefused(t, correction, "lockkeeper-2 is not ready")
	}
	const dryRun = upgradeKeepingValues + "--set image.tag=v2 --dry-run=server"
	const setConditions = "kubectl -n locks patch pod lockkeeper-2 --subresource=status --type=merge --patch 'status: {conditions: [%s]}'"
	setState("")
	r.run(t, fmt.Sprintf(setConditions, `{type: PodScheduled, status: "False", reason: Unschedulable}`))
	r.run(t, dryRun)
	r.run(t, fmt.Sprintf(setConditions, ""))
	setState("terminated: {exitCode: 2}")
	r.run(t, dryRun)
	setState("waiting: {reason: ImagePullBackOff}")
	r.wantRefused(t, upgradeKeepingValues+"--set members=5,previous.members=3", "lockkeeper-2 is not ready")
	r.run(t, correction)
	if got := images(); strings.Count(got, ":20261231") != 3 {
		t.Errorf("the pods have the images %s; want the corrected one", got)
	}
}
