"""When a new Raft leader may commit, and when it may start on reads."""

from dataclasses import dataclass


@dataclass
class Leader:
    term: int
    log: list[int]  # The term of each entry.
    commit: int
    heartbeat_round: int = 0

    def term_at(self, index: int) -> int:
        return self.log[index - 1] if index > 0 else 0

    def send_heartbeats(self) -> int:
        self.heartbeat_round += 1
        return self.heartbeat_round


def advance_commit(leader: Leader, matched: list[int]) -> None:
    """`matched` has, for each node, the last entry known to be on its disk."""
    commit = sorted(matched, reverse=True)[len(matched) // 2]
    if commit > leader.commit and leader.term_at(commit) == leader.term:
        leader.commit = commit


def start_read_batch(leader: Leader) -> str:
    """Says what the reads that have arrived so far must wait for."""
    knows_commit = leader.term_at(leader.commit) == leader.term
    if not knows_commit:
        return "a commit in this term"
    index = leader.commit
    number = leader.send_heartbeats()
    return f"a majority in round {number}, and entry {index} to be applied"


# Entry 2 is a write from term 1, and entry 3 is the leader's empty entry.
leader = Leader(term=3, log=[1, 1, 3], commit=1)
for matched in [[3, 3, 0, 2, 2], [3, 3, 0, 3, 2]]:
    advance_commit(leader, matched)
    print("The five nodes match up to entries", *matched)
    print(f"  committed up to entry {leader.commit}")
    print(f"  reads wait for {start_read_batch(leader)}")
