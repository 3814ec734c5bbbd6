//! [`Clients`]: the senders of requests in generated scenes. They judge nothing, because the lab's model does.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    MILLISECOND_NS,
    explain::format_body,
    message::Message,
    scenes::{Peers, Play, Stop},
    tell,
};
use serde_json::{Value, json};

use super::requests::answers;

/// The maximum number of requests in flight. A model tries all their orderings.
const OPEN_MAX: usize = 4;
/// A client gives up a little after the second in which a reply is due.
const TIMEOUT_MS: u64 = 1100;
/// A long wait ends after this many turns, so that a program with a fast timer is checked as quickly as others.
const SLEEP_TURNS_MAX: usize = 250;

#[derive(Default)]
pub(crate) struct Clients {
    /// The requests that await their replies.
    pub(crate) open: Vec<Message>,
    /// Each sender has its own counter, so two requests may have the same `msg_id`.
    last_ids: BTreeMap<String, u64>,
    restart_count: u64,
    /// True while requests and replies are left out of the story.
    is_quiet: bool,
    told: BTreeSet<String>,
}

impl Clients {
    /// Sends a request in the name of a random client.
    pub(crate) fn send(&mut self, play: &mut Play<'_, '_>, body: Value) {
        let client = play.pick(&["c1", "c2", "c3"]);
        self.send_from(play, client, body);
    }

    /// Sends a request, keeping its `msg_id` if it already has one.
    pub(crate) fn send_from(&mut self, play: &mut Play<'_, '_>, src: &str, mut body: Value) {
        if body.get("msg_id").is_none() {
            // A client skips ahead to another client's `msg_id`, so that open requests often share an id. Ids that a
            // lab has chosen explicitly are ignored, because the client could then use the same id for two open
            // requests.
            let counted = |open: &Message| {
                open.body["msg_id"].as_u64().filter(|id| Some(id) <= self.last_ids.get(&open.src))
            };
            let of_clients =
                self.open.iter().filter(|open| open.src.starts_with('c') && src.starts_with('c'));
            let highest = of_clients.filter_map(counted).max();
            let last_id = self.last_ids.entry(src.to_owned()).or_default();
            *last_id = highest.unwrap_or_default().max(*last_id + 1);
            body["msg_id"] = json!(*last_id);
        }
        self.open.push(Message::new(src, play.stage.name(), body.clone()));
        if self.is_quiet { play.stage.send(src, body) } else { play.send_and_tell(src, body) }
    }

    /// Sends requests at the same moment. Those of different senders have the same `msg_id`s.
    pub(crate) fn send_together(
        &mut self,
        play: &mut Play<'_, '_>,
        requests: Vec<(String, Value)>,
    ) {
        let highest = self.last_ids.values().copied().max().unwrap_or_default();
        self.last_ids.extend(requests.iter().map(|(src, _)| (src.clone(), highest)));
        for (src, mut body) in requests {
            body["msg_id"] =
                json!(self.last_ids.entry(src.clone()).and_modify(|id| *id += 1).or_default());
            self.send_from(play, &src, body);
        }
    }

    /// Handles the restart of a peer. Like a node that uses the library, the peer then uses fresh `msg_id`s, which may
    /// be lower than before.
    pub(crate) fn renumber(&mut self, peer: &str) {
        self.restart_count += 1;
        self.last_ids.insert(peer.to_owned(), (1000 - self.restart_count) * 10_000);
    }

    /// The body of the open request that this message answers.
    pub(crate) fn request_of(&self, reply: &Message) -> Option<&Value> {
        self.open.iter().find(|open| answers(reply, &open.src, &open.body)).map(|open| &open.body)
    }

    /// Handles any message from the node, and returns the body of the request that it answers. For other messages, the
    /// story omits repetitions.
    pub(crate) fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Option<Value> {
        let index = self.open.iter().position(|open| answers(message, &open.src, &open.body));
        let request = index.map(|index| self.open.remove(index));
        if self.is_quiet {
            return request.map(|request| request.body);
        }
        let dest = &message.dest;
        let text = format_body(&message.body);
        if let Some(kind) = request.as_ref().map(Message::kind) {
            tell!(
                play,
                "You answered the `{kind}` of {dest} with {text}.",
                "Vous avez répondu au `{kind}` de {dest} par {text}."
            );
        } else if self.told.insert(format!("{dest} {text}")) {
            play.tell_sent(message);
        }
        request.map(|request| request.body)
    }

    /// Lets the story show an already shown message once more, because something new has happened since.
    pub(crate) fn tell_repetitions_once(&mut self) {
        self.told.clear();
    }
}

/// The steps that peers with [`Clients`] share. The power may fail during each of them.
pub(crate) trait WithClients: Peers {
    fn clients(&mut self) -> &mut Clients;

    /// Waits until at most `open_max` requests are open. After a second, the clients abandon all open requests.
    fn wait_for_replies(&mut self, play: &mut Play<'_, '_>, open_max: usize) -> Result<(), Stop> {
        let mut waited_ms = 0;
        while self.clients().open.len() > open_max {
            if waited_ms >= TIMEOUT_MS {
                self.clients().open.clear();
                break;
            }
            let pause_ms = 1 + waited_ms / 4;
            self.wait(play, pause_ms)?;
            waited_ms += pause_ms;
        }
        Ok(())
    }

    /// Waits until there is room for another request.
    fn make_room(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.wait_for_replies(play, OPEN_MAX - 1)
    }

    /// Sends a request that later requests may overlap.
    fn begin(&mut self, play: &mut Play<'_, '_>, body: Value) -> Result<(), Stop> {
        self.clients().send(play, body);
        self.make_room(play)
    }

    /// Like [`Self::begin`], but half of the time a duplicate follows at once, and so arrives during the flush.
    fn begin_with_copy(&mut self, play: &mut Play<'_, '_>, body: Value) -> Result<(), Stop> {
        if play.rng.ratio(1, 2) {
            self.clients().send(play, body.clone());
        }
        self.begin(play, body)
    }

    /// Sends a request, and waits for all replies.
    fn ask(&mut self, play: &mut Play<'_, '_>, body: Value) -> Result<(), Stop> {
        self.clients().send(play, body);
        self.wait_for_replies(play, 0)
    }

    /// Sends many requests one after the other, and leaves them out of the story.
    fn ask_quietly(
        &mut self,
        play: &mut Play<'_, '_>,
        src: &str,
        bodies: impl IntoIterator<Item = Value>,
    ) -> Result<(), Stop> {
        self.wait_for_replies(play, 0)?;
        let was_quiet = std::mem::replace(&mut self.clients().is_quiet, true);
        for body in bodies {
            self.clients().send_from(play, src, body);
            self.wait_for_replies(play, 1)?;
        }
        self.wait_for_replies(play, 0)?;
        self.clients().is_quiet = was_quiet;
        Ok(())
    }

    /// Waits for `milliseconds`, or less if the node is busy meanwhile.
    fn sleep(&mut self, play: &mut Play<'_, '_>, milliseconds: u64) -> Result<(), Stop> {
        self.sleep_within(play, milliseconds, SLEEP_TURNS_MAX)
    }

    /// Lets time pass until this moment, however busy the node is.
    fn sleep_until(&mut self, play: &mut Play<'_, '_>, until_ns: u64) -> Result<(), Stop> {
        let began_ns = play.stage.now_ns();
        self.wait(play, until_ns.saturating_sub(began_ns).div_ceil(MILLISECOND_NS))?;
        play.tell_time_since(began_ns);
        Ok(())
    }
}

/// One of the last items of a list, or sometimes any; `None` if it is empty.
pub(crate) fn pick_recent<T: Clone>(play: &mut Play<'_, '_>, items: &[T]) -> Option<T> {
    let count = play.pick(&[1, 3, 3, usize::MAX]);
    play.rng.pick(&items[items.len().saturating_sub(count)..]).cloned()
}

/// A name that differs from the `count` earlier names, but may resemble one of them, look like a number, or be empty.
pub(crate) fn new_name(
    play: &mut Play<'_, '_>,
    stem: &str,
    count: usize,
    is_used: impl Fn(&str) -> bool,
) -> String {
    let plain = format!("{stem}{}", count + 1);
    let long = "é".repeat(40);
    let odd = [
        String::new(),
        (count / 4).to_string(),
        format!("0{}", count / 4),
        format!("{stem}{count}").to_uppercase(),
        format!("{stem}{count} "),
        format!("{long}{count}"),
    ];
    let name = play.pick(&odd);
    let is_odd = play.rng.ratio(1, 3) && !is_used(&name);
    // Every scene uses the empty name early, so that this name is exposed to many faults. It is only the third name, so
    // that a short story can still have ordinary names.
    if count == 2 && !is_used("") {
        return String::new();
    }
    if is_odd { name } else { plain }
}
