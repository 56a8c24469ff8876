apiVersion: v1
kind: Pod
metadata:
  name: {{ include "metalraft.name" . }}-test
  labels:
    {{- include "metalraft.clientLabels" . | nindent 4 }}
    app.kubernetes.io/managed-by: {{ .Release.Service }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  {{- include "metalraft.podSettings" . | nindent 2 }}
  containers:
    - name: client
      image: {{ include "metalraft.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      securityContext: {{ include "metalraft.confined" . }}
      command: [sh, -c]
      args:
        - >-
          T="--node {{ include "metalraft.name" . }}:{{ .Values.service.port }} {{ include "metalraft.tlsFlags" . | fromYamlArray | join " " }}";
          metalraft put $T helm-test written && test "$(metalraft get $T helm-test)" = written && metalraft del $T helm-test
      {{- with include "metalraft.credentialsEnv" . | trim }}
      env: {{- . | nindent 8 }}
      {{- end }}
      {{- with include "metalraft.secretMounts" . | trim }}
      volumeMounts: {{- . | nindent 8 }}
      {{- end }}
  {{- with include "metalraft.secretVolumes" . | trim }}
  volumes: {{- . | nindent 4 }}
  {{- end }}
