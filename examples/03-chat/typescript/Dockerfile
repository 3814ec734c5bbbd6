FROM node:24-trixie-slim
WORKDIR /app
COPY package.json .
RUN npm install
COPY main.ts .
ENV HOST=0.0.0.0 PORT=4001 DATA=/data
CMD ["node", "main.ts"]
