package kubernetes

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/wait"
)

const (
	syncInterval = 100 * time.Millisecond
	restartDelay = 200 * time.Millisecond // a real kubelet backs off for up to five minutes
)

// A kubelet stands in for the scheduler and the kubelet. It follows the pod lifecycle in
// https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/ for pods with one container.
type kubelet struct {
	cluster *cluster

	mu         sync.Mutex
	seenPods   map[types.UID]bool
	containers map[string]*container // each pod's latest container, by the pod's name
}

func (c *cluster) startKubelet() {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: nodeName}}
	node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: nodeIP}}
	testcheck.NoError(c, c.api.Create(c.Context(), node))
	k := &kubelet{cluster: c, seenPods: map[types.UID]bool{}, containers: map[string]*container{}}
	c.kubelet = k

	var workers sync.WaitGroup
	c.Cleanup(workers.Wait)
	workers.Go(func() {
		wait.Every(c.Context(), syncInterval, func(ctx context.Context) {
			var pods corev1.PodList
			c.cache.List(ctx, &pods, client.UnsafeDisableDeepCopy) // fails only when the test ends
			for _, pod := range pods.Items {
				if k.seenPods[pod.UID] {
					continue
				}
				k.seenPods[pod.UID] = true
				w := &worker{kubelet: k, sandbox: newSandbox(c, pod.DeepCopy(), len(k.seenPods))}
				workers.Go(func() { w.run(ctx) })
			}
		})
	})
}

// container returns the latest container of a pod, or nil if it has never had one.
func (k *kubelet) container(pod string) *container {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.containers[pod]
}

// A worker runs one pod.
type worker struct {
	kubelet *kubelet
	*sandbox

	running                      *container // nil while no container is running
	startErr                     error
	restarts                     int32
	startup, liveness, readiness prober
}

func (w *worker) run(ctx context.Context) {
	c := w.cluster
	binding := &corev1.Binding{Target: corev1.ObjectReference{Kind: "Node", Name: nodeName}}
	binding.UID = w.pod.UID
	if c.api.SubResource("binding").Create(ctx, w.pod, binding) != nil {
		return // the pod has been deleted
	}
	if err := w.setUp(); err != nil {
		c.Errorf("pod %s: %v", w.pod.Name, err)
		return
	}
	for wait.Sleep(ctx, syncInterval) == nil {
		var current corev1.Pod
		err := c.cache.Get(ctx, client.ObjectKeyFromObject(w.pod), &current)
		if err != nil || current.UID != w.pod.UID || current.DeletionTimestamp != nil {
			w.terminate(ctx)
			c.api.Delete(ctx, w.pod, client.GracePeriodSeconds(0), client.Preconditions{UID: &w.pod.UID})
			return
		}
		w.sync(ctx)
		w.report(ctx, &current)
	}
	if c.Failed() {
		c.Logf("pod %s: start error %v; output:\n%s", w.pod.Name, w.startErr, w.lastOutput())
	}
}

// sync starts the container if it is not running, and runs the probes that are due.
func (w *worker) sync(ctx context.Context) {
	spec := w.pod.Spec.Containers[0]
	switch {
	case w.running == nil:
		w.running, w.startErr = w.start(ctx)
		if w.startErr != nil {
			wait.Sleep(ctx, restartDelay)
			return
		}
		w.kubelet.mu.Lock()
		w.kubelet.containers[w.pod.Name] = w.running
		w.kubelet.mu.Unlock()
		w.startup = newProber(spec.StartupProbe)
		w.liveness = newProber(spec.LivenessProbe)
		w.readiness = newProber(spec.ReadinessProbe)
	case w.running.hasExited():
		// A container must exit only when the test kills it. The exception is the operator, which
		// exits on a stalled machine because it cannot renew its lease.
		if !w.running.killed.Load() && !strings.Contains(w.lastOutput(), "leader election lost") {
			w.cluster.Errorf("the container of %s exited: %v", w.pod.Name, w.running.cmd.ProcessState)
		}
		w.running = nil
		w.restarts++
		wait.Sleep(ctx, restartDelay)
	case !w.startup.passing:
		if w.startup.probe(w.sandbox) {
			w.running.signal(syscall.SIGKILL)
		}
	default:
		w.readiness.probe(w.sandbox)
		if w.liveness.probe(w.sandbox) {
			w.running.signal(syscall.SIGKILL)
		}
	}
}

// terminate runs the preStop hook and sends SIGTERM. The container must exit within the grace period.
func (w *worker) terminate(ctx context.Context) {
	if w.running == nil {
		return
	}
	grace := time.Duration(*w.pod.Spec.TerminationGracePeriodSeconds) * time.Second
	if lifecycle := w.pod.Spec.Containers[0].Lifecycle; lifecycle != nil {
		hook := time.Duration(lifecycle.PreStop.Sleep.Seconds) * time.Second
		wait.Sleep(ctx, hook)
		grace -= hook
		w.awaitNoTraffic(ctx)
	}
	w.running.signal(syscall.SIGTERM)
	select {
	case <-w.running.exited:
	case <-ctx.Done():
	case <-time.After(grace):
		w.cluster.Errorf("%s did not exit within its grace period:\n%s", w.pod.Name, w.lastOutput())
	}
}

// awaitNoTraffic waits until kube-proxy no longer routes to the pod. This extends the preStop hook
// if kube-proxy is late, as it can be on a busy machine. The wait is limited, because kube-proxy
// keeps routing to a Service's last pod until that pod has stopped.
func (w *worker) awaitNoTraffic(ctx context.Context) {
	service := w.pod.Spec.Containers[0].Args[0]
	for range 100 {
		if !hasEndpoint(proxyRules(), service, w.ip) || wait.Sleep(ctx, pollInterval) != nil {
			return
		}
	}
}

// report updates the pod's status if it has changed. If the update fails because of a conflict, the
// next call tries again.
func (w *worker) report(ctx context.Context, pod *corev1.Pod) {
	spec := w.pod.Spec.Containers[0]
	isReady := w.running != nil && w.startup.passing && w.readiness.passing
	container := corev1.ContainerStatus{Name: spec.Name, Ready: isReady, RestartCount: w.restarts}
	status := pod.Status.DeepCopy()
	if w.running != nil {
		status.Phase = corev1.PodRunning
		container.State.Running = &corev1.ContainerStateRunning{}
	} else {
		container.State.Waiting = &corev1.ContainerStateWaiting{Message: fmt.Sprint(w.startErr)}
	}
	ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse}
	if isReady {
		ready.Status = corev1.ConditionTrue
	}
	status.Conditions = []corev1.PodCondition{ready}
	status.ContainerStatuses = []corev1.ContainerStatus{container}
	status.PodIP = w.ip
	status.PodIPs = []corev1.PodIP{{IP: w.ip}}
	// Keep the old transition time for now, so that the comparison finds only real changes.
	for _, old := range pod.Status.Conditions {
		status.Conditions[0].LastTransitionTime = old.LastTransitionTime
	}
	if equality.Semantic.DeepEqual(status, &pod.Status) {
		return
	}
	status.Conditions[0].LastTransitionTime = metav1.Now()
	pod.Status = *status
	w.cluster.api.Status().Update(ctx, pod)
}

// A prober runs one HTTP probe of a container. If the container does not define that probe, spec is
// nil and the prober always passes.
type prober struct {
	spec     *corev1.Probe
	due      time.Time
	failures int32
	passing  bool
}

func newProber(spec *corev1.Probe) prober {
	if spec == nil {
		return prober{passing: true}
	}
	delay := time.Duration(spec.InitialDelaySeconds) * time.Second
	return prober{spec: spec, due: time.Now().Add(delay)}
}

// probe sends the request if it is due, and reports whether the failure threshold has been reached.
func (p *prober) probe(s *sandbox) (failed bool) {
	if p.spec == nil || time.Now().Before(p.due) {
		return false
	}
	p.due = time.Now().Add(time.Duration(p.spec.PeriodSeconds) * time.Second)
	port := p.spec.HTTPGet.Port.IntVal
	for _, named := range s.pod.Spec.Containers[0].Ports {
		if named.Name == p.spec.HTTPGet.Port.StrVal {
			port = named.ContainerPort
		}
	}
	probeClient := http.Client{
		Timeout:   time.Duration(p.spec.TimeoutSeconds) * time.Second,
		Transport: &http.Transport{DisableKeepAlives: true},
	}
	response, err := probeClient.Get(fmt.Sprintf("http://%s:%d%s", s.ip, port, p.spec.HTTPGet.Path))
	if err == nil {
		response.Body.Close()
	}
	if err == nil && response.StatusCode < 400 {
		p.failures = 0
		p.passing = true
		return false
	}
	p.failures++
	failed = p.failures >= p.spec.FailureThreshold
	if failed {
		p.passing = false
	}
	return failed
}
