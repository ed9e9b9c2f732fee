apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: candidates
  namespace: dongne
spec:
  maxUnavailable: 1
  selector:
    matchExpressions: [{key: dongne.example/candidate, operator: Exists}]
