apiVersion: dongne.example/v1alpha1
kind: Release
metadata:
  generateName: chat-
  namespace: dongne
spec:
  service: chat
  image: registry.example/dongne:1.3.0
  steps:
    - {weight: 10, pauseSeconds: 60}
    - {weight: 50, pauseSeconds: 60}
