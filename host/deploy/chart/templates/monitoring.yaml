{{- if .Values.monitoring.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "metalraft.name" . }}
  labels: {{- merge (include "metalraft.labels" . | fromYaml) (.Values.monitoring.labels | default dict) | include "metalraft.texts" | trim | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "metalraft.selector" . | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints:
    - { port: metrics, path: /metrics, interval: {{ .Values.monitoring.interval }} }
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "metalraft.name" . }}
  labels: {{- merge (include "metalraft.labels" . | fromYaml) (.Values.monitoring.labels | default dict) | include "metalraft.texts" | trim | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "metalraft.name" . }}-dashboard
  labels:
    {{- include "metalraft.labels" . | nindent 4 }}
    grafana_dashboard: "1"
data:
  metalraft.json: |- {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
