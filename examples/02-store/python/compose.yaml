name: 02-store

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
  n2:
    <<: *node
    environment: { NAME: n2, PEERS: "n1=peer1:4000,n3=peer3:4000" }
    ports: ["127.0.0.1:4002:4000"]
    networks: { default: {}, peers: { aliases: [peer2] } }
  n3:
    <<: *node
    environment: { NAME: n3, PEERS: "n1=peer1:4000,n2=peer2:4000" }
    ports: ["127.0.0.1:4003:4000"]
    networks: { default: {}, peers: { aliases: [peer3] } }

networks:
  peers: { internal: true }
