# The lab `echo`. course/labs/README.md explains the marks.

import json
import sys

for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    if body["type"] == "init":
        reply = {"type": "init_ok", "in_reply_to": body["msg_id"]}
        print(json.dumps({"src": request["dest"], "dest": request["src"], "body": reply}), flush=True)
    elif body["type"] == "echo":
        # <echo>
        #en: Print a reply of the type `echo_ok`, with the field `echo` of the request.
        #fr: Répondez par `echo_ok`, en renvoyant le champ `echo` de la requête.
        #: print("received", body, file=sys.stderr)
        reply = {"type": "echo_ok", "in_reply_to": body["msg_id"], "echo": body["echo"]}
        message = {"src": request["dest"], "dest": request["src"], "body": reply}
        print(json.dumps(message), flush=True)
        # </echo>
