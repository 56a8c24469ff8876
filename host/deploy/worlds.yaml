# The model checker on many machines: each pod searches one of the worlds in docs/internals/model-checking.md.
#
#   kubectl apply -f host/deploy/worlds.yaml
#   kubectl wait --for=condition=Complete --timeout=2h job/metalraft-worlds
#   kubectl logs --selector job-name=metalraft-worlds --tail=-1 --max-log-requests 64 | metalraft check --sum -
apiVersion: batch/v1
kind: Job
metadata:
  name: metalraft-worlds
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 8
  # A search ends the same way every time.
  backoffLimitPerIndex: 0
  template:
    spec:
      restartPolicy: Never
      securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: check
          image: metalraft:3.1.0
          args: [check, --world, "$(JOB_COMPLETION_INDEX)", --jobs, "2", --memory, "6000", --no-self-check, --json]
          securityContext:
            { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          resources: { requests: { cpu: "2", memory: 2Gi }, limits: { memory: 8Gi } }
