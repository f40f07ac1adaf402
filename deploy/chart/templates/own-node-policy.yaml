{{- if include "moorings.hasController" . }}
# RBAC can't limit a DaemonSet's pods to their own Node, or to some of its fields.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: moorings-own-node}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [nodes, nodes/status]}
  matchConditions:
  - name: node-components
    expression: >-
      ['cni', 'proxy', 'speaker'].exists(name, request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:moorings-' + name)
  variables:
  - {name: before, expression: "oldObject.metadata.?annotations.orValue({})"}
  - {name: after, expression: "object.metadata.?annotations.orValue({})"}
  validations:
  - expression: "request.userInfo.?extra[?'authentication.kubernetes.io/node-name'].orValue([]) == [object.metadata.name]"
    message: a pod of moorings may change only the Node that it runs on
  - expression: >-
      object.spec == oldObject.spec && object.metadata.?labels == oldObject.metadata.?labels &&
      object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
      object.metadata.?finalizers == oldObject.metadata.?finalizers && object.status.?addresses == oldObject.status.?addresses &&
      variables.after.all(key, key.startsWith('moorings.dev/') || variables.before[?key] == variables.after[?key]) &&
      variables.before.all(key, key.startsWith('moorings.dev/') || key in variables.after)
    message: a pod of moorings may not change its Node's spec, labels, owners, addresses, or the annotations of other programs
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: moorings-own-node}
spec: {policyName: moorings-own-node, validationActions: [Deny]}
{{- end }}
