apiVersion: v1
kind: Service
metadata:
  name: auth
spec:
  selector: {app.kubernetes.io/name: auth}
  ports:
    - {name: http, port: 8081, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: auth
spec:
  serviceName: auth
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: auth}
  template:
    metadata:
      labels: {app.kubernetes.io/name: auth}
    spec:
      containers:
        - name: dongne
          args: [auth]
          ports:
            - {name: http, containerPort: 8081}
          env:
            - {name: AUTH_URL, value: ""}
            - name: LOGS_KEY
              valueFrom: {secretKeyRef: {name: dongne, key: LOGS_KEY}}
            - name: AUTH_KEY
              valueFrom: {secretKeyRef: {name: dongne, key: AUTH_KEY}}
            - name: PEPPERS
              valueFrom: {secretKeyRef: {name: dongne, key: PEPPERS, optional: true}}
            - name: CLIENTS
              valueFrom: {secretKeyRef: {name: dongne, key: CLIENTS, optional: true}}
            - name: SEED
              valueFrom: {secretKeyRef: {name: dongne, key: SEED, optional: true}}
