//go:build linux

package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

const (
	upgradeKeepingValues = "helm upgrade lockkeeper deploy/helm --reset-then-reuse-values "
	inFirstPod           = "kubectl exec lockkeeper-0 -- /lockkeeper "
)

// testChartInKubernetes installs the chart with accounts, and takes a lock. It then follows the procedures of
// docs/kubernetes.md, and tries the upgrades that the chart must refuse. The lock must stay held.
func testChartInKubernetes(t *testing.T, p *podman) {
	network := clustertest.NewNetwork(t, 5)
	k := startKubelet(t, startControlPlane(t, p, network.Hub), network.Members)
	k.install(t)
	metrics, _ := get(network.Hub, "http://"+k.nodes[0].Address+":7072/metrics") // an error fails the check
	checkFewSeries(t, metrics)
	token := k.acquireWithJWT(t, "orders")
	for _, step := range []struct {
		name    string
		run     func(*testing.T)
		members int // afterwards
	}{
		{"lost values", k.testLostValues, 3},
		{"a member is down", k.testUpgradeWhileAMemberIsDown, 3},
		{"enlarge", k.testLargerVolumes, 3},
		{"add", func(t *testing.T) { k.follow(t, "Add members") }, 5},
		{"fewer members by mistake", k.testFewerMembersByMistake, 5},
		{"remove", func(t *testing.T) { k.follow(t, "Remove members") }, 3},
		{"upgrade", func(t *testing.T) { k.follow(t, "Upgrade") }, 3},
		{"restore", k.testRestore, 3},
	} {
		if !t.Run(step.name, func(t *testing.T) {
			step.run(t)
			k.waitForVoters(t, step.members, step.members)
			if out := k.run(t, inFirstPod+"inspect orders"); !strings.Contains(out, fmt.Sprint(token)) {
				t.Errorf("the lock has lost its holder with token %d:\n%s", token, out)
			}
		}) {
			return // each step needs the one before
		}
	}
}

// follow runs the first block of commands in a section of docs/kubernetes.md.
func (k *kubelet) follow(t *testing.T, heading string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repositoryRoot, "docs", "kubernetes.md"))
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	_, block, _ := strings.Cut(section, "```sh\n")
	script, _, found := strings.Cut(block, "```")
	if !found {
		t.Fatalf("docs/kubernetes.md has no commands under %q (%v)", heading, err)
	}
	return k.run(t, script)
}

// wantRefused checks that a command fails with a message.
func (k *kubelet) wantRefused(t *testing.T, command, message string) {
	t.Helper()
	if out, err := k.try(t.Context(), command); err == nil || !strings.Contains(out, message) {
		t.Fatalf("%s: %v; want an error with %q:\n%s", command, err, message, out)
	}
}

// waitForVoters waits until the metrics of the second member report these numbers.
func (k *kubelet) waitForVoters(t *testing.T, voters, online int) {
	t.Helper()
	waitFor(t, fmt.Sprintf("%d of %d voters are online", online, voters), func() bool {
		metrics, _ := get(k.namespace, "http://"+k.nodes[1].Address+":7072/metrics")
		return strings.Contains(metrics, fmt.Sprintf("\nlockkeeper_server_voters %d\n", voters)) &&
			strings.Contains(metrics, fmt.Sprintf("\nlockkeeper_server_online_voters %d\n", online))
	})
}

// install creates volumes and the Secrets, and installs the chart.
func (k *kubelet) install(t *testing.T) {
	t.Helper()
	storage := "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: example.com/disk, allowVolumeExpansion: true}"
	for i := range 8 { // five for the members, and three for the restore
		storage += fmt.Sprintf("\n---\n{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk-%d}, spec: "+
			"{storageClassName: disk, capacity: {storage: 20Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /unused}}}", i)
	}
	writeFile(t, k.dir+"/storage.yaml", "---\n"+storage)
	var names []string
	for i := range k.nodes {
		names = append(names, podHost(i))
	}
	k.run(t, fmt.Sprintf(`
		ln -s %s secrets
		kubectl create namespace locks
		kubectl create --validate=false --filename storage.yaml
		kubectl create secret generic lockkeeper-tls --from-file secrets/tls
		kubectl create secret generic lockkeeper-http-tls --from-file secrets/http-tls
		helm install lockkeeper deploy/helm --set security.enabled=true,storage.className=disk --set oidc.issuer=%s,oidc.inCluster=true \
			--set 'extraArgs={--drain-delay=0s}'
		kubectl rollout status statefulset lockkeeper
		`+inFirstPod+`account create worker --role user --names orders --no-secret --claim sub=system:serviceaccount:locks:default`,
		createSecrets(t, names), k.url))
}

// acquireWithJWT takes a lock with a JWT of the API server, and returns the fencing token.
func (k *kubelet) acquireWithJWT(t *testing.T, name string) int64 {
	t.Helper()
	out := k.run(t, fmt.Sprintf(`curl -sS --fail-with-body --retry 5 -X POST --cacert secrets/http-tls/ca.crt --resolve %[1]s:7070:%[2]s \
		-H "Authorization: Bearer $(kubectl create token default --audience lockkeeper)" -o hold.json 'https://%[1]s:7070/v1/locks/%[3]s/acquire?ttl=1h' 2>curl.log ||
		{ cat curl.log hold.json; false; }
		cat hold.json`, podHost(0), k.nodes[0].Address, name))
	var hold struct{ Token int64 }
	if err := json.Unmarshal([]byte(out), &hold); err != nil || hold.Token == 0 {
		t.Fatalf("the answer has no token (%v): %s", err, out)
	}
	return hold.Token
}

func (k *kubelet) testLostValues(t *testing.T) {
	k.wantRefused(t, "helm upgrade lockkeeper deploy/helm --set image.tag=new", "security.enabled is false")
	k.run(t, "helm upgrade lockkeeper deploy/helm --set image.tag=new,previous.security=true --dry-run=server")
	k.wantRefused(t, upgradeKeepingValues+"--set tls.enabled=false", "tls.enabled is false")
	k.wantRefused(t, upgradeKeepingValues+"--set members=7,previous.members=3", "cannot grow from 3 to 7")
	k.wantRefused(t, upgradeKeepingValues+"--set restore.enabled=true", "restore.enabled can change only")
}

func (k *kubelet) testFewerMembersByMistake(t *testing.T) {
	k.wantRefused(t, "helm upgrade lockkeeper deploy/helm --set security.enabled=true", "members is 3, but the running cluster has 5")
	k.wantRefused(t, upgradeKeepingValues+"--set members=3,previous.members=5", "lockkeeper-3 is still a member")
}

// podIDs returns a text that changes when Kubernetes replaces a pod.
func (k *kubelet) podIDs(t *testing.T) string {
	t.Helper()
	return k.run(t, "kubectl get pods --output=jsonpath='{.items[*].metadata.uid}'")
}

func (k *kubelet) testUpgradeWhileAMemberIsDown(t *testing.T) {
	k.pending.Store("lockkeeper-0")
	k.run(t, "kubectl delete pod lockkeeper-0; kubectl wait pod lockkeeper-0 --for=create --timeout=2m")
	k.waitForVoters(t, 3, 2)
	before := k.podIDs(t)
	k.wantRefused(t, upgradeKeepingValues+"--set image.tag=new", "lockkeeper-0 is not ready")
	k.run(t, upgradeKeepingValues+`--set image.tag=new,updateStrategy=OnDelete
		kubectl wait statefulset lockkeeper --for=jsonpath='{.status.observedGeneration}'=2 --timeout=2m`)
	if k.podIDs(t) != before {
		t.Error("with OnDelete, Kubernetes has replaced a pod")
	}
	k.pending.Store("")
	k.run(t, "kubectl wait pod --all --for=condition=Ready --timeout=2m\n"+
		upgradeKeepingValues+"--set image.tag=latest,updateStrategy=RollingUpdate")
}

func (k *kubelet) testLargerVolumes(t *testing.T) {
	k.run(t, "kubectl wait pvc --all --for=jsonpath='{.status.phase}'=Bound --timeout=2m")
	before := k.podIDs(t)
	k.follow(t, "Enlarge the volumes")
	if k.podIDs(t) != before {
		t.Error("Kubernetes has replaced a pod")
	}
	if sizes := k.run(t, "kubectl get statefulset,pvc --output=jsonpath='{..requests.storage}'"); sizes != "20Gi 20Gi 20Gi 20Gi" {
		t.Errorf("the StatefulSet and the claims request %q; want 20Gi each", sizes)
	}
}

func (k *kubelet) testRestore(t *testing.T) {
	k.follow(t, "Save a snapshot")
	lost := k.acquireWithJWT(t, "orders/later")
	if out := k.follow(t, "Restore a snapshot"); strings.Count(out, "restored to:") != 3 {
		t.Errorf("not all three members have restored the snapshot:\n%s", out)
	}
	if token := k.acquireWithJWT(t, "orders/later"); token <= lost {
		t.Errorf("the token after the restore is %d; want more than %d", token, lost)
	}
}
