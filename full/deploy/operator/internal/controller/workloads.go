package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dongne/full/deploy/operator/api/v1alpha1"
)

// candidateName returns the name of the candidate's Deployment and Service. The name is different
// for every Release.
func candidateName(release *v1alpha1.Release) string {
	return release.Spec.Service + "-" + string(release.UID)[:8]
}

func candidateURL(release *v1alpha1.Release) string { return "http://" + candidateName(release) }

// candidateMeta returns the metadata of the candidate's Deployment and Service. Unlike most
// operators, this one sets no owner reference. With an owner reference, deleting the Release with
// --cascade=foreground would stop the pods while the gateway still sends users to them.
func candidateMeta(release *v1alpha1.Release) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Namespace:   release.Namespace,
		Name:        candidateName(release),
		Annotations: map[string]string{"dongne.example/release": release.Name},
	}
}

// serviceContainer returns the container named "dongne", or else the first one. A sidecar that a
// Kustomize patch adds comes before the service's container.
func serviceContainer(set *appsv1.StatefulSet) *corev1.Container {
	containers := set.Spec.Template.Spec.Containers
	i := slices.IndexFunc(containers, func(c corev1.Container) bool { return c.Name == "dongne" })
	return &containers[max(i, 0)]
}

// createCandidate creates a copy of the service with the new image.
func (r *ReleaseReconciler) createCandidate(ctx context.Context, release *v1alpha1.Release) error {
	set, err := r.getStatefulSet(ctx, release)
	if err != nil {
		return err
	}
	primary := &corev1.Service{}
	if err := r.Get(ctx, client.ObjectKeyFromObject(set), primary); err != nil {
		return err
	}
	selector := map[string]string{"app.kubernetes.io/name": candidateName(release)}

	serviceContainer(set).Image = release.Spec.Image
	template := set.Spec.Template
	for label := range primary.Spec.Selector { // the primary's Service must not select the candidate
		delete(template.Labels, label)
	}
	maps.Copy(template.Labels, selector)
	// This label lets disruption budgets and network policies select the candidate.
	template.Labels["dongne.example/candidate"] = release.Spec.Service

	// The candidate gets empty volumes, because with a shared store they hold only caches.
	for _, claim := range set.Spec.VolumeClaimTemplates {
		source := corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}
		volume := corev1.Volume{Name: claim.Name, VolumeSource: source}
		template.Spec.Volumes = append(template.Spec.Volumes, volume)
	}

	service := &corev1.Service{ObjectMeta: candidateMeta(release)}
	service.Spec.Selector = selector
	for _, port := range primary.Spec.Ports {
		if port.Name == "http" {
			service.Spec.Ports = []corev1.ServicePort{{Name: "http", Port: 80, TargetPort: port.TargetPort}}
		}
	}
	if err := r.Create(ctx, service); client.IgnoreAlreadyExists(err) != nil {
		return err
	}
	deployment := &appsv1.Deployment{ObjectMeta: candidateMeta(release)}
	deployment.Spec.Replicas = set.Spec.Replicas // enough to serve all users during the promotion
	deployment.Spec.Selector = &metav1.LabelSelector{MatchLabels: selector}
	deployment.Spec.Template = template
	return r.Create(ctx, deployment)
}

func (r *ReleaseReconciler) getCandidate(ctx context.Context,
	release *v1alpha1.Release) (*appsv1.Deployment, error) {
	deployment := &appsv1.Deployment{ObjectMeta: candidateMeta(release)}
	err := r.Get(ctx, client.ObjectKeyFromObject(deployment), deployment)
	return deployment, err
}

// checkCandidate returns a failure if the candidate has been deleted or has no ready pod.
func (r *ReleaseReconciler) checkCandidate(ctx context.Context, release *v1alpha1.Release) error {
	deployment, err := r.getCandidate(ctx, release)
	if apierrors.IsNotFound(err) || err == nil && deployment.Status.AvailableReplicas == 0 {
		return fail("CandidateDown", "the Deployment %s has no ready pod", deployment.Name)
	}
	return err
}

// whyNotReady describes the first problem in the status of the selected pods.
func (r *ReleaseReconciler) whyNotReady(ctx context.Context, namespace string,
	selector client.MatchingLabels) string {
	var pods corev1.PodList
	if err := r.List(ctx, &pods, client.InNamespace(namespace), selector); err != nil {
		return err.Error()
	}
	for _, pod := range pods.Items {
		for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			if waiting := c.State.Waiting; waiting != nil {
				return fmt.Sprintf("%s: %s: %s", pod.Name, waiting.Reason, waiting.Message)
			}
			if exit := c.State.Terminated; exit != nil && exit.ExitCode != 0 {
				return fmt.Sprintf("%s: %s: exit code %d", pod.Name, exit.Reason, exit.ExitCode)
			}
		}
		for _, condition := range pod.Status.Conditions { // such as Unschedulable
			if condition.Status == corev1.ConditionFalse {
				return fmt.Sprintf("%s: %s: %s", pod.Name, condition.Reason, condition.Message)
			}
		}
	}
	return "no pod reports a problem; see kubectl events"
}

// isOnlyCandidateUp reports whether the candidate has a ready pod and the StatefulSet has none, so
// that a rollback would take the service down. This state can persist, because a StatefulSet does
// not replace a pod that never became ready, even after the pod template has been restored. See
// "Forced rollback" in https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/.
func (r *ReleaseReconciler) isOnlyCandidateUp(ctx context.Context, release *v1alpha1.Release) bool {
	set, err := r.getStatefulSet(ctx, release)
	return err == nil && set.Status.AvailableReplicas == 0 && r.checkCandidate(ctx, release) == nil
}

func (r *ReleaseReconciler) deleteCandidate(ctx context.Context, release *v1alpha1.Release) error {
	err := r.Delete(ctx, &appsv1.Deployment{ObjectMeta: candidateMeta(release)})
	if client.IgnoreNotFound(err) != nil {
		return err
	}
	return client.IgnoreNotFound(r.Delete(ctx, &corev1.Service{ObjectMeta: candidateMeta(release)}))
}

func (r *ReleaseReconciler) getStatefulSet(ctx context.Context,
	release *v1alpha1.Release) (*appsv1.StatefulSet, error) {
	set := &appsv1.StatefulSet{}
	err := r.Get(ctx, client.ObjectKey{Namespace: release.Namespace, Name: release.Spec.Service}, set)
	return set, err
}

// changedBy is the key of a StatefulSet's annotation, whose value is the UID of the last Release
// that set the image.
const changedBy = "dongne.example/changed-by"

// setImage changes the image of a StatefulSet, and records the release in the changedBy annotation.
// It overwrites *set with the API server's response.
func (r *ReleaseReconciler) setImage(ctx context.Context, release *v1alpha1.Release,
	set *appsv1.StatefulSet, image string) error {
	patch := client.StrategicMergeFrom(set.DeepCopy())
	metav1.SetMetaDataAnnotation(&set.ObjectMeta, changedBy, string(release.UID))
	serviceContainer(set).Image = image
	return r.Patch(ctx, set, patch)
}

// restoreImage gives the StatefulSet its previous image if the release is rolling back. It does
// nothing in other phases, or if the StatefulSet does not have the release's image.
func (r *ReleaseReconciler) restoreImage(ctx context.Context, release *v1alpha1.Release) error {
	if release.Status.Phase != v1alpha1.RollingBack || release.Status.PreviousImage == "" {
		return nil
	}
	set, err := r.getStatefulSet(ctx, release)
	if err != nil || serviceContainer(set).Image != release.Spec.Image {
		return client.IgnoreNotFound(err)
	}
	return r.setImage(ctx, release, set, release.Status.PreviousImage)
}

// isRolledOut reports whether all pods of a StatefulSet have its current template and are ready.
func isRolledOut(set *appsv1.StatefulSet) bool {
	return set.Status.ObservedGeneration == set.Generation &&
		set.Status.CurrentRevision == set.Status.UpdateRevision &&
		set.Status.UpdatedReplicas == *set.Spec.Replicas &&
		set.Status.AvailableReplicas == *set.Spec.Replicas
}
