apiVersion: v1
kind: Service
metadata:
  name: geo
spec:
  selector: {app.kubernetes.io/name: geo}
  ports:
    - {name: http, port: 8083, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: geo
spec:
  serviceName: geo
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: geo}
  template:
    metadata:
      labels: {app.kubernetes.io/name: geo}
    spec:
      containers:
        - name: dongne
          args: [geo]
          ports:
            - {name: http, containerPort: 8083}
          env:
            - name: LOGS_KEY
              valueFrom: {secretKeyRef: {name: dongne, key: LOGS_KEY}}
