# The permissions that kraft-bridge needs in the brokers' namespace. See docs/guides/kubernetes.md.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kraft-bridge
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, create, update, delete]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, patch, delete]
  # Temporary pods belong to Jobs, so that they are removed even if kraft-bridge is killed.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [create, delete]
  - apiGroups: [""]
    resources: [pods/exec]
    verbs: [get, create]
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  - apiGroups: [""]
    resources: [secrets, services]
    verbs: [get, list, create, update, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, create, update, delete]
  # For the checks and the final manifests. Claims are never changed or deleted.
  - apiGroups: [""]
    resources: [configmaps, events, persistentvolumeclaims, resourcequotas, serviceaccounts]
    verbs: [get, list]
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [list]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings]
    verbs: [list]
