# A pod asks how many pods there are to be, and keeps the marker of its cluster.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "metalraft.name" . }}
  labels: {{- include "metalraft.labels" . | nindent 4 }}
  {{- if and .Values.restore.bucket .Values.s3.serviceAccountAnnotations }}
  annotations: {{- include "metalraft.texts" .Values.s3.serviceAccountAnnotations | trim | nindent 4 }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "metalraft.name" . }}
  labels: {{- include "metalraft.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ include "metalraft.name" . }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ include "metalraft.name" . }}-cluster]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "metalraft.name" . }}
  labels: {{- include "metalraft.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "metalraft.name" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "metalraft.name" . }}
    namespace: {{ .Release.Namespace }}
