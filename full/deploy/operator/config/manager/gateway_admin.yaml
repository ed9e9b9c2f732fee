# The admin port has its own Service, so that exposing the Service "gateway" does not expose it.
apiVersion: v1
kind: Service
metadata:
  name: gateway-admin
  namespace: dongne
spec:
  selector: {app.kubernetes.io/name: gateway}
  ports:
    - {name: admin, port: 8079, targetPort: admin}
