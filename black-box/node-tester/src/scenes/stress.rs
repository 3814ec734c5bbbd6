//! The extra steps of stress scenes, which trigger the timeouts and limits that a program has chosen for itself.
//!
//! The reference solutions have few timeouts and limits, so the ordinary moves of a lab do not target them. All labs
//! share these steps. A lab only defines what a client asks ([`Peers::ask_as_client`]) and how the node's promises are
//! checked ([`Peers::audit_promises`]).

use super::{Link, Peers, Play, Stop};
use crate::{MILLISECOND_NS, SECOND_NS};

/// The number of steps in a stress scene.
pub(super) const STEPS: u64 = 50;
/// The number of steps from one blackout to the next.
const BLACKOUT_PERIOD: u64 = 8;
/// The blackouts of a scene cycle through these durations. Each is slightly longer than a commonly used timeout.
const BLACKOUTS_MS: [u64; 6] = [1_200, 12_000, 2_500, 62_000, 1_200, 3_500];
/// The number of requests in a [`Stress::Rush`].
const RUSH_REQUESTS: usize = 300;
const RUSH_PAUSE_MS: u64 = 20;
/// The maximum number of turns in one step. Together with the limit on bytes, it keeps a busy program within the
/// scene's budget.
const STEP_TURNS_MAX: usize = 1_400;
const STEP_BYTES_MAX: usize = 300_000;

/// A step that occurs only in stress scenes.
#[derive(Clone, Copy)]
pub(super) enum Stress {
    /// Starting at a random message, the node is partitioned from all peers, while clients keep sending requests.
    Blackout { milliseconds: u64 },
    /// Clients send far more requests than usual.
    Rush,
}

impl Stress {
    /// The stress to apply at `step` of the stress scene with this index; `None` for an ordinary step.
    pub(super) const fn at(index: u64, step: u64) -> Option<Self> {
        if step.is_multiple_of(BLACKOUT_PERIOD) {
            let turn = (index + step / BLACKOUT_PERIOD) as usize % BLACKOUTS_MS.len();
            Some(Self::Blackout { milliseconds: BLACKOUTS_MS[turn] })
        } else if index == 0 && step == STEPS - 1 {
            Some(Self::Rush)
        } else {
            None
        }
    }

    /// Applies the stress, and then audits the node's promises. An earlier audit would reset the timeouts under test.
    pub(super) fn apply<P: Peers>(
        self,
        peers: &mut P,
        play: &mut Play<'_, '_>,
    ) -> Result<(), Stop> {
        match self {
            Self::Blackout { milliseconds } => {
                cut_at_random_message(peers, play)?;
                keep_asking(peers, play, milliseconds)?;
            }
            Self::Rush => rush(peers, play)?,
        }
        peers.audit_promises(play)
    }
}

/// Returns a function that reports whether the step that begins now has used up its turns or bytes.
fn limit_work(play: &Play<'_, '_>) -> impl Fn(&Play<'_, '_>) -> bool + use<> {
    let turns_max = play.stage.turn_count() + STEP_TURNS_MAX;
    let bytes_max = play.stage.budget.written_bytes() + STEP_BYTES_MAX;
    move |play| play.stage.turn_count() > turns_max || play.stage.budget.written_bytes() > bytes_max
}

fn cut_at_random_message<P: Peers>(peers: &mut P, play: &mut Play<'_, '_>) -> Result<(), Stop> {
    peers.prepare_blackout(play)?;
    let messages_max = 2 * play.stage.names().len().min(5) as u64;
    play.stage.network.messages_until_blackout = Some(play.rng.below(messages_max));
    peers.ask_as_client(play)?;
    peers.wait_until(play, 300, |_, play| play.stage.network.messages_until_blackout.is_none())?;

    // Begin the blackout now, even if too few messages were sent to finish the countdown.
    play.stage.network.messages_until_blackout = None;
    play.stage.set_links(Link::Cut);
    Ok(())
}

/// Sends occasional client requests during a blackout of at most `milliseconds`.
fn keep_asking<P: Peers>(
    peers: &mut P,
    play: &mut Play<'_, '_>,
    milliseconds: u64,
) -> Result<(), Stop> {
    let is_exhausted = limit_work(play);
    let began_ns = play.stage.now_ns();
    let end_ns = play.stage.after_ms(milliseconds);
    // A node that gives up, such as a leader that steps down, may be in a wrong state only until its next timeout. To
    // catch that state, short blackouts end as soon as the node stops sending its periodic messages.
    let ends_at_silence = end_ns - began_ns < 10 * SECOND_NS;
    let mut request_ns = began_ns;
    let mut told_ns = began_ns;

    while !is_exhausted(play) {
        let rhythm = play.stage.network.rhythm;
        let until_ns = match rhythm.broken_ns() {
            Some(broken_ns) if ends_at_silence && broken_ns > began_ns => broken_ns.min(end_ns),
            _ => end_ns,
        };
        let now_ns = play.stage.now_ns();
        if now_ns >= until_ns {
            break;
        }

        if now_ns >= request_ns {
            play.tell_time_since(std::mem::replace(&mut told_ns, now_ns));
            // The pauses grow, so that few requests pile up.
            request_ns = now_ns + (3 * (now_ns - began_ns)).max(SECOND_NS / 2);
            peers.ask_as_client(play)?;
        } else {
            let pause_ms = (until_ns.min(request_ns) - now_ns).div_ceil(MILLISECOND_NS).min(500);
            peers.wait_until(play, pause_ms, |_, play| play.stage.network.rhythm != rhythm)?;
        }
    }
    play.tell_time_since(told_ns);
    Ok(())
}

fn rush<P: Peers>(peers: &mut P, play: &mut Play<'_, '_>) -> Result<(), Stop> {
    let is_exhausted = limit_work(play);
    for _ in 0..RUSH_REQUESTS {
        if is_exhausted(play) {
            break;
        }
        peers.ask_as_client(play)?;
        peers.wait(play, RUSH_PAUSE_MS)?;
    }
    Ok(())
}

/// Detects the period at which a node sends to its peers, for example heartbeats or retries.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Rhythm {
    last_sent_ns: u64,
    last_gap_ns: u64,
    period_ns: Option<u64>,
}

impl Rhythm {
    /// Messages less than this far apart belong to the same round.
    const GAP_NS_MIN: u64 = 15 * MILLISECOND_NS;

    pub(super) fn add_message(&mut self, now_ns: u64) {
        let gap_ns = now_ns - self.last_sent_ns;
        if gap_ns < Self::GAP_NS_MIN {
            return;
        }

        // Two equal gaps in a row establish a period.
        if gap_ns.abs_diff(self.last_gap_ns) <= MILLISECOND_NS {
            self.period_ns = Some(gap_ns);
        } else if self.broken_ns().is_some_and(|broken_ns| now_ns > broken_ns) {
            self.period_ns = None;
        }
        self.last_sent_ns = now_ns;
        self.last_gap_ns = gap_ns;
    }

    /// The time at which the node will have missed two rounds if it stays silent.
    fn broken_ns(self) -> Option<u64> {
        Some(self.last_sent_ns + 2 * self.period_ns? + Self::GAP_NS_MIN)
    }
}
