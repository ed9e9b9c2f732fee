# The overlay postgres with the release operator; see docs/operate-releases.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: dongne
labels:
  - pairs: {app.kubernetes.io/part-of: dongne}
    includeTemplates: true
resources:
  - ../postgres
components:
  - ../../operator/config
