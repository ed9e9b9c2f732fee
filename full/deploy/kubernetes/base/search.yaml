apiVersion: v1
kind: Service
metadata:
  name: search
spec:
  selector: {app.kubernetes.io/name: search}
  ports:
    - {name: http, port: 8084, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: search
spec:
  serviceName: search
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: search}
  template:
    metadata:
      labels: {app.kubernetes.io/name: search}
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
