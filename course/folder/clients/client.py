#en: How the producer and the workers talk to your queue: over HTTP, as curl does.
#fr: Comment le producteur et les workers parlent à votre file : en HTTP, comme curl.

import json
import os
import time
from http.client import HTTPConnection, HTTPException
from typing import Any

QUEUE = os.environ.get("QUEUE", "localhost:3001")


#en: Sends a request, and returns the reply. While the queue is down, it tries again every second.
#fr: Envoie une requête, et renvoie la réponse. Tant que la file est en panne, réessaie chaque seconde.
def ask(kind: str, fields: dict[str, Any]) -> dict[str, Any]:
    while True:
        connection = HTTPConnection(QUEUE, timeout=10)
        try:
            connection.request("POST", f"/{kind}", json.dumps(fields))
            response = connection.getresponse()
            reply: dict[str, Any] = json.load(response)
            print(kind, fields, "->", reply, flush=True)
            if response.status < 500:
                return reply
        except (OSError, HTTPException) as error:
            print(kind, fields, "->", error, flush=True)
        finally:
            connection.close()
        time.sleep(1)
