# The leaderless store on five nodes, at localhost:3001 to localhost:3005, with a volume for each node.
#
#   docker compose -f deploy/compose-dynamo.yaml up --build --detach --wait
#   curl -X PUT localhost:3001/key/color -d '{"value": "red"}'
#   docker kill dynamo-node1 dynamo-node2
#   curl localhost:3003/key/color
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
  command: [node, --dir, /data/node, --listen, 0.0.0.0, --system, dynamo]
  restart: unless-stopped
  networks: [dynamo-network]

# Nodes use the names of the containers, which stay the same when one is disconnected and reconnected.
x-peers: &peers
  # Every client that reaches the published ports may read and change everything.
  ARCHIPEL_TRUST_NETWORK: "true"
  # Nodes that lose their volumes must not form a new cluster while a node with data is down.
  ARCHIPEL_BOOTSTRAP_WITH_ALL: "${ARCHIPEL_BOOTSTRAP_WITH_ALL:-true}"
  ARCHIPEL_NO_BOOTSTRAP: "${ARCHIPEL_NO_BOOTSTRAP:-false}"
  ARCHIPEL_PEERS: >-
    node1=dynamo-node1:3000,node2=dynamo-node2:3000,node3=dynamo-node3:3000,
    node4=dynamo-node4:3000,node5=dynamo-node5:3000

# All files in this folder are one Compose project, so each service needs a name that no other file uses.
services:
  dynamo-node1:
    <<: *node
    build: *build
    container_name: dynamo-node1
    environment: { <<: *peers, ARCHIPEL_NAME: node1 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3001:3000"]
    volumes: ["dynamo-node1:/data"]

  dynamo-node2:
    <<: *node
    container_name: dynamo-node2
    environment: { <<: *peers, ARCHIPEL_NAME: node2 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3002:3000"]
    volumes: ["dynamo-node2:/data"]

  dynamo-node3:
    <<: *node
    container_name: dynamo-node3
    environment: { <<: *peers, ARCHIPEL_NAME: node3 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3003:3000"]
    volumes: ["dynamo-node3:/data"]

  dynamo-node4:
    <<: *node
    container_name: dynamo-node4
    environment: { <<: *peers, ARCHIPEL_NAME: node4 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3004:3000"]
    volumes: ["dynamo-node4:/data"]

  dynamo-node5:
    <<: *node
    container_name: dynamo-node5
    environment: { <<: *peers, ARCHIPEL_NAME: node5 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3005:3000"]
    volumes: ["dynamo-node5:/data"]

networks:
  dynamo-network:
    name: dynamo-network

volumes:
  dynamo-node1:
  dynamo-node2:
  dynamo-node3:
  dynamo-node4:
  dynamo-node5:
