# Three nodes, which this machine reaches at the ports 6401 to 6403:
#   docker compose -f scripts/container/compose.yaml up --build
name: crema

services:
  secret: # Writes the cluster secret at the first start.
    build:
      context: ../..
      dockerfile: scripts/container/Dockerfile
    image: crema
    command: config secret /var/lib/crema/secret
    volumes: ["secret:/var/lib/crema"]
  n1: &node
    image: crema
    pull_policy: never
    restart: unless-stopped
    stop_grace_period: 75s # A stop waits for open pops.
    healthcheck: {test: 'crema ctl ready --address "$$(hostname):6401"', interval: 5s, timeout: 6s, start_period: 1m}
    depends_on:
      secret: {condition: service_completed_successfully}
    hostname: n1
    command: node --config /etc/crema/three-nodes.json --node n1
    ports: ["127.0.0.1:6401:6401", "127.0.0.1:8101:8101"]
    volumes: ["n1:/var/lib/crema", "secret:/var/lib/crema/shared:ro"]
  n2:
    <<: *node
    hostname: n2
    command: node --config /etc/crema/three-nodes.json --node n2
    ports: ["127.0.0.1:6402:6401", "127.0.0.1:8102:8101"]
    volumes: ["n2:/var/lib/crema", "secret:/var/lib/crema/shared:ro"]
  n3:
    <<: *node
    hostname: n3
    command: node --config /etc/crema/three-nodes.json --node n3
    ports: ["127.0.0.1:6403:6401", "127.0.0.1:8103:8101"]
    volumes: ["n3:/var/lib/crema", "secret:/var/lib/crema/shared:ro"]

volumes: {secret: {}, n1: {}, n2: {}, n3: {}}
