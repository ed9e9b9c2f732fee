# Settings that all pods share.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet}
    path: pod.yaml
  # The gateway's /ready fails if any service is down. Probe /health, so that the other services stay reachable.
  - target: {kind: StatefulSet, name: gateway}
    patch: |
      - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/httpGet/path, value: /health}
