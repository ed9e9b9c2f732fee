package kubernetes

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dongne/full/deploy/operator/api/v1alpha1"
	"dongne/full/internal/gateway"
	"dongne/full/internal/gateway/control"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// lenientGuard configures a release's guard to need only a few requests, and to ignore latency,
// which varies widely on a busy machine.
const lenientGuard = `{"samples_min":20,"latency_more_ms":100000}`

// installOperator installs the overlay "operator" as the docs do, and appends the given additions
// to the kustomization. The docs first install the overlay "postgres", and restart auth after they
// register the operator's OAuth client. To save time, installOperator skips that installation, so
// it needs no restart.
func (c *cluster) installOperator(additions string) {
	c.createSecret()
	c.seedUsers()
	c.startPostgres()
	// Run the docs' example only up to the end of its here-document, which leaves out the restart.
	register, _, _ := strings.Cut(c.example("operate-releases.md", "OPERATOR_SECRET"), "END\nkubectl")
	shell(c.T, register+"END")
	c.apply(c.example("operate-releases.md", "resources:") + additions)
	c.awaitRollout()
}

// newRelease returns a Release with two short steps.
func newRelease(name, service, image string) *v1alpha1.Release {
	release := &v1alpha1.Release{Spec: v1alpha1.ReleaseSpec{
		Service: service,
		Image:   image,
		Steps:   []v1alpha1.Step{{Weight: 30, PauseSeconds: 1}, {Weight: 60, PauseSeconds: 1}},
		Guard:   &runtime.RawExtension{Raw: []byte(lenientGuard)},
	}}
	release.Namespace, release.Name = namespace, name
	return release
}

func (c *cluster) create(release *v1alpha1.Release) {
	c.Helper()
	testcheck.NoError(c, c.api.Create(c.Context(), release))
}

// awaitStatus waits until a release's status satisfies a condition. It stops the test if the release
// finishes first.
func (c *cluster) awaitStatus(name, description string, isReached func(v1alpha1.ReleaseStatus) bool) {
	c.Helper()
	c.await("the release "+name+" "+description, func() bool {
		status := get[v1alpha1.Release](c, name).Status
		if !isReached(status) && isFinished(status) {
			c.Fatalf("the release %s finished before it %s: %+v", name, description, status)
		}
		return isReached(status)
	})
}

func isFinished(status v1alpha1.ReleaseStatus) bool {
	return meta.IsStatusConditionFalse(status.Conditions, v1alpha1.Progressing)
}

// awaitMessage waits until the message of a release's Progressing condition contains the given
// text.
func (c *cluster) awaitMessage(name, text string) {
	c.Helper()
	c.awaitStatus(name, "reports "+text, func(status v1alpha1.ReleaseStatus) bool {
		progressing := meta.FindStatusCondition(status.Conditions, v1alpha1.Progressing)
		return progressing != nil && strings.Contains(progressing.Message, text)
	})
}

// wantResult waits until a release has finished. The release's Ready condition must have the given
// reason, and a message that contains the given text. The condition must be true only if the reason
// is "Promoted".
func (c *cluster) wantResult(name, reason, text string) {
	c.Helper()
	c.awaitStatus(name, "has finished", isFinished)
	status := get[v1alpha1.Release](c, name).Status
	ready := meta.FindStatusCondition(status.Conditions, v1alpha1.Ready)
	hasRightStatus := (ready.Status == "True") == (reason == "Promoted")
	if !hasRightStatus || ready.Reason != reason || !strings.Contains(ready.Message, text) {
		c.Errorf("the release %s ended with %+v, want the reason %s and %q", name, ready, reason, text)
	}
	if reason == "Promoted" {
		c.wantKstatus(name, kstatus.CurrentStatus)
	} else {
		c.wantKstatus(name, kstatus.FailedStatus)
	}
}

// wantKstatus verifies the status that the library kstatus computes for a release. Flux uses that
// library to judge whether a resource is healthy.
func (c *cluster) wantKstatus(name string, want kstatus.Status) {
	c.Helper()
	release := &unstructured.Unstructured{}
	release.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("Release"))
	key := client.ObjectKey{Namespace: namespace, Name: name}
	testcheck.NoError(c, c.api.Get(c.Context(), key, release))
	result, err := kstatus.Compute(release)
	testcheck.NoError(c, err)
	if result.Status != want {
		c.Errorf("kstatus of the release %s = %+v, want %s", name, result, want)
	}
}

// startPipeline starts the pipeline step of docs/operate-releases.md, and waits until it has
// created the release. The returned function waits for the step, and verifies its exit status.
func (c *cluster) startPipeline(release *v1alpha1.Release) (wantExit func(code int)) {
	release.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("Release"))
	manifest, err := json.Marshal(release)
	testcheck.NoError(c, err)
	testcheck.NoError(c, os.WriteFile(stateDir+"/release.yaml", manifest, 0o644))
	before := c.kubectl("get", "releases", "-o", "name")

	script := c.example("operate-releases.md", " wait --for")
	var output strings.Builder
	cmd := exec.CommandContext(c.Context(), "sh", "-c", script)
	cmd.Stdout, cmd.Stderr = &output, &output
	cmd.Dir = stateDir
	testcheck.NoError(c, cmd.Start())
	c.await("the pipeline creates a release", func() bool {
		return c.kubectl("get", "releases", "-o", "name") != before
	})
	return func(code int) {
		c.Helper()
		if err := cmd.Wait(); cmd.ProcessState.ExitCode() != code {
			c.Errorf("%sended with %v, want exit status %d:\n%s", script, err, code, &output)
		}
	}
}

func (c *cluster) awaitDeletion(release *v1alpha1.Release) {
	c.Helper()
	c.await("the release "+release.Name+" is gone", func() bool {
		key := client.ObjectKeyFromObject(release)
		return apierrors.IsNotFound(c.api.Get(c.Context(), key, &v1alpha1.Release{}))
	})
}

// route returns the state of a route in the gateway.
func (c *cluster) route(root user, name string) gateway.RouteStatus {
	reply := root.authenticate(c.service("gateway-admin")).Get("/admin/routes").Want(200)
	routes := servetest.Decode[struct{ Items []gateway.RouteStatus }](reply).Items
	return routes[slices.IndexFunc(routes, func(r gateway.RouteStatus) bool { return r.Name == name })]
}

// step performs a step of a release by hand.
func (c *cluster) step(root user, route, body string) {
	c.Helper()
	root.authenticate(c.service("gateway-admin")).Post("/admin/routes/"+route+"/canary", body).Want(200)
}

// wantNoRelease verifies that a service has no release in progress. The service's route must be
// unlocked and lead to the StatefulSet, the StatefulSet must have the given image, and no candidate
// may remain.
func (c *cluster) wantNoRelease(root user, service, image string) {
	c.Helper()
	canary := *c.route(root, service).Canary
	canary.RolledBack = ""
	if canary != (control.Canary{Phase: control.Idle}) {
		c.Errorf("the route of %s has the release %+v, want none", service, canary)
	}
	containers := get[appsv1.StatefulSet](c, service).Spec.Template.Spec.Containers
	if got := containers[len(containers)-1].Image; got != image { // a sidecar comes first
		c.Errorf("%s has the image %s, want %s", service, got, image)
	}
	if remaining := c.candidates(); len(remaining) > 0 {
		c.Errorf("candidates remain: %v", remaining)
	}
}

// candidates returns the Deployments and Services that the operator has created.
func (c *cluster) candidates() (names []string) {
	add := func(object client.Object) {
		if object.GetAnnotations()["dongne.example/release"] != "" {
			names = append(names, fmt.Sprintf("%T %s", object, object.GetName()))
		}
	}
	var deployments appsv1.DeploymentList
	testcheck.NoError(c, c.api.List(c.Context(), &deployments))
	for _, deployment := range deployments.Items {
		add(&deployment)
	}
	var services corev1.ServiceList
	testcheck.NoError(c, c.api.List(c.Context(), &services))
	for _, service := range services.Items {
		add(&service)
	}
	return names
}

// operatorPod returns the name of the operator's pod, or "" if there is none.
func (c *cluster) operatorPod() string {
	for _, pod := range c.pods() {
		if pod.Labels["app.kubernetes.io/name"] == "operator" {
			return pod.Name
		}
	}
	return ""
}
