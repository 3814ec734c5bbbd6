"""An adapter for `archipel chaos` that talks to one member of a MongoDB replica set.

mongodb_adapter.py PORT WRITE_CONCERN READ_CONCERN
mongodb_adapter.py PORT --initiate HOST:PORT,HOST:PORT,...
"""

from __future__ import annotations

import sys

from adapter import Body, NotDoneError, serve
from pymongo import MongoClient
from pymongo.errors import PyMongoError

URL = f"mongodb://127.0.0.1:{sys.argv[1]}/?directConnection=true"


def initiate(addresses: str) -> None:
    members = [{"_id": index, "host": host} for index, host in enumerate(addresses.split(","))]
    MongoClient[Body](URL).admin.command("replSetInitiate", {"_id": "store", "members": members})


def adapt(write_concern: str, read_concern: str) -> None:
    # The driver must not repeat a request, or look for another member.
    options = f"w={write_concern}&journal=true&readConcernLevel={read_concern}&retryWrites=false&retryReads=false"
    client = MongoClient[Body](f"{URL}&{options}&timeoutMS=1900&heartbeatFrequencyMS=500")
    registers = client.chaos.registers

    def handle(request: Body) -> Body:
        try:
            state = client.admin.command("hello")
        except PyMongoError as error:
            raise NotDoneError(error) from error
        if request["type"] == "member" and state.get("secondary"):
            return {}
        # A direct connection would also read at a secondary. A driver's default is to use only the primary.
        if not state["isWritablePrimary"]:
            raise NotDoneError("not the primary")
        if request["type"] == "read":
            return {"value": (registers.find_one({"_id": request["key"]}) or {}).get("value")}
        if request["type"] == "write":
            registers.update_one({"_id": request["key"]}, {"$set": {"value": request["value"]}}, upsert=True)
        return {}

    serve(handle)


if sys.argv[2] == "--initiate":
    initiate(sys.argv[3])
else:
    adapt(sys.argv[2], sys.argv[3])
