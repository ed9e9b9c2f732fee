apiVersion: v1
kind: Service
metadata:
  name: chat
spec:
  selector: {app.kubernetes.io/name: chat}
  ports:
    - {name: http, port: 8082, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: chat
spec:
  serviceName: chat
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: chat}
  template:
    metadata:
      labels: {app.kubernetes.io/name: chat}
    spec:
      containers:
        - name: dongne
          args: [chat]
          ports:
            - {name: http, containerPort: 8082}
          env:
            - name: LOGS_KEY
              valueFrom: {secretKeyRef: {name: dongne, key: LOGS_KEY}}
            - {name: CLIENT_ID, value: chat}
            - name: CLIENT_SECRET
              valueFrom: {secretKeyRef: {name: dongne, key: CHAT_SECRET, optional: true}}
