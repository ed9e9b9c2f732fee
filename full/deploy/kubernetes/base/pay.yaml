apiVersion: v1
kind: Service
metadata:
  name: pay
spec:
  selector: {app.kubernetes.io/name: pay}
  ports:
    - {name: http, port: 8085, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pay
spec:
  serviceName: pay
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: pay}
  template:
    metadata:
      labels: {app.kubernetes.io/name: pay}
    spec:
      containers:
        - name: dongne
          args: [pay]
          ports:
            - {name: http, containerPort: 8085}
          env:
            - name: LOGS_KEY
              valueFrom: {secretKeyRef: {name: dongne, key: LOGS_KEY}}
            - {name: CLIENT_ID, value: pay}
            - name: CLIENT_SECRET
              valueFrom: {secretKeyRef: {name: dongne, key: PAY_SECRET, optional: true}}
