---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: releases.dongne.example
spec:
  group: dongne.example
  names:
    kind: Release
    listKind: ReleaseList
    plural: releases
    singular: release
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.service
      name: Service
      type: string
    - jsonPath: .spec.image
      name: Image
      type: string
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.weight
      name: Weight
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Progressing")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          A Release moves the users of a service to a new image in steps, and rolls back if the gateway
          finds that the new image is worse.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: ReleaseSpec describes one attempt to release an image.
            properties:
              guard:
                description: |-
                  Guard sets the gateway's thresholds for a rollback, such as {"samples_min": 20}. It is passed
                  to the gateway unchanged.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              image:
                description: Image is the new image for the container named dongne,
                  or else for the first container.
                maxLength: 512
                pattern: ^\S+$
                type: string
              service:
                description: Service is the name that the gateway route, the Service
                  and the StatefulSet share.
                maxLength: 30
                pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                type: string
              steps:
                description: Steps are the canary steps. After the last one, all users
                  get the new image.
                items:
                  description: A Step sends a share of the users to the candidate.
                  properties:
                    pauseSeconds:
                      description: PauseSeconds is the minimum duration of the step.
                      format: int32
                      minimum: 0
                      type: integer
                    weight:
                      description: Weight is the percentage of users. The gateway
                        needs requests on both sides to compare them.
                      format: int32
                      maximum: 99
                      minimum: 1
                      type: integer
                  required:
                  - pauseSeconds
                  - weight
                  type: object
                maxItems: 20
                minItems: 1
                type: array
                x-kubernetes-validations:
                - message: weights must not decrease
                  rule: self.map(s, s.weight).isSorted()
              timeoutSeconds:
                default: 600
                description: |-
                  TimeoutSeconds is how long the release may make no progress before it is rolled back.
                  Pauses do not count.
                format: int32
                minimum: 1
                type: integer
            required:
            - image
            - service
            - steps
            type: object
            x-kubernetes-validations:
            - message: a Release cannot be changed; delete it and create another
              rule: self == oldSelf
          status:
            default:
              observedGeneration: -1
            description: ReleaseStatus is the progress of a release.
            properties:
              completedSteps:
                description: CompletedSteps is the number of steps that the candidate
                  has passed.
                format: int32
                type: integer
              conditions:
                description: Conditions has the types Ready, Progressing and Stalled.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      default: ""
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              lastProgressTime:
                description: LastProgressTime is the start of the current pause or
                  timeout.
                format: date-time
                type: string
              observedGeneration:
                description: ObservedGeneration starts at -1, or kstatus would take
                  a new Release for a finished one.
                format: int64
                type: integer
              phase:
                description: Phase is the part of the release that the operator is
                  working on.
                type: string
              previousImage:
                description: PreviousImage is the image that the StatefulSet had before
                  the promotion.
                type: string
              weight:
                description: Weight is the percentage of users that the gateway sends
                  to the candidate.
                format: int32
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
