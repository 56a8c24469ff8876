# Three members on one host. In this directory, with Compose 2.24 or newer:
#   docker compose up --build --wait
# To deploy a release, restart one member at a time:
#   for id in 1 2 3; do docker compose up --build --wait member-$id || break; done
#   docker compose exec member-1 metalraft rollout dist/machine
# To take a backup, write it to /data, where the container's user may write, and move it out:
#   docker compose exec member-1 metalraft backup /data/monday.backup
#   docker compose cp member-1:/data/monday.backup . && docker compose exec member-1 rm /data/monday.backup
# A Prometheus on this file's network can scrape member-1:9201, member-2:9201 and member-3:9201.
# To publish the site, list the three ports below in nginx.conf.

# The volumes are named after this. Choose a name that is unique on the host, and keep it.
name: app

x-settings: &settings
  MEMBERS: 1=member-1:7001,2=member-2:7001,3=member-3:7001
  # metalraft init has generated it in .env, which is not committed.
  CLUSTER_SECRET: ${CLUSTER_SECRET:?generate one with openssl rand -hex 32, and add it to deploy/.env}
  METRICS: 0.0.0.0:9201
  LISTEN: 0.0.0.0:7001
  DATA: /data

x-member: &member
  build: { context: .., dockerfile: deploy/Dockerfile }
  # Further settings, such as WEBHOOK, and a login's SECRET and PUBLIC_URL.
  # Put each value in single quotes, or Compose interpolates any $ in it.
  env_file: [{ path: .env, required: false }]
  init: true
  restart: unless-stopped
  stop_grace_period: 20s
  healthcheck:
    test:
      - CMD
      - env
      - no_proxy=127.0.0.1
      - node
      - -e
      - "fetch('http://127.0.0.1:8201/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"
    interval: 5s
    start_period: 60s

services:
  member-1:
    <<: *member
    environment: { <<: *settings, ID: "1" }
    ports: ["127.0.0.1:3001:3000"]
    volumes: ["data-1:/data"]
  member-2:
    <<: *member
    environment: { <<: *settings, ID: "2" }
    ports: ["127.0.0.1:3002:3000"]
    volumes: ["data-2:/data"]
  member-3:
    <<: *member
    environment: { <<: *settings, ID: "3" }
    ports: ["127.0.0.1:3003:3000"]
    volumes: ["data-3:/data"]

volumes: { data-1: {}, data-2: {}, data-3: {} }
