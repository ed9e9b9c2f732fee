# Adds the release operator to an overlay that has a shared store; see docs/operate-releases.md.
# go generate ./... writes crd/ and rbac/role.yaml from the markers in the Go code.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - crd/dongne.example_releases.yaml
  - rbac/role.yaml
  - rbac/service_account.yaml
  - manager/manager.yaml
  - manager/gateway_admin.yaml
  - manager/disruption.yaml
patches:
  # The admin API becomes reachable from the pods in the namespace. It still requires a token,
  # but the metrics on that port do not.
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: gateway}
      spec:
        template:
          spec:
            containers:
              - name: dongne
                ports:
                  - {name: admin, containerPort: 8079}
                env:
                  - {name: ADMIN_ADDR, value: "0.0.0.0:8079"}
