"""A replicated chat room: sequence numbers, retries, cursors and presence."""

from dataclasses import dataclass, field

KEPT = 3
LEASE_S = 15


@dataclass
class Room:
    epoch: int = 1
    last: int = 0
    messages: dict[int, str] = field(default_factory=dict)
    replies: dict[str, tuple[str, int]] = field(default_factory=dict)


@dataclass
class Cursor:
    epoch: int
    next: int


def append_message(room: Room, text: str) -> int:
    """Stores a message, drops the oldest, and returns the new number."""
    room.last += 1
    room.messages[room.last] = text
    room.messages.pop(room.last - KEPT, None)
    return room.last


def post(room: Room, session: str, serial: int, text: str) -> str:
    """Appends a message, unless this request has been answered before."""
    key = f"{session}/{serial}"
    if key not in room.replies:
        room.replies[key] = (text, append_message(room, text))
    first_text, number = room.replies[key]
    return f"message {number}" if text == first_text else "refused"


def accept_message(cursor: Cursor, epoch: int, number: int) -> str:
    """Decides what to do with a message. Showing it moves the cursor."""
    if epoch != cursor.epoch or number > cursor.next:
        return "MissingBefore"
    if number < cursor.next:
        return "Duplicate"
    cursor.next += 1
    return "Show"


def resume(cursor: Cursor, epoch: int, first: int) -> tuple[Cursor, bool]:
    """Where to continue, and whether the reader will get every message."""
    if epoch != cursor.epoch or cursor.next < first:
        return Cursor(epoch, first), False
    return cursor, True


def is_present(last_report_s: int, election_s: int, now_s: int) -> bool:
    """Whether a node's report still counts. An election renews the lease."""
    deadline_s = max(last_report_s, election_s) + LEASE_S
    return deadline_s > now_s


# The third entry is a retry of the first.
LOG = [
    ("phone", 1, "Dinner?"), ("laptop", 1, "Yes"),
    ("phone", 1, "Dinner?"), ("phone", 2, "At eight"),
]
replicas = [Room(), Room()]
for node, room in enumerate(replicas, start=1):
    print(f"node {node}:", ", ".join(post(room, *entry) for entry in LOG))

# Ann has read message 1 and moves to node 2. The last message arrives twice.
room = replicas[1]
ann, is_complete = resume(Cursor(1, 2), room.epoch, min(room.messages))
print(f"Ann resumes at {ann.next}", "with no gap" if is_complete else "(gap!)")
for number in [*range(ann.next, room.last + 1), room.last]:
    print(f"message {number}: {accept_message(ann, room.epoch, number)}")

for election_s in [0, 10]:
    state = "online" if is_present(2, election_s, 20) else "offline"
    print(f"report at 2 s, election at {election_s} s: {state} at 20 s")
