package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// ReleaseSpec describes one attempt to release an image.
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="a Release cannot be changed; delete it and create another"
type ReleaseSpec struct {
	// Service is the name that the gateway route, the Service and the StatefulSet share.
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	// +kubebuilder:validation:MaxLength=30
	Service string `json:"service"`

	// Image is the new image for the container named dongne, or else for the first container.
	// +kubebuilder:validation:Pattern=`^\S+$`
	// +kubebuilder:validation:MaxLength=512
	Image string `json:"image"`

	// Steps are the canary steps. After the last one, all users get the new image.
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=20
	// +kubebuilder:validation:XValidation:rule="self.map(s, s.weight).isSorted()",message="weights must not decrease"
	Steps []Step `json:"steps"`

	// Guard sets the gateway's thresholds for a rollback, such as {"samples_min": 20}. It is passed
	// to the gateway unchanged.
	// +optional
	Guard *runtime.RawExtension `json:"guard,omitempty"`

	// TimeoutSeconds is how long the release may make no progress before it is rolled back.
	// Pauses do not count.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:default=600
	// +optional
	TimeoutSeconds int32 `json:"timeoutSeconds,omitempty"`
}

// A Step sends a share of the users to the candidate.
type Step struct {
	// Weight is the percentage of users. The gateway needs requests on both sides to compare them.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=99
	Weight int32 `json:"weight"`

	// PauseSeconds is the minimum duration of the step.
	// +kubebuilder:validation:Minimum=0
	PauseSeconds int32 `json:"pauseSeconds"`
}

// A Phase is the part of a release that the operator is working on.
type Phase string

// The phases, in order. After a failure, a release continues with RollingBack.
const (
	Pending     Phase = "Pending"     // checking the service; nothing has been changed
	Locking     Phase = "Locking"     // reserving the route in the gateway
	Starting    Phase = "Starting"    // waiting for the candidate's pods
	Canary      Phase = "Canary"      // running the steps
	Promoting   Phase = "Promoting"   // updating the StatefulSet while the candidate serves all users
	Finishing   Phase = "Finishing"   // returning the users to the StatefulSet
	Succeeded   Phase = "Succeeded"   // final
	RollingBack Phase = "RollingBack" // undoing all changes
	Failed      Phase = "Failed"      // final
)

// The condition types.
const (
	// Ready is Unknown during the release. It becomes True on success, and False on failure.
	Ready = "Ready"
	// Progressing becomes False once the route is unlocked and the candidate is deleted.
	Progressing = "Progressing"
	// Stalled is True in the phase Failed. Without it, kstatus takes a failure for progress.
	Stalled = "Stalled"
)

// ReleaseStatus is the progress of a release.
type ReleaseStatus struct {
	// ObservedGeneration starts at -1, or kstatus would take a new Release for a finished one.
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// Phase is the part of the release that the operator is working on.
	Phase Phase `json:"phase,omitempty"`

	// CompletedSteps is the number of steps that the candidate has passed.
	CompletedSteps int32 `json:"completedSteps,omitempty"`

	// Weight is the percentage of users that the gateway sends to the candidate.
	// +optional
	Weight int32 `json:"weight"`

	// PreviousImage is the image that the StatefulSet had before the promotion.
	PreviousImage string `json:"previousImage,omitempty"`

	// LastProgressTime is the start of the current pause or timeout.
	LastProgressTime *metav1.MicroTime `json:"lastProgressTime,omitempty"`

	// Conditions has the types Ready, Progressing and Stalled.
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// A Release moves the users of a service to a new image in steps, and rolls back if the gateway
// finds that the new image is worse.
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Service",type=string,JSONPath=`.spec.service`
// +kubebuilder:printcolumn:name="Image",type=string,JSONPath=`.spec.image`
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`
// +kubebuilder:printcolumn:name="Weight",type=integer,JSONPath=`.status.weight`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Progressing")].message`
type Release struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec ReleaseSpec `json:"spec"`
	// +kubebuilder:default={"observedGeneration":-1}
	// +optional
	Status ReleaseStatus `json:"status,omitzero"`
}

// ReleaseList is a list of Releases.
// +kubebuilder:object:root=true
type ReleaseList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Release `json:"items"`
}
