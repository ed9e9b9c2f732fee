# Runs several replicas of auth, chat, pay and search on PostgreSQL. It does not deploy PostgreSQL.
# Put your database's URL in the key STORE of the Secret "dongne"; see docs/operate-containers.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: dongne
labels:
  - pairs: {app.kubernetes.io/part-of: dongne}
    includeTemplates: true
resources:
  - ../base
components:
  - ../replicas
  - ../common
patches:
  - target: {kind: StatefulSet, name: auth|chat|pay|search|search-2}
    path: store.yaml
