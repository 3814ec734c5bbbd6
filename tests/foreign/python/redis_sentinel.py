"""Connects through redis-py's Sentinel as docs/store.md advises, and must get past a fault of the first node.

python redis_sentinel.py PORT...

The test causes the fault after the line "connected", and then sets the key after-fault on the majority.
"""

import sys
import time
from collections.abc import Callable

import redis
from redis.sentinel import Sentinel

ADDRESSES = [("127.0.0.1", int(port)) for port in sys.argv[1:]]


def retry_until(condition: Callable[[], object]) -> None:
    """Retries as an application does: only after errors of the connection, which include LOADING."""
    while True:
        try:
            if condition():
                return
        except redis.ConnectionError as error:
            print(error, flush=True)
        time.sleep(0.05)


def main() -> None:
    master = Sentinel(ADDRESSES).master_for("mymaster")
    subscriber = master.pubsub(ignore_subscribe_messages=True)
    retry_until(lambda: master.set("before-fault", 1))
    subscriber.subscribe("news")
    print("connected", flush=True)

    def receives_news() -> bool:
        master.publish("news", "hello")
        return subscriber.get_message(timeout=0.1) is not None

    retry_until(lambda: master.get("after-fault"))
    retry_until(receives_news)
    newcomer = Sentinel(ADDRESSES).master_for("mymaster")
    retry_until(lambda: newcomer.get("before-fault"))


if __name__ == "__main__":
    main()
