# The second search node. The two nodes have different PEERS, so each needs its own StatefulSet.
# The Service "search" selects both.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: search-2
spec:
  serviceName: search-2
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: search-2}
  template:
    metadata:
      labels: {app.kubernetes.io/name: search-2, app.kubernetes.io/component: search}
    spec:
      containers:
        - name: dongne
          args: [search]
          ports:
            - {name: http, containerPort: 8084}
          env:
            - {name: GEO_URL, value: http://geo:8083}
            - name: LOGS_KEY
              valueFrom: {secretKeyRef: {name: dongne, key: LOGS_KEY}}
            - {name: NODE_ID, value: n2}
            - {name: PEERS, value: "n1=http://search-1:8084"}
            - name: PEER_SECRET
              valueFrom: {secretKeyRef: {name: dongne, key: PEER_SECRET}}
---
apiVersion: v1
kind: Service
metadata:
  name: search-1
spec:
  selector: {app.kubernetes.io/name: search}
  publishNotReadyAddresses: true
  ports:
    - {name: http, port: 8084, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: search-2
spec:
  selector: {app.kubernetes.io/name: search-2}
  publishNotReadyAddresses: true
  ports:
    - {name: http, port: 8084, targetPort: http}
