# Runs one replica of each service. You must create the Secret "dongne" yourself; see docs/operate-containers.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: dongne
labels:
  - pairs: {app.kubernetes.io/part-of: dongne}
    includeTemplates: true
resources:
  - namespace.yaml
  - network.yaml
  - gateway.yaml
  - auth.yaml
  - chat.yaml
  - geo.yaml
  - logs.yaml
  - pay.yaml
  - search.yaml
components:
  - ../common
configMapGenerator:
  - name: dongne
    literals:
      - HOST=0.0.0.0
      - DATA_DIR=/data
      - AUTH_URL=http://auth:8081
      - LOGS_URL=http://logs:8086
      # The gateway can have any private address. network.yaml blocks clients outside the namespace.
      - TRUSTED_PROXIES=10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,fc00::/7
