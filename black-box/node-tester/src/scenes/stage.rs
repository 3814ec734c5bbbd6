//! [`Stage`]: the surroundings of the one node in a scene. It is the same for every lab.
//!
//! A script sends messages in the name of peers and clients, and waits for those of the node. Virtual time passes only
//! while it waits, and stops at the moment when the node sends. So a power cut can follow a message at once, before the
//! disk has finished a flush that began in the same turn.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
};

use kernel::Rng;
use serde_json::{Value, json};

use super::{
    Event, Outcome, Scene, Stop, clues::Ending, generated::Selection, network::Network,
    story::Story,
};
use crate::{
    MILLISECOND_NS, SECOND_NS, advice,
    disk::{self, Disk, DiskReply},
    flood::FloodGauge,
    language::Language,
    message::{Message, abbreviate, init_body, node_name},
    rulebook::{Citations, FIRST_CLIENT, Model, Moment, Referee, Rule, Rulebook, Setting, Turn},
    translate,
    turn::{Clock, Nodes},
};

/// The time that a message takes to the node. Without it, an endless exchange would stop the clock.
pub(super) const LATENCY_NS: u64 = MILLISECOND_NS;
/// Every flush takes as long as the disk may, which leaves the most room for a power cut.
const FLUSH_NS: u64 = 8 * MILLISECOND_NS;
const INIT_TIMEOUT_NS: u64 = 10 * SECOND_NS;
/// The turns of one scene. A program that polls every millisecond needs a third of them in the longest one.
/// A generated scene may wait for minutes, and has three times as many.
const TURNS_MAX: usize = 40_000;
/// The bytes of messages and log lines that a node may write in one scene, because the transcript keeps them all.
const WRITTEN_BYTES_MAX: usize = 16 << 20;
/// The messages that may be on their way to the node. The script answers each of its messages at most once.
const IN_FLIGHT_MAX: usize = 1_000;
/// The messages of one turn. A model may compare each with all the earlier ones.
const TURN_MESSAGES_MAX: usize = 5_000;

rules! {
    INIT = "init": "A node answers `init` with `init_ok`.", "Un nœud répond à `init` par `init_ok`.";
    ADDRESS = "address":
        "In a scene, a node sends only to the nodes in `node_ids`, to clients, and to `disk`.",
        "Dans une scène, un nœud n'écrit qu'aux nœuds de `node_ids`, aux clients et à `disk`.";
    ENDLESS = "endless":
        "A node must come to rest: its timers lie in the future, and its messages do not multiply.",
        "Un nœud doit finir par s'arrêter : ses minuteurs visent l'avenir, et ses messages ne se multiplient pas.";
}

/// A message on its way to the node.
struct Delivery {
    message: Message,
    /// If it is a `flush_ok`: the number of records that become durable with it.
    flushed: Option<usize>,
    /// What the story says when it arrives.
    sentence: Option<String>,
    /// The position in the transcript of the message that it answers.
    cause: Option<usize>,
}

impl Delivery {
    const fn of(message: Message) -> Self {
        Self { message, flushed: None, sentence: None, cause: None }
    }
}

/// A turn after which the disk had records that were not flushed.
struct Write {
    /// The positions of the records that it has appended, if any.
    records: Range<usize>,
    /// The sender and the `msg_id` of its message.
    request: Option<(String, u64)>,
}

/// The clock, network and disk of the node under test, and the record of what has happened.
pub struct Stage<'a> {
    nodes: &'a mut dyn Nodes,
    goes_on: &'a dyn Fn(usize) -> bool,
    rng: Rng,
    language: Language,
    names: Vec<String>,
    /// The index in `names` of the node under test.
    position: usize,
    now_ns: u64,
    wake_ns: Option<u64>,
    /// When the node first asked for `wake_ns`.
    wake_set_ns: u64,
    /// True if the script's last wait for a message was in vain.
    has_timed_out: bool,
    /// True if a model has found that something is overdue.
    is_overdue: bool,
    disk: Disk,
    pub(super) network: Network,
    /// By the time of arrival, then in the order of sending.
    deliveries: BTreeMap<(u64, u64), Delivery>,
    delivery_count: u64,
    /// What the node has sent to peers and clients, and the script has not taken yet, with its positions in the
    /// transcript.
    sent: VecDeque<(usize, Message)>,
    client_count: u64,
    turn_count: usize,
    pub(super) written_bytes: usize,
    gauge: FloodGauge,
    transcript: Vec<(u64, Event)>,
    rulebook: Option<&'static Rulebook>,
    referee: Referee,
    /// For the position of a sentence in the transcript, that of the event that it tells.
    subjects: BTreeMap<usize, usize>,
    /// For the position of a message, that of the one which its sender was handling.
    causes: BTreeMap<usize, usize>,
    /// The event that the next sentences tell.
    pub(super) subject: Option<usize>,
    /// The turns whose records are not all flushed, the oldest first.
    writes: Vec<Write>,
    /// True if the last turn was for the end of a flush, and answered no request that needs a later one.
    has_waited: bool,
    /// It is `None` in a written scene.
    selection: Option<Selection>,
    /// The steps of a generated scene so far.
    pub(super) steps: Vec<u64>,
}

impl<'a> Stage<'a> {
    pub(super) fn new(
        nodes: &'a mut dyn Nodes,
        scene: &Scene,
        seed: u64,
        language: Language,
        goes_on: &'a dyn Fn(usize) -> bool,
    ) -> Self {
        let ((node_count, position), selection) = match scene.generator() {
            Some((generator, selection)) => (generator.cluster(&selection), Some(selection)),
            None => ((scene.node_count, 0), None),
        };
        let names: Vec<String> = (0..node_count).map(node_name).collect();
        Self {
            referee: new_referee(scene.rulebook, &names, nodes, language),
            nodes,
            goes_on,
            rng: Rng::new(seed ^ selection.as_ref().map_or(0, |selection| selection.seed() << 16)),
            language,
            names,
            position,
            now_ns: 0,
            wake_ns: None,
            wake_set_ns: 0,
            has_timed_out: false,
            is_overdue: false,
            disk: Disk::default(),
            network: Network::default(),
            deliveries: BTreeMap::new(),
            delivery_count: 0,
            sent: VecDeque::new(),
            client_count: 0,
            turn_count: 0,
            written_bytes: 0,
            gauge: FloodGauge::new(1),
            transcript: Vec::new(),
            rulebook: scene.rulebook,
            subjects: BTreeMap::new(),
            causes: BTreeMap::new(),
            subject: None,
            writes: Vec::new(),
            has_waited: false,
            selection,
            steps: Vec::new(),
        }
    }

    /// The model of the node, if it has this type.
    #[must_use]
    pub fn model<M: Model>(&self) -> Option<&M> {
        self.referee.model(self.position)
    }

    /// The disk of the node.
    #[must_use]
    pub const fn disk(&self) -> &Disk {
        &self.disk
    }

    /// The number of records that a power cut would erase.
    #[must_use]
    pub const fn unflushed(&self) -> usize {
        self.disk.unflushed()
    }

    pub(super) fn selection(&self) -> Selection {
        self.selection.clone().unwrap_or_default()
    }

    /// The number of turns that the node has had in this scene.
    #[must_use]
    pub const fn turn_count(&self) -> usize {
        self.turn_count
    }

    /// True if the node has written so much that a scene should take no further steps.
    #[must_use]
    pub const fn is_nearly_full(&self) -> bool {
        self.written_bytes > WRITTEN_BYTES_MAX / 2
    }

    /// True if the messages of the last turn seem not to have waited for a flush, or for too early a one.
    pub(super) const fn is_before_flush(&self) -> bool {
        self.unflushed() > 0 && !self.has_waited
    }

    /// The numbers of unflushed records that a power cut must keep in order to split those of one turn.
    pub(super) fn tears(&self) -> Vec<usize> {
        let durable = self.disk.record_count() - self.unflushed();
        let inner = self.writes.iter().flat_map(|write| write.records.clone().skip(1));
        inner.filter_map(|position| position.checked_sub(durable)).collect()
    }

    /// Like [`Self::receive`], but returns all messages of that moment, each with its position in the transcript.
    pub(super) fn receive_turn(
        &mut self,
        deadline_ns: u64,
    ) -> Result<Option<VecDeque<(usize, Message)>>, Stop> {
        self.wait_for_message(deadline_ns)?;
        Ok(Some(std::mem::take(&mut self.sent)).filter(|sent| !sent.is_empty()))
    }

    /// The name of the node under test. A written scene begins with `n0`.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.names[self.position]
    }

    /// The language of the story.
    #[must_use]
    pub const fn language(&self) -> Language {
        self.language
    }

    /// The names of all nodes.
    #[must_use]
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// The virtual time since the scene began.
    #[must_use]
    pub const fn now_ns(&self) -> u64 {
        self.now_ns
    }

    /// The virtual time that lies this many milliseconds ahead.
    #[must_use]
    pub const fn after_ms(&self, milliseconds: u64) -> u64 {
        self.now_ns + milliseconds * MILLISECOND_NS
    }

    /// Adds a sentence to the story.
    pub fn tell(&mut self, sentence: impl Into<String>) {
        self.subjects.extend(self.subject.map(|subject| (self.transcript.len(), subject)));
        self.transcript.push((self.now_ns, Event::Told(sentence.into())));
    }

    /// Adds an event to the transcript with the sentences that tell it, and returns its position.
    fn record(&mut self, event: Event, sentences: impl IntoIterator<Item = String>) -> usize {
        let position = self.transcript.len();
        self.transcript.push((self.now_ns, event));
        let outer = self.subject.replace(position);
        sentences.into_iter().for_each(|sentence| self.tell(sentence));
        self.subject = outer;
        position
    }

    /// Ends the story with a sentence that says how the node has broken the rule.
    #[must_use]
    pub fn fail(&mut self, rule: Rule, sentence: impl Into<String>) -> Stop {
        self.tell(sentence);
        Stop::Broken(rule)
    }

    /// Sends a message to the node, in the name of a peer or a client. Messages arrive in order.
    pub fn send(&mut self, src: &str, body: Value) {
        self.deliver(LATENCY_NS, Delivery::of(Message::new(src, self.name(), body)));
    }

    /// Like [`Self::send`], with a sentence that is told when the message arrives. So the story has the events in the
    /// order in which the node saw them, and none that the node has not seen.
    pub fn send_told(&mut self, src: &str, body: Value, sentence: String) {
        let message = Message::new(src, self.name(), body);
        let twin = self.network.remember(&message).then(|| message.clone());
        self.deliver(LATENCY_NS, Delivery { sentence: Some(sentence), ..Delivery::of(message) });
        if let Some(twin) = twin {
            let kind = twin.kind();
            let sentence = translate!(
                self.language,
                "A copy of that `{kind:.40}` of {src} arrived right behind it.",
                "Une copie de ce `{kind:.40}` de {src} est arrivée juste derrière."
            );
            self.deliver(LATENCY_NS, Delivery { sentence: Some(sentence), ..Delivery::of(twin) });
        }
    }

    /// The name of a client that has not been used yet.
    pub fn new_client(&mut self) -> String {
        self.client_count += 1;
        format!("c{}", self.client_count)
    }

    /// Sends the only request of a new client, with the `msg_id` 1, and returns the name of that client.
    pub fn request(&mut self, mut body: Value) -> String {
        let client = self.new_client();
        body["msg_id"] = json!(1);
        self.send(&client, body);
        client
    }

    /// Lets time pass until the node sends a message to a peer or a client, but not beyond the deadline.
    ///
    /// # Errors
    /// If the program breaks a rule or misbehaves.
    pub fn receive(&mut self, deadline_ns: u64) -> Result<Option<Message>, Stop> {
        self.wait_for_message(deadline_ns)?;
        Ok(self.sent.pop_front().map(|(_, message)| message))
    }

    pub(super) fn wait_for_message(&mut self, deadline_ns: u64) -> Result<(), Stop> {
        while self.sent.is_empty() {
            let arrival_ns = self.deliveries.keys().next().map(|(arrival_ns, _)| *arrival_ns);
            let next_ns = arrival_ns.into_iter().chain(self.wake_ns).min();
            let Some(next_ns) = next_ns.filter(|next_ns| *next_ns <= deadline_ns) else {
                self.now_ns = self.now_ns.max(deadline_ns);
                self.end_turn()?;
                break;
            };
            self.now_ns = self.now_ns.max(next_ns);
            let delivery =
                if arrival_ns == Some(next_ns) { self.deliveries.pop_first() } else { None };
            self.take_turn(delivery.map(|(_, delivery)| delivery))?;
        }
        self.has_timed_out = self.sent.is_empty();
        Ok(())
    }

    /// Cuts the power and starts the node again. Its disk loses all records that were not flushed, and messages on
    /// their way are lost. Returns the number of lost records.
    ///
    /// # Errors
    /// If the program does not start.
    pub fn cut_power(&mut self) -> Result<usize, Stop> {
        self.cut_power_for(0, 0)
    }

    /// Like [`Self::cut_power`], but the node stays down for a while, and its disk keeps the first `kept` of the
    /// records that were not flushed.
    ///
    /// # Errors
    /// If the program does not start.
    pub fn cut_power_for(&mut self, downtime_ms: u64, kept: usize) -> Result<usize, Stop> {
        let lost = self.disk.unflushed().saturating_sub(kept);
        self.disk.crash(kept);
        let language = self.language;
        let mut sentences = vec![if downtime_ms == 0 {
            translate!(
                language,
                "Then the power failed, and you started again.",
                "Puis le courant a été coupé, et vous avez redémarré."
            )
        } else {
            translate!(
                language,
                "Then the power failed, and you started again {downtime_ms} ms later.",
                "Puis le courant a été coupé, et vous avez redémarré {downtime_ms} ms plus tard."
            )
        }];
        if lost > 0 && kept > 0 {
            sentences.push(translate!(
                language,
                "Of the records that were not flushed, the disk kept the first {kept}, and lost the other {lost}.",
                "Parmi les enregistrements sans `flush`, le disque en a gardé {kept}, et en a perdu {lost}, à la fin."
            ));
        }
        self.record(Event::PowerCut(lost), sentences);
        self.now_ns = self.after_ms(downtime_ms);
        self.restart().map(|()| lost)
    }

    /// Ends the node, and starts the program as another node of the cluster, with an empty disk.
    ///
    /// # Errors
    /// If the program does not start.
    pub fn replace_node(&mut self, position: usize) -> Result<(), Stop> {
        assert!(position < self.names.len(), "the node belongs to the cluster");
        self.position = position;
        self.disk = Disk::default();
        self.referee = new_referee(self.rulebook, &self.names, self.nodes, self.language);
        self.restart()
    }

    /// Like [`Self::replace_node`], but both nodes belong to one history, so the invariants remember the earlier one.
    ///
    /// # Errors
    /// If the program does not start.
    pub fn continue_as(&mut self, position: usize) -> Result<(), Stop> {
        assert!(position < self.names.len(), "the node belongs to the cluster");
        self.position = position;
        self.disk = Disk::default();
        self.referee.forget(position);
        self.restart()
    }

    fn restart(&mut self) -> Result<(), Stop> {
        self.nodes.kill(0);
        self.deliveries.clear();
        self.sent.clear();
        self.writes.clear();
        self.network.restart(&self.names[self.position]);
        self.wake_ns = None;
        self.start()
    }

    /// Starts the program, and waits for its `init_ok`. What it has sent before that is kept for the script.
    pub(super) fn start(&mut self) -> Result<(), Stop> {
        self.nodes.start(0, self.rng.next(), Clock::at(self.now_ns))?;
        self.transcript.push((self.now_ns, Event::Started(self.position)));
        self.consult(Referee::start)?;
        let mut init = init_body(self.name(), &self.names);
        init["msg_id"] = json!(1);
        self.deliver(0, Delivery::of(Message::new(FIRST_CLIENT, self.name(), init)));
        let deadline_ns = self.now_ns + INIT_TIMEOUT_NS;
        let mut early = VecDeque::new();
        loop {
            self.wait_for_message(deadline_ns)?;
            let Some((position, message)) = self.sent.pop_front() else { break };
            if message.dest != FIRST_CLIENT {
                early.push_back((position, message));
            } else if message.kind() == "init_ok" && message.in_reply_to() == Some(1) {
                early.append(&mut self.sent);
                self.sent = early;
                return Ok(());
            } else {
                let body = abbreviate(&message.body, 120);
                let expected = r#"{"type":"init_ok","in_reply_to":1}"#;
                return Err(fail!(
                    self,
                    INIT,
                    "You answered `init` with {body} instead of {expected}.",
                    "Vous avez répondu à `init` par {body} au lieu de {expected}."
                ));
            }
        }
        let advice = self.language.choose(advice::RUN_IS_MISSING);
        Err(fail!(
            self,
            INIT,
            "You did not answer `init` within 10 seconds. {advice}",
            "Vous n'avez pas répondu à `init` en 10 secondes. {advice}"
        ))
    }

    pub(super) fn finish(self, mut stop: Option<Stop>) -> Outcome {
        let is_broken = matches!(stop, Some(Stop::Broken(rule)) if rule != ENDLESS);
        let mut blocked = is_broken.then(|| self.nodes.find_blocked(0)).flatten();
        let is_silent = self.has_timed_out || self.is_overdue;
        blocked.iter_mut().for_each(|all| all.retain(|it| is_silent || !it.may_be_idle()));
        self.nodes.kill(0);
        // The only process has the index 0, whichever node it plays.
        if let Some(Stop::Misbehaviour(found)) = &mut stop
            && let Some(predicate) = found.sentence.strip_prefix("n0 ")
        {
            found.sentence = format!("{} {predicate}", self.name());
        }
        let ending = Ending {
            transcript: &self.transcript,
            names: &self.names,
            name: self.name(),
            blocked,
            has_timed_out: self.has_timed_out,
            timer_delay_ns: self.wake_ns.map(|wake_ns| wake_ns.saturating_sub(self.wake_set_ns)),
            language: self.language,
        };
        let clues = match &stop {
            Some(Stop::Broken(rule)) => ending.clues(*rule),
            Some(Stop::Misbehaviour(found)) if found.traceback.is_some() => {
                ending.answered_message().into_iter().collect()
            }
            _ => Vec::new(),
        };
        let none = Citations::new();
        let story = Story {
            transcript: &self.transcript,
            subjects: &self.subjects,
            causes: &self.causes,
            citations: self.referee.found().map_or(&none, |(_, violation)| &violation.citations),
            language: self.language,
        };
        let story = if self.selection.is_some() { story.shortened() } else { story.whole() };
        let advice = self.referee.advice();
        let work = self.work();
        Outcome { stop, story, clues, advice, transcript: self.transcript, steps: self.steps, work }
    }

    fn work(&self) -> usize {
        self.turn_count.max(self.transcript.len())
    }

    fn blame_endless(&mut self) -> Stop {
        let ms = self.now_ns / MILLISECOND_NS;
        let turns = self.turn_count;
        let kb = self.written_bytes / 1000;
        fail!(
            self,
            ENDLESS,
            "In {ms} ms you ran {turns} times and wrote {kb} kB, and there was no end in sight.",
            "En {ms} ms, vous avez tourné {turns} fois et écrit {kb} ko, sans que cela semble finir."
        )
    }

    fn end_turn(&mut self) -> Result<(), Stop> {
        let wake_ns = self.wake_ns;
        let result = self.consult(|referee, turn| referee.end_turn(turn, wake_ns));
        // Something is overdue. The clues about that would be guesses among the random steps of a generated scene.
        self.is_overdue = result.is_err();
        self.has_timed_out |= self.is_overdue && self.selection.is_none();
        result
    }

    /// Shows a part of a turn to the referee. A violation ends the scene.
    fn consult(&mut self, show: impl FnOnce(&mut Referee, Turn<'_>)) -> Result<(), Stop> {
        show(
            &mut self.referee,
            Turn { node: self.position, now_ns: self.now_ns, disk: &self.disk },
        );
        let Some((_, violation)) = self.referee.found() else { return Ok(()) };
        let rule = violation.rule;
        let sentence = violation.sentence.clone();
        self.has_timed_out = false;
        Err(self.fail(rule, sentence))
    }

    fn deliver(&mut self, delay_ns: u64, mut delivery: Delivery) {
        delivery.cause = delivery.cause.or(self.subject);
        self.delivery_count += 1;
        self.deliveries.insert((self.now_ns + delay_ns, self.delivery_count), delivery);
    }

    fn take_turn(&mut self, delivery: Option<Delivery>) -> Result<(), Stop> {
        if self.turn_count >= TURNS_MAX * if self.selection.is_some() { 3 } else { 1 }
            || self.written_bytes > WRITTEN_BYTES_MAX
            || self.deliveries.len() > IN_FLIGHT_MAX
            || self.gauge.overflows(self.now_ns)
            || !(self.goes_on)(self.work())
        {
            return Err(self.blame_endless());
        }
        self.turn_count += 1;
        let mut input = None;
        if let Some(Delivery { message, flushed, sentence, cause }) = &delivery {
            self.causes.extend(cause.map(|cause| (self.transcript.len(), cause)));
            if let Some(through) = flushed {
                self.disk.finish_flush(*through);
                self.writes.retain(|write| write.records.end > *through);
            }
            input =
                Some((self.record(Event::Received(message.clone()), sentence.clone()), message));
        }
        let message = input.map(|(_, message)| message);
        let is_flush = delivery.as_ref().is_some_and(|delivery| delivery.flushed.is_some());
        self.consult(|referee, turn| referee.begin_turn(turn, input))?;
        let output = self.nodes.turn(0, Clock::at(self.now_ns), message)?;
        // A program computes the time of its timer anew in each turn, which may round it differently.
        let in_ms = |wake_ns: Option<u64>| {
            wake_ns.map(|ns| ns.saturating_add(MILLISECOND_NS / 2) / MILLISECOND_NS)
        };
        if in_ms(output.wake_ns) != in_ms(self.wake_ns) {
            self.wake_set_ns = self.now_ns;
        }
        self.wake_ns = output.wake_ns;
        self.gauge.add_turn(self.now_ns, message.is_none(), output.messages.len());
        for line in output.log {
            self.written_bytes += line.len() + 1;
            self.transcript.push((self.now_ns, Event::Logged(line)));
        }
        if let Some(state) = output.shown {
            self.written_bytes += state.to_string().len();
            self.transcript.push((self.now_ns, Event::Shown(state)));
        }
        self.has_waited = is_flush && !output.messages.iter().any(|sent| self.is_early_reply(sent));
        let first = self.disk.record_count();
        let mut messages = output.messages.into_iter();
        let cause = input.map(|(position, _)| position);
        messages
            .by_ref()
            .take(TURN_MESSAGES_MAX)
            .try_for_each(|message| self.route(message, cause))?;
        if messages.next().is_some() {
            return Err(self.blame_endless());
        }
        self.note_write(first..self.disk.record_count(), message);
        self.end_turn()
    }

    /// True if this answers a request, and the records that were there after its turn are not all flushed.
    fn is_early_reply(&self, reply: &Message) -> bool {
        let mut requests = self.writes.iter().filter_map(|write| write.request.as_ref());
        requests.any(|(src, id)| *src == reply.dest && reply.in_reply_to() == Some(*id))
    }

    fn note_write(&mut self, records: Range<usize>, message: Option<&Message>) {
        let request = message.and_then(|it| Some((it.src.clone(), it.body["msg_id"].as_u64()?)));
        if self.unflushed() > 0 && (request.is_some() || !records.is_empty()) {
            self.writes.push(Write { records, request });
        }
    }

    fn route(&mut self, message: Message, cause: Option<usize>) -> Result<(), Stop> {
        self.written_bytes += message.to_line(0).len();
        let position = self.record(Event::Sent(message.clone()), None);
        self.causes.extend(cause.map(|cause| (position, cause)));
        let is_known = self.names.contains(&message.dest) || message.dest.starts_with('c');
        if is_known {
            self.consult(|referee, turn| referee.send(turn, position, &message))?;
        }
        if message.dest == disk::NAME {
            match self.disk.handle(&message) {
                DiskReply::None => {}
                DiskReply::Now(reply) => self.deliver(0, Delivery::of(reply)),
                DiskReply::Flush { through, reply } => {
                    self.deliver(
                        FLUSH_NS,
                        Delivery {
                            flushed: Some(through),
                            cause: Some(position),
                            ..Delivery::of(reply)
                        },
                    );
                }
            }
        } else if message.dest == self.name() {
            self.deliver(LATENCY_NS, Delivery::of(message));
        } else if is_known {
            self.sent.push_back((position, message));
        } else {
            let dest = abbreviate(&json!(message.dest), 40);
            return Err(fail!(
                self,
                ADDRESS,
                "You sent a message to {dest}.",
                "Vous avez envoyé un message à {dest}."
            ));
        }
        Ok(())
    }
}

fn new_referee(
    rulebook: Option<&'static Rulebook>,
    names: &[String],
    nodes: &dyn Nodes,
    language: Language,
) -> Referee {
    let common = Moment::new(&names[0], names, Setting::Scene, language);
    let common = Moment { is_real_time: nodes.is_real_time(), ..common };
    Referee::new(rulebook, rulebook.and_then(Rulebook::invariants), common)
}
