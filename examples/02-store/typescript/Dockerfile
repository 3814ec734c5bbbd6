FROM node:24-trixie-slim
WORKDIR /app
COPY *.ts package.json page.html ./
ENV HOST=0.0.0.0 PORT=4000
CMD ["node", "main.ts"]
