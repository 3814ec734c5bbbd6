# A producer, three workers, and a work queue that is replicated on three nodes.
#
#   docker compose -f deploy/compose-queue.yaml up --build --detach
#   docker compose -f deploy/compose-queue.yaml logs --follow producer worker-1 worker-2 worker-3
#   docker kill worker-1
#   docker exec queue-node1 archipel queue stats --cluster 3000
#
# The producer puts twelve tasks and ends. More can be put on any node:
#
#   curl localhost:3000/task -d '{"type": "report", "payload": {"number": 13}}'
#
# Only this machine reaches the ports. ARCHIPEL_PUBLISH=0.0.0.0 publishes them to all: see docs/deploy/containers.md.

# Only one service builds each image: parallel builds of one name fail.
x-build: &build
  context: ..
  dockerfile: deploy/Dockerfile

x-node: &node
  image: archipel
  pull_policy: never
  command: [node, --dir, /data/node, --listen, 0.0.0.0, --system, queue]
  restart: unless-stopped

x-peers: &peers
  # Every client that reaches the published ports may read and change everything.
  ARCHIPEL_TRUST_NETWORK: "true"
  # Nodes that lose their volumes must not form a new cluster while a node with data is down.
  ARCHIPEL_BOOTSTRAP_WITH_ALL: "${ARCHIPEL_BOOTSTRAP_WITH_ALL:-true}"
  ARCHIPEL_NO_BOOTSTRAP: "${ARCHIPEL_NO_BOOTSTRAP:-false}"
  ARCHIPEL_PEERS: node1=queue-node1:3000,node2=queue-node2:3000,node3=queue-node3:3000

x-client: &client
  image: archipel-examples
  pull_policy: never
  depends_on:
    queue-node1: { condition: service_healthy }

x-queue: &queue
  QUEUE_URL: http://queue-node1:3000,http://queue-node2:3000,http://queue-node3:3000

# All files in this folder are one Compose project, so each service needs a name that no other file uses.
services:
  queue-node1:
    <<: *node
    build: *build
    container_name: queue-node1
    environment: { <<: *peers, ARCHIPEL_NAME: node1 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3000:3000", "${ARCHIPEL_PUBLISH:-127.0.0.1}:3001:3000"]
    volumes: ["queue-node1:/data"]

  queue-node2:
    <<: *node
    container_name: queue-node2
    environment: { <<: *peers, ARCHIPEL_NAME: node2 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3002:3000"]
    volumes: ["queue-node2:/data"]

  queue-node3:
    <<: *node
    container_name: queue-node3
    environment: { <<: *peers, ARCHIPEL_NAME: node3 }
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3003:3000"]
    volumes: ["queue-node3:/data"]

  producer:
    <<: *client
    build: { <<: *build, target: examples }
    container_name: producer
    command: [producer]
    environment: { <<: *queue }

  worker-1:
    <<: *client
    container_name: worker-1
    command: [worker]
    environment: { <<: *queue, WORKER_ID: worker-1 }

  worker-2:
    <<: *client
    container_name: worker-2
    command: [worker]
    environment: { <<: *queue, WORKER_ID: worker-2 }

  worker-3:
    <<: *client
    container_name: worker-3
    command: [worker]
    environment: { <<: *queue, WORKER_ID: worker-3 }

networks:
  default:
    name: queue-network

volumes:
  queue-node1:
  queue-node2:
  queue-node3:
