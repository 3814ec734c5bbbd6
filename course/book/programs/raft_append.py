"""A Raft leader repairs a follower's log. An entry is just its term here."""


def term_at(log: list[int], index: int) -> int:
    """Entries are numbered from 1. Index 0 is the start of every log."""
    return log[index - 1] if index > 0 else 0


def append_entries(
    log: list[int], prev_index: int, prev_term: int, entries: list[int]
) -> bool:
    """The follower's side of AppendEntries."""
    if prev_index > len(log) or term_at(log, prev_index) != prev_term:
        return False
    for index, term in enumerate(entries, start=prev_index + 1):
        if index <= len(log) and term_at(log, index) != term:
            del log[index - 1 :]  # Only a conflict deletes entries.
        if index > len(log):
            log.append(term)
    return True


leader = [1, 2, 3]
follower = [1, 1, 1, 1]
for prev_index in reversed(range(len(leader))):
    prev_term = term_at(leader, prev_index)
    fits = append_entries(follower, prev_index, prev_term, leader[prev_index:])
    answer = "accepted" if fits else "rejected"
    print(f"After entry {prev_index} of term {prev_term}: {answer}")
    print("  follower:", *follower)
    if fits:
        break
print("A late message with only entry 1 arrives")
append_entries(follower, 0, 0, leader[:1])
print("  follower:", *follower)
