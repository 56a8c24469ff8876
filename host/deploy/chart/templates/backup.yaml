{{- if .Values.backup.schedule }}
{{- include "metalraft.checkPlace" (dict "name" "backup" "place" .Values.backup) }}
{{- if .Values.backup.bucket }}
# An identity for the bucket. It may do nothing in Kubernetes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "metalraft.name" . }}-backup
  labels: {{- include "metalraft.labels" . | nindent 4 }}
  {{- with .Values.s3.serviceAccountAnnotations }}
  annotations: {{- include "metalraft.texts" . | trim | nindent 4 }}
  {{- end }}
---
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "metalraft.name" . }}-backup
  labels: {{- include "metalraft.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A Job that hangs would block all later ones.
      activeDeadlineSeconds: {{ .Values.backup.deadlineSeconds | default 3600 | int64 }}
      template:
        metadata:
          labels: {{- include "metalraft.clientLabels" . | nindent 12 }}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          {{- if .Values.backup.bucket }}
          serviceAccountName: {{ include "metalraft.name" . }}-backup
          {{- end }}
          {{- include "metalraft.podSettings" . | nindent 10 }}
          {{- if .Values.backup.bucket }}
          initContainers:
            - {{ include "metalraft.backupContainer" . | nindent 14 | trim }}
          containers:
            - name: upload
              {{- include "metalraft.bucketContainer" . | nindent 14 }}
                - { name: BUCKET, value: {{ printf "s3:%s" (trimSuffix "/" .Values.backup.bucket) | quote }} }
              command: [sh, -c]
              args:
                - |
                  unrotated() { echo "the backup is stored, but old backups were not rotated: $1" >&2; exit 1; }
                  file=$(ls /backups)
                  rclone copy /backups "$BUCKET" || exit 1
                  names=$(rclone lsf --files-only --include "{{ include "metalraft.backupTime" . }}.${file#*.}" "$BUCKET") ||
                    unrotated "cannot list $BUCKET (s3:ListBucket)"
                  for name in $(echo "$names" | grep -vxF "$file" | sort -r | tail -n +{{ .Values.backup.keep }}); do
                    rclone deletefile "$BUCKET/$name" || unrotated "cannot delete $name (s3:DeleteObject)"
                  done
              terminationMessagePolicy: FallbackToLogsOnError
              volumeMounts:
                - { name: backups, mountPath: /backups, readOnly: true }
          {{- else }}
          containers:
            - {{ include "metalraft.backupContainer" . | nindent 14 | trim }}
          {{- end }}
          volumes:
            {{- if .Values.backup.bucket }}
            - { name: backups, emptyDir: {} }
            {{- else }}
            - { name: backups, persistentVolumeClaim: { claimName: {{ .Values.backup.claim }} } }
            {{- end }}
            {{- include "metalraft.secretVolumes" . | trim | nindent 12 }}
{{- end }}
