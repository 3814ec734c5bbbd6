# Five nodes of the distributed hash table, each in its own container.
#
#   docker compose -f deploy/compose-dht.yaml up --build --detach --wait
#   docker exec dht-node1 archipel dht put hello
#   docker kill dht-node2 dht-node3
#   docker exec dht-node1 archipel dht get ID
#
# `put` prints the id, and `get` finds the value on the remaining nodes.
# The older docker-compose has no option --wait: leave it out.

# Only the first node builds the image: parallel builds of one name fail.
x-build: &build
  context: ..
  dockerfile: deploy/Dockerfile

x-node: &node
  image: archipel
  pull_policy: never
  restart: unless-stopped

# By default, nodes communicate only with others on the same machine. So the containers share the network of dht-node1,
# in which each node has its own port. If dht-node1 is stopped, restart the others after it.
x-other: &other
  <<: *node
  network_mode: service:dht-node1
  depends_on: [dht-node1]

# A node is healthy if it stores values.
x-health: &health
  interval: 10s

# All files in this folder are one Compose project, so each service needs a name that no other file uses.
services:
  dht-node1:
    <<: *node
    build: *build
    container_name: dht-node1
    command: [dht, node, --port, "6881"]
    healthcheck: { <<: *health, test: [CMD, archipel, dht, put, healthy, --node, "127.0.0.1:6881"] }

  dht-node2:
    <<: *other
    container_name: dht-node2
    command: [dht, node, --port, "6882", --node, "127.0.0.1:6881"]
    healthcheck: { <<: *health, test: [CMD, archipel, dht, put, healthy, --node, "127.0.0.1:6882"] }

  dht-node3:
    <<: *other
    container_name: dht-node3
    command: [dht, node, --port, "6883", --node, "127.0.0.1:6881"]
    healthcheck: { <<: *health, test: [CMD, archipel, dht, put, healthy, --node, "127.0.0.1:6883"] }

  dht-node4:
    <<: *other
    container_name: dht-node4
    command: [dht, node, --port, "6884", --node, "127.0.0.1:6881"]
    healthcheck: { <<: *health, test: [CMD, archipel, dht, put, healthy, --node, "127.0.0.1:6884"] }

  dht-node5:
    <<: *other
    container_name: dht-node5
    command: [dht, node, --port, "6885", --node, "127.0.0.1:6881"]
    healthcheck: { <<: *health, test: [CMD, archipel, dht, put, healthy, --node, "127.0.0.1:6885"] }

networks:
  default:
    name: dht-network
