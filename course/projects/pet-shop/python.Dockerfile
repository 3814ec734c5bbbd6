FROM python:3.13-slim-trixie AS store
WORKDIR /app
ENV HOST=0.0.0.0 PORT=4001
COPY store.py .
CMD ["python", "-u", "store.py"]

FROM store
COPY main.py page.html ./
CMD ["python", "-u", "main.py"]
