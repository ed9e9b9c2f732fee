# Runs several replicas of auth, chat, pay and search on etcd. It does not deploy etcd, so set STORE to your cluster.
# If STORE contains a password, put it in the Secret, and pass it from there to these four services.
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
configMapGenerator:
  - name: dongne
    behavior: merge
    literals:
      - STORE=etcd://etcd:2379
