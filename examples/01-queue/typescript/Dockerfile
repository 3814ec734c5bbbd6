FROM node:24-trixie-slim
WORKDIR /app
COPY package.json *.ts ./
ENV HOST=0.0.0.0
CMD ["node", "main.ts"]
