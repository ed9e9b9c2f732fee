apiVersion: apps/v1
kind: Deployment
metadata:
  name: operator
  namespace: dongne
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: operator}
  template:
    metadata:
      labels: {app.kubernetes.io/name: operator}
    spec:
      serviceAccountName: operator
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: operator
          image: dongne-operator
          args: [/operator, -leader-elect]
          env:
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: ADMIN_URL, value: http://gateway-admin:8079}
            - {name: AUTH_URL, value: http://auth:8081}
            - {name: CLIENT_ID, value: operator}
            - name: CLIENT_SECRET
              valueFrom: {secretKeyRef: {name: dongne, key: OPERATOR_SECRET}}
          ports:
            - {name: health, containerPort: 8081}
          livenessProbe:
            httpGet: {path: /healthz, port: health}
            initialDelaySeconds: 15
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 128Mi}
