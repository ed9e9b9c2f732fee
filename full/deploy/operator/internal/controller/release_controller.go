// Package controller reconciles Releases. Start reading at [ReleaseReconciler.Reconcile], and
// continue with phases.go.
//
// The gateway is in charge of a release. Its lock excludes other releases, it splits the traffic,
// and it judges the candidate (the new version of the service). The controller only runs the
// candidate and requests the next step. For each phase, this table shows the changes that the
// controller requests from the gateway, and what it does in Kubernetes:
//
//	phase        gateway        Kubernetes
//	Pending
//	Locking      lock, stage
//	Starting                    create the candidate
//	Canary       canary, ...
//	Promoting    all            update the StatefulSet
//	Finishing    unlock, reset  delete the candidate                           → Succeeded
//	RollingBack  rollback       restore the StatefulSet, delete the candidate  → Failed
//
// The controller keeps nothing in memory. Each call of Reconcile reads the Release and the
// gateway's route, and makes the next change that is missing. A phase is stored in the status
// before its work starts, and that work is safe to repeat, so the process can be killed at any
// point.
package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"dongne/full/deploy/operator/api/v1alpha1"
	"dongne/full/deploy/operator/internal/gateway"
)

// finalizer keeps a deleted Release until its changes are undone.
const finalizer = "dongne.example/release"

const (
	pollInterval = time.Second           // while waiting; the gateway must be polled
	nextInterval = 50 * time.Millisecond // after a call that made progress
)

// ReleaseReconciler runs releases.
type ReleaseReconciler struct {
	client.Client // must be uncached: a stale phase would redo work that was rolled back
	Gateway       *gateway.Client
}

// A failure is an error that ends a release. Any other error is retried until the timeout.
type failure struct{ reason, message string }

func (f *failure) Error() string { return f.message }

func fail(reason, format string, args ...any) error {
	return &failure{reason, fmt.Sprintf(format, args...)}
}

// +kubebuilder:rbac:namespace=dongne,groups=dongne.example,resources=releases,verbs=get;list;watch;patch
// +kubebuilder:rbac:namespace=dongne,groups=dongne.example,resources=releases/status,verbs=update
// +kubebuilder:rbac:namespace=dongne,groups=apps,resources=statefulsets,verbs=get;patch
// +kubebuilder:rbac:namespace=dongne,groups=apps,resources=deployments,verbs=get;create;delete
// +kubebuilder:rbac:namespace=dongne,groups="",resources=services,verbs=get;create;delete
// +kubebuilder:rbac:namespace=dongne,groups="",resources=pods,verbs=list

// SetupWithManager registers the reconciler. Updates of a Release's status do not trigger it.
func (r *ReleaseReconciler) SetupWithManager(manager ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(manager).
		For(&v1alpha1.Release{}).
		WithEventFilter(predicate.GenerationChangedPredicate{}). // deletion also changes the generation
		Complete(r)
}

// Reconcile advances a release, and records the result in its status. It does not return the errors
// of advance, because controller-runtime would then back off for minutes while the candidate is
// serving users.
func (r *ReleaseReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	release := &v1alpha1.Release{}
	if err := r.Get(ctx, req.NamespacedName, release); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if err := r.syncFinalizer(ctx, release); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	before := release.Status.DeepCopy()
	wasFinished := isFinished(release)
	var problem error
	if !wasFinished {
		release.Status.Phase = cmp.Or(release.Status.Phase, v1alpha1.Pending)
		release.Status.LastProgressTime = cmp.Or(before.LastProgressTime, new(metav1.NowMicro()))
		problem = r.advance(ctx, release)
		recordResult(release, problem)
	}
	updateConditions(release, problem) // also upgrades the conditions from an older operator
	if !equality.Semantic.DeepEqual(before, &release.Status) {
		ctrl.LoggerFrom(ctx).Info("status changed", "phase", release.Status.Phase, "err", problem)
		if err := r.Status().Update(ctx, release); err != nil {
			return ctrl.Result{}, client.IgnoreNotFound(err)
		}
	}
	if wasFinished {
		return ctrl.Result{}, nil
	}
	if release.Status.Phase == before.Phase && problem != nil {
		return ctrl.Result{RequeueAfter: pollInterval}, nil
	}
	return ctrl.Result{RequeueAfter: nextInterval}, nil
}

// syncFinalizer adds the finalizer once the release has started to make changes, and removes it
// when the release is finished.
func (r *ReleaseReconciler) syncFinalizer(ctx context.Context, release *v1alpha1.Release) error {
	patch := client.MergeFromWithOptions(release.DeepCopy(), client.MergeFromWithOptimisticLock{})
	hasStarted := release.Status.Phase != "" && release.Status.Phase != v1alpha1.Pending
	changed := false
	switch {
	case isFinished(release):
		changed = controllerutil.RemoveFinalizer(release, finalizer)
	case hasStarted && release.DeletionTimestamp.IsZero():
		changed = controllerutil.AddFinalizer(release, finalizer)
	}
	if !changed {
		return nil
	}
	return r.Patch(ctx, release, patch)
}

// recordResult updates the status with the result of advance.
func recordResult(release *v1alpha1.Release, problem error) {
	status := &release.Status
	if problem == nil {
		status.LastProgressTime = new(metav1.NowMicro())
	}
	if failed := asFailure(release, problem); failed != nil && !isCleaningUp(release) {
		setCondition(release, v1alpha1.Ready, metav1.ConditionFalse, failed.reason, failed.message)
		if status.Phase == v1alpha1.Pending {
			status.Phase = v1alpha1.Failed // there is nothing to undo
		} else {
			status.Phase = v1alpha1.RollingBack
		}
	}
}

// updateConditions derives the conditions from the phase. They follow the conventions of
// sigs.k8s.io/cli-utils/pkg/kstatus, which treats an object as in progress while its Ready
// condition is not True.
func updateConditions(release *v1alpha1.Release, problem error) {
	status := &release.Status
	status.ObservedGeneration = release.Generation
	message := ""
	if problem != nil {
		message = problem.Error()
	}
	switch status.Phase {
	case v1alpha1.RollingBack, v1alpha1.Failed: // recordResult has already stored the cause in Ready
	case v1alpha1.Succeeded:
		message = release.Spec.Service + " was updated to " + release.Spec.Image
		if status.PreviousImage == release.Spec.Image {
			message = fmt.Sprintf("%s already had the image %s, so no pod was replaced; "+
				"a new build needs a new tag or a digest", release.Spec.Service, release.Spec.Image)
		}
		setCondition(release, v1alpha1.Ready, metav1.ConditionTrue, "Promoted", message)
	default:
		setCondition(release, v1alpha1.Ready, metav1.ConditionUnknown, "InProgress", "")
	}

	if isFinished(release) {
		ready := meta.FindStatusCondition(status.Conditions, v1alpha1.Ready)
		setCondition(release, v1alpha1.Progressing, metav1.ConditionFalse, ready.Reason, ready.Message)
		if status.Phase == v1alpha1.Failed {
			setCondition(release, v1alpha1.Stalled, metav1.ConditionTrue, ready.Reason, ready.Message)
		}
	} else {
		setCondition(release, v1alpha1.Progressing, metav1.ConditionTrue, string(status.Phase), message)
	}
}

// asFailure converts an error from advance to the failure that ends the release. It returns nil if
// the release can continue.
func asFailure(release *v1alpha1.Release, problem error) *failure {
	if failed, ok := errors.AsType[*failure](problem); ok {
		return failed
	}
	if errors.Is(problem, gateway.ErrInvalid) {
		return &failure{"InvalidSpec", problem.Error()}
	}
	timeout := time.Duration(release.Spec.TimeoutSeconds) * time.Second
	if time.Since(release.Status.LastProgressTime.Time) > pause(release)+timeout {
		return &failure{"TimedOut", fmt.Sprintf("no progress for %v: %v", timeout, problem)}
	}
	return nil
}

func setCondition(release *v1alpha1.Release, kind string, status metav1.ConditionStatus,
	reason, message string) {
	meta.SetStatusCondition(&release.Status.Conditions, metav1.Condition{
		Type:               kind,
		Status:             status,
		Reason:             reason,
		Message:            fmt.Sprintf("%.1000s", message),
		ObservedGeneration: release.Generation,
	})
}

// isFinished reports whether the release is in a final phase.
func isFinished(release *v1alpha1.Release) bool {
	return release.Status.Phase == v1alpha1.Succeeded || release.Status.Phase == v1alpha1.Failed
}

// isCleaningUp reports whether only the cleanup is left, which is retried without a timeout.
func isCleaningUp(release *v1alpha1.Release) bool {
	phase := release.Status.Phase
	return phase == v1alpha1.Finishing || phase == v1alpha1.RollingBack
}
