{{- /*
Copies the backup from restore.claim onto the first pod's volume, before that pod starts. The StatefulSet cannot mount the claim: all its
pods would, and a volume such as EBS attaches to one machine.

An upgrade restores only if the volumes of the first two pods are gone. Otherwise there is a cluster, and the settings are left over.
*/}}
{{- if and .Values.restore.file .Values.restore.claim }}
{{- $claim := printf "data-%s-0" (include "metalraft.name" .) }}
{{- $first := lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim }}
{{- $second := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-1" (include "metalraft.name" .)) }}
{{- if or .Release.IsInstall (not (or $first $second)) }}
{{- if not $first }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $claim }}
  labels: {{- include "metalraft.selector" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-1"
    # By default, Helm would first delete a claim of this name.
    helm.sh/hook-delete-policy: hook-failed
    helm.sh/resource-policy: keep
spec: {{- include "metalraft.claimSpec" . | nindent 2 }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "metalraft.name" . }}-restore
  labels: {{- include "metalraft.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "metalraft.clientLabels" . | nindent 8 }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      {{- include "metalraft.podSettings" . | nindent 6 }}
      containers:
        - name: copy
          image: {{ include "metalraft.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {{ include "metalraft.confined" . }}
          resources: {{ .Values.backup.resources | default dict | toJson }}
          env:
            - { name: BACKUP, value: {{ printf "/backups/%s" .Values.restore.file | quote }} }
            - { name: FILE, value: {{ include "metalraft.restoreFile" . | quote }} }
          command: [sh, -c]
          args:
            - >-
              if grep -qs '"id"' /data/*/node.json; then echo "this volume holds a node: nothing is restored"; exit 0; fi;
              mkdir -p /data/restore && cp "$BACKUP" "$FILE" && sync "$FILE"
          volumeMounts:
            - { name: backups, mountPath: /backups, readOnly: true }
            - { name: data, mountPath: /data }
      volumes:
        - { name: backups, persistentVolumeClaim: { claimName: {{ .Values.restore.claim }}, readOnly: true } }
        - { name: data, persistentVolumeClaim: { claimName: {{ $claim }} } }
{{- end }}
{{- end }}
