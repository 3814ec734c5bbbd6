services:
  store:
    build: { context: ., target: store }
    init: true
  bank:
    build: .
    init: true
    environment: { ROLE: bank, STORE: "store:4001" }
    ports: ["127.0.0.1:4003:4001"]
  shop1:
    build: .
    init: true
    environment: { ROLE: shop, STORE: "store:4001", BANK: "bank:4001" }
    ports: ["127.0.0.1:4001:4001"]
  shop2:
    build: .
    init: true
    environment: { ROLE: shop, STORE: "store:4001", BANK: "bank:4001" }
    ports: ["127.0.0.1:4002:4001"]
