//go:build linux

package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// A kubelet stands in for Kubernetes's own, which would change the settings of the machine. It runs the StatefulSet's
// pods with podman, and reports their readiness. It restarts no container.
type kubelet struct {
	*controlPlane
	nodes   []*clustertest.Namespace // by the number of the pod
	pending atomic.Value             // the name of a pod that finds no node
	running map[string]types.UID     // the pods with a container, by name
}

// inLocks begins the API's paths in the namespace of the test.
const inLocks = "/api/v1/namespaces/locks/"

func podHost(i int) string { return fmt.Sprintf("lockkeeper-%d.lockkeeper-members.locks.svc", i) }

// startKubelet runs a kubelet until the test ends.
func startKubelet(t *testing.T, c *controlPlane, nodes []*clustertest.Namespace) *kubelet {
	k := &kubelet{controlPlane: c, nodes: nodes, running: map[string]types.UID{}}
	var wg sync.WaitGroup
	wg.Go(func() {
		for t.Context().Err() == nil {
			if err := k.sync(t.Context()); err != nil && t.Context().Err() == nil {
				t.Logf("the kubelet tries again: %v", err)
			}
			time.Sleep(300 * time.Millisecond)
		}
	})
	t.Cleanup(func() {
		wg.Wait()
		for name := range k.running {
			if t.Failed() {
				t.Logf("pod %s:\n%s", name, k.podman.logs(name))
			}
			k.podman.run(t, "rm", "--force", "--time=0", name)
		}
	})
	return k
}

// sync stops the containers of deleted pods, then starts those of new pods.
func (k *kubelet) sync(ctx context.Context) error {
	var pods corev1.PodList
	if err := k.call(ctx, http.MethodGet, inLocks+"pods", nil, &pods); err != nil {
		return err
	}
	for name, uid := range k.running {
		if !slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return p.UID == uid }) {
			if _, err := k.podman.try("rm", "--force", "--time=60", name); err != nil {
				return err
			}
			delete(k.running, name)
		}
	}
	var errs []error
	for _, pod := range pods.Items {
		if pod.Name != k.pending.Load() {
			errs = append(errs, k.syncPod(ctx, &pod))
		}
	}
	return errors.Join(errs...)
}

func (k *kubelet) syncPod(ctx context.Context, pod *corev1.Pod) error {
	number, _ := strconv.Atoi(strings.TrimPrefix(pod.Name, "lockkeeper-")) // the StatefulSet names its pods
	node, container := k.nodes[number], pod.Spec.Containers[0]
	if k.running[pod.Name] == "" {
		if err := k.startContainer(ctx, pod, node); err != nil {
			return err
		}
		k.running[pod.Name] = pod.UID
	}
	probe := container.ReadinessProbe.HTTPGet
	port := container.Ports[slices.IndexFunc(container.Ports, func(p corev1.ContainerPort) bool { return p.Name == probe.Port.String() })]
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s:%d%s", node.Address, port.ContainerPort, probe.Path), http.NoBody)
	if err != nil {
		return err
	}
	ready := corev1.ConditionFalse
	if resp, err := k.client.Do(req); err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK {
		ready = corev1.ConditionTrue
	}
	if old := pod.Status.Conditions; len(old) > 0 && old[0].Status == ready {
		return nil
	}
	since := metav1.NewTime(time.Now().Add(-time.Minute)) // saves the wait for minReadySeconds
	pod.Status.Phase, pod.Status.Conditions = corev1.PodRunning, []corev1.PodCondition{{Type: corev1.PodReady, Status: ready, LastTransitionTime: since}}
	return k.call(ctx, http.MethodPut, inLocks+"pods/"+pod.Name+"/status", pod, nil)
}

// startContainer runs the locally built image, whichever the pod names.
func (k *kubelet) startContainer(ctx context.Context, pod *corev1.Pod, node *clustertest.Namespace) error {
	container, user := pod.Spec.Containers[0], pod.Spec.SecurityContext
	line := append(k.podman.runFlags(pod.Name), inNetwork(node), fmt.Sprint("--interactive=", container.Stdin),
		fmt.Sprint("--memory=", container.Resources.Limits.Memory().Value()), fmt.Sprintf("--user=%d:%d", *user.RunAsUser, *user.RunAsGroup))
	for i, node := range k.nodes {
		line = append(line, "--add-host="+podHost(i)+":"+node.Address)
	}
	for _, env := range container.Env {
		line = append(line, "--env="+env.Name+"="+env.Value)
	}
	for _, mount := range container.VolumeMounts {
		dir, err := k.prepareVolume(ctx, pod, mount.Name)
		if err != nil {
			return err
		}
		line = append(line, fmt.Sprintf("--mount=type=bind,source=%s,target=%s,ro=%t", dir, mount.MountPath, mount.ReadOnly))
	}
	line = append(line, k.podman.image)
	for _, arg := range container.Args {
		line = append(line, strings.NewReplacer("$(POD_NAME)", pod.Name, "$(POD_NAMESPACE)", pod.Namespace).Replace(arg))
	}
	_, err := k.podman.try(line...)
	return err
}

// prepareVolume returns the directory of a pod's volume. That of a claim lasts as long as the claim.
func (k *kubelet) prepareVolume(ctx context.Context, pod *corev1.Pod, name string) (dir string, err error) {
	files := map[string][]byte{}
	dir = filepath.Join(k.dir, "volumes", string(pod.UID)+name)
	switch v := pod.Spec.Volumes[slices.IndexFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == name })]; {
	case v.PersistentVolumeClaim != nil:
		var claim corev1.PersistentVolumeClaim
		err = k.call(ctx, http.MethodGet, inLocks+"persistentvolumeclaims/"+v.PersistentVolumeClaim.ClaimName, nil, &claim)
		dir = filepath.Join(k.dir, "volumes", string(claim.UID))
	case v.Secret != nil:
		var secret corev1.Secret
		err = k.call(ctx, http.MethodGet, inLocks+"secrets/"+v.Secret.SecretName, nil, &secret)
		maps.Copy(files, secret.Data)
	default:
		for _, source := range v.Projected.Sources {
			if token := source.ServiceAccountToken; token != nil {
				var request authenticationv1.TokenRequest
				err = errors.Join(err, k.call(ctx, http.MethodPost, inLocks+"serviceaccounts/"+pod.Spec.ServiceAccountName+"/token", &request, &request))
				files[token.Path] = []byte(request.Status.Token)
				continue
			}
			var config corev1.ConfigMap
			err = errors.Join(err, k.call(ctx, http.MethodGet, inLocks+"configmaps/"+source.ConfigMap.Name, nil, &config))
			for name, text := range config.Data {
				files[name] = []byte(text)
			}
		}
	}
	group := int(*pod.Spec.SecurityContext.FSGroup)
	err = errors.Join(err, os.MkdirAll(dir, 0o700), os.Chown(dir, 0, group), os.Chmod(dir, os.ModeSetgid|0o770))
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), text, 0o440))
	}
	return dir, err
}
