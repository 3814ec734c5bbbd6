"""A pytest plugin for the tests of redis-py: it takes the speed of the machine out of its tests of pub/sub."""

import pytest

# Only a message that is lost takes this long. It is below the timeout of a whole test.
TIMEOUT_S = 15


@pytest.fixture(autouse=True)
def wait_until_a_message_arrives(request, monkeypatch):
    """`wait_for_message` gives up after half a second. That time now begins when there is something to read.

    Each call follows a command that causes a message. This also holds for the calls that must return nothing, because
    the client ignores the message or passes it to a handler.
    """
    original = getattr(request.module, "wait_for_message", None)
    if original is None:
        return

    def wait_for_message(pubsub, **options):
        pubsub.connection.can_read(timeout=TIMEOUT_S)
        return original(pubsub, **options)

    monkeypatch.setattr(request.module, "wait_for_message", wait_for_message)
