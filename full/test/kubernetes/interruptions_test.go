package kubernetes

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"dongne/full/deploy/operator/api/v1alpha1"
	"dongne/full/internal/testutil/testcheck"
)

// interruptiblePatches is an addition to the kustomization. It sends the operator's requests to the
// gateway through a saboteur, which is a proxy that can kill the operator. To save time, it also
// runs fewer replicas and turns off leader election. With leader election, each new operator
// process would wait until the lease of the killed process expires. It also gives pay a sidecar.
const interruptiblePatches = `
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: operator, namespace: dongne}
      spec:
        template:
          spec:
            containers:
              - name: operator
                args: [/operator]
                env: [{name: ADMIN_URL, value: "http://saboteur:8079"}]
  - target: {kind: StatefulSet, name: pay}
    patch: |
      - {op: remove, path: /spec/template/spec/containers/0/lifecycle}
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: pay, namespace: dongne}
      spec:
        template:
          spec:
            containers:
              - name: sidecar
                image: proxy
                securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
replicas: [{name: auth, count: 1}, {name: chat, count: 1}, {name: pay, count: 1}]
`

// TestInterruptedReleases interrupts releases of pay in various ways. The test sends no traffic,
// and a release's guard waits for enough requests before it allows the next step. A release
// therefore stays in its first step unless its guard is turned off.
func TestInterruptedReleases(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.installOperator(interruptiblePatches)
		root := c.logInAsRoot()
		saboteur := c.startSaboteur()
		// interrupt runs a subtest, and then verifies that pay has its old image and no release in
		// progress.
		interrupt := func(name string, test func(c *cluster)) {
			c.run(name, func(c *cluster) {
				test(c)
				c.wantNoRelease(root, "pay", oldImage)
			})
		}

		interrupt("two releases at once", func(c *cluster) {
			one, other := newRelease("one", "pay", newImage), newRelease("other", "pay", newImage)
			one.Spec.Guard, other.Spec.Guard = nil, nil
			c.create(one)
			c.create(other)
			c.await("one of the releases fails", func() bool {
				// Each attempt swaps the two releases, so both are checked in turn. When the wait
				// ends, the variable "other" holds the release that failed.
				one, other = other, one
				return isFinished(get[v1alpha1.Release](c, other.Name).Status)
			})
			c.wantResult(other.Name, "RouteLocked", "release/"+one.Name)
			c.awaitMessage(one.Name, "waiting for enough requests")
			c.kubectl("delete", "release", one.Name, other.Name)
		})
		interrupt("the image does not exist", func(c *cluster) {
			release := newRelease("missing", "pay", "registry.example/dongne:typo")
			release.Spec.TimeoutSeconds = 40 // A busy cluster needs long to report the missing image.
			c.create(release)
			c.wantResult("missing", "TimedOut", "no progress for 40s: waiting for the pods")
			c.wantResult("missing", "TimedOut", "there is no image")
		})
		interrupt("deleted while the candidate starts", func(c *cluster) {
			c.create(newRelease("starting", "pay", "registry.example/dongne:typo"))
			c.awaitMessage("starting", "waiting for the pods")
			c.kubectl("patch", "release", "starting", "--type=merge",
				"-p", `{"metadata":{"finalizers":null}}`)
			c.await("the finalizer is back, as it must be after kubectl replace", func() bool {
				return len(get[v1alpha1.Release](c, "starting").Finalizers) > 0
			})
			c.kubectl("delete", "release", "starting")
		})
		interrupt("the candidate is deleted", func(c *cluster) {
			release := unguardedRelease("lost", newImage)
			release.Spec.Steps[1].PauseSeconds = 3600
			c.create(release)
			c.awaitMessage("lost", "pausing for 1h")
			c.kubectl("delete", "deployment", c.candidateName(root))
			c.wantResult("lost", "CandidateDown", "no ready pod")
		})
		interrupt("deleted while the operator is down", func(c *cluster) {
			release := newRelease("unattended", "pay", newImage)
			c.create(release)
			c.awaitMessage("unattended", "waiting for enough requests")
			c.kubectl("scale", "deployment", "operator", "--replicas=0")
			c.await("the operator has stopped", func() bool { return c.operatorPod() == "" })
			c.create(newRelease("unseen", "geo", newImage))
			c.wantKstatus("unseen", kstatus.InProgressStatus)
			c.createFinished("old-failure", v1alpha1.Failed, "False", "RolledBack", "too slow")
			c.createFinished("old-success", v1alpha1.Succeeded, "True", "Promoted", "pay runs "+newImage)
			c.kubectl("delete", "release", "unattended", "--cascade=foreground", "--wait=false")
			c.await("the garbage collector is done", func() bool {
				finalizers := get[v1alpha1.Release](c, "unattended").Finalizers
				return !slices.Contains(finalizers, "foregroundDeletion")
			})
			if ready := get[appsv1.Deployment](c, c.candidateName(root)).Status.ReadyReplicas; ready != 1 {
				c.Errorf("the candidate still receives traffic and has %d ready pods, want 1", ready)
			}
			c.kubectl("scale", "deployment", "operator", "--replicas=1")
			c.awaitDeletion(release)
		})
		interrupt("finished by the previous operator", func(c *cluster) {
			c.kubectl("wait", "--for=jsonpath={.status.observedGeneration}=1", "--timeout=3m",
				"release/old-failure", "release/old-success")
			c.wantResult("old-failure", "RolledBack", "too slow")
			c.wantResult("old-success", "Promoted", "pay was updated to "+newImage)
		})
		interrupt("deleted during the promotion", func(c *cluster) {
			release := unguardedRelease("deleted", stuckImage)
			c.startStuckPromotion(release)
			c.kubectl("delete", "release", "deleted", "--wait=false")
			c.awaitMessage("deleted", "delete its pod that is stuck")
			root.authenticate(c.gateway()).Get("/pay/accounts").Want(200) // the candidate still serves
			c.kubectl("delete", "pod", "pay-0")
			c.awaitDeletion(release)
			c.awaitRollout()
		})
		interrupt("rolled back by hand during the promotion", func(c *cluster) {
			c.startStuckPromotion(unguardedRelease("unwanted", stuckImage))
			c.step(root, "pay", `{"do":"rollback","reason":"the totals look wrong"}`)
			c.wantResult("unwanted", "RolledBack", "the totals look wrong")
		})
		interrupt("the service is down", func(c *cluster) { // pay's pod is still stuck
			c.create(unguardedRelease("fix", newImage))
			c.awaitMessage("fix", "kubectl set image")
			c.kubectl("delete", "release", "fix")
			shell(c.T, strings.Replace(c.example("operate-releases.md", "set image"), newImage, oldImage, 1))
			c.awaitRollout()
			c.wantPayPod(oldImage)
		})
		interrupt("the image is reverted during the promotion", func(c *cluster) {
			c.startStuckPromotion(unguardedRelease("reverted", stuckImage))
			c.kubectl("set", "image", "statefulset/pay", "dongne="+oldImage)
			c.awaitMessage("reverted", "delete its pod that is stuck")
			c.kubectl("delete", "pod", "pay-0")
			c.wantResult("reverted", "ImageChanged", oldImage)
			c.awaitRollout()
		})
		interrupt("the pipeline repeats an image and goes back", testRepeatedPipeline)

		c.run("killed before and after every step", func(c *cluster) {
			saboteur.arm()
			c.create(unguardedRelease("killed", newImage))
			c.wantResult("killed", "Promoted", newImage)
			c.wantNoRelease(root, "pay", newImage)
			saboteur.wantSteps(c, "lock stage canary30 canary60 all unlock reset")
			c.wantPayPod(newImage)
		})
		c.run("killed before and after the rollback", func(c *cluster) {
			saboteur.arm()
			c.create(newRelease("undone", "pay", oldImage))
			c.awaitMessage("undone", "waiting for enough requests")
			c.kubectl("delete", "release", "undone")
			c.wantNoRelease(root, "pay", newImage)
			saboteur.wantSteps(c, "lock stage canary30 rollback")
		})
	})
}

// testRepeatedPipeline runs the pipeline three times with the sample's metadata.
func testRepeatedPipeline(c *cluster) {
	var release v1alpha1.Release
	manifest := c.kubectl("create", "--dry-run=client", "-o", "json", "-f", sample)
	testcheck.NoError(c, json.Unmarshal([]byte(manifest), &release))
	for _, run := range []struct{ image, message string }{
		{oldImage, "pay already had the image "},
		{newImage, "pay was updated to "},
		{oldImage, "pay was updated to "},
	} {
		release.Spec = unguardedRelease("", run.image).Spec
		wantExit := c.startPipeline(&release)
		wantExit(0)
		latest := c.kubectl("get", "releases", "--sort-by=.metadata.creationTimestamp",
			"-o", "jsonpath={.items[-1:].metadata.name}")
		c.wantResult(latest, "Promoted", run.message+run.image)
		c.wantPayPod(run.image)
	}
}

// wantPayPod verifies that pay's pod runs the given image, and that its sidecar is unchanged.
func (c *cluster) wantPayPod(image string) {
	c.Helper()
	got := c.kubectl("get", "pod", "pay-0", "-o", "jsonpath={.spec.containers[*].image}")
	if want := "proxy " + image; got != want {
		c.Errorf("pay's pod has the images %q, want %q", got, want)
	}
}

func unguardedRelease(name, image string) *v1alpha1.Release {
	release := newRelease(name, "pay", image)
	release.Spec.Guard.Raw = []byte(`{"off":true}`)
	return release
}

// createFinished creates a release with the status that the operator of release 0.3.0 gave to a
// finished release. The parameter ready is the status of the condition Ready. The operator must be
// down during the call.
func (c *cluster) createFinished(name string, phase v1alpha1.Phase, ready metav1.ConditionStatus,
	reason, message string) {
	release := newRelease(name, "pay", newImage)
	c.create(release)
	release.Status = v1alpha1.ReleaseStatus{Phase: phase}
	for kind, status := range map[string]metav1.ConditionStatus{"Ready": ready, "Progressing": "False"} {
		meta.SetStatusCondition(&release.Status.Conditions, metav1.Condition{
			Type: kind, Status: status, Reason: reason, Message: message, ObservedGeneration: 1,
		})
	}
	testcheck.NoError(c, c.api.Status().Update(c.Context(), release))
}

// candidateName returns the name of the candidate on pay's route.
func (c *cluster) candidateName(root user) string {
	return strings.TrimPrefix(c.route(root, "pay").Canary.Candidate, "http://")
}

// startStuckPromotion creates the given release, which must use stuckImage. It waits until the
// operator has replaced pay's pod with one that cannot start.
func (c *cluster) startStuckPromotion(release *v1alpha1.Release) {
	c.create(release)
	c.awaitMessage(release.Name, "waiting for the rollout")
	c.awaitMessage(release.Name, "this image does not start")
	c.await("pay's pod is stuck", func() bool {
		status := get[appsv1.StatefulSet](c, "pay").Status
		return status.UpdatedReplicas == 1 && status.ReadyReplicas == 0
	})
}

// A saboteur is a proxy for the gateway's admin API. Once it is armed, it kills the operator twice
// for every step: first before the gateway gets the request, and then before the operator gets the
// response.
type saboteur struct {
	cluster *cluster
	gateway http.Handler

	mu        sync.Mutex
	armed     bool
	attempted map[string]bool
	applied   []string
}

func (c *cluster) startSaboteur() *saboteur {
	target, err := url.Parse(c.service("gateway-admin").URL)
	testcheck.NoError(c, err)
	s := &saboteur{cluster: c, gateway: httputil.NewSingleHostReverseProxy(target)}
	go http.Serve(c.listen("saboteur", 8079), s)
	c.awaitProxy()
	return s
}

func (s *saboteur) arm() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.armed, s.attempted, s.applied = true, map[string]bool{}, nil
}

// wantSteps verifies that the gateway has applied exactly the given steps, in order and once each.
// The steps are separated by spaces. A step's name includes its weight if it has one, as in
// "canary30".
func (s *saboteur) wantSteps(c *cluster, want string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if got := strings.Join(s.applied, " "); got != want {
		c.Errorf("the steps were %q, want %q", got, want)
	}
}

func (s *saboteur) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.armed || r.Method != http.MethodPost {
		s.gateway.ServeHTTP(w, r)
		return
	}
	defer s.cluster.kubelet.container(s.cluster.operatorPod()).kill()
	body, _ := io.ReadAll(r.Body) // wantSteps reports a step that was read incompletely
	var step struct {
		Do     string
		Weight json.Number
	}
	json.Unmarshal(body, &step)
	name := step.Do + step.Weight.String()
	// Drop the first attempt at a step, and forward the later attempts. The deferred call kills the
	// operator in both cases.
	if s.attempted[name] {
		r.Body = io.NopCloser(bytes.NewReader(body))
		response := httptest.NewRecorder()
		s.gateway.ServeHTTP(response, r)
		if response.Code == http.StatusOK {
			s.applied = append(s.applied, name)
		}
	}
	s.attempted[name] = true
}
