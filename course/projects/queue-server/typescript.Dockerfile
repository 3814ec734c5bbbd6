FROM node:24-slim-trixie
WORKDIR /app
COPY package.json *.ts ./
ENV HOST=0.0.0.0
CMD ["node", "main.ts"]
