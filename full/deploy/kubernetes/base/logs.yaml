apiVersion: v1
kind: Service
metadata:
  name: logs
spec:
  selector: {app.kubernetes.io/name: logs}
  ports:
    - {name: http, port: 8086, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: logs
spec:
  serviceName: logs
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: logs}
  template:
    metadata:
      labels: {app.kubernetes.io/name: logs}
    spec:
      containers:
        - name: dongne
          args: [logs]
          ports:
            - {name: http, containerPort: 8086}
          env:
            - name: LOGS_KEY
              valueFrom: {secretKeyRef: {name: dongne, key: LOGS_KEY}}
            - name: INGEST_KEYS
              valueFrom: {secretKeyRef: {name: dongne, key: LOGS_KEY}}
