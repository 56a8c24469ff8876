apiVersion: v2
name: metalraft
description: A replicated key-value store on Raft, as a StatefulSet whose members follow its pods
type: application
version: 3.1.0
appVersion: 3.1.0
kubeVersion: ">=1.29.0-0"
