# The chat on three nodes behind one address: the page at http://localhost:3000, IRC at localhost:6667.
# HAProxy sends new connections to a node that has a majority.
#
#   docker compose -f deploy/compose-chat.yaml up --build --detach --wait
#   irssi --connect localhost --nick me
#   docker kill chat-node1
#
# Clients of the killed node reconnect to another one and miss nothing. The older docker-compose has no option --wait:
# leave it out.
#
# Only this machine reaches the ports. ARCHIPEL_PUBLISH=0.0.0.0 publishes them to all: see docs/deploy/containers.md.

# Only the first node builds the image: parallel builds of one name fail.
x-build: &build
  context: ..
  dockerfile: deploy/Dockerfile

x-node: &node
  image: archipel
  pull_policy: never
  command: [node, --dir, /data/node, --listen, 0.0.0.0, --system, chat, --irc-address, "0.0.0.0:6667", --require-root]
  restart: unless-stopped

x-peers: &peers
  # Every client that reaches the published ports may use the chat.
  ARCHIPEL_TRUST_NETWORK: "true"
  # Only root may administer the cluster. Until root has a password, nobody can.
  ARCHIPEL_ROOT_PASSWORD: "${ARCHIPEL_ROOT_PASSWORD:-}"
  # Nodes that lose their volumes must not form a new cluster while a node with data is down.
  ARCHIPEL_BOOTSTRAP_WITH_ALL: "${ARCHIPEL_BOOTSTRAP_WITH_ALL:-true}"
  ARCHIPEL_NO_BOOTSTRAP: "${ARCHIPEL_NO_BOOTSTRAP:-false}"
  ARCHIPEL_PEERS: node1=chat-node1:3000,node2=chat-node2:3000,node3=chat-node3:3000

# All files in this folder are one Compose project, so each service needs a name that no other file uses.
services:
  balancer:
    image: haproxy:lts-alpine
    container_name: chat-balancer
    command: [haproxy, -f, /etc/haproxy.cfg]
    restart: unless-stopped
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3000:3000", "${ARCHIPEL_PUBLISH:-127.0.0.1}:6667:6667"]
    volumes: ["./haproxy-chat.cfg:/etc/haproxy.cfg:ro"]

  chat-node1:
    <<: *node
    build: *build
    container_name: chat-node1
    environment: { <<: *peers, ARCHIPEL_NAME: node1 }
    volumes: ["chat-node1:/data"]

  chat-node2:
    <<: *node
    container_name: chat-node2
    environment: { <<: *peers, ARCHIPEL_NAME: node2 }
    volumes: ["chat-node2:/data"]

  chat-node3:
    <<: *node
    container_name: chat-node3
    environment: { <<: *peers, ARCHIPEL_NAME: node3 }
    volumes: ["chat-node3:/data"]

networks:
  default:
    name: chat-network

volumes:
  chat-node1:
  chat-node2:
  chat-node3:
