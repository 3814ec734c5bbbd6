name: 04-consensus

x-node: &node
  build: .
  init: true
  dns: 127.0.0.1
  dns_opt: ["timeout:1", "attempts:1"]

services:
  n1:
    <<: *node
    environment: { NAME: n1, PEERS: "n2=peer2:4000,n3=peer3:4000" }
    ports: ["127.0.0.1:4001:4000"]
    networks: { default: {}, peers: { aliases: [peer1] } }
    volumes: ["n1:/data"]
  n2:
    <<: *node
    environment: { NAME: n2, PEERS: "n1=peer1:4000,n3=peer3:4000" }
    ports: ["127.0.0.1:4002:4000"]
    networks: { default: {}, peers: { aliases: [peer2] } }
    volumes: ["n2:/data"]
  n3:
    <<: *node
    environment: { NAME: n3, PEERS: "n1=peer1:4000,n2=peer2:4000" }
    ports: ["127.0.0.1:4003:4000"]
    networks: { default: {}, peers: { aliases: [peer3] } }
    volumes: ["n3:/data"]

networks:
  peers: { internal: true }

volumes:
  n1:
  n2:
  n3:
