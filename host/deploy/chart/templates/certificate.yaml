{{- if and .Values.tls.issuer (not .Values.tls.secret) }}
{{- $domain := .Values.clusterDomain | default "cluster.local" }}
# One for all nodes: pods draw the ids of their nodes themselves.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "metalraft.name" . }}
  labels: {{- include "metalraft.labels" . | nindent 4 }}
spec:
  secretName: {{ include "metalraft.certificate" . }}
  issuerRef: {{- toYaml .Values.tls.issuer | nindent 4 }}
  usages: [server auth, client auth]
  uris: ["urn:metalraft:node:*"]
  dnsNames:
    - {{ include "metalraft.name" . }}
    - {{ include "metalraft.name" . }}.{{ .Release.Namespace }}
    - {{ include "metalraft.name" . }}.{{ .Release.Namespace }}.svc
    - {{ include "metalraft.name" . }}.{{ .Release.Namespace }}.svc.{{ $domain }}
    - "*.{{ include "metalraft.name" . }}-peers.{{ .Release.Namespace }}.svc"
    - "*.{{ include "metalraft.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ $domain }}"
    {{- range .Values.tls.dnsNames }}
    - {{ . | quote }}
    {{- end }}
{{- end }}
