name: 01-queue

services:
  queue:
    build: .
    init: true
    environment:
      DATA: /data
    volumes:
      - tasks:/data
    ports:
      - "127.0.0.1:4000:4000"

  producer:
    build: .
    init: true
    command: node producer.ts
    environment:
      QUEUE: queue

  worker1: &worker
    build: .
    init: true
    command: node worker.ts
    environment:
      QUEUE: queue
  worker2: *worker
  worker3: *worker

volumes:
  tasks:
