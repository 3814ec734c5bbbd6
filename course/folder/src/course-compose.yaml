# The course's container: a Linux with bash, archipel, Python and Node. Only this machine reaches its ports.
#
# Open a terminal, or run the command that you append:
#   docker compose run --rm --service-ports course
# Open another terminal in that container:
#   docker compose exec course bash
# Serve the book, at the address that this prints:
#   docker compose up
# Delete your files in the container, and your progress:
#   docker compose down --volumes

x-course: &course
  build: .
  image: archipel-learn
  pull_policy: never
  volumes: ["files:/course"]

services:
  course:
    <<: *course
    command: bash
    # `docker compose up` leaves this service out, so that its ports stay free for your labs.
    profiles: [terminal]
    environment:
      # Servers may listen beyond the container's loopback, without a password.
      ARCHIPEL_TRUST_NETWORK: "true"
    # The controls and the nodes of `archipel up`, and the page of `archipel shop`.
    ports: ["127.0.0.1:3000-3005:3000-3005", "127.0.0.1:3600:3600"]

  book:
    <<: *course
    ports: ["127.0.0.1:7500:7500"]

volumes:
  files:
