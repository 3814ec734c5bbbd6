# The shop and the bank of the course, with a page to buy animals and to inject faults: http://localhost:3600
#
#   docker compose -f deploy/compose-shop.yaml up --build --detach --wait
#
# If the whole shop crashes, all orders are kept:
#
#   docker kill shop && docker start shop
#
# SHOP_BY chooses how shop and bank communicate: rpc, actors, saga or single-log. Each has its own data.
#
#   SHOP_BY=rpc docker compose -f deploy/compose-shop.yaml up --detach
#
# The older docker-compose has no option --wait: leave it out.
#
# Only this machine reaches the ports. ARCHIPEL_PUBLISH=0.0.0.0 publishes them to all: see docs/deploy/containers.md.

# All files in this folder are one Compose project, so each service needs a name that no other file uses.
services:
  shop:
    image: archipel
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    container_name: shop
    # All nodes run in this container, so that the page can kill them.
    command: [shop, --dir, /data/shop, --listen, 0.0.0.0, --mode, "${SHOP_BY:-saga}",
      --published, "${ARCHIPEL_PUBLISH:-127.0.0.1}"]
    environment:
      # Every client that reaches the published port may use the page.
      ARCHIPEL_TRUST_NETWORK: "true"
      # If other machines reach it, only root may administer it. Default: a random password in /data/shop/root-password.
      ARCHIPEL_ROOT_PASSWORD: "${ARCHIPEL_ROOT_PASSWORD:-}"
    healthcheck:
      test: [CMD, /usr/local/bin/archipel, status, --ready, --cluster, "127.0.0.1:3611"]
    restart: unless-stopped
    ports: ["${ARCHIPEL_PUBLISH:-127.0.0.1}:3600:3600"]
    volumes: ["shop:/data"]

networks:
  default:
    name: shop-network

volumes:
  shop:
