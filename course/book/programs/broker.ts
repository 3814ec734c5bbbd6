// A broker numbers the messages of a topic, and keeps the last ones. With the
// numbers, subscribers notice what their link has lost or repeated, and show
// all messages once and in order.

/** The messages that the broker keeps, by number. */
type Topic = Map<number, string>;

class Subscriber {
  name: string;
  shown: string[] = [];

  constructor(name: string) {
    this.name = name;
  }

  receive(number: number, text: string, topic: Topic): void {
    const last = this.shown.length;
    if (number <= last) {
      console.log(
        `${this.name} receives message ${number} again,`,
        "and ignores it",
      );
      return;
    }
    for (let missing = last + 1; missing < number; missing += 1) {
      console.log(
        `${this.name} receives message ${number} but not ${missing},`,
        "and asks for it",
      );
      this.shown.push(topic.get(missing) ?? "(no longer kept)");
    }
    this.shown.push(text);
  }
}

/** Ben's link loses message 8, and Cleo's repeats message 4. */
function countArrivals(name: string, number: number): number {
  if (name === "Ben" && number === 8) {
    return 0;
  }
  return name === "Cleo" && number === 4 ? 2 : 1;
}

const topic: Topic = new Map();
const subscribers = [new Subscriber("Ben"), new Subscriber("Cleo")];
const words = "Meet me at the station at six, not seven".split(" ");
for (const [index, text] of words.entries()) {
  const number = index + 1;
  // The broker adds the message, and keeps only the last five.
  topic.set(number, text);
  topic.delete(number - 5);
  for (const subscriber of subscribers) {
    const arrivals = countArrivals(subscriber.name, number);
    for (let arrival = 0; arrival < arrivals; arrival += 1) {
      subscriber.receive(number, text, topic);
    }
  }
}
for (const { name, shown } of subscribers) {
  console.log(`${name} reads: ${shown.join(" ")}`);
}
