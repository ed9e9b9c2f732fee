# Runs several replicas of auth, chat, pay and search. The overlays postgres and etcd add the shared store.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - chat.yaml
  - search.yaml
  - disruption.yaml
replicas:
  - {name: auth, count: 2}
  - {name: chat, count: 3}
  - {name: pay, count: 2}
patches:
  # A Service sends new connections to a pod for a moment after its deletion, so delay the SIGTERM.
  - target: {kind: StatefulSet, name: gateway|auth|chat|pay|search|search-2}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/lifecycle, value: {preStop: {sleep: {seconds: 5}}}}
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: chat}
      spec:
        template:
          spec:
            containers:
              - name: dongne
                env:
                  - name: NODE_ID
                    valueFrom: {fieldRef: {fieldPath: metadata.name}}
                  - name: PEERS
                    value: chat-0=http://chat-0:8082,chat-1=http://chat-1:8082,chat-2=http://chat-2:8082
                  - name: PEER_SECRET
                    valueFrom: {secretKeyRef: {name: dongne, key: PEER_SECRET}}
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: search}
      spec:
        template:
          metadata:
            labels: {app.kubernetes.io/component: search}
          spec:
            containers:
              - name: dongne
                env:
                  - {name: PEERS, value: "n2=http://search-2:8084"}
                  - name: PEER_SECRET
                    valueFrom: {secretKeyRef: {name: dongne, key: PEER_SECRET}}
  - patch: |
      apiVersion: v1
      kind: Service
      metadata: {name: search}
      spec:
        selector: {app.kubernetes.io/name: null, app.kubernetes.io/component: search}
