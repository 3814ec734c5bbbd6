"""Node 0 sends a bit, and the others compare notes. One node lies."""

TIE = 0  # The decision when there is no majority.
RELAY = True  # Do the nodes tell each other what node 0 has sent them?


def hear(node: int, count: int, value: int, liar: int, lies: int) -> list[int]:
    """What a node hears. The liar tells node i bit number i of `lies`."""

    def send(sender: int, receiver: int, truth: int) -> int:
        return (lies >> receiver) & 1 if sender == liar else truth

    heard = [send(0, node, value)]
    for other in range(1, count):
        if RELAY and other != node:
            heard.append(send(other, node, send(0, other, value)))
    return heard


def majority(heard: list[int]) -> int:
    lead = heard.count(1) - heard.count(0)
    return TIE if lead == 0 else int(lead > 0)


def find_violation(count: int, liar: int) -> str:
    honest = [node for node in range(1, count) if node != liar]
    for value in (0, 1):
        for lies in range(2**count):
            heard = [hear(node, count, value, liar, lies) for node in honest]
            decisions = set(map(majority, heard))
            if len(decisions) > 1:
                return "the honest nodes disagree"
            if liar != 0 and value not in decisions:
                return f"node 0 sends {value}, but {1 - value} is decided"
    return "no lie works"


for count in (3, 4):
    for liar in range(count):
        print(f"{count} nodes, node {liar} lies: {find_violation(count, liar)}")
