package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dongne/full/deploy/operator/api/v1alpha1"
	"dongne/full/deploy/operator/internal/gateway"
)

var errNoVerdict = errors.New("waiting for enough requests for the gateway's verdict")

// advance does the next piece of work in the release's current phase, and sometimes changes the
// phase. It returns nil if it made progress. Otherwise it returns either a *failure, which ends the
// release, or an ordinary error, which describes what the release is waiting for.
func (r *ReleaseReconciler) advance(ctx context.Context, release *v1alpha1.Release) error {
	if !release.DeletionTimestamp.IsZero() && !isCleaningUp(release) {
		return fail("Deleted", "the Release was deleted")
	}
	route, err := r.Gateway.Route(ctx, release.Spec.Service)
	if err != nil {
		// The operator needs a token from the auth service to call the gateway. If the release has
		// broken auth itself, the gateway stays inaccessible until auth's old image is restored. A
		// rollback must therefore restore the image even when this call fails.
		return errors.Join(err, r.restoreImage(ctx, release))
	}
	var weight int32
	if r.ownsRoute(release, route) {
		weight = int32(route.Canary.Weight)
	}
	if weight != release.Status.Weight {
		release.Status.Weight = weight
		return nil // this counts as progress, and a step's pause is measured from the last progress
	}

	switch release.Status.Phase {
	case v1alpha1.Pending:
		return r.checkService(ctx, release, route)
	case v1alpha1.Locking:
		return r.lockRoute(ctx, release, route)
	case v1alpha1.Finishing, v1alpha1.RollingBack:
		return r.cleanUp(ctx, release, route)
	}
	if !r.ownsRoute(release, route) {
		reason := cmp.Or(route.Canary.RolledBack, "it no longer has this release")
		return fail("RolledBack", "the gateway rolled back: %s", reason)
	}
	switch release.Status.Phase {
	case v1alpha1.Starting:
		return r.startCandidate(ctx, release)
	case v1alpha1.Canary:
		return r.runStep(ctx, release, route)
	case v1alpha1.Promoting:
		return r.promote(ctx, release, route)
	}
	return fail("UnknownPhase", "unknown phase %q", release.Status.Phase)
}

// ownsRoute reports whether the route is locked for this Release. All Releases use the operator's
// account, so the gateway reports the same lock holder for all of them. Only the candidate's URL
// distinguishes them.
func (r *ReleaseReconciler) ownsRoute(release *v1alpha1.Release, route gateway.Route) bool {
	return route.Canary.Holder == r.Gateway.User && route.Canary.Candidate == candidateURL(release)
}

// lockHolder returns the name of the Release that has locked the route, or else the user's name.
func (r *ReleaseReconciler) lockHolder(ctx context.Context, namespace string,
	route gateway.Route) string {
	var releases v1alpha1.ReleaseList
	_ = r.List(ctx, &releases, client.InNamespace(namespace)) // the user's name is also correct
	for _, release := range releases.Items {
		if r.ownsRoute(&release, route) {
			return "release/" + release.Name
		}
	}
	return route.Canary.Holder
}

// hasUnusedLock reports whether the operator has locked the route but has not staged a candidate
// yet. Such a lock does not belong to a particular Release, so any Release may use it or unlock it.
func (r *ReleaseReconciler) hasUnusedLock(route gateway.Route) bool {
	return route.Canary.Holder == r.Gateway.User && route.Canary.Phase == "locked"
}

// checkService returns a failure unless two versions of the service can run side by side. If they
// can, it moves the release to the Locking phase.
func (r *ReleaseReconciler) checkService(ctx context.Context, release *v1alpha1.Release,
	route gateway.Route) error {
	name := release.Spec.Service
	if route.Name == "" {
		return fail("UnknownService", "the gateway has no route %q", name)
	}
	_, err := r.getStatefulSet(ctx, release)
	if apierrors.IsNotFound(err) {
		return fail("UnknownService", "there is no StatefulSet %q", name)
	}
	if err != nil {
		return err
	}
	// Two versions can share their data only if the service uses the STORE setting. Ask the running
	// process, because the pod template is not enough: geo ignores STORE even if it is set, and the
	// value might come from a Secret. The empty address selects the service's configured address.
	process, err := r.Gateway.Inspect(ctx, name, "")
	if err != nil {
		return fmt.Errorf("%w; if the service is down, run kubectl set image and delete its pods", err)
	}
	if !slices.Contains(process.Settings, gateway.Setting{Name: "STORE"}) {
		return fail("LocalData", "%s stores its data in local files, which two versions cannot share; "+
			"use a shared STORE, or change the image of the StatefulSet", name)
	}
	if name == "search" {
		return fail("FixedNodes", "search assigns its shards to fixed nodes, so a candidate cannot "+
			"join; change the image of its StatefulSets")
	}
	release.Status.Phase = v1alpha1.Locking
	return nil
}

// lockRoute does one step of the Locking phase per call. The first call locks the route. The second
// stages the candidate, which registers the candidate's URL with the gateway but sends it no
// traffic yet. The third moves the release to the Starting phase.
func (r *ReleaseReconciler) lockRoute(ctx context.Context, release *v1alpha1.Release,
	route gateway.Route) error {
	switch {
	case r.ownsRoute(release, route):
		release.Status.Phase = v1alpha1.Starting
		return nil
	case r.hasUnusedLock(route):
		stage := gateway.Change{Do: "stage", Candidate: candidateURL(release), Guard: release.Spec.Guard}
		return r.Gateway.Apply(ctx, route, stage)
	case route.Canary.Phase != "idle":
		return fail("RouteLocked", "%q is already releasing %s; create the Release again afterwards",
			r.lockHolder(ctx, release.Namespace, route), route.Name)
	case route.Canary.Primary != "":
		return fail("RouteReplaced", "an earlier release sends the users to %s instead of the "+
			"StatefulSet; reset the route in the gateway", route.Canary.Primary)
	default:
		return r.Gateway.Apply(ctx, route, gateway.Change{Do: "lock"})
	}
}

// startCandidate creates the candidate, and waits until it can serve requests.
func (r *ReleaseReconciler) startCandidate(ctx context.Context, release *v1alpha1.Release) error {
	deployment, err := r.getCandidate(ctx, release)
	if apierrors.IsNotFound(err) {
		return r.createCandidate(ctx, release)
	}
	if err != nil {
		return err
	}
	if deployment.Status.AvailableReplicas < *deployment.Spec.Replicas {
		return fmt.Errorf("waiting for the pods of the Deployment %s (%s)", deployment.Name,
			r.whyNotReady(ctx, release.Namespace, deployment.Spec.Selector.MatchLabels))
	}
	// A Kubernetes Service starts to route to its pods only some time after they are ready. Wait
	// until the gateway can reach the candidate, because a refused connection would count as the
	// candidate's failure.
	if _, err := r.Gateway.Inspect(ctx, release.Spec.Service, candidateURL(release)); err != nil {
		return err
	}
	release.Status.Phase = v1alpha1.Canary
	return nil
}

// runStep sets the candidate's share of the traffic to the weight of the current step. It then
// waits until the step's pause is over and the gateway's verdict on the candidate is "pass". After
// the last step, it moves the release to the Promoting phase.
func (r *ReleaseReconciler) runStep(ctx context.Context, release *v1alpha1.Release,
	route gateway.Route) error {
	if err := r.checkCandidate(ctx, release); err != nil {
		return err
	}
	status := &release.Status
	if int(status.CompletedSteps) == len(release.Spec.Steps) {
		set, err := r.getStatefulSet(ctx, release)
		if err != nil {
			return err
		}
		status.PreviousImage = serviceContainer(set).Image
		status.Phase = v1alpha1.Promoting
		return nil
	}
	step := release.Spec.Steps[status.CompletedSteps]
	switch {
	case status.Weight != step.Weight:
		return r.Gateway.Apply(ctx, route, gateway.Change{Do: "canary", Weight: step.Weight})
	case time.Since(status.LastProgressTime.Time) < pause(release):
		return fmt.Errorf("pausing for %v", pause(release))
	case route.Verdict != "pass":
		return errNoVerdict
	}
	status.CompletedSteps++
	return nil
}

// pause returns the pause of the current step, or 0 if the release is not in a step.
func pause(release *v1alpha1.Release) time.Duration {
	i := int(release.Status.CompletedSteps)
	if release.Status.Phase != v1alpha1.Canary || i == len(release.Spec.Steps) {
		return 0
	}
	return time.Duration(release.Spec.Steps[i].PauseSeconds) * time.Second
}

// promote sends all users to the candidate, and then updates the StatefulSet.
func (r *ReleaseReconciler) promote(ctx context.Context, release *v1alpha1.Release,
	route gateway.Route) error {
	if err := r.checkCandidate(ctx, release); err != nil {
		return err
	}
	if route.Canary.Phase != "all" {
		if route.Verdict != "pass" { // the verdict may have changed since the last step
			return errNoVerdict
		}
		return r.Gateway.Apply(ctx, route, gateway.Change{Do: "all"})
	}
	set, err := r.getStatefulSet(ctx, release)
	if err != nil {
		return err
	}
	if set.Annotations[changedBy] != string(release.UID) {
		return r.setImage(ctx, release, set, release.Spec.Image)
	}
	if image := serviceContainer(set).Image; image != release.Spec.Image {
		return fail("ImageChanged", "another client changed the StatefulSet's image to %s; "+
			"make your deployment tool ignore that field", image)
	}
	if !isRolledOut(set) {
		return fmt.Errorf("waiting for the rollout of the StatefulSet %s; delete any pod that is "+
			"stuck with an earlier image (%s)", set.Name,
			r.whyNotReady(ctx, release.Namespace, set.Spec.Selector.MatchLabels))
	}
	// Wait until the gateway can reach the updated StatefulSet at the service's configured address.
	if _, err := r.Gateway.Inspect(ctx, release.Spec.Service, ""); err != nil {
		return err
	}
	release.Status.Phase = v1alpha1.Finishing
	return nil
}

// cleanUp sends the users' requests to the StatefulSet again, and releases the route's lock. It
// deletes the candidate only when the gateway can no longer send requests to it.
func (r *ReleaseReconciler) cleanUp(ctx context.Context, release *v1alpha1.Release,
	route gateway.Route) error {
	restoreErr := r.restoreImage(ctx, release) // an error here must not keep the route locked
	url, canary := candidateURL(release), route.Canary
	ownsRoute := r.ownsRoute(release, route)
	succeeded := release.Status.Phase == v1alpha1.Finishing
	switch {
	case ownsRoute && succeeded:
		return r.Gateway.Apply(ctx, route, gateway.Change{Do: "unlock"})
	case ownsRoute && canary.Phase == "all" && r.isOnlyCandidateUp(ctx, release):
		return fmt.Errorf("waiting for a ready pod of the StatefulSet %s; delete its pod that is "+
			"stuck with the new image", route.Name)
	case ownsRoute || r.hasUnusedLock(route):
		// This case must not return after a successful rollback. It continues below and finishes
		// the release. Otherwise cleanUp would run again, and could find and remove an unused lock
		// that another Release has just taken.
		reason := "the Release " + release.Name + " did not succeed"
		if err := r.Gateway.Apply(ctx, route, gateway.Change{Do: "rollback", Reason: reason}); err != nil {
			return err
		}
	case canary.Phase == "idle" && canary.Primary == url: // unlock made the candidate the primary
		return r.Gateway.Apply(ctx, route, gateway.Change{Do: "reset"})
	case slices.Contains([]string{canary.Candidate, canary.Primary, canary.Previous}, url):
		return fmt.Errorf("another release of %s still refers to %s; end it, and reset the route",
			route.Name, url)
	}

	if err := errors.Join(restoreErr, r.deleteCandidate(ctx, release)); err != nil {
		return err
	}
	release.Status.Weight = 0
	release.Status.Phase = v1alpha1.Failed
	if succeeded {
		release.Status.Phase = v1alpha1.Succeeded
	}
	return nil
}
