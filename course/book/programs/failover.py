"""A leader waits for a majority, and a follower refuses a replaced leader."""

from dataclasses import dataclass


@dataclass
class Follower:
    term: int


def committed_index(log_ends: list[int]) -> int:
    """The last entry that is on a majority of the disks."""
    majority = len(log_ends) // 2 + 1
    return sorted(log_ends)[-majority]


def accepts(follower: Follower, leader_term: int) -> bool:
    """Refuses a leader from before the latest known election."""
    if leader_term < follower.term:
        return False
    follower.term = leader_term
    return True


for ends in [[9, 7, 4], [9, 4, 4], [9, 9, 4, 4]]:
    print("logs end at", *ends, "- committed:", committed_index(ends))

node3 = Follower(term=1)
for term in [1, 2, 1]:
    verdict = "accepted" if accepts(node3, term) else "refused"
    print(f"message from the leader of term {term}: {verdict}")
