FROM python:3.13-slim-trixie
WORKDIR /app
COPY *.py page.html ./
ENV HOST=0.0.0.0 PORT=4000 PYTHONUNBUFFERED=1
CMD ["python3", "main.py"]
