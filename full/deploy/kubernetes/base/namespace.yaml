apiVersion: v1
kind: Namespace
metadata:
  name: dongne
  labels:
    pod-security.kubernetes.io/enforce: restricted
