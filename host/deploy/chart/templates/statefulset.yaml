{{- with .Values.restore }}
{{- if .file }}{{ include "metalraft.checkPlace" (dict "name" "restore" "place" .) }}
{{- else if or .claim .bucket }}{{ fail "restore.file is missing: it names the backup" }}{{ end }}
{{- end }}
{{- $hasTls := include "metalraft.hasTls" . }}
{{- $mode := .Values.tls.mode | default "require" }}
{{- if not (or (and $hasTls (eq $mode "require")) .Values.insecure) }}
{{- fail "every pod that reaches the nodes could read and change all data: set tls.clusterSecret, tls.secret or tls.issuer, with tls.mode=require. If you trust all those pods, set insecure=true" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "metalraft.name" . }}
  labels: {{- include "metalraft.labels" . | nindent 4 }}
  annotations:
    metalraft/when-scaled: {{ .Values.storage.whenScaled }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "metalraft.name" . }}-peers
  # A cluster that starts again needs a majority before any of its nodes is ready.
  podManagementPolicy: Parallel
  # From the highest pod down, each once the one before is ready: the first pod, which usually leads, comes last.
  updateStrategy: { type: RollingUpdate }
  # Name servers may give the former address of a replaced pod for 30 seconds. Meanwhile, two that were replaced may reach the leader and not
  # each other, and could do nothing without it.
  minReadySeconds: 30
  persistentVolumeClaimRetentionPolicy:
    # Kubernetes would also delete the volume of a pod that the others still need. The pods follow the annotation above instead.
    whenScaled: Retain
    whenDeleted: {{ .Values.storage.whenDeleted }}
  selector:
    matchLabels: {{- include "metalraft.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "metalraft.labels" . | fromYaml) (.Values.podLabels | default dict) | include "metalraft.texts" | trim | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- include "metalraft.texts" . | trim | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "metalraft.name" . }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 600 }}
      {{- include "metalraft.podSettings" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "metalraft.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "metalraft.selector" . | nindent 20 }}
          {{- end }}
      {{- $spread := .Values.topologySpreadConstraints | default list }}
      {{- $zone := "topology.kubernetes.io/zone" }}
      {{- $strictness := get (dict "soft" "ScheduleAnyway" "hard" "DoNotSchedule") (.Values.zoneSpread | default "soft") }}
      {{- if and $strictness (not (contains $zone (toJson $spread))) }}
      {{- $spread = append $spread (dict "maxSkew" 1 "topologyKey" $zone "whenUnsatisfiable" $strictness) }}
      {{- end }}
      {{- if $spread }}
      topologySpreadConstraints:
        {{- $own := dict "labelSelector" (dict "matchLabels" (include "metalraft.selector" . | fromYaml)) }}
        {{- range $spread }}
        - {{- merge (deepCopy .) $own | toYaml | nindent 10 }}
        {{- end }}
      {{- end }}
      {{- if and .Values.restore.file .Values.restore.bucket }}
      initContainers:
        - name: download
          {{- include "metalraft.bucketContainer" . | nindent 10 }}
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: BACKUP, value: {{ printf "s3:%s/%s" (trimSuffix "/" .Values.restore.bucket) .Values.restore.file | quote }} }
            - { name: FILE, value: {{ include "metalraft.restoreFile" . | quote }} }
          command: [sh, -c]
          # Only the first pod founds a cluster, and only if it has never been a node. A missing file is no failure here: the pod may
          # only have to rejoin. If it has to found the cluster, it stops with an error.
          args:
            - >-
              case "$POD" in *-0) ;; *) exit 0 ;; esac;
              if grep -qs '"id"' /data/*/node.json; then exit 0; fi;
              rclone copyto "$BACKUP" "$FILE" && test -f "$FILE" || echo "$BACKUP cannot be read: this pod can join a cluster, but not create one"
          volumeMounts:
            - { name: data, mountPath: /data, readOnly: true }
            - { name: restore, mountPath: /restore }
      {{- end }}
      containers:
        - name: metalraft
          image: {{ include "metalraft.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - pod
            - --cluster
            - {{ .Values.cluster | default .Release.Name | quote }}
            - --data
            - /data
            - --host
            - {{ include "metalraft.host" . | quote }}
            # Probes and Prometheus have neither a certificate nor a password.
            - --metrics-port
            - "9101"
            {{- range include "metalraft.tlsFlags" . | fromYamlArray }}
            - {{ . }}
            {{- end }}
            {{- if .Values.tls.clusterSecret }}
            # The names for the certificate that each node issues.
            - --allowed-hosts
            - {{ include "metalraft.dnsNames" . | quote }}
            {{- end }}
            {{- if ne $mode "require" }}
            - --tls-mode
            - {{ $mode }}
            {{- end }}
            {{- if and .Values.tls.anonymousClients $hasTls }}
            - --anonymous-clients
            {{- end }}
            {{- with include "metalraft.quota" . }}
            - --quota-bytes
            - {{ . | quote }}
            {{- end }}
            {{- if .Values.restore.file }}
            - --restore
            - {{ include "metalraft.restoreFile" . | quote }}
            {{- end }}
            {{- with .Values.tracing.otlp }}
            - --otlp
            - {{ . | quote }}
            - --otlp-ratio
            - {{ $.Values.tracing.ratio | quote }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          env:
            - { name: METALRAFT_CONFIG_MAP, value: {{ include "metalraft.name" . }}-cluster }
            {{- if .Values.insecure }}
            - { name: METALRAFT_INSECURE, value: "true" }
            {{- end }}
            - { name: METALRAFT_SCALE_DOWN_TIMEOUT, value: {{ div (.Values.terminationGracePeriodSeconds | default 600) 2 | quote }} }
            {{- with concat (include "metalraft.credentialsEnv" . | fromYamlArray) (.Values.env | default list) }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - { name: http, containerPort: 8101 }
            - { name: raft, containerPort: 8201 }
            - { name: metrics, containerPort: 9101 }
          # Recovering a long log takes a while: the process lives, and is not ready.
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            initialDelaySeconds: 10
            periodSeconds: 10
            failureThreshold: 6
            # A process that hangs does not react to SIGTERM, and must not get the long grace of a scale-down.
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
          # Until every machine knows that the pod is going, services still send requests to it.
          lifecycle: { preStop: { exec: { command: [sleep, "3"] } } }
          securityContext: {{ include "metalraft.confined" . }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            {{- include "metalraft.secretMounts" . | trim | nindent 12 }}
            {{- if .Values.restore.bucket }}
            - { name: restore, mountPath: /restore, readOnly: true }
            {{- end }}
      {{- if or (include "metalraft.secretVolumes" . | trim) .Values.restore.bucket }}
      volumes:
        {{- include "metalraft.secretVolumes" . | trim | nindent 8 }}
        {{- if .Values.restore.bucket }}
        - { name: restore, emptyDir: {} }
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: {{- include "metalraft.claimSpec" . | nindent 8 }}
