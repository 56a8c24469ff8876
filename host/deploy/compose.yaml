# Three nodes on one machine: docker compose -f host/deploy/compose.yaml up
# Then: curl -X PUT -d hello http://127.0.0.1:8101/v1/kv/greeting
# The services name no image: parallel builds that export the same tag collide.
x-node: &node
  build: { context: ../.., dockerfile: host/deploy/Dockerfile }
  # Without --allowed-hosts, a web page could reach the published ports under a name of its own.
  command: [pod, --cluster, demo, --data, /data, --host, "metalraft-{n}", --replicas, "3", --allowed-hosts, localhost]
  # Without TLS, every container on this network may do everything. docs/guide/security.md shows how to close it.
  environment: { METALRAFT_INSECURE: "true" }
  read_only: true
  stop_grace_period: 60s
  restart: on-failure

services:
  metalraft-0: { <<: *node, hostname: metalraft-0, ports: ["127.0.0.1:8101:8101"], volumes: ["data-0:/data"] }
  metalraft-1: { <<: *node, hostname: metalraft-1, ports: ["127.0.0.1:8102:8101"], volumes: ["data-1:/data"] }
  metalraft-2: { <<: *node, hostname: metalraft-2, ports: ["127.0.0.1:8103:8101"], volumes: ["data-2:/data"] }

volumes: { data-0: {}, data-1: {}, data-2: {} }
