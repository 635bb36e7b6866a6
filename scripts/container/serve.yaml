# Three nodes with the dbs 0 to 15 of Redis, which this machine reaches at the ports 6379 to 6381:
#   CREMA_REQUIREPASS=PASSWORD CREMA_SECRET=SECRET docker compose -f scripts/container/serve.yaml up --build
name: crema-serve

x-node: &node
  image: crema
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 75s # A stop waits for open pops.
  mem_limit: ${NODE_MEMORY:-1g} # The caches take a third of it. Without a limit, each node takes a third of the host's memory.
  healthcheck: {test: [CMD, crema, ctl, ready], interval: 5s, timeout: 6s, start_period: 1m}
  environment:
    CREMA_BIND: "*,-::*" # All IPv4 addresses, and all IPv6 addresses if the host has IPv6.
    CREMA_VACATE_AFTER_S: "600"
    CREMA_REQUIREPASS: ${CREMA_REQUIREPASS:?the password for clients}
    CREMA_SECRET: ${CREMA_SECRET:?the cluster secret, of at least 16 characters}

services:
  n1:
    <<: *node
    build:
      context: ../..
      dockerfile: scripts/container/Dockerfile
    command: serve --advertise n1 --join n1,n2,n3
    ports: ["127.0.0.1:6379:6379"]
    volumes: ["n1:/var/lib/crema"]
  n2:
    <<: *node
    depends_on: [n1]
    command: serve --advertise n2 --join n1,n2,n3
    ports: ["127.0.0.1:6380:6379"]
    volumes: ["n2:/var/lib/crema"]
  n3:
    <<: *node
    depends_on: [n1]
    command: serve --advertise n3 --join n1,n2,n3
    ports: ["127.0.0.1:6381:6379"]
    volumes: ["n3:/var/lib/crema"]

volumes: {n1: {}, n2: {}, n3: {}}
