//! Sends 100 messages over a link that loses one in five in each direction, with three guarantees. Retries make every
//! message arrive; ids make sure that each one takes effect only once.

use std::collections::HashSet;

/// Draws its own random numbers, so that the same messages are lost in each language.
struct Link {
    random: u64,
}

impl Link {
    fn loses_message(&mut self) -> bool {
        self.random = self.random * 48_271 % 2_147_483_647;
        self.random % 100 < 20
    }
}

fn deliver(guarantee: &str, repeats: bool, checks_ids: bool) {
    let mut link = Link { random: 20 };
    let mut known_ids = HashSet::new();
    let mut arrived = 0;
    let mut effects = 0;
    for message_id in 1..=100 {
        loop {
            let has_arrived = !link.loses_message();
            if has_arrived {
                arrived += 1;
                let is_new = known_ids.insert(message_id);
                if is_new || !checks_ids {
                    effects += 1;
                }
            }
            // The acknowledgement can be lost too. The sender cannot tell which of the two was lost.
            let is_acknowledged = has_arrived && !link.loses_message();
            if is_acknowledged || !repeats {
                break;
            }
        }
    }
    println!("{guarantee}: {arrived} arrived, {effects} effects");
}

fn main() {
    deliver("at most once", false, false);
    deliver("at least once", true, false);
    deliver("effectively once", true, true);
}
