# How many nodes, at most 9. An odd number: three survive the loss of one, five that of two.
replicas: 3

# The cluster's name. Empty: the name of the Helm release.
cluster: ""

image:
  repository: metalraft
  # Empty: the chart's appVersion. May have a digest: 3.1.0@sha256:...
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Further flags of `metalraft pod`, such as ["--election-timeout", "2000"].
extraArgs: []
# Extra environment variables for the nodes, as in a container spec: OTEL_EXPORTER_OTLP_HEADERS from a Secret, for
# example.
env: []
envFrom: []

storage:
  # To change it later, see docs/guide/kubernetes.md.
  size: 10Gi
  # Empty: the cluster's default class.
  className: ""
  # The retention policy for a pod's PersistentVolumeClaim: Retain or Delete. With whenScaled: Delete, a pod deletes its
  # claim once it has left the cluster.
  # A retained volume is reused, but its data is not: a pod that a scale-down has removed rejoins as a new node.
  whenScaled: Retain
  whenDeleted: Retain

resources:
  requests: { cpu: 250m, memory: 512Mi }
  # The store's quota follows from the memory limit: see docs/guide/kubernetes.md.
  limits: { memory: 2Gi }

# Pods normally stop within seconds. A pod that a scale-down removes may need this long: it waits until the remaining
# pods have a quorum without it. After half of this time, it reverts the scale-down.
terminationGracePeriodSeconds: 600

# For all pods of the release. OpenShift chooses the ids itself: set runAsUser, runAsGroup and fsGroup to null there.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

# Keeps the pods on different Kubernetes nodes: always ("hard"), or where possible ("soft").
antiAffinity: soft
# Pods are spread evenly over zones: always ("hard"), where possible ("soft"), or not ("none").
zoneSpread: soft
# nodeSelector and tolerations also apply to the pods of backups, restores and `helm test`.
nodeSelector: {}
tolerations: []
# A constraint without a labelSelector selects this release's pods.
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

# The chart needs one of clusterSecret, secret and issuer, or else `insecure`.
tls:
  # A Secret whose key `secret` holds the output of `openssl rand -hex 32`. The nodes derive their certificates from it.
  clusterSecret: ""
  # Or a Secret with tls.crt, tls.key and ca.crt, which all nodes share. docs/guide/security.md lists the names that the
  # certificate needs. If you set `issuer`, the chart requests the certificate from cert-manager, and this is optional.
  secret: ""
  # Such as { kind: Issuer, name: my-authority }.
  issuer: {}
  # Extra DNS names for an issued or derived certificate, such as a load balancer's.
  dnsNames: []
  # Once authentication is enabled, clients need no certificate. For users who log in with passwords.
  anonymousClients: false
  # To turn TLS on in a running cluster, upgrade with accept, then dial, and then require.
  mode: require

# Allows the nodes to run without TLS. Every pod that reaches them can then read and change everything.
insecure: false

# If authentication is enabled: a Secret with the `username` and `password` of a user who has the root role. Membership
# changes and backups use it.
auth:
  secret: ""

# Scheduled backups, to an existing PersistentVolumeClaim or an S3 bucket.
backup:
  # Such as "0 3 * * *". Empty: none.
  schedule: ""
  # The claim to write to.
  claim: ""
  # Or the bucket, which may be followed by a directory: backups/demo.
  bucket: ""
  # The number of backups to keep. Only this release's backups of this cluster are counted or deleted.
  keep: 14
  # A Job that takes longer fails, so that the next one can start.
  deadlineSeconds: 3600
  # Resources for the containers that create, upload and download backups.
  resources:
    requests: { cpu: 100m, memory: 128Mi }
    limits: { memory: 512Mi }

# Initializes a new cluster from a backup. Ignored once the cluster exists.
restore:
  # The claim, or the bucket, that has the file.
  claim: ""
  bucket: ""
  file: ""

# Access to S3, or to an S3-compatible store.
s3:
  # Names a secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Empty: the pod's own identity, as on EKS.
  secret: ""
  # For the service accounts that reach the bucket, such as eks.amazonaws.com/role-arn.
  serviceAccountAnnotations: {}
  region: ""
  # Such as https://minio.storage.svc:9000. Empty: Amazon's.
  endpoint: ""
  # The image that uploads and downloads backups.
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
  # Labels for the ServiceMonitor and the PrometheusRule. For kube-prometheus-stack, set `release` to the name of its
  # Helm release.
  labels: {}

# Traces, for an OpenTelemetry collector.
tracing:
  # Such as http://collector:4318. Empty: none.
  otlp: ""
  # The sampling ratio, from 0 to 1.
  ratio: 1
