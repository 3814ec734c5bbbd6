"""Sends 100 messages over a link that loses one in five in each direction, with
three guarantees. Repeats make every message arrive; ids make sure that each one
takes effect only once."""


class Link:
    """Has its own random numbers, so every run loses the same messages."""

    def __init__(self):
        self.random = 20

    def loses_message(self):
        self.random = self.random * 48_271 % 2_147_483_647
        return self.random % 100 < 20


def deliver(guarantee, repeats, checks_ids):
    link = Link()
    known_ids = set()
    arrived = effects = 0
    for message_id in range(1, 101):
        while True:
            has_arrived = not link.loses_message()
            if has_arrived:
                arrived += 1
                is_new = message_id not in known_ids
                known_ids.add(message_id)
                if is_new or not checks_ids:
                    effects += 1
            # The acknowledgement can be lost too. The sender cannot tell which
            # of the two it was.
            is_acknowledged = has_arrived and not link.loses_message()
            if is_acknowledged or not repeats:
                break
    print(f"{guarantee}: {arrived} arrived, {effects} effects")


deliver("at most once", repeats=False, checks_ids=False)
deliver("at least once", repeats=True, checks_ids=False)
deliver("effectively once", repeats=True, checks_ids=True)
