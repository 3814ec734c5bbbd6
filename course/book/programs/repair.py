"""Quorum reads during an unfinished write, without and with read repair."""

Copy = tuple[int, str]  # A version and a value.


def read(nodes: list[Copy], asked: list[int], repair: bool) -> str:
    """The highest version wins, even if only one node has it."""
    version, value = max(nodes[node] for node in asked)
    if repair:
        for node in asked:
            if nodes[node][0] < version:
                nodes[node] = (version, value)
    return value


for repair in [False, True]:
    # The write has reached only the first node so far.
    nodes = [(2, "8 pm"), (1, "7 pm"), (1, "7 pm")]
    ada = read(nodes, [0, 1], repair)
    ben = read(nodes, [1, 2], repair)
    mode = "with" if repair else "without"
    print(f"{mode} repair: Ada reads {ada}, then Ben reads {ben}")
