# One Service for each chat pod, for PEERS. A headless Service would do the same, but it would need
# another serviceName, which an existing StatefulSet cannot change.
apiVersion: v1
kind: Service
metadata:
  name: chat-0
spec:
  selector: {statefulset.kubernetes.io/pod-name: chat-0}
  publishNotReadyAddresses: true
  ports:
    - {name: http, port: 8082, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: chat-1
spec:
  selector: {statefulset.kubernetes.io/pod-name: chat-1}
  publishNotReadyAddresses: true
  ports:
    - {name: http, port: 8082, targetPort: http}
---
apiVersion: v1
kind: Service
metadata:
  name: chat-2
spec:
  selector: {statefulset.kubernetes.io/pod-name: chat-2}
  publishNotReadyAddresses: true
  ports:
    - {name: http, port: 8082, targetPort: http}
