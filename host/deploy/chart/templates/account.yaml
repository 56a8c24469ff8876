# A pod asks how many pods there are to be, reverts a scale-down that would leave no majority, and keeps the marker of its cluster.
# The first pod looks for the volumes of pods that were scaled away before it creates a cluster.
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
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [{{ include "metalraft.name" . }}]
    verbs: [patch]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    resourceNames:
      {{- range untilStep 1 9 1 }}
      - data-{{ include "metalraft.name" $ }}-{{ . }}
      {{- end }}
    verbs: [get{{ if eq .Values.storage.whenScaled "Delete" }}, delete{{ end }}]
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
