# A cluster of five nodes, with client ports localhost:3001 to localhost:3005 and a volume for each node.
#
#   docker compose -f deploy/compose-5.yaml up --build --detach --wait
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
  restart: unless-stopped
  networks: [raft-network]

# Nodes use the names of the containers, which stay the same when one is disconnected and reconnected.
x-peers: &peers
  # Every client that reaches the published ports may read and change everything.
  ARCHIPEL_TRUST_NETWORK: "true"
  # Nodes that lose their volumes must not form a new cluster while a node with data is down.
  ARCHIPEL_BOOTSTRAP_WITH_ALL: "${ARCHIPEL_BOOTSTRAP_WITH_ALL:-true}"
  ARCHIPEL_NO_BOOTSTRAP: "${ARCHIPEL_NO_BOOTSTRAP:-false}"
  ARCHIPEL_PEERS: >-
    node1=raft-node1:3000,node2=raft-node2:3000,node3=raft-node3:3000,
    node4=raft-node4:3000,node5=raft-node5:3000

# All files in this folder are one Compose project, so each service needs a name that no other file uses.
services:
  five-node1:
    <<: *node
    build: *build
    container_name: raft-node1
    environment: { <<: *peers, ARCHIPEL_NAME: node1 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3001:3000"]
    volumes: ["five-node1:/data"]

  five-node2:
    <<: *node
    container_name: raft-node2
    environment: { <<: *peers, ARCHIPEL_NAME: node2 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3002:3000"]
    volumes: ["five-node2:/data"]

  five-node3:
    <<: *node
    container_name: raft-node3
    environment: { <<: *peers, ARCHIPEL_NAME: node3 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3003:3000"]
    volumes: ["five-node3:/data"]

  five-node4:
    <<: *node
    container_name: raft-node4
    environment: { <<: *peers, ARCHIPEL_NAME: node4 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3004:3000"]
    volumes: ["five-node4:/data"]

  five-node5:
    <<: *node
    container_name: raft-node5
    environment: { <<: *peers, ARCHIPEL_NAME: node5 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3005:3000"]
    volumes: ["five-node5:/data"]

networks:
  raft-network:
    name: raft-network

volumes:
  five-node1:
  five-node2:
  five-node3:
  five-node4:
  five-node5:
