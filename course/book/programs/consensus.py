"""Five nodes choose a day with Paxos, though one is silent and two proposers
want different ones. In each round, a majority first promises to refuse older
rounds, and then accepts a value."""

MAJORITY = 3


class NodeState:
    def __init__(self):
        self.promised_round = 0
        self.accepted_round = 0
        self.accepted_value = "nothing"
        self.decided_value = "nothing"


def prepare(nodes, number, own_value):
    """Picks the last accepted value if any, as it may be decided already."""
    promising = [node for node in nodes if number > node.promised_round]
    last_round, last_value = 0, "nothing"
    for node in promising:
        node.promised_round = number
        if node.accepted_round > last_round:
            last_round, last_value = node.accepted_round, node.accepted_value
    promises = len(promising)
    heard = f"{promises} promises, last accepted: {last_value}"
    print(f"Round {number} for {own_value}: {heard}")
    if promises < MAJORITY:
        return None
    return own_value if last_round == 0 else last_value


def propose(nodes, number, value):
    if value is None:
        return
    accepting = [node for node in nodes if number >= node.promised_round]
    for node in accepting:
        node.promised_round = node.accepted_round = number
        node.accepted_value = value
    print(f"Round {number}: {len(accepting)} nodes accept {value}")
    if len(accepting) >= MAJORITY:
        for node in nodes:
            node.decided_value = value


nodes = [NodeState() for _ in range(5)]
answering = nodes[:4]  # Node 5 is silent.
# Rounds are unique: Ada has the odd ones, and Ben the even ones.
ada_value = prepare(answering, 1, "Friday")
ben_value = prepare(answering, 2, "Saturday")
propose(answering, 1, ada_value)  # Too late: they promised to refuse it.
propose(answering, 2, ben_value)
# Node 5 answers again, and Ada tries a new round.
value = prepare(nodes, 3, "Friday")
propose(nodes, 3, value)
for number, node in enumerate(nodes, start=1):
    print(f"Node {number} has decided {node.decided_value}")
