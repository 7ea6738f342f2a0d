# "ql3 watch --report-only", which leaves recovery to the wrappers. Set the image, and the secret that holds the database URL.
apiVersion: apps/v1
kind: Deployment
metadata: {name: ql3-report}
spec:
  replicas: 1
  selector:
    matchLabels: {app: ql3-report}
  template:
    metadata:
      labels: {app: ql3-report}
    spec:
      automountServiceAccountToken: false
      containers:
      - name: ql3
        image: ql3-watch
        args: [watch, --report-only, --wait, --metrics, "0.0.0.0:9188"]
        ports:
        - {name: metrics, containerPort: 9188}
        env:
        - name: QL3_DSN
          valueFrom:
            secretKeyRef: {name: database, key: url}
        - name: QL3_NOTIFY
          valueFrom:
            secretKeyRef: {name: ql3-notify, key: url, optional: true}
        resources:
          requests: {cpu: 50m, memory: 128Mi}
        securityContext:
          runAsNonRoot: true
          readOnlyRootFilesystem: true
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
          seccompProfile: {type: RuntimeDefault}
