# Apply in the workers' namespace. Set the image, and the secret that holds the database URL.
# docs/5-extend/kubernetes.md#permissions lists the optional permissions on nodes.
apiVersion: v1
kind: ServiceAccount
metadata: {name: ql3}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: ql3-probe}
rules:
- {apiGroups: [""], resources: [pods], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: ql3-probe}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: ql3-probe}
subjects:
- {kind: ServiceAccount, name: ql3}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ql3-watch}
spec:
  replicas: 1
  selector:
    matchLabels: {app: ql3-watch}
  template:
    metadata:
      labels: {app: ql3-watch}
    spec:
      serviceAccountName: ql3
      containers:
      - name: ql3
        image: ql3-watch
        # With --take-over, the wrappers stop recovering, even while no watcher runs.
        args: [watch, --yes, --wait, --take-over]
        env:
        - name: QL3_DSN
          valueFrom:
            secretKeyRef: {name: database, key: url}
        - {name: QL3_STATE_DIR, value: /state}
        resources:
          requests: {cpu: 50m, memory: 128Mi}
        securityContext:
          runAsNonRoot: true
          readOnlyRootFilesystem: true
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
          seccompProfile: {type: RuntimeDefault}
        volumeMounts:
        - {name: state, mountPath: /state}
      volumes:
      # Only a cache. Requeues, the audit log, pauses and parks are in the queue's database.
      - {name: state, emptyDir: {}}
