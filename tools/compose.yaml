# Three nodes on a laptop, with docker compose or podman-compose:
#   LOOMCACHE_CLUSTER_VIEW=one-redis docker compose -f tools/compose.yaml up --build
#   redis-cli -p 7001 SET greeting hello
# Without the variable, the nodes appear as Redis Cluster.
#
# Nodes find each other by their services' names. Clients come from outside of the containers' network
# and cannot reach those: they are told "localhost", where each node has a port of its own, inside as
# outside.
name: loomcache

x-node: &node
  image: loomcache
  build:
    context: ..
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Longer than the server takes to hand everything over.
  stop_grace_period: 30s
  restart: unless-stopped

x-settings: &settings
  LOOMCACHE_CLUSTER_ENABLED: "yes"
  LOOMCACHE_CLUSTER_VIEW: ${LOOMCACHE_CLUSTER_VIEW:-redis-cluster}
  LOOMCACHE_DISCOVERY: static
  LOOMCACHE_SEEDS: node-1:17001,node-2:17002,node-3:17003
  LOOMCACHE_CLUSTER_ANNOUNCE_HOSTNAME: localhost
  LOOMCACHE_CLUSTER_PREFERRED_ENDPOINT_TYPE: hostname
  LOOMCACHE_HTTP_PORT: "8080"
  LOOMCACHE_MAXMEMORY: 256mb

services:
  node-1:
    <<: *node
    environment:
      <<: *settings
      LOOMCACHE_PORT: "7001"
    ports: ["127.0.0.1:7001:7001", "127.0.0.1:8001:8080"]
    volumes: ["node-1:/var/lib/loomcache"]
  node-2:
    <<: *node
    environment:
      <<: *settings
      LOOMCACHE_PORT: "7002"
    ports: ["127.0.0.1:7002:7002", "127.0.0.1:8002:8080"]
    volumes: ["node-2:/var/lib/loomcache"]
  node-3:
    <<: *node
    environment:
      <<: *settings
      LOOMCACHE_PORT: "7003"
    ports: ["127.0.0.1:7003:7003", "127.0.0.1:8003:8080"]
    volumes: ["node-3:/var/lib/loomcache"]

volumes:
  node-1:
  node-2:
  node-3:
