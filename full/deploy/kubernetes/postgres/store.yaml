# Passes the database's URL, and its CA certificate if the Secret has one, to a service.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: any
spec:
  template:
    spec:
      containers:
        - name: dongne
          env:
            - name: STORE
              valueFrom: {secretKeyRef: {name: dongne, key: STORE}}
          volumeMounts:
            - {name: postgres-ca, mountPath: /etc/dongne, readOnly: true}
      volumes:
        - name: postgres-ca
          secret:
            secretName: dongne
            optional: true
            items: [{key: postgres-ca.pem, path: postgres-ca.pem}]
