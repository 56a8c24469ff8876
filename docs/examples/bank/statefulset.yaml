# Three replicas of the bank. It needs an image with pod.ts and the machine's bundle, and a secret:
#   npx metalraft bundle machine.ts --out dist/machine
#   kubectl create secret generic bank --from-literal=secret="$(openssl rand -hex 32)"
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: bank
spec:
  serviceName: bank
  replicas: 3
  # No pod is ready before a majority runs.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: bank }
  template:
    metadata:
      labels: { app: bank }
    spec:
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: { app: bank }
      containers:
        - name: bank
          image: registry.example.org/bank:1
          command: [node, pod.ts]
          securityContext: { readOnlyRootFilesystem: true }
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            # It protects both ports, and lets the metalraft command inside a pod administer.
            - { name: METALRAFT_SECRET, valueFrom: { secretKeyRef: { name: bank, key: secret } } }
            - { name: PEERS, value: "bank-0.bank:7001,bank-1.bank:7001,bank-2.bank:7001" }
            - { name: LISTEN, value: "0.0.0.0:7001" }
            - { name: HTTP, value: "0.0.0.0:8201" }
            - { name: DATA, value: /data/bank }
            # Pods that have lost a volume: {"bank-2": {"id": 4, "replaces": 3, "join": "bank-0.bank:7001"}}
            - { name: JOINED, value: "{}" }
            # For the metalraft command inside a pod.
            - { name: METALRAFT_NODE, value: "127.0.0.1:8201" }
          ports:
            - { name: raft, containerPort: 7001 }
            - { name: http, containerPort: 8201 }
          # The port opens when the replica has loaded its data, or has joined.
          startupProbe:
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 900
          # A migration blocks every member twice: for its rehearsal, and for the real run. This allows 10 minutes for both.
          livenessProbe:
            httpGet: { path: /livez, port: http, scheme: HTTPS }
            timeoutSeconds: 5
            periodSeconds: 10
            failureThreshold: 60
          readinessProbe:
            httpGet: { path: /readyz, port: http, scheme: HTTPS }
            periodSeconds: 2
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
---
apiVersion: v1
kind: Service
metadata:
  name: bank
spec:
  clusterIP: None
  # Members must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: bank }
  ports:
    - { name: raft, port: 7001 }
    - { name: http, port: 8201 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: bank
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: bank }
---
# Without TLS, only the members may reach Raft's port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: bank
spec:
  podSelector:
    matchLabels: { app: bank }
  ingress:
    - from: [{ podSelector: { matchLabels: { app: bank } } }]
    - ports: [{ port: 8201 }]
