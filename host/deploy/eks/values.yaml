# Amazon EKS: three nodes in three zones on gp3 volumes, with nightly backups to S3. docs/guide/kubernetes.md has the steps.
# Replace the account, the region, the bucket and the role with your own.
image:
  repository: 111122223333.dkr.ecr.eu-central-1.amazonaws.com/metalraft

tls:
  clusterSecret: demo-secret

storage:
  # From storage-class.yaml.
  className: metalraft-gp3
  size: 20Gi

# A volume stays in its zone, so the first placement is final.
antiAffinity: hard
zoneSpread: hard

service:
  # They apply if you set type: LoadBalancer, and keep it inside the VPC.
  annotations:
    service.beta.kubernetes.io/aws-load-balancer-type: external
    service.beta.kubernetes.io/aws-load-balancer-nlb-target-type: ip
    service.beta.kubernetes.io/aws-load-balancer-scheme: internal

backup:
  schedule: "0 3 * * *"
  bucket: my-backups/metalraft

s3:
  region: eu-central-1
  # No keys: the service accounts assume this role. With EKS Pod Identity, associate the role with them and remove this.
  serviceAccountAnnotations:
    eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/metalraft-backups
