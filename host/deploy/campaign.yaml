# A campaign of the simulator on many machines: each pod runs seeds of its own.
#
#   kubectl apply -f host/deploy/campaign.yaml
#   kubectl wait --for=condition=Complete --timeout=2h job/metalraft-campaign
#   kubectl logs --selector job-name=metalraft-campaign --tail=-1 --max-log-requests 64 | metalraft sim --sum -
#
# For your own state machine, build an image with its module, and write --machine and that file in place of --campaign.
apiVersion: batch/v1
kind: Job
metadata:
  name: metalraft-campaign
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  # A failure repeats with its seed: another try would tell nothing new.
  backoffLimitPerIndex: 0
  template:
    spec:
      restartPolicy: Never
      securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: campaign
          image: metalraft:3.1.0
          args:
            [
              sim,
              --campaign,
              --minutes,
              "60",
              --jobs,
              "2",
              --share,
              "$(JOB_COMPLETION_INDEX)",
              --out,
              /tmp/failures,
              --json,
            ]
          securityContext:
            { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          resources: { requests: { cpu: "2", memory: 1Gi }, limits: { memory: 2Gi } }
          volumeMounts: [{ name: failures, mountPath: /tmp }]
      volumes: [{ name: failures, emptyDir: {} }]
