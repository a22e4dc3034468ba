//go:build linux

package deploy

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
)

// TestShippedSidecars checks each file that gives a sidecar a detector. TestPods shows the effect of these settings under
// a real kubelet.
func TestShippedSidecars(t *testing.T) {
	t.Parallel()
	// The chart is left out, because it renders deploy/kubernetes/sidecar.
	files := runProgram(t, nil, "grep", "-rlE", "--include=*.yaml", "--include=*.md", "--exclude-dir=helm", "--exclude-dir=node_modules",
		"-e", "--app-(pid|connection|health|heartbeat|always)", "deploy", "examples", "docs/cluster/kubernetes-sidecar.md")
	for file := range strings.FieldsSeq(files) {
		t.Run(file, func(t *testing.T) {
			text := readText(t, repositoryRoot, file)
			if flag := regexp.MustCompile("[^`]--app-(health|heartbeat|always)").FindString(text); flag != "" {
				t.Errorf("%s cannot tell whether the application has ended; use --app-pid-file or --app-connection", flag[1:])
			}
			if flag := regexp.MustCompile("- --(lock-delay|grace|ttl)=").FindString(text); flag != "" {
				t.Errorf("%s changes the times that the manual gives for a step and a failover; leave it out", flag[2:])
			}
			if !strings.Contains(text, "initContainers:") {
				return
			}
			if file == "docs/cluster/kubernetes-sidecar.md" {
				text = regexp.MustCompile(`(?s)<<'EOF'\n(.*)\nEOF`).FindStringSubmatch(readPage(t).block(t, sidecarStep, 0))[1]
			}
			m := manifests{}
			m.add(t, file, []byte(text))
			for _, object := range m {
				switch o := object.(type) {
				case *batchv1.Job:
					checkSidecarPod(t, &o.Spec.Template)
				case *appsv1.Deployment:
					checkSidecarPod(t, &o.Spec.Template)
					if update := o.Spec.Strategy.RollingUpdate; update == nil || update.MaxUnavailable.String() != "0" {
						t.Error("a broken roll-out stops good pods; set maxUnavailable to 0")
					}
				}
			}
		})
	}
}

func checkSidecarPod(t *testing.T, pod *corev1.PodTemplateSpec) {
	t.Run("the sidecar watches the process", func(t *testing.T) { checkProcessWatch(t, &pod.Spec) })
	t.Run("only the start needs a member", func(t *testing.T) { checkSidecarProbes(t, &pod.Spec) })
	if pod.Labels["lockkeeper-client"] != "true" {
		t.Error("the members' NetworkPolicy does not admit the pod")
	}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if c.Resources.Requests.Cpu().IsZero() {
			t.Errorf("%s requests no CPU", c.Name)
		}
	}
}

func sharesProcesses(pod *corev1.PodSpec) bool {
	return pod.ShareProcessNamespace != nil && *pod.ShareProcessNamespace
}

// checkProcessWatch checks the settings that keep the locks during a graceful stop, and free them after a crash.
func checkProcessWatch(t *testing.T, pod *corev1.PodSpec) {
	sidecar, app := pod.InitContainers[0], pod.Containers[0]
	if policy := sidecar.RestartPolicy; policy == nil || *policy != corev1.ContainerRestartPolicyAlways {
		t.Error("the sidecar needs restartPolicy Always, to run until the application has stopped")
	}
	if period := pod.TerminationGracePeriodSeconds; period == nil || *period < 30 {
		t.Error("the pod must show a termination period with time for the application's stop and the sidecar's grace")
	}
	if !sharesProcesses(pod) {
		t.Error("the sidecar cannot see the application's process")
	}
	file := flagValue(t, sidecar.Args, "--app-pid-file")
	wantText(t, strings.Join(app.Command, " "), "echo $$$$ > "+file)
	wantText(t, strings.Join(app.Command, " "), `exec "$@"`)
	for _, c := range []corev1.Container{sidecar, app} {
		if !slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == "pid" && m.MountPath == path.Dir(file) }) {
			t.Errorf("%s lacks the volume of %s", c.Name, file)
		}
	}
}

// checkSidecarProbes checks that a new pod waits for a member, and that an outage leaves running pods alone.
func checkSidecarProbes(t *testing.T, pod *corev1.PodSpec) {
	sidecar := pod.InitContainers[0]
	startup := sidecar.StartupProbe
	if startup == nil || startup.HTTPGet.Path != "/readyz" {
		t.Fatal("a roll-out with wrong endpoints succeeds; the startup probe must ask /readyz")
	}
	wantText(t, flagValue(t, sidecar.Args, "--status-listen"), "0.0.0.0:")
	if limit := time.Duration(startup.FailureThreshold*startup.PeriodSeconds) * time.Second; limit < 24*time.Hour {
		t.Errorf("an outage of %v restarts the sidecar, with a back-off", limit)
	}
	for _, probe := range []*corev1.Probe{sidecar.ReadinessProbe, sidecar.LivenessProbe, pod.Containers[0].ReadinessProbe} {
		if probe != nil && probe.HTTPGet.Path != "/healthz" {
			t.Errorf("the probe of %s fails in all pods during an outage", probe.HTTPGet.Path)
		}
	}
}
