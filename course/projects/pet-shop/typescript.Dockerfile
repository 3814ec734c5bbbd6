FROM node:24-trixie-slim AS store
WORKDIR /app
ENV HOST=0.0.0.0 PORT=4001
COPY package.json store.ts ./
CMD ["node", "store.ts"]

FROM store
COPY main.ts page.html ./
CMD ["node", "main.ts"]
