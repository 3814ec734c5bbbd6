name: 03-chat

services:
  n1:
    build: .
    init: true
    environment: { NAME: n1, PEERS: "n2=n2:4001" }
    ports: ["127.0.0.1:4001:4001"]
    volumes: ["n1:/data"]
  n2:
    build: .
    init: true
    environment: { NAME: n2, PEERS: "n1=n1:4001" }
    ports: ["127.0.0.1:4002:4001"]
    volumes: ["n2:/data"]

volumes:
  n1:
  n2:
