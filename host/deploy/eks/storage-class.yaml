# Encrypted gp3 volumes, each created in the zone of its pod. Needs the EBS CSI driver; with EKS Auto Mode the provisioner is ebs.csi.eks.amazonaws.com.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: metalraft-gp3
provisioner: ebs.csi.aws.com
parameters:
  type: gp3
  encrypted: "true"
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
