# Draining a cluster node evicts at most one replica of each service at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: auth
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: auth}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: chat
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: chat}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pay
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: pay}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: search
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/component: search}
