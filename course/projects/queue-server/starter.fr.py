"""Une file de tâches sur TCP. README.md explique chaque étape."""

import os

HOST = os.environ.get("HOST", "127.0.0.1")
PORT = int(os.environ.get("PORT", "4000"))
print(f"HOST={HOST} PORT={PORT}")

# TODO, étape 1 : écoutez sur HOST et PORT, et répondez PONG à PING.
