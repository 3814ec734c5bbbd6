# The Redis-compatible store on three nodes: HTTP at localhost:3001 to localhost:3003, Redis at localhost:6379 to
# localhost:6381, and a volume for each node.
#
#   docker compose -f deploy/compose-store.yaml up --build --detach --wait
#   redis-cli -p 6380 set greeting hello
#   docker kill store-node1
#   redis-cli -p 6381 get greeting
#
# ARCHIPEL_REDIS_ADVERTISED is the address that clients get from a node when they look for a master (Redis Sentinel).
#
# The older docker-compose has no option --wait: leave it out.
#
# Only this machine reaches the ports. ARCHIPEL_PUBLISH=0.0.0.0 publishes them to all: see docs/deploy/containers.md.

# Only the first node builds the image: parallel builds of one name fail.
x-build: &build
  context: ..
  dockerfile: deploy/Dockerfile

x-node: &node
  image: archipel
  pull_policy: never
  command: [node, --dir, /data/node, --listen, 0.0.0.0, --system, redis, --redis-address, "0.0.0.0:6379"]
  restart: unless-stopped
  networks: [store-network]

# Nodes use the names of the containers, which stay the same when one is disconnected and reconnected.
x-peers: &peers
  # Every client that reaches the published ports may read and change everything.
  ARCHIPEL_TRUST_NETWORK: "true"
  # Nodes that lose their volumes must not form a new cluster while a node with data is down.
  ARCHIPEL_BOOTSTRAP_WITH_ALL: "${ARCHIPEL_BOOTSTRAP_WITH_ALL:-true}"
  ARCHIPEL_NO_BOOTSTRAP: "${ARCHIPEL_NO_BOOTSTRAP:-false}"
  ARCHIPEL_PEERS: node1=store-node1:3000,node2=store-node2:3000,node3=store-node3:3000

# All files in this folder are one Compose project, so each service needs a name that no other file uses.
services:
  store-node1:
    <<: *node
    build: *build
    container_name: store-node1
    environment: { <<: *peers, ARCHIPEL_NAME: node1, ARCHIPEL_REDIS_ADVERTISED: "localhost:6379" }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3001:3000", "${ARCHIPEL_PUBLISH:-127.0.0.1}:6379:6379"]
    volumes: ["store-node1:/data"]

  store-node2:
    <<: *node
    container_name: store-node2
    environment: { <<: *peers, ARCHIPEL_NAME: node2, ARCHIPEL_REDIS_ADVERTISED: "localhost:6380" }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3002:3000", "${ARCHIPEL_PUBLISH:-127.0.0.1}:6380:6379"]
    volumes: ["store-node2:/data"]

  store-node3:
    <<: *node
    container_name: store-node3
    environment: { <<: *peers, ARCHIPEL_NAME: node3, ARCHIPEL_REDIS_ADVERTISED: "localhost:6381" }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3003:3000", "${ARCHIPEL_PUBLISH:-127.0.0.1}:6381:6379"]
    volumes: ["store-node3:/data"]

networks:
  store-network:
    name: store-network

volumes:
  store-node1:
  store-node2:
  store-node3:
