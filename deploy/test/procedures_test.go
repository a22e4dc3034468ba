//go:build linux

package deploy

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const (
	plainUpgrade         = "helm upgrade lockkeeper deploy/helm -n locks "
	upgradeKeepingValues = plainUpgrade + "--reset-then-reuse-values "
	inFirstPod           = "kubectl -n locks exec lockkeeper-0 -- /lockkeeper "
	initInFirstPod       = inFirstPod + "init"
	waitForRollOut       = "\nkubectl -n locks rollout status statefulset lockkeeper\n"
)

// Sections that several steps use.
const (
	certificatesStep  = "#1-create-the-certificates"
	membersStep       = "#2-start-the-members"
	accountStep       = "#3-create-an-account"
	lockStep          = "#4-take-a-lock"
	sidecarStep       = "#run-a-sidecar"
	noShellSection    = "#an-image-without-a-shell"
	saveMembersStep   = "#1-save-the-remaining-members"
	restoreStep       = "#3-restore-the-file"
	jwtSection        = "cluster/jwt.md#jwts-and-kubernetes-service-accounts"
	renewal           = "#renew-the-certificates"
	growth            = "#add-members"
	removal           = "#remove-members"
	noAccountsSection = "#install-without-accounts"
	neverStart        = "#if-the-pods-never-start"
)

// A reader follows the pages of the guide.
type reader struct {
	*kubelet
	*page
	token int64 // of a hold of the lock "orders", which must outlast each step
}

// testChartInKubernetes follows the guide from an empty API server, and tries the mistakes that the chart and
// the blocks must refuse. Each step needs the one before.
func testChartInKubernetes(t *testing.T, p *podman) {
	network := clustertest.NewNetwork(t, 7)
	r := &reader{kubelet: startKubelet(t, startControlPlane(t, p, network.Hub), network.Members[:5], network.Members[5:]), page: readPage(t)}
	if !t.Run("one node", r.testTrial) {
		return
	}
	for _, step := range []struct {
		name    string
		run     func(*testing.T)
		members int // afterwards
	}{
		{"install", r.testInstall, 3},
		{"the lock is taken", r.testTakenLock, 3},
		{"the lock is lost", r.testLostLock, 3},
		{"endpoints", r.testEndpoints, 3},
		{"sidecar", r.testSidecar, 3},
		{"console", r.testConsole, 3},
		{"mesh", r.testMeshValues, 3},
		{"service accounts", r.testServiceAccounts, 3},
		{"lost values", r.testLostValues, 3},
		{"a member is down", r.testUpgradeWhileAMemberIsDown, 3},
		{"wrong tag", r.testWrongTag, 3},
		{"renew", r.testRenewal, 3},
		{"enlarge", r.testLargerVolumes, 3},
		{"add", func(t *testing.T) { r.follow(t, growth) }, 5},
		{"install again", r.testInstallAgain, 5},
		{"fewer members by mistake", r.testFewerMembersByMistake, 5},
		{"remove", func(t *testing.T) { r.follow(t, removal) }, 3},
		{"remove a pending pod", r.testRemovalOfAPendingPod, 3},
		{"remove after a rollback", r.testRemovalAfterARollback, 3},
		{"lost volume", r.testLostVolume, 3},
		{"restore", r.testRestore, 3},
		{"two lost volumes", r.testTwoLostVolumes, 3},
		{"all volumes are lost", r.testAllVolumesLost, 3},
		{"uninstall", r.testUninstallKeepsTheData, 3},
		{"wrong image", r.testWrongImage, 3},
		{"no storage class", r.testNoStorageClass, 3},
		{"kustomize", r.testKustomize, 3},
	} {
		if !t.Run(step.name, func(t *testing.T) {
			step.run(t)
			r.waitForVoters(t, step.members, step.members)
			if out := r.run(t, inFirstPod+"inspect orders"); !strings.Contains(out, fmt.Sprint(r.token)) {
				t.Errorf("the lock has lost its holder with token %d:\n%s", r.token, out)
			}
		}) {
			return
		}
	}
	t.Run("without accounts", r.testWithoutAccounts)
	t.Run("upgrade from the last release without accounts", r.testUpgradeWithoutAccounts)
	for block, section := range r.unused {
		t.Errorf("no step runs this block of %s:\n%s", section, block)
	}
}

// follow runs the first block of a section twice, and returns the first output.
func (r *reader) follow(t *testing.T, section string) string {
	t.Helper()
	return r.runTwice(t, r.block(t, section, 0))
}

// runTwice returns the output of a block's first run. The second run must replace no member's pod or volume.
func (r *reader) runTwice(t *testing.T, block string) string {
	t.Helper()
	out := r.run(t, block)
	r.wantSamePods(t, func() { r.run(t, block) })
	return out
}

func (r *reader) wantSamePods(t *testing.T, during func()) {
	t.Helper()
	ids := func() (all []string) {
		for _, kind := range []string{"pods", "persistentvolumeclaims"} {
			var list struct {
				Items []struct{ Metadata struct{ UID string } }
			}
			r.read(t, "/api/v1/namespaces/locks/"+kind, &list)
			all = append(all, fmt.Sprint(list.Items))
		}
		return all
	}
	before := ids()
	during()
	if !slices.Equal(ids(), before) {
		t.Error("a member's pod or volume was replaced")
	}
}

func (r *reader) read(t *testing.T, path string, result any) {
	t.Helper()
	if err := r.call(t.Context(), http.MethodGet, path, nil, result); err != nil {
		t.Fatal(err)
	}
}

// wantRefused checks that a command fails with a message.
func (r *reader) wantRefused(t *testing.T, command, message string) {
	t.Helper()
	if out, err := r.try(t.Context(), command); err == nil || !strings.Contains(out, message) {
		t.Fatalf("%s: %v; want an error with %q:\n%s", command, err, message, out)
	}
}

func wantText(t *testing.T, out, text string) {
	t.Helper()
	if !strings.Contains(out, text) {
		t.Errorf("the output lacks %q:\n%s", text, out)
	}
}

// waitForVoters waits until the metrics of the second member report these numbers.
func (r *reader) waitForVoters(t *testing.T, voters, online int) {
	t.Helper()
	waitFor(t, fmt.Sprintf("%d of %d voters are online", online, voters), func() bool {
		metrics, _ := get(r.namespace, "http://"+r.nodes[1].Address+":7072/metrics")
		return strings.Contains(metrics, fmt.Sprintf("\nlockkeeper_server_voters %d\n", voters)) &&
			strings.Contains(metrics, fmt.Sprintf("\nlockkeeper_server_online_voters %d\n", online))
	})
}

// request sends a POST with the application's Secret, or without an account, and returns the answer.
func (r *reader) request(t *testing.T, path string, withAccount bool) string {
	t.Helper()
	var secret corev1.Secret
	r.read(t, "/api/v1/namespaces/billing/secrets/lockkeeper", &secret)
	writeFile(t, r.dir+"/client-ca.crt", string(secret.Data["ca.crt"]))
	flags := []string{"-XPOST", "--cacert", r.dir + "/client-ca.crt", "--resolve", podHost(0) + ":7070:" + r.nodes[0].Address}
	if withAccount {
		flags = append(flags, "--oauth2-bearer", strings.TrimSpace(string(secret.Data["secret"])))
	}
	out, _ := get(r.namespace, "https://"+podHost(0)+":7070"+path, flags...) // the caller checks the answer
	return out
}

// acquire takes a lock for an hour, and returns the fencing token.
func (r *reader) acquire(t *testing.T, name string) int64 {
	t.Helper()
	out := r.request(t, "/v1/locks/"+name+"/acquire?ttl=1h", true)
	var hold struct{ Token int64 }
	if err := json.Unmarshal([]byte(out), &hold); err != nil || hold.Token == 0 {
		t.Fatalf("the answer has no token (%v): %s", err, out)
	}
	return hold.Token
}

func (r *reader) policy(t *testing.T) *networkingv1.NetworkPolicy {
	t.Helper()
	policy := &networkingv1.NetworkPolicy{}
	r.read(t, "/apis/networking.k8s.io/v1/namespaces/locks/networkpolicies/lockkeeper", policy)
	return policy
}

// checkApplication checks the output of the page's pod, and that the members admit this pod, but no client without an account.
func (r *reader) checkApplication(t *testing.T, out string) {
	t.Helper()
	wantText(t, out, "holder")
	var pod corev1.Pod
	r.read(t, "/api/v1/namespaces/billing/pods/first-lock", &pod)
	if !slices.Contains(admittedPorts(t, r.policy(t), pod.Namespace, pod.Labels), "http") {
		t.Error("the NetworkPolicy does not admit the application")
	}
	wantText(t, r.request(t, "/v1/locks/orders/acquire?ttl=1h", false), "unauthenticated")
}

func (r *reader) testInstall(t *testing.T) {
	const restrict = "kubectl label namespace %s pod-security.kubernetes.io/enforce=restricted"
	r.follow(t, certificatesStep)
	r.run(t, fmt.Sprintf(restrict, "locks"))
	if notes := r.follow(t, membersStep); !strings.Contains(notes, "account create") || strings.Contains(notes, initInFirstPod) {
		t.Errorf("the chart's notes must ask for an account, and not for init:\n%s", notes)
	}
	metrics, _ := get(r.namespace, "http://"+r.nodes[0].Address+":7072/metrics") // an error fails the check
	checkFewSeries(t, metrics)
	r.follow(t, accountStep)
	r.run(t, fmt.Sprintf(restrict, "billing"))
	r.checkApplication(t, r.follow(t, lockStep))
	r.token = r.acquire(t, "orders")
}

// handshake connects to a member as a client that dials host, and returns the member's certificate.
func (r *reader) handshake(t *testing.T, member int, host, port string) *x509.Certificate {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(readText(t, r.dir, "tls/http-ca.crt")))
	conn, err := r.namespace.Dial(t.Context(), "tcp", r.nodes[member].Address+":"+port)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	client := tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: host})
	if err := client.HandshakeContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	return client.ConnectionState().PeerCertificates[0]
}

// testEndpoints checks that the page and the chart's notes list each member, the one way in which all clients keep
// their holds, and that the certificate has each name that clients may dial.
func (r *reader) testEndpoints(t *testing.T) {
	notes := r.run(t, "helm get notes lockkeeper -n locks")
	for port, scheme := range map[string]string{"7070": "https://", "2181": ""} {
		var list []string
		for i := range 3 {
			list = append(list, scheme+podHost(i)+":"+port)
			for _, host := range []string{strings.TrimSuffix(podHost(i), ".locks.svc"), podHost(i), podHost(i) + ".cluster.local"} {
				r.handshake(t, i, host, port)
			}
		}
		wantText(t, sections(t, "cluster/kubernetes.md")["connect-clients"], "`"+strings.Join(list, ",")+"`")
		wantText(t, notes, strings.Join(list, ","))
	}
	for _, host := range []string{"lockkeeper", "lockkeeper.locks", "lockkeeper.locks.svc", "lockkeeper.locks.svc.cluster.local"} {
		r.handshake(t, 0, host, "7070")
	}
}

func (r *reader) testServiceAccounts(t *testing.T) {
	const section = jwtSection
	indented := func(block int) string { return strings.ReplaceAll("\n"+r.block(t, section, block), "\n", "\n    ") }
	writeFile(t, r.dir+"/members.yaml", "spec:\n template:\n  spec:"+indented(1))
	r.run(t, "kubectl -n locks patch statefulset lockkeeper --patch-file members.yaml --dry-run=server") // the alternative to Helm
	r.follow(t, section)
	r.runTwice(t, r.block(t, section, 2))
	writeFile(t, r.dir+"/jwt.yaml", "spec:"+indented(3))
	withJWT := strings.Replace(r.block(t, lockStep, 0), "kubectl -n billing create -f - <<'EOF'",
		"kubectl patch --local -f - --patch-file jwt.yaml -o yaml <<'EOF' | kubectl -n billing create -f -", 1)
	wantText(t, r.run(t, strings.Replace(withJWT, "inspect, orders/42", "whoami", 1)), "billing-worker")
}

func (r *reader) testLostValues(t *testing.T) {
	r.wantRefused(t, plainUpgrade+"--set image.tag=new", "security.enabled is false")
	r.run(t, plainUpgrade+"--set image.tag=new,previous.security=true,security.insecureNoAccounts=true --dry-run=server")
	r.wantRefused(t, upgradeKeepingValues+"--set tls.enabled=false", "tls.enabled is false")
	r.wantRefused(t, upgradeKeepingValues+"--set members=7,previous.members=3", "cannot grow from 3 to 7")
	r.wantRefused(t, upgradeKeepingValues+"--set restore.enabled=true,restore.wait=0", "restore.enabled can change only")
	r.wantRefused(t, upgradeKeepingValues+"--set fullnameOverride=other", "would change from lockkeeper to other")
	r.wantRefused(t, upgradeKeepingValues+"--set nameOverride=lock", "labels would change")
}

func (r *reader) testFewerMembersByMistake(t *testing.T) {
	r.wantRefused(t, plainUpgrade+"--set security.enabled=true", "members is 3, but the running cluster has 5")
	r.wantRefused(t, upgradeKeepingValues+"--set members=3,previous.members=5", "lockkeeper-3 is still a member")
}

func (r *reader) testUpgradeWhileAMemberIsDown(t *testing.T) {
	r.pending.Store("lockkeeper-0")
	r.run(t, "kubectl -n locks delete pod lockkeeper-0; kubectl -n locks wait pod lockkeeper-0 --for=create --timeout=2m")
	r.wantSamePods(t, func() {
		r.wantRefused(t, upgradeKeepingValues+"--set image.tag=new", "lockkeeper-0 is not ready")
		wantText(t, r.run(t, upgradeKeepingValues+`--set image.tag=new,updateStrategy=OnDelete
			generation=$(kubectl -n locks get statefulset lockkeeper -o jsonpath='{.metadata.generation}')
			kubectl -n locks wait statefulset lockkeeper --for=jsonpath='{.status.observedGeneration}'=$generation --timeout=2m`), "RESTARTS NO POD")
	})
	r.pending.Store("")
	r.run(t, "kubectl -n locks wait pod --all --for=condition=Ready --timeout=2m\n"+
		upgradeKeepingValues+"--set image.tag=v0.13.0,updateStrategy=RollingUpdate"+waitForRollOut)
}

// waitForRenewal waits until all members serve the certificate for clients that is in the directory tls.
func (r *reader) waitForRenewal(t *testing.T) {
	t.Helper()
	want, err := tls.LoadX509KeyPair(r.dir+"/tls/http/http.crt", r.dir+"/tls/http/http.key")
	if err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		waitFor(t, "the member uses the new certificate", func() bool { return r.handshake(t, i, "lockkeeper", "7070").Equal(want.Leaf) })
	}
	r.run(t, `kubectl -n locks get secret lockkeeper-tls -o jsonpath='{.data.tls\.crt}' | base64 -d | cmp - tls/peers/member.crt`)
}

func (r *reader) testRenewal(t *testing.T) {
	old := r.handshake(t, 0, podHost(0), "7070")
	// In another directory, the first step creates other CAs, which must not reach the cluster.
	r.wantRefused(t, "mkdir elsewhere; cd elsewhere\n"+r.block(t, certificatesStep, 0)+r.block(t, renewal, 0), "members-ca.crt differ")
	r.wantSamePods(t, func() { r.follow(t, renewal) })
	r.waitForRenewal(t)
	if r.handshake(t, 0, podHost(0), "7070").Equal(old) {
		t.Error("the certificate is still the old one")
	}
}

func (r *reader) testLargerVolumes(t *testing.T) {
	r.run(t, "kubectl -n locks wait pvc --all --for=jsonpath='{.status.phase}'=Bound --timeout=2m")
	r.wantSamePods(t, func() { wantText(t, r.follow(t, "#enlarge-the-volumes"), "rollout status") })
	if sizes := r.run(t, "kubectl -n locks get statefulset,pvc -o jsonpath='{..requests.storage}'"); sizes != "20Gi 20Gi 20Gi 20Gi" {
		t.Errorf("the StatefulSet and the claims request %q; want 20Gi each", sizes)
	}
}

// testInstallAgain checks that the first steps change nothing in a cluster that has been upgraded and has grown since.
func (r *reader) testInstallAgain(t *testing.T) {
	const versions = "kubectl get secret --all-namespaces -o jsonpath='{..resourceVersion}'" // Helm's releases are Secrets, too
	before := r.run(t, versions)
	r.run(t, r.block(t, certificatesStep, 0)+r.block(t, membersStep, 0)+r.block(t, accountStep, 0))
	if r.run(t, versions) != before {
		t.Error("the release or a Secret has changed")
	}
}

// startOver deletes the members with their data. It leaves the application's Secret, which the page must replace.
func (r *reader) startOver(t *testing.T) {
	t.Helper()
	r.run(t, `kubectl -n locks delete statefulset,service,pdb,networkpolicy,pvc --all
		kubectl -n locks delete secret --selector owner=helm
		kubectl -n billing delete pod --all`)
}

func (r *reader) testWrongImage(t *testing.T) {
	r.uninstallWithData(t)
	r.run(t, r.block(t, certificatesStep, 0))
	install := strings.NewReplacer("example.com/lockkeeper", "example.com/typo", "--timeout=5m", "--timeout=1s")
	r.wantRefused(t, install.Replace(r.block(t, membersStep, 0)), "timed out")
	r.run(t, "kubectl -n locks wait pod lockkeeper-2 --for=create --timeout=2m")
	r.wantRefused(t, plainUpgrade+"--set image.tag=new", "security.enabled is false") // the other checks remain
	wantText(t, r.follow(t, neverStart), "No member was ready")
	wantText(t, r.run(t, upgradeKeepingValues), "restarts no pod unless")
	r.run(t, upgradeKeepingValues+"--set updateStrategy=OnDelete\n"+r.block(t, accountStep, 0)) // the correction has left no partition
	r.token = r.acquire(t, "orders")
}

func (r *reader) testKustomize(t *testing.T) {
	r.startOver(t)
	r.run(t, "mkdir overlay")
	writeFile(t, r.dir+"/overlay/kustomization.yaml", r.block(t, "#with-kustomize", 0))
	r.runTwice(t, r.block(t, "#with-kustomize", 1))
	r.checkApplication(t, r.run(t, r.block(t, accountStep, 0)+r.block(t, lockStep, 0)))
	r.token = r.acquire(t, "orders")
}
