# For clients: only pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "metalraft.name" . }}
  labels: {{- include "metalraft.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- include "metalraft.texts" . | trim | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "metalraft.selector" . | nindent 4 }}
  ports:
    - { name: http, port: {{ .Values.service.port }}, targetPort: http }
---
# For the pods: each has a name here, ready or not, since none is ready before they have found each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "metalraft.name" . }}-peers
  labels:
    {{- include "metalraft.labels" . | nindent 4 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "metalraft.selector" . | nindent 4 }}
  ports:
    - { name: raft, port: 8201, targetPort: raft }
    - { name: http, port: 8101, targetPort: http }
    - { name: metrics, port: 9101, targetPort: metrics }
