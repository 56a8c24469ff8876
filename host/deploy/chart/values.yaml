# How many nodes, at most 9. An odd number: three survive the loss of one, five that of two.
replicas: 3

# The cluster's name. Empty: the release's.
cluster: ""

image:
  repository: metalraft
  # Empty: the chart's appVersion. May have a digest: 1.3.1@sha256:...
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Further flags of `metalraft pod`, such as ["--election-timeout", "2000"].
extraArgs: []
# Further environment of the nodes, as in a container: OTEL_EXPORTER_OTLP_HEADERS from a secret, for example.
env: []
envFrom: []

storage:
  # To change it later, see docs/guide/kubernetes.md.
  size: 10Gi
  # Empty: the cluster's default class.
  className: ""
  # What becomes of a pod's volume: Retain or Delete. With whenScaled: Delete, a pod deletes its claim once it has left the cluster.
  # A volume that is kept is reused, but not its data: a pod that was scaled away comes back as a new node.
  whenScaled: Retain
  whenDeleted: Retain

resources:
  requests: { cpu: 250m, memory: 512Mi }
  # The store's quota follows from the memory limit: see docs/guide/kubernetes.md.
  limits: { memory: 2Gi }

# A pod stops within seconds. Only one that is scaled away may need this long: it stays until the remaining pods have a majority without it.
# After half of this time, it reverts the scale-down.
terminationGracePeriodSeconds: 600

# For all pods of the release. OpenShift chooses the ids itself: set runAsUser, runAsGroup and fsGroup to null there.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

# Pods never share a machine ("hard"), or only if there is no other ("soft").
antiAffinity: soft
# Pods are spread evenly over zones: always ("hard"), where possible ("soft"), or not ("none").
zoneSpread: soft
# Also for the pods of backups, restores and `helm test`.
nodeSelector: {}
tolerations: []
# Without a labelSelector they are about the release's own pods.
topologySpreadConstraints: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}

# The DNS domain of the Kubernetes cluster, for the certificate.
clusterDomain: cluster.local

service:
  type: ClusterIP
  port: 8101
  # A LoadBalancer is public unless an annotation of your cloud makes it internal.
  annotations: {}
  loadBalancerSourceRanges: []

# Names a secret with tls.crt, tls.key and ca.crt, one for all nodes: docs/guide/security.md says what the certificate has to name. With an issuer of
# cert-manager the chart asks for it, and the secret may be left out.
tls:
  secret: ""
  # Such as { kind: Issuer, name: my-authority }.
  issuer: {}
  # Further names in the issuer's certificate, such as that of a load balancer.
  dnsNames: []
  # Clients need no certificate. For a cluster whose users log in with passwords.
  anonymousClients: false

# For a cluster that has users: names a secret with the username and the password of one who has the role root. The pods see to their
# members with it, and backups are made with it.
auth:
  secret: ""

# Backups, to a volume of yours or to a bucket.
backup:
  # Such as "0 3 * * *". Empty: none.
  schedule: ""
  # The claim to write to.
  claim: ""
  # Or the bucket, which may be followed by a directory: backups/demo.
  bucket: ""
  # How many stay. Only the backups that this release made of this cluster count, and are ever deleted.
  keep: 14
  # A Job that takes longer fails, so that the next one can start.
  deadlineSeconds: 3600
  # Of the containers that make, upload and fetch a backup.
  resources:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 512Mi }

# A new release begins with the state of a backup. Has no effect once there is a cluster.
restore:
  # The claim, or the bucket, that has the file.
  claim: ""
  bucket: ""
  file: ""

# How buckets are reached, in S3 or in any store with its interface.
s3:
  # Names a secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Empty: the pod's own identity, as on EKS.
  secret: ""
  # For the service accounts that reach the bucket, such as eks.amazonaws.com/role-arn.
  serviceAccountAnnotations: {}
  region: ""
  # Such as https://minio.storage.svc:9000. Empty: Amazon's.
  endpoint: ""
  # Copies the files.
  image: rclone/rclone:1.73.3

networkPolicy:
  # Only pods of this release reach the Raft port; the HTTP port is open to what `from` selects, or to all if it is empty. Metrics and health are open to all.
  enabled: true
  from: []

# Needs the Prometheus operator.
monitoring:
  serviceMonitor: false
  alerts: false
  # A ConfigMap that Grafana's sidecar finds by its label.
  dashboard: false
  interval: 15s
  # On the ServiceMonitor and the PrometheusRule. kube-prometheus-stack selects them by { release: ITS-RELEASE }.
  labels: {}

# Traces, for an OpenTelemetry collector.
tracing:
  # Such as http://collector:4318. Empty: none.
  otlp: ""
  # The part of the requests that is traced.
  ratio: 1
