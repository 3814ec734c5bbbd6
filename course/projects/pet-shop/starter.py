"""A pet shop and its bank. README.md describes each stage."""

import os

HOST = os.environ.get("HOST", "127.0.0.1")
PORT = int(os.environ.get("PORT", "4001"))
print(f"http://{HOST}:{PORT}", flush=True)

# TODO: Answer HTTP requests on HOST and PORT, beginning with GET /animals.
