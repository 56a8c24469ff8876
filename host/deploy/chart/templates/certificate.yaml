{{- if and .Values.tls.issuer (not .Values.tls.secret) }}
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
  dnsNames: {{ include "metalraft.dnsNames" . | splitList "," | toJson }}
{{- end }}
