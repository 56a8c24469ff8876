# The pods record in an annotation here that they have a cluster. A first pod with an empty volume then creates no second one.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "metalraft.name" . }}-cluster
  labels: {{- include "metalraft.labels" . | nindent 4 }}
