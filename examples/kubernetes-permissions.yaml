# What the kubernetes: probe can use; see docs/5-extend/kubernetes.md. Replace the namespace "jobs", and create
# the Role and its binding in each probed namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: ql3-probe, namespace: jobs}
rules:
- {apiGroups: [""], resources: [pods], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: ql3-probe, namespace: jobs}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: ql3-probe}
subjects:
- {kind: ServiceAccount, name: ql3, namespace: jobs}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: ql3-probe-nodes}
rules:
- {apiGroups: [""], resources: [nodes], verbs: [get, list]}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: ql3-probe-nodes}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: ql3-probe-nodes}
subjects:
- {kind: ServiceAccount, name: ql3, namespace: jobs}
