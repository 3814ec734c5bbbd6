//! A broker numbers the messages of a topic, and keeps the last ones. With the numbers, subscribers
//! notice what their link has lost or repeated, and show all messages once and in order.

use std::collections::BTreeMap;

/// The messages that the broker keeps, by number.
type Topic = BTreeMap<usize, &'static str>;

struct Subscriber {
    name: &'static str,
    shown: Vec<&'static str>,
}

impl Subscriber {
    fn receive(&mut self, number: usize, text: &'static str, topic: &Topic) {
        let name = self.name;
        let last = self.shown.len();
        if number <= last {
            println!("{name} receives message {number} again, and ignores it");
            return;
        }
        for missing in last + 1..number {
            println!("{name} receives message {number} but not {missing}, and asks for it");
            self.shown.push(topic.get(&missing).unwrap_or(&"(no longer kept)"));
        }
        self.shown.push(text);
    }
}

/// How often a message arrives: Ben's link loses message 8, and Cleo's repeats message 4.
fn count_arrivals(name: &str, number: usize) -> usize {
    match (name, number) {
        ("Ben", 8) => 0,
        ("Cleo", 4) => 2,
        _ => 1,
    }
}

fn main() {
    let mut topic = Topic::new();
    let mut subscribers = ["Ben", "Cleo"].map(|name| Subscriber { name, shown: Vec::new() });
    let words = "Meet me at the station at six, not seven".split(' ');
    for (number, text) in (1..).zip(words) {
        // The broker adds the message, and keeps only the last five.
        topic.insert(number, text);
        if topic.len() > 5 {
            topic.pop_first();
        }
        for subscriber in &mut subscribers {
            for _ in 0..count_arrivals(subscriber.name, number) {
                subscriber.receive(number, text, &topic);
            }
        }
    }
    for Subscriber { name, shown } in subscribers {
        println!("{name} reads: {}", shown.join(" "));
    }
}
