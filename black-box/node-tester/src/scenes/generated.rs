//! Generated scenes: the lab plays the [`Peers`] and clients of one node with random steps, and its model judges.
//!
//! All random choices of a step are derived from the scene's number and the step's number. A step adapts to the current
//! state, so any subset of the steps is also a valid scene. The name of a scene is enough to replay it.
//!
//! | name | steps |
//! |---|---|
//! | `random` | stands for all generated scenes of a lab, which [`Search`](super::Search) plays one by one |
//! | `random-7` | all steps of the seventh |
//! | `random-7:3.9.14` | only these three |
//! | `random-7:none` | no random steps, but only the beginning and the end that every scene of the lab has |
//! | `random-stress-2` | the second stress scene, which also has the steps of `stress` |

use std::fmt;

use kernel::Rng;
use serde_json::Value;

use super::{
    Event, Scene, Stage, Stop,
    cast::Cast,
    faults::{self, SceneFault, Swarm},
    stress::{self, Stress},
};
use crate::{
    MILLISECOND_NS,
    language::Language,
    message::Message,
    rulebook::{Model, Rule, Rulebook},
};

/// The name of the placeholder scene that stands for all generated scenes.
const NAME: &str = "random";
const STRESS_NAME: &str = "random-stress";
/// Stands for an empty list of steps in the name of a scene.
const NO_STEPS: &str = "none";
/// A scene takes no further steps after this many turns, so that a program that polls does not slow down the check.
const TURNS_MAX: usize = 6_000;
/// The possible pauses after a step. After a short pause, the next step happens while a flush is still in progress.
const PAUSES_MS: [u64; 6] = [1, 1, 2, 5, 12, 20];

/// One kind of step, and its weight.
pub type Move<P> = (u64, fn(&mut P, &mut Play<'_, '_>) -> Result<(), Stop>);

/// The peers and clients of a node in a generated scene.
///
/// Starting a program costs as much as a thousand steps, so a few long scenes find more than many short ones.
pub trait Peers: Sized + 'static {
    /// The actions of peers and clients. A move may only send what a correct peer could send, and must describe it in
    /// the story. Each scene scales the weights at random.
    const MOVES: &'static [Move<Self>];
    /// The faults that the lab's assignment allows. Their weights are on the same scale as the weights of the moves.
    const FAULTS: &'static [(u64, SceneFault)] = &[];
    /// The cluster sizes through which the scenes cycle.
    const NODE_COUNTS: &'static [usize] = &[1];
    /// True if the node under test changes from scene to scene. Otherwise it is always `n0`.
    const IS_ANY_NODE: bool = false;
    /// The number of scenes in a check.
    const SCENES: u64 = 10;
    /// The number of steps in a scene.
    const STEPS: u64 = 200;
    /// The average number of power cuts at random steps of a scene. If it is not 0, the last step also cuts the power.
    /// A scene may add up to twice as many cuts right after a promise that precedes its flush, and up to half as many
    /// cuts that tear a write.
    const POWER_CUTS: u64 = 0;
    /// How long the node may stay down after a power cut.
    const DOWNTIMES_MS: &'static [u64] = &[0];

    /// The peers of a node that has just answered `init`.
    fn new(play: &mut Play<'_, '_>) -> Self;

    /// Runs before the first step, to disturb the work that a node does only at startup.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn prepare(&mut self, _play: &mut Play<'_, '_>) -> Result<(), Stop> {
        Ok(())
    }

    /// Handles a message from the node that the model has accepted. Sentences added to the story are linked to this
    /// message.
    ///
    /// # Errors
    /// If the message breaks a rule that the model does not check.
    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop>;

    /// False if neither the network nor a client may repeat this message to the node.
    #[must_use]
    fn may_repeat(_message: &Message) -> bool {
        true
    }

    /// Delivers a message that was held back, or a copy of an earlier one.
    fn deliver_late(&mut self, play: &mut Play<'_, '_>, message: Message) {
        play.stage.send_late(message);
    }

    /// Sends an earlier request of a client again, with a new `msg_id`.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn retry(&mut self, play: &mut Play<'_, '_>, _request: Value) -> Result<(), Stop> {
        play.skip()
    }

    /// Restarts a peer, which keeps only the state that a correct program must persist.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn restart_peer(&mut self, play: &mut Play<'_, '_>, peer: &str) -> Result<(), Stop> {
        self.take_down(play, peer)
    }

    /// Lets a peer crash, and returns when it runs again.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn take_down(&mut self, play: &mut Play<'_, '_>, peer: &str) -> Result<(), Stop> {
        faults::take_down(self, play, peer)
    }

    /// Cuts the power of the node now, and calls [`Self::recover`].
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn restart_node(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        cut_power(self, play)
    }

    /// True if the message is a promise: it states something that must survive a power cut. Called before
    /// [`Self::hear`].
    fn is_promise(&self, _play: &Play<'_, '_>, _message: &Message) -> bool {
        false
    }

    /// True if the node seems to have made its last promise before flushing, in which case a power cut tests the
    /// promise. Other promises are only tested occasionally, because restarting the program is slow.
    fn is_before_flush(&self, play: &Play<'_, '_>) -> bool {
        play.stage.storage.is_before_flush()
    }

    /// After a power cut, sends requests that reveal whether the node has kept its promises.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn recover(&mut self, _play: &mut Play<'_, '_>) -> Result<(), Stop> {
        Ok(())
    }

    /// Sends a client request in a stress scene. Links may be cut, and this method must neither heal them nor require a
    /// reply.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop>;

    /// Before a blackout: may lead the node into a state in which it depends on its peers.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn prepare_blackout(&mut self, _play: &mut Play<'_, '_>) -> Result<(), Stop> {
        Ok(())
    }

    /// Heals the links, and sends requests that reveal whether the node has kept its promises. Called after a blackout,
    /// after a rush, and at the end of a stress scene. The node has not restarted, so it must still answer earlier
    /// requests.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn audit_promises(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        play.stage.heal();
        self.finish(play)
    }

    /// After the last step, when the faults have ended: demands progress, and makes the node show its state.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn finish(&mut self, _play: &mut Play<'_, '_>) -> Result<(), Stop> {
        Ok(())
    }

    /// Lets time pass. The power may fail after a promise, except within [`Self::recover`] and [`Self::finish`].
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn wait(&mut self, play: &mut Play<'_, '_>, milliseconds: u64) -> Result<(), Stop> {
        let deadline_ns = play.stage.after_ms(milliseconds);
        while let Some(has_promised) = hear_turn(self, play, deadline_ns)? {
            if (has_promised && play.should_cut_power(self.is_before_flush(play)))
                || play.should_cut_bare_disk()
            {
                cut_power(self, play)?;
            }
        }
        if play.should_cut_bare_disk() { cut_power(self, play) } else { Ok(()) }
    }

    /// Lets `milliseconds` pass, but stops early after about `turns` turns. Adds the elapsed time to the story.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn sleep_within(
        &mut self,
        play: &mut Play<'_, '_>,
        milliseconds: u64,
        turns: usize,
    ) -> Result<(), Stop> {
        let began_ns = play.stage.now_ns();
        let turns_max = play.stage.turn_count() + turns;
        let mut slept_ms = 0;
        while slept_ms < milliseconds && play.stage.turn_count() < turns_max {
            let pause_ms = (milliseconds - slept_ms).min(200 + slept_ms / 4);
            self.wait(play, pause_ms)?;
            slept_ms += pause_ms;
        }
        play.tell_time_since(began_ns);
        Ok(())
    }

    /// Keeps the current faults active for long enough to exhaust any usual limit on retries.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn sleep_through_outage(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        faults::sit_out(self, play)
    }

    /// Lets time pass without a power cut until the condition holds. Returns false on timeout.
    ///
    /// # Errors
    /// If the node breaks a rule.
    fn wait_until(
        &mut self,
        play: &mut Play<'_, '_>,
        milliseconds: u64,
        holds: impl Fn(&Self, &Play<'_, '_>) -> bool,
    ) -> Result<bool, Stop> {
        let deadline_ns = play.stage.after_ms(milliseconds);
        while !holds(self, play) {
            if hear_turn(self, play, deadline_ns)?.is_none() {
                return Ok(holds(self, play));
            }
        }
        Ok(true)
    }
}

/// The state of a generated scene, which is passed to each move.
pub struct Play<'s, 'n> {
    /// The clock, the network and the story.
    pub stage: &'s mut Stage<'n>,
    /// The random number generator of this step.
    pub rng: Rng,
    /// The number of power cuts so far.
    pub power_cuts: u64,
    /// True in the one scene of each check that also takes the expensive steps, which last minutes or send many
    /// requests.
    pub is_long: bool,
    is_stress: bool,
    pub(super) swarm: Swarm,
    is_skipped: bool,
    may_cut_power: bool,
    planned_cut: Option<PlannedCut>,
    /// How many more power cuts may follow a promise that was made before a flush.
    unplanned_cuts_left: u64,
    /// How many more power cuts may cause a torn write.
    tears_left: u64,
    /// How many more power cuts may follow the deletion of all durable records.
    bare_cuts_left: u64,
}

/// A power cut that waits for the node to make a promise.
#[derive(Clone, Copy)]
struct PlannedCut {
    /// How many more promises to skip. A promise made while records are unflushed is never skipped.
    promises_passed: u64,
    /// True if the disk keeps the first half of the records that were not flushed.
    is_torn: bool,
}

impl Play<'_, '_> {
    /// The language of the story.
    #[must_use]
    pub const fn language(&self) -> Language {
        self.stage.language()
    }

    /// Adds a sentence to the story.
    pub fn tell(&mut self, sentence: impl Into<String>) {
        self.stage.tell(sentence);
    }

    /// Ends the story with a sentence that says how the node has broken the rule.
    #[must_use]
    pub fn fail(&mut self, rule: Rule, sentence: impl Into<String>) -> Stop {
        self.stage.fail(rule, sentence)
    }

    /// The model of the node.
    ///
    /// # Panics
    /// If the rulebook has created another type of model.
    #[must_use]
    pub fn model<M: Model>(&self) -> &M {
        self.stage.model().expect("peers ask for the model of their own rulebook")
    }

    /// Picks one of the items at random.
    ///
    /// # Panics
    /// If `items` is empty.
    pub fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        self.rng.pick(items).expect("a move picks from a list that is not empty").clone()
    }

    /// A random number below the bound. In a stress scene it is often at an edge of that range.
    pub fn draw_below(&mut self, bound: u64) -> u64 {
        if self.is_stress && self.rng.ratio(1, 2) {
            return self.pick(&[0, 0, 1 % bound, bound - 1]);
        }
        self.rng.below(bound)
    }

    /// Marks the current move as skipped. A move calls this if it is not possible now and has changed nothing.
    ///
    /// # Errors
    /// Never. The result type lets a move write `return play.skip()`.
    pub const fn skip(&mut self) -> Result<(), Stop> {
        self.is_skipped = true;
        Ok(())
    }

    /// Sends a message to the node, and quotes it in the story when it arrives.
    pub fn send_and_tell(&mut self, src: &str, body: Value) {
        let event = Event::Received(Message::new(src, self.stage.name(), body.clone()));
        self.stage.send_told(src, body, event.describe(self.language()).unwrap_or_default());
    }

    /// Quotes a message of the node in the story.
    pub fn tell_sent(&mut self, message: &Message) {
        self.tell(Event::Sent(message.clone()).describe(self.language()).unwrap_or_default());
    }

    /// Adds a sentence to the story that says how much time has passed since `began_ns`.
    pub fn tell_time_since(&mut self, began_ns: u64) {
        let tenths =
            (self.stage.now_ns() - began_ns + 50 * MILLISECOND_NS) / (100 * MILLISECOND_NS);
        let seconds = tenths / 10;
        let tenth = tenths % 10;
        let minutes = tenths / 600;
        if minutes >= 2 {
            tell!(self, "{minutes} minutes passed.", "{minutes} minutes ont passé.");
        } else if tenths > 0 {
            tell!(self, "{seconds}.{tenth} s passed.", "Il s'est écoulé {seconds},{tenth} s.");
        }
    }

    /// Decides whether to cut the power because the node has deleted all durable records before flushing their
    /// replacement.
    const fn should_cut_bare_disk(&mut self) -> bool {
        let is_due =
            self.may_cut_power && self.bare_cuts_left > 0 && self.stage.disk().has_deleted_all();
        if is_due {
            self.bare_cuts_left -= 1;
        }
        is_due
    }

    /// Decides whether to cut the power after the promise that the node has just made.
    fn should_cut_power(&mut self, is_before_flush: bool) -> bool {
        if !self.may_cut_power {
            return false;
        }

        let is_at_risk = self.stage.unflushed() > 0;
        match &mut self.planned_cut {
            Some(cut) if is_at_risk || cut.promises_passed == 0 => return true,
            Some(cut) => cut.promises_passed -= 1,
            None => {}
        }

        if !is_before_flush || self.unplanned_cuts_left == 0 {
            return false;
        }
        self.unplanned_cuts_left -= 1;
        true
    }
}

/// Waits for the node's next messages and passes them to the peers. Returns whether they include a promise, or `None`
/// at the deadline.
fn hear_turn<P: Peers>(
    peers: &mut P,
    play: &mut Play<'_, '_>,
    deadline_ns: u64,
) -> Result<Option<bool>, Stop> {
    let Some(messages) = faults::receive_turn(peers, play, deadline_ns)? else { return Ok(None) };
    let mut has_promised = false;
    for (position, message) in messages {
        has_promised |= peers.is_promise(play, &message);
        play.stage.transcript.subject = Some(position);
        peers.hear(play, &message)?;
        play.stage.transcript.subject = None;
    }
    faults::follow_loss(peers, play);
    Ok(Some(has_promised))
}

fn cut_power<P: Peers>(peers: &mut P, play: &mut Play<'_, '_>) -> Result<(), Stop> {
    let is_torn = play.planned_cut.take().is_some_and(|cut| cut.is_torn);
    let kept = if is_torn { play.stage.unflushed().div_ceil(2) } else { 0 };
    cut_power_keeping(peers, play, kept)
}

/// If one turn has appended several records, the power may fail when only some of them are on the disk.
fn tear_write<P: Peers>(peers: &mut P, play: &mut Play<'_, '_>) -> Result<(), Stop> {
    let tears = play.stage.storage.tear_points();
    if tears.is_empty() || play.tears_left == 0 || play.rng.ratio(1, 2) {
        return Ok(());
    }
    play.tears_left -= 1;
    let kept = play.pick(&tears);
    cut_power_keeping(peers, play, kept)
}

fn cut_power_keeping<P: Peers>(
    peers: &mut P,
    play: &mut Play<'_, '_>,
    kept: usize,
) -> Result<(), Stop> {
    let downtime_ms = play.pick(P::DOWNTIMES_MS);
    play.stage.cut_power_for(downtime_ms, kept)?;
    play.power_cuts += 1;

    // A node may rewrite its records as soon as it has loaded them.
    play.stage.wait_for_message(play.stage.now_ns())?;
    if play.should_cut_bare_disk() {
        play.stage.cut_power()?;
    } else if play.is_stress {
        // Crash a second time, either before or after the writes of the recovery are flushed.
        let uptime_ms = play.pick(&[1, 1, 12]);
        peers.wait_until(play, uptime_ms, |_, _| false)?;
        let kept = play.pick(&[0, play.stage.unflushed().div_ceil(2)]);
        play.stage.cut_power_for(0, kept)?;
        play.stage.wait_for_message(play.stage.now_ns())?;
    }

    // Disable power cuts while `recover` checks the node's promises.
    let may_cut_power = std::mem::take(&mut play.may_cut_power);
    peers.recover(play)?;
    play.may_cut_power = may_cut_power;
    Ok(())
}

/// The script of all generated scenes with these peers.
fn play_steps<P: Peers>(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let selection = stage.selection();
    let seed = selection.seed();
    let Selection { number, is_stress, steps } = selection;
    let is_long = !is_stress && number % P::SCENES == 1;
    let step_count = if is_stress { stress::STEPS } else { P::STEPS };
    let stress_index = number.saturating_sub(1) % Generator::of::<P>().stress_count();
    stage.network.may_repeat = Some(P::may_repeat);

    let mut play = Play {
        stage,
        rng: Rng::new(seed << 32),
        power_cuts: 0,
        is_long,
        is_stress,
        swarm: Swarm::draw(P::FAULTS, is_long, Rng::new(seed).fork()),
        is_skipped: false,
        may_cut_power: true,
        planned_cut: None,
        unplanned_cuts_left: 2 * P::POWER_CUTS,
        bare_cuts_left: P::POWER_CUTS,
        tears_left: P::POWER_CUTS.div_ceil(2),
    };
    let weights = draw_weights::<P>(&mut play);

    // Bursts begin immediately, because some types of messages are only sent at startup.
    play.begin_bursts();
    let mut peers = P::new(&mut play);
    peers.prepare(&mut play)?;

    for step in steps.unwrap_or_else(|| (1..=step_count).collect()) {
        if play.stage.turn_count() > TURNS_MAX || play.stage.is_nearly_full() {
            break;
        }

        // Each step has its own seed, so that shrinking can remove a step without changing the others.
        play.rng = Rng::new(seed << 32 | step);
        play.stage.network.twin_rng =
            play.swarm.has(SceneFault::Copy).then(|| Rng::new(step << 32 | seed).fork());
        play.stage.steps.push(step);
        if step == step_count && P::POWER_CUTS > 0 {
            // The final power cut exposes promises that the node has never written to its disk.
            cut_power(&mut peers, &mut play)?;
        } else if is_stress && let Some(stress) = Stress::at(stress_index, step) {
            take_stress_step(&mut peers, &mut play, stress)?;
        } else {
            take_step(&mut peers, &mut play, &weights)?;
        }
        if std::mem::take(&mut play.is_skipped) {
            play.stage.steps.pop();
        }
    }

    // End the faults, so that the node can be required to make progress.
    play.rng = Rng::new(!(seed << 32));
    play.may_cut_power = false;
    play.stage.network.twin_rng = None;
    if is_stress {
        return peers.audit_promises(&mut play);
    }
    play.stage.heal();
    peers.finish(&mut play)
}

/// The weights of the moves and then of the enabled faults, scaled at random so that scenes favour different steps.
fn draw_weights<P: Peers>(play: &mut Play<'_, '_>) -> Vec<u64> {
    let move_weights = P::MOVES.iter().map(|(weight, _)| *weight);
    let fault_weights = play.swarm.faults.iter().map(|(weight, _)| *weight);
    let mut weights: Vec<u64> = move_weights.chain(fault_weights).collect();
    for weight in &mut weights {
        *weight *= play.pick(&[1, 2, 2, 5]);
    }
    weights
}

fn take_stress_step<P: Peers>(
    peers: &mut P,
    play: &mut Play<'_, '_>,
    stress: Stress,
) -> Result<(), Stop> {
    // Disable power cuts, because a restart would reset the timers and the counters that the step is meant to exhaust.
    play.may_cut_power = false;
    stress.apply(peers, play)?;
    play.may_cut_power = true;
    play.is_skipped = false;
    Ok(())
}

/// Takes an ordinary step: plans a power cut, or picks a move or a fault according to `weights`.
fn take_step<P: Peers>(
    peers: &mut P,
    play: &mut Play<'_, '_>,
    weights: &[u64],
) -> Result<(), Stop> {
    if play.rng.below(P::STEPS) < P::POWER_CUTS {
        let promises_passed = play.rng.below(4);
        let is_torn = play.rng.ratio(1, 4);
        play.planned_cut = Some(PlannedCut { promises_passed, is_torn });
        return if play.rng.ratio(1, 5) { cut_power(peers, play) } else { Ok(()) };
    }

    let mut ticket = play.rng.below(weights.iter().sum());
    let pause_ms = play.pick(&PAUSES_MS);
    let began_ns = play.stage.now_ns();
    let mut index = 0;
    while ticket >= weights[index] {
        ticket -= weights[index];
        index += 1;
    }
    match P::MOVES.get(index) {
        Some((_, make_move)) => make_move(peers, play)?,
        None => {
            let (_, fault) = play.swarm.faults[index - P::MOVES.len()];
            fault.strike(peers, play)?;
        }
    }

    // If time has passed, the step has had an effect, so it counts even if a nested move was skipped.
    play.is_skipped &= play.stage.now_ns() == began_ns;
    if play.is_skipped {
        return Ok(());
    }
    peers.wait(play, pause_ms)?;
    tear_write(peers, play)
}

/// The generated scenes of a lab.
#[derive(Clone, Copy, Debug)]
pub struct Generator {
    pub(super) scene_count: u64,
    step_count: u64,
    node_counts: &'static [usize],
    is_any_node: bool,
    script: fn(&mut Stage<'_>) -> Result<(), Stop>,
}

impl Generator {
    /// The scenes that these peers play.
    #[must_use]
    pub const fn of<P: Peers>() -> Self {
        Self {
            scene_count: P::SCENES,
            step_count: P::STEPS,
            node_counts: P::NODE_COUNTS,
            is_any_node: P::IS_ANY_NODE,
            script: play_steps::<P>,
        }
    }

    /// Limits a check to the first `scene_count` scenes.
    #[must_use]
    pub const fn first(self, scene_count: u64) -> Self {
        Self { scene_count, ..self }
    }

    /// The number of stress scenes in a check. One is enough for a node without peers.
    pub(super) const fn stress_count(&self) -> u64 {
        if self.node_counts[0] == 1 { 1 } else { 2 }
    }

    /// Chooses the size of a scene's cluster, and the node under test.
    pub(super) fn cast(&self, selection: &Selection) -> Cast {
        let index = usize::try_from(selection.number.saturating_sub(1)).unwrap_or_default();
        let kinds = self.node_counts.len();
        let node_count = self.node_counts[index % kinds];
        // The few stress scenes of a check must include both n0 and another node.
        let turn = if selection.is_stress { index % 2 } else { index / kinds };
        let position = if self.is_any_node { turn % node_count } else { 0 };
        Cast::new(node_count, position)
    }
}

/// Identifies a generated scene, and which of its steps are played.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Selection {
    pub(super) number: u64,
    pub(super) is_stress: bool,
    /// The numbers of the steps to play; `None` plays all steps.
    pub(super) steps: Option<Vec<u64>>,
}

impl Default for Selection {
    fn default() -> Self {
        Self { number: 1, is_stress: false, steps: None }
    }
}

impl Selection {
    /// The seed for all random choices of the scene.
    pub(super) const fn seed(&self) -> u64 {
        if self.is_stress { self.number ^ (1 << 31) } else { self.number }
    }

    pub(super) fn parse(name: &str) -> Option<Self> {
        if name == NAME {
            return Some(Self::default());
        }
        let parse = |text: &str| text.parse::<u32>().ok().map(u64::from);
        let is_stress = name.starts_with(STRESS_NAME);
        let rest =
            name.strip_prefix(if is_stress { STRESS_NAME } else { NAME })?.strip_prefix('-')?;
        let Some((number, steps)) = rest.split_once(':') else {
            return Some(Self { number: parse(rest)?, is_stress, steps: None });
        };
        let steps = if steps == NO_STEPS { "" } else { steps };
        let steps = steps.split_terminator('.').map(parse).collect::<Option<_>>()?;
        Some(Self { number: parse(number)?, is_stress, steps: Some(steps) })
    }
}

impl fmt::Display for Selection {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = if self.is_stress { STRESS_NAME } else { NAME };
        write!(formatter, "{name}-{}", self.number)?;
        let Some(steps) = &self.steps else { return Ok(()) };
        if steps.is_empty() {
            return write!(formatter, ":{NO_STEPS}");
        }
        write!(formatter, ":{}", steps.iter().map(u64::to_string).collect::<Vec<_>>().join("."))
    }
}

impl Rulebook {
    /// The placeholder scene that stands for all generated scenes; `None` if the lab has no generator.
    #[must_use]
    pub fn all_generated(&'static self) -> Option<&'static Scene> {
        self.generated(NAME)
    }

    /// Creates the generated scene with this name. The scene is leaked, which is acceptable because a check creates
    /// only about a hundred.
    #[must_use]
    pub fn generated(&'static self, name: &str) -> Option<&'static Scene> {
        let generator = self.generator?;
        let selection = Selection::parse(name)?;
        let steps = selection.steps.as_deref().unwrap_or_default();
        let step_count = if selection.is_stress { stress::STEPS } else { generator.step_count };
        if !steps.is_sorted_by(|a, b| a < b) || steps.last() > Some(&step_count) {
            return None;
        }

        Some(Box::leak(Box::new(Scene {
            name: name.to_owned().leak(),
            summary: [
                "The lab takes random steps, and checks every message against the rules.",
                "Le TP agit au hasard, et vérifie que chaque message respecte les règles.",
            ],
            node_count: generator.cast(&selection).names().len(),
            script: generator.script,
            rulebook: Some(self),
        })))
    }
}

impl Scene {
    /// True if this is the placeholder for all generated scenes of a lab.
    #[must_use]
    pub fn is_all_generated(&self) -> bool {
        self.name == NAME && self.is_generated()
    }

    /// True if the scene consists of random steps rather than a written script.
    #[must_use]
    pub fn is_generated(&self) -> bool {
        self.generator().is_some()
    }

    /// True if this is a generated scene from which shrinking has removed steps.
    #[must_use]
    pub fn is_shrunk(&self) -> bool {
        self.generator().is_some_and(|(_, selection)| selection.steps.is_some())
    }

    pub(super) fn generator(&self) -> Option<(Generator, Selection)> {
        Some((self.rulebook?.generator?, Selection::parse(self.name)?))
    }
}

#[cfg(test)]
mod tests {
    use super::Selection;

    #[test]
    fn a_selection_of_zero_steps_is_printed_as_none() {
        for name in ["random-7:none", "random-7:"] {
            let selection = Selection::parse(name).unwrap();
            assert_eq!(selection.to_string(), "random-7:none");
            assert_eq!(selection.steps, Some(Vec::new()));
        }
    }
}
