FROM python:3.13-slim-trixie
WORKDIR /app
COPY *.py ./
ENV HOST=0.0.0.0 PYTHONUNBUFFERED=1
CMD ["python3", "main.py"]
