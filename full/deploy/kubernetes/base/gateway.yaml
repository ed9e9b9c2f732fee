apiVersion: v1
kind: Service
metadata:
  name: gateway
spec:
  selector: {app.kubernetes.io/name: gateway}
  ports:
    - {name: http, port: 8080, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gateway
spec:
  serviceName: gateway
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: gateway}
  template:
    metadata:
      labels: {app.kubernetes.io/name: gateway}
    spec:
      containers:
        - name: dongne
          args: [dongne]
          ports:
            - {name: http, containerPort: 8080}
          env:
            - {name: TRUSTED_PROXIES, value: ""} # set this to the addresses of your Ingress or load balancer
            - {name: CHAT_URL, value: http://chat:8082}
            - {name: GEO_URL, value: http://geo:8083}
            - {name: PAY_URL, value: http://pay:8085}
            - {name: SEARCH_URL, value: http://search:8084}
            - name: LOGS_KEY
              valueFrom: {secretKeyRef: {name: dongne, key: LOGS_KEY}}
