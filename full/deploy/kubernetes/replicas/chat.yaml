# Each chat pod gets its own Service, so that PEERS can address it. A headless Service would also work,
# but the StatefulSet would need a different serviceName, and that field cannot be changed later.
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
