// Sends 100 messages over a link that loses one in five in each direction, with
// three guarantees. Repeats make every message arrive; ids make sure that each
// one takes effect only once.

/** Has its own random numbers, so every run loses the same messages. */
class Link {
  random = 20;

  losesMessage(): boolean {
    this.random = (this.random * 48_271) % 2_147_483_647;
    return this.random % 100 < 20;
  }
}

function deliver(
  guarantee: string,
  repeats: boolean,
  checksIds: boolean,
): void {
  const link = new Link();
  const knownIds = new Set<number>();
  let [arrived, effects] = [0, 0];
  for (let messageId = 1; messageId <= 100; messageId += 1) {
    while (true) {
      const hasArrived = !link.losesMessage();
      if (hasArrived) {
        arrived += 1;
        const isNew = !knownIds.has(messageId);
        knownIds.add(messageId);
        if (isNew || !checksIds) {
          effects += 1;
        }
      }
      // The acknowledgement can be lost too. The sender cannot tell which of
      // the two it was.
      const isAcknowledged = hasArrived && !link.losesMessage();
      if (isAcknowledged || !repeats) {
        break;
      }
    }
  }
  console.log(`${guarantee}: ${arrived} arrived, ${effects} effects`);
}

deliver("at most once", false, false);
deliver("at least once", true, false);
deliver("effectively once", true, true);
