{{/* The name of all that belongs to a release. Short enough for what is added to it. */}}
{{- define "metalraft.name" -}}
{{- if contains "metalraft" .Release.Name -}}{{ .Release.Name | trunc 40 | trimSuffix "-" }}
{{- else -}}{{ printf "%s-metalraft" .Release.Name | trunc 40 | trimSuffix "-" }}{{- end -}}
{{- end }}

{{/* The pods' host names. The address of a member has the longest one twice, with ports, in at most 248 bytes. */}}
{{- define "metalraft.host" -}}
{{- $name := include "metalraft.name" . -}}
{{- $host := printf "%s-{n}.%s-peers.%s.svc" $name $name .Release.Namespace -}}
{{- if gt (len $host) 118 }}{{ fail (printf "%s and the namespace %s are too long together for the addresses of the pods: shorten the name of the release, or use a namespace with a shorter one" $name .Release.Namespace) }}{{ end -}}
{{ $host }}
{{- end }}

{{- define "metalraft.selector" -}}
app.kubernetes.io/name: metalraft
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* Of pods that are clients of the release's own: the network policy lets them in. */}}
{{- define "metalraft.clientLabels" -}}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/component: client
{{- end }}

{{- define "metalraft.labels" -}}
{{ include "metalraft.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{/* The secret with the certificate; empty without TLS. */}}
{{- define "metalraft.certificate" -}}
{{- if .Values.tls.secret }}{{ .Values.tls.secret }}{{ else if .Values.tls.issuer }}{{ include "metalraft.name" . }}-tls{{ end -}}
{{- end }}

{{/* Empty unless the nodes have a certificate or the cluster's secret. */}}
{{- define "metalraft.hasTls" -}}
{{- if and .Values.tls.clusterSecret (include "metalraft.certificate" .) }}{{ fail "tls.clusterSecret takes the place of tls.secret and tls.issuer: set only one of them" }}{{ end -}}
{{ .Values.tls.clusterSecret | default (include "metalraft.certificate" .) }}
{{- end }}

{{/* The names under which clients reach the nodes, with commas between them. */}}
{{- define "metalraft.dnsNames" -}}
{{- $name := include "metalraft.name" . -}}
{{- $domain := .Values.clusterDomain | default "cluster.local" -}}
{{- $service := printf "%s.%s" $name .Release.Namespace -}}
{{- $peers := printf "*.%s-peers.%s.svc" $name .Release.Namespace -}}
{{- $own := list $name $service (printf "%s.svc" $service) (printf "%s.svc.%s" $service $domain) $peers (printf "%s.%s" $peers $domain) -}}
{{ concat $own (.Values.tls.dnsNames | default list) | join "," }}
{{- end }}

{{- define "metalraft.tlsFlags" -}}
{{- if include "metalraft.certificate" . }}[--ca, /certs/ca.crt, --cert, /certs/tls.crt, --key, /certs/tls.key]{{ else }}[]{{ end -}}
{{- end }}

{{- define "metalraft.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* The cluster's secret, and the user as which the program speaks to a cluster that has users. */}}
{{- define "metalraft.credentialsEnv" -}}
{{- with .Values.tls.clusterSecret }}
- name: METALRAFT_SECRET
  valueFrom: { secretKeyRef: { name: {{ . }}, key: secret } }
{{- end }}
{{- with .Values.auth.secret }}
- name: METALRAFT_USER
  valueFrom: { secretKeyRef: { name: {{ . }}, key: username } }
- { name: METALRAFT_PASSWORD_FILE, value: /user/password }
{{- end -}}
{{- end }}

{{/* The files that the program reads: its certificate, and its user's password. */}}
{{- define "metalraft.secretMounts" -}}
{{- if include "metalraft.certificate" . }}
- { name: certificate, mountPath: /certs, readOnly: true }
{{- end }}
{{- if .Values.auth.secret }}
- { name: user, mountPath: /user, readOnly: true }
{{- end }}
{{- end }}

{{- define "metalraft.secretVolumes" -}}
{{- with include "metalraft.certificate" . }}
- { name: certificate, secret: { secretName: {{ . }} } }
{{- end }}
{{- with .Values.auth.secret }}
- { name: user, secret: { secretName: {{ . }} } }
{{- end }}
{{- end }}

{{/* Names with texts. Helm takes a value such as true or 2 for something else. */}}
{{- define "metalraft.texts" -}}
{{- range $name, $value := . }}
{{ $name | quote }}: {{ if kindIs "string" $value }}{{ $value | quote }}{{ else }}{{ toJson $value | quote }}{{ end }}
{{- end }}
{{- end }}

{{- define "metalraft.confined" -}}
{ readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
{{- end }}

{{/* Where backups are: a claim or a bucket. */}}
{{- define "metalraft.checkPlace" -}}
{{- if and .place.claim .place.bucket }}{{ fail (printf "%s.claim and %s.bucket are both given: leave one out" .name .name) }}{{ end -}}
{{- if not (or .place.claim .place.bucket) }}{{ fail (printf "the place of the backups is missing: give %s.claim or %s.bucket" .name .name) }}{{ end -}}
{{- end }}

{{/* The part of a pod's spec that all pods of the release share. */}}
{{- define "metalraft.podSettings" -}}
securityContext: {{ .Values.podSecurityContext | default dict | toJson }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- include "metalraft.texts" . | trim | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The spec of a pod's volume claim. */}}
{{- define "metalraft.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ . }}
{{- end }}
resources: { requests: { storage: {{ .Values.storage.size }} } }
{{- end }}

{{/* The store's quota in bytes: the node's own default for this memory limit, made visible. Empty without a limit. */}}
{{- define "metalraft.quota" -}}
{{- $limit := dig "limits" "memory" "" (.Values.resources | default dict) | toString -}}
{{- $units := dict "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $unit := regexFind "[kKMGT]i?$" $limit -}}
{{- $bytes := mulf (trimSuffix $unit $limit | float64) (get $units $unit | default 1) | int64 -}}
{{- $quota := min 8589934592 (div (sub $bytes 268435456) 3) -}}
{{- if gt $quota 16777216 }}{{ $quota }}{{ end -}}
{{- end }}

{{/* Where the first pod finds the backup that a new cluster begins with. */}}
{{- define "metalraft.restoreFile" -}}
{{- if .Values.restore.bucket }}/restore/{{ .Values.restore.file }}{{ else }}/data/restore/{{ base .Values.restore.file }}{{ end -}}
{{- end }}

{{/* Matches the time with which the name of a scheduled backup begins. */}}
{{- define "metalraft.backupTime" -}}
[0-9][0-9][0-9][0-9]-[0-9][0-9]-[0-9][0-9]T[0-9][0-9]-[0-9][0-9]-[0-9][0-9]Z
{{- end }}

{{/*
A container that makes a backup in /backups, named TIME.OWNER.backup. The owner is the namespace, the release and the cluster's identity.
So a rotation never deletes a file of yours, of another release, or of an earlier cluster of this release.
*/}}
{{- define "metalraft.backupContainer" -}}
{{- $node := printf "--node %s:%v %s" (include "metalraft.name" .) .Values.service.port (include "metalraft.tlsFlags" . | fromYamlArray | join " ") -}}
name: backup
image: {{ include "metalraft.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{ include "metalraft.confined" . }}
resources: {{ .Values.backup.resources | default dict | toJson }}
{{- with include "metalraft.credentialsEnv" . | trim }}
env: {{- . | nindent 2 }}
{{- end }}
command: [sh, -c]
# The older ones go only once the new one is there. Names sort by time. A backup that was killed leaves a file that is no use.
args:
  - >-
    identity=$(metalraft status --json {{ $node }} | sed -n 's/.*"identity": *"0x\([0-9a-f]*\)".*/.\1/p' | head -n 1);
    owner="{{ .Release.Namespace }}.{{ include "metalraft.name" . }}$identity";
    file="/backups/$(date -u +%Y-%m-%dT%H-%M-%SZ).$owner.backup";
    find /backups -maxdepth 1 -name "{{ include "metalraft.backupTime" . }}.$owner.backup.*.part" -mmin +60 -delete;
    metalraft backup "$file" {{ $node }} || exit 1;
    older=$(find /backups -maxdepth 1 -name "{{ include "metalraft.backupTime" . }}.$owner.backup" ! -path "$file")
    && echo "$older" | sort -r | tail -n +{{ .Values.backup.keep }} | xargs -r rm --
    || { echo "the backup is stored, but old backups were not rotated" >&2; exit 1; }
terminationMessagePolicy: FallbackToLogsOnError
volumeMounts:
  - { name: backups, mountPath: /backups }
  {{- include "metalraft.secretMounts" . | trim | nindent 2 }}
{{- end }}

{{/* The beginning of a container that copies files from and to buckets. rclone knows them as "s3:", from its environment alone. */}}
{{- define "metalraft.bucketContainer" -}}
{{- if and .Values.s3.endpoint (not .Values.s3.secret) }}{{ fail "s3.secret is missing: it names the secret with the keys for the bucket" }}{{ end -}}
image: {{ .Values.s3.image | quote }}
securityContext: {{ include "metalraft.confined" . }}
resources: {{ .Values.backup.resources | default dict | toJson }}
env:
  - { name: RCLONE_CONFIG, value: /notfound }
  - { name: RCLONE_CONFIG_S3_TYPE, value: s3 }
  - { name: RCLONE_CONFIG_S3_PROVIDER, value: {{ if .Values.s3.endpoint }}Other{{ else }}AWS{{ end }} }
  - { name: RCLONE_CONFIG_S3_ENDPOINT, value: {{ .Values.s3.endpoint | quote }} }
  - { name: RCLONE_CONFIG_S3_REGION, value: {{ .Values.s3.region | quote }} }
  - { name: RCLONE_CONFIG_S3_ENV_AUTH, value: "true" }
  # The key may write files, and need not be able to make buckets.
  - { name: RCLONE_CONFIG_S3_NO_CHECK_BUCKET, value: "true" }
  {{- with $secret := .Values.s3.secret }}
  {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
  - { name: {{ . }}, valueFrom: { secretKeyRef: { name: {{ $secret }}, key: {{ . }} } } }
  {{- end }}
  {{- end }}
{{- end }}
