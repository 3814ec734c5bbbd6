//! [`Stage`]: the simulated environment of the single node in a scene. All labs use the same stage.
//!
//! A script sends messages on behalf of peers and clients, and waits for the node's messages. Virtual time passes only
//! while the script waits, and stops as soon as the node sends. A power cut can therefore follow a message immediately,
//! before the disk has finished a flush that began in the same turn.
//!
//! The stage runs the turns, and its parts own the state:
//!
//! | part | state |
//! |---|---|
//! | [`Cast`] | the names of nodes and clients |
//! | [`Schedule`] | the clock, the node's timer, and the messages on their way to the node |
//! | [`Network`] | the faults of the links |
//! | [`Storage`] | the disk, and the turns that wait for a flush |
//! | [`Budget`] | how many turns and bytes the node has used |
//! | [`Transcript`] | the events so far |
//! | [`Referee`] | the lab's models, and the first violation |

use std::collections::VecDeque;

use kernel::Rng;
use serde_json::{Value, json};

use super::{
    Event, Outcome, Scene, Stop,
    budget::Budget,
    cast::Cast,
    clues::Ending,
    generated::Selection,
    network::Network,
    schedule::{Delivery, Due, Schedule},
    storage::Storage,
    transcript::Transcript,
};
use crate::{
    MILLISECOND_NS, SECOND_NS, advice,
    disk::{self, Disk, DiskReply},
    language::Language,
    message::{Message, abbreviate, init_body},
    rulebook::{FIRST_CLIENT, Model, Moment, Referee, Rule, Rulebook, Setting, Turn},
    traceback::Blocked,
    translate,
    turn::{Clock, Misbehaviour, Nodes, Output},
};

/// How long a message takes to reach the node. Without latency, an endless exchange would stop the clock.
pub(super) const LATENCY_NS: u64 = MILLISECOND_NS;
/// A flush takes the disk's maximum time, which leaves the widest window for a power cut.
const FLUSH_NS: u64 = 8 * MILLISECOND_NS;
const INIT_TIMEOUT_NS: u64 = 10 * SECOND_NS;
/// The index of the scene's only process in [`Nodes`], whichever node of the cluster it plays.
const PROCESS: usize = 0;
/// The maximum number of messages on their way to the node. A script answers each message at most once, so only a flood
/// reaches this limit.
const IN_FLIGHT_MAX: usize = 1_000;
/// The maximum number of messages in one turn. A model may need quadratic time to judge them.
const TURN_MESSAGES_MAX: usize = 5_000;

rules! {
    INIT = "init": "A node answers `init` with `init_ok`.", "Un nœud répond à `init` par `init_ok`.";
    ADDRESS = "address":
        "In a scene, a node sends only to the nodes in `node_ids`, to clients, and to `disk`.",
        "Dans une scène, un nœud n'écrit qu'aux nœuds de `node_ids`, aux clients et à `disk`.";
    ENDLESS = "endless":
        "A node must become idle between events: its timers must not fire continuously, and its messages must not \
         multiply.",
        "Un nœud doit revenir au repos entre deux événements : ses minuteurs ne doivent pas se déclencher en continu, \
         ni ses messages se multiplier.";
}

/// Whether the node has failed to send an expected message. This decides which clues a failure gets.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Silence {
    /// The script's last wait ended with a message, which may have been wrong.
    None,
    /// The script's last wait reached its deadline.
    TimedOut,
    /// A model has reported that the node missed a deadline.
    Overdue,
}

/// The clock, network and disk of the node under test, and the record of what has happened.
pub struct Stage<'a> {
    nodes: &'a mut dyn Nodes,
    /// Given the work done so far, returns false if the caller wants to abandon the scene.
    goes_on: &'a dyn Fn(usize) -> bool,
    /// Provides a seed for each start of the program.
    rng: Rng,
    language: Language,
    cast: Cast,
    schedule: Schedule,
    pub(super) network: Network,
    pub(super) storage: Storage,
    pub(super) budget: Budget,
    pub(super) transcript: Transcript,
    /// The node's messages to peers and clients that the script has not received yet, with their transcript positions.
    sent: VecDeque<(usize, Message)>,
    silence: Silence,
    /// The position of the last message that the script has received.
    last_received: Option<usize>,
    /// The first exception that has ended the main thread but not the process. It replaces any failure of the scene.
    main_thread_crash: Option<Box<Misbehaviour>>,
    rulebook: Option<&'static Rulebook>,
    referee: Referee,
    /// Identifies the generated scene that is being played; `None` in a written scene.
    selection: Option<Selection>,
    /// The numbers of the steps that a generated scene has taken so far.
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
        let (cast, selection) = match scene.generator() {
            Some((generator, selection)) => (generator.cast(&selection), Some(selection)),
            None => (Cast::new(scene.node_count, 0), None),
        };
        Self {
            referee: new_referee(scene.rulebook, cast.names(), nodes, language),
            nodes,
            goes_on,
            rng: Rng::new(seed ^ selection.as_ref().map_or(0, |selection| selection.seed() << 16)),
            language,
            cast,
            schedule: Schedule::default(),
            network: Network::default(),
            storage: Storage::default(),
            budget: Budget::new(selection.is_some()),
            transcript: Transcript::default(),
            sent: VecDeque::new(),
            silence: Silence::None,
            last_received: None,
            main_thread_crash: None,
            rulebook: scene.rulebook,
            selection,
            steps: Vec::new(),
        }
    }

    /// The model that judges the node, if its type is `M`.
    #[must_use]
    pub fn model<M: Model>(&self) -> Option<&M> {
        self.referee.model(self.cast.position())
    }

    /// The disk of the node.
    #[must_use]
    pub const fn disk(&self) -> &Disk {
        self.storage.disk()
    }

    /// The number of records that a power cut would erase.
    #[must_use]
    pub const fn unflushed(&self) -> usize {
        self.disk().unflushed()
    }

    pub(super) fn selection(&self) -> Selection {
        self.selection.clone().unwrap_or_default()
    }

    /// The number of turns that the node has had in this scene.
    #[must_use]
    pub const fn turn_count(&self) -> usize {
        self.budget.turn_count()
    }

    /// True if the node has written so much that a scene should take no further steps.
    #[must_use]
    pub const fn is_nearly_full(&self) -> bool {
        self.budget.is_half_written()
    }

    /// Like [`Self::receive`], but returns all pending messages, each with its position in the transcript.
    pub(super) fn receive_turn(
        &mut self,
        deadline_ns: u64,
    ) -> Result<Option<VecDeque<(usize, Message)>>, Stop> {
        self.wait_for_message(deadline_ns)?;
        if self.sent.is_empty() {
            return Ok(None);
        }
        self.last_received = None;
        Ok(Some(std::mem::take(&mut self.sent)))
    }

    /// The name of the node under test. A written scene begins with `n0`.
    #[must_use]
    pub fn name(&self) -> &str {
        self.cast.name()
    }

    /// The language of the story.
    #[must_use]
    pub const fn language(&self) -> Language {
        self.language
    }

    /// The names of all nodes.
    #[must_use]
    pub fn names(&self) -> &[String] {
        self.cast.names()
    }

    /// The virtual time since the scene began.
    #[must_use]
    pub const fn now_ns(&self) -> u64 {
        self.schedule.now_ns()
    }

    /// The virtual time `milliseconds` from now, in nanoseconds.
    #[must_use]
    pub const fn after_ms(&self, milliseconds: u64) -> u64 {
        self.now_ns() + milliseconds * MILLISECOND_NS
    }

    /// Adds a sentence to the story.
    pub fn tell(&mut self, sentence: impl Into<String>) {
        self.transcript.tell(self.now_ns(), self.transcript.subject, sentence.into());
    }

    /// Ends the story with a sentence that says how the node has broken the rule.
    #[must_use]
    pub fn fail(&mut self, rule: Rule, sentence: impl Into<String>) -> Stop {
        self.tell(sentence);
        Stop::Broken(rule)
    }

    /// Sends a message to the node on behalf of a peer or a client. Messages arrive in order.
    pub fn send(&mut self, src: &str, body: Value) {
        self.deliver(LATENCY_NS, Delivery::of(Message::new(src, self.name(), body)));
    }

    /// Like [`Self::send`], but adds a sentence to the story when the message arrives. The story thus lists only
    /// messages that the node has received, in the order of their arrival.
    pub fn send_told(&mut self, src: &str, body: Value, sentence: String) {
        let message = Message::new(src, self.name(), body);
        let twin = self.network.remember(&message).then(|| message.clone());
        self.deliver(LATENCY_NS, Delivery { sentence: Some(sentence), ..Delivery::of(message) });

        if let Some(twin) = twin {
            let text = crate::explain::format_body(&twin.body);
            let sentence = translate!(
                self.language,
                "The network duplicated a message from {src}: {text}.",
                "Le réseau a dupliqué un message de {src} : {text}."
            );
            self.deliver(LATENCY_NS, Delivery { sentence: Some(sentence), ..Delivery::of(twin) });
        }
    }

    /// The name of a client that has not been used yet.
    pub fn new_client(&mut self) -> String {
        self.cast.new_client()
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
        let (position, message) = self.sent.pop_front().unzip();
        self.last_received = position;
        Ok(message)
    }

    /// Runs the node until it has sent a message that the script can receive, or until the deadline.
    pub(super) fn wait_for_message(&mut self, deadline_ns: u64) -> Result<(), Stop> {
        while self.sent.is_empty() {
            match self.schedule.advance(deadline_ns) {
                Due::Delivery(delivery) => self.take_turn(Some(&delivery))?,
                Due::Timer => self.take_turn(None)?,
                Due::Deadline => {
                    // Time has passed without a turn, so the models must check their deadlines.
                    self.end_turn()?;
                    break;
                }
            }
        }
        self.silence = if self.sent.is_empty() { Silence::TimedOut } else { Silence::None };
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
        let lost = self.storage.crash(kept);
        self.record_power_cut(downtime_ms, kept, lost);
        self.restart_after(downtime_ms)?;
        Ok(lost)
    }

    fn record_power_cut(&mut self, downtime_ms: u64, kept: usize, lost: usize) {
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
                "Parmi les enregistrements en attente d'un `flush`, le disque en a gardé {kept} au début et perdu \
                 {lost} à la fin."
            ));
        }

        let position = self.transcript.record(self.now_ns(), Event::PowerCut(lost));
        for sentence in sentences {
            self.transcript.tell(self.now_ns(), Some(position), sentence);
        }
    }

    /// Stops the node, and starts the program as another node of the cluster, with an empty disk.
    ///
    /// # Errors
    /// If the program does not start.
    pub fn replace_node(&mut self, position: usize) -> Result<(), Stop> {
        self.cast.set_position(position);
        self.storage = Storage::default();
        self.referee = new_referee(self.rulebook, self.cast.names(), self.nodes, self.language);
        self.restart_after(0)
    }

    /// Like [`Self::replace_node`], but the cluster's invariants keep what they have recorded about the previous node.
    ///
    /// # Errors
    /// If the program does not start.
    pub fn continue_as(&mut self, position: usize) -> Result<(), Stop> {
        self.cast.set_position(position);
        self.storage = Storage::default();
        self.referee.forget(position);
        self.restart_after(0)
    }

    fn restart_after(&mut self, downtime_ms: u64) -> Result<(), Stop> {
        self.nodes.kill(PROCESS);
        self.schedule.restart_after(downtime_ms * MILLISECOND_NS);
        self.sent.clear();
        self.network.restart(self.cast.name());
        self.start()
    }

    /// Starts the program, sends it `init`, and waits for the reply.
    pub(super) fn start(&mut self) -> Result<(), Stop> {
        self.nodes.start(PROCESS, self.rng.next(), Clock::at(self.now_ns()))?;
        self.transcript.record(self.now_ns(), Event::Started(self.cast.position()));
        self.consult(Referee::start)?;

        let mut init = init_body(self.name(), self.names());
        init["msg_id"] = json!(1);
        self.deliver(0, Delivery::of(Message::new(FIRST_CLIENT, self.name(), init)));
        self.wait_for_init_ok()
    }

    /// Waits for the reply to `init`. Any messages that the node sends before it are kept for the script.
    fn wait_for_init_ok(&mut self) -> Result<(), Stop> {
        let deadline_ns = self.now_ns() + INIT_TIMEOUT_NS;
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
                self.transcript.links.offending = Some(position);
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

    /// Stops the node and builds the outcome of the scene. `stop` is the reason for its failure, if any.
    pub(super) fn finish(mut self, mut stop: Option<Stop>) -> Outcome {
        if stop.is_some()
            && let Some(crash) = self.main_thread_crash.take()
        {
            stop = Some(Stop::Misbehaviour(crash));
        }
        // The goroutines can only be inspected while the process is alive.
        let is_broken = matches!(stop, Some(Stop::Broken(rule)) if rule != ENDLESS);
        let blocked = if is_broken { self.find_blocked() } else { None };
        self.nodes.kill(PROCESS);
        self.transcript.finish_log(self.now_ns(), self.language);

        let mut advice = self.referee.advice();
        advice.extend(self.storage.chain.advice(self.language));
        if let Some(Stop::Misbehaviour(found)) = &mut stop {
            found.rename_node(self.name());
        }
        self.link_violation(is_broken);
        let clues = self.clues(stop.as_ref(), blocked);
        let work = self.work();
        let (transcript, links) = self.transcript.into_parts();
        Outcome {
            clues,
            stop,
            story: links.draft(&transcript, self.language).whole(),
            advice,
            work,
            transcript,
            links,
            steps: self.steps,
        }
    }

    /// Records which messages prove the violation, and which one breaks the rule.
    fn link_violation(&mut self, is_broken: bool) {
        let links = &mut self.transcript.links;
        links.is_generated = self.selection.is_some();
        if let Some((at, violation)) = self.referee.found() {
            links.citations.clone_from(&violation.citations);
            links.comparison = violation.comparison.as_deref().cloned();
            links.offending = violation.blames_current_message.then_some(at.event);
        } else if is_broken && self.silence == Silence::None {
            links.last_received = self.last_received;
        }
    }

    /// The blocked goroutines that may explain a failure; `None` unless the program is written in Go.
    fn find_blocked(&mut self) -> Option<Vec<Blocked>> {
        let mut blocked = self.nodes.find_blocked(PROCESS)?;
        // Goroutines that wait for a flush, or for a lock that is held during a flush, are not stuck.
        if self.storage.chain.is_flushing(self.now_ns()) {
            blocked.clear();
        }
        // A goroutine that may simply be idle is only suspicious if a message is missing.
        if self.silence == Silence::None {
            blocked.retain(|goroutines| !goroutines.may_be_idle());
        }
        Some(blocked)
    }

    fn clues(&self, stop: Option<&Stop>, blocked: Option<Vec<Blocked>>) -> Vec<String> {
        let has_timed_out = match self.silence {
            Silence::None => false,
            Silence::TimedOut => true,
            // In a generated scene, a missed deadline gets no clues about the missing message, because among random
            // steps they would be mere guesses.
            Silence::Overdue => self.selection.is_none(),
        };
        let ending = Ending {
            transcript: self.transcript.events(),
            names: self.names(),
            name: self.name(),
            message_types: self.rulebook.map_or(&[], |rulebook| rulebook.message_types),
            blocked,
            has_timed_out,
            timer_delay_ns: self.schedule.timer_delay_ns(),
            language: self.language,
        };
        match stop {
            Some(Stop::Broken(rule)) => ending.clues(*rule),
            Some(Stop::Misbehaviour(found)) if found.traceback.is_some() => {
                ending.answered_message().into_iter().collect()
            }
            _ => Vec::new(),
        }
    }

    fn work(&self) -> usize {
        self.turn_count().max(self.transcript.work())
    }

    fn blame_endless(&mut self) -> Stop {
        let ms = self.now_ns() / MILLISECOND_NS;
        let turns = self.turn_count();
        let kb = self.budget.written_bytes() / 1000;
        fail!(
            self,
            ENDLESS,
            "In {ms} ms you ran {turns} times and wrote {kb} kB, and there was no end in sight.",
            "En {ms} ms, votre programme s'est exécuté {turns} fois et a écrit {kb} ko, sans donner signe de \
             s'arrêter."
        )
    }

    fn end_turn(&mut self) -> Result<(), Stop> {
        let wake_ns = self.schedule.wake_ns();
        let result = self.consult(|referee, turn| referee.end_turn(turn, wake_ns));
        // The only violation that a model reports at the end of a turn is a missed deadline.
        if result.is_err() {
            self.silence = Silence::Overdue;
        }
        result
    }

    /// Shows a part of a turn to the referee. A violation ends the scene.
    fn consult(&mut self, show: impl FnOnce(&mut Referee, Turn<'_>)) -> Result<(), Stop> {
        let turn =
            Turn { node: self.cast.position(), now_ns: self.now_ns(), disk: self.storage.disk() };
        show(&mut self.referee, turn);

        let Some((_, violation)) = self.referee.found() else { return Ok(()) };
        let rule = violation.rule;
        let sentence = violation.sentence.clone();
        self.silence = Silence::None;
        Err(self.fail(rule, sentence))
    }

    fn deliver(&mut self, delay_ns: u64, mut delivery: Delivery) {
        delivery.cause = delivery.cause.or(self.transcript.subject);
        self.schedule.add_delivery(delay_ns, delivery);
    }

    /// Lets the node handle a message, or only its timers if `delivery` is `None`.
    fn take_turn(&mut self, delivery: Option<&Delivery>) -> Result<(), Stop> {
        let now_ns = self.now_ns();
        if self.budget.is_exhausted(now_ns)
            || self.schedule.in_flight_count() > IN_FLIGHT_MAX
            || !(self.goes_on)(self.work())
        {
            return Err(self.blame_endless());
        }
        self.budget.count_turn();

        let input = delivery.map(|delivery| &delivery.message);
        let input_position = delivery.map(|delivery| self.complete_delivery(delivery));
        self.consult(|referee, turn| referee.begin_turn(turn, input_position.zip(input)))?;

        let Output { messages, mut stacks, main_thread_crash, log, shown, wake_ns } =
            self.nodes.turn(PROCESS, Clock::at(now_ns), input)?;
        self.main_thread_crash = self.main_thread_crash.take().or(main_thread_crash);
        self.schedule.set_timer(wake_ns);
        self.budget.count_messages(now_ns, input.is_none(), messages.len());
        self.record_diagnostics(log, shown);

        let follows_flush = delivery.is_some_and(|delivery| delivery.flushed.is_some());
        self.storage.note_output(follows_flush, &messages);
        let first_record = self.disk().record_count();
        for (index, message) in messages.into_iter().enumerate() {
            if index == TURN_MESSAGES_MAX {
                return Err(self.blame_endless());
            }
            if let Some(stack) = stacks.remove(&index) {
                let position = self.transcript.events().len();
                self.transcript.links.stacks.insert(position, stack);
            }
            self.route(message, input_position)?;
        }
        self.storage.note_turn(first_record, input);

        self.end_turn()
    }

    /// Records the arrival of a message, and returns its position in the transcript.
    fn complete_delivery(&mut self, delivery: &Delivery) -> usize {
        if let Some(through) = delivery.flushed {
            self.storage.finish_flush(through);
        }
        self.storage.chain.note_arrival(self.now_ns(), &delivery.message);
        let event = Event::Received(delivery.message.clone());
        let position = self.transcript.record_message(self.now_ns(), event, delivery.cause);
        if let Some(sentence) = &delivery.sentence {
            self.transcript.tell(self.now_ns(), Some(position), sentence.clone());
        }
        position
    }

    /// Records the lines that the node has logged in a turn, and the state that it has shown.
    fn record_diagnostics(&mut self, log: Vec<String>, shown: Option<Value>) {
        for line in log {
            self.transcript.record_log(self.now_ns(), line);
        }
        if let Some(state) = shown {
            self.budget.count_bytes(state.to_string().len());
            self.transcript.record(self.now_ns(), Event::Shown(state));
        }
    }

    /// Passes the request at this transcript position to the disk, and schedules the reply.
    fn use_disk(&mut self, request: &Message, position: usize) {
        match self.storage.handle(request) {
            DiskReply::None => {}
            DiskReply::Now(reply) => self.deliver(0, Delivery::of(reply)),
            DiskReply::Flush { through, reply } => {
                let delivery = Delivery {
                    flushed: Some(through),
                    cause: Some(position),
                    ..Delivery::of(reply)
                };
                let duration_ns = self.storage.chain.begin_flush(self.now_ns(), through, FLUSH_NS);
                self.deliver(duration_ns, delivery);
            }
        }
    }

    /// Records and judges a message from the node, and passes it to the disk, the node itself, or the script.
    fn route(&mut self, message: Message, cause: Option<usize>) -> Result<(), Stop> {
        self.budget.count_bytes(message.to_line(0).len());
        let position =
            self.transcript.record_message(self.now_ns(), Event::Sent(message.clone()), cause);
        let is_known = self.cast.is_node_or_client(&message.dest);
        if is_known {
            self.consult(|referee, turn| referee.send(turn, position, &message))?;
        }

        if message.dest == disk::NAME {
            self.use_disk(&message, position);
        } else if message.dest == self.name() {
            self.deliver(LATENCY_NS, Delivery::of(message));
        } else if is_known {
            self.sent.push_back((position, message));
        } else {
            self.transcript.links.offending = Some(position);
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
