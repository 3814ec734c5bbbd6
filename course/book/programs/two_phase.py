"""Two-phase commit, with a coordinator that crashes after each step in turn."""

from collections.abc import Iterator

VOTES = {"shop": "yes", "bank": "yes"}
ABORT_ON_TIMEOUT = False  # May a prepared participant give up by itself?

# What each node has on its disk. It survives a crash.
Disks = dict[str, str]


def finish(disks: Disks, name: str) -> None:
    """Applies the decision. Without one on disk, nobody has committed."""
    if disks[name] in ("working", "prepared"):
        disks[name] = disks.get("coordinator", "aborted")


def coordinate(disks: Disks) -> Iterator[str]:
    """Runs the protocol, pausing after each step."""
    for name, vote in VOTES.items():
        disks[name] = "prepared" if vote == "yes" else "aborted"
        yield f"{name} votes"
    is_unanimous = all(vote == "yes" for vote in VOTES.values())
    disks["coordinator"] = "committed" if is_unanimous else "aborted"
    yield "decision"
    for name in VOTES:
        finish(disks, name)
        yield f"{name} is told"


def time_out(disks: Disks, name: str) -> None:
    """A participant that has promised nothing can always abort."""
    gives_up = ABORT_ON_TIMEOUT and disks[name] == "prepared"
    if disks[name] == "working" or gives_up:
        disks[name] = "aborted"


print(f"{'crash after':14}{'shop, bank meanwhile':23}after recovery")
running = dict.fromkeys(VOTES, "working")
for step in coordinate(running):
    disks = dict(running)  # What a crash at this point leaves behind.
    for name in VOTES:
        time_out(disks, name)
    meanwhile = f"{disks['shop']}, {disks['bank']}"
    for name in VOTES:
        finish(disks, name)
    print(f"{step:14}{meanwhile:23}{disks['shop']}, {disks['bank']}")
