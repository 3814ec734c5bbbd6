//! [`Race`]: a random schedule in which a few nodes compete to handle concurrent requests.
//!
//! Probabilistic concurrency testing (Burckhardt, Kothari, Musuvathi and Nagarakatte 2010) runs one thread at a time
//! and switches threads at a few random steps, because most bugs need only a few events in the wrong order. Here, one
//! node at a time can reach a bare majority, and is interrupted when it sends a new type of message. Counting types
//! instead of messages finds the phases of any protocol, regardless of retries.
//!
//! ```text
//!   move 0   n0 with n2, interrupted     its last messages are held back
//!   move 1   n1 with n2                  then perhaps n2, which is in both majorities, loses power
//!   move 2   n0 with n2 again            its old messages arrive
//!   move 3   n2 with n0 or n1            and so on, until three nodes have answered
//! ```
//! In the last quarter of a run, each race begins with an [`Opening`]: a fixed sequence of moves that would rarely
//! occur by chance.

use std::collections::BTreeSet;

use kernel::Rng;

use crate::options::REQUESTS_PER_RACE;

/// The number of nodes that get requests in a race: two compete, and a third reveals the result.
const CONTENDERS: usize = 3;
/// In one race out of this many, the second node gets its majority's replies first, and then late replies from all
/// other nodes.
const LATE_REPLIES_PERIOD: u64 = 5;

/// The roles in an [`Opening`]. In a cluster of more than three nodes, the extra nodes are split between the sides of
/// `A` and `B`.
const A: usize = 0;
const B: usize = 1;
const C: usize = 2;

/// The first moves of a race.
#[derive(Debug)]
struct Opening {
    /// The moves, in order.
    moves: &'static [OpeningMove],
    /// The index of the move with the power cut, if the run allows power cuts.
    crash_in: usize,
    /// The role that loses power.
    victim: usize,
    /// True if the victim is the moving node, and loses power as soon as it is interrupted. Its last messages get
    /// through. It is also restarted before the race, so that its attempts before and after the power cut start from
    /// the same state.
    is_sudden: bool,
}

/// One move of an [`Opening`], in terms of roles.
#[derive(Clone, Copy, Debug)]
struct OpeningMove {
    mover: usize,
    /// The roles that the mover reaches with its first and with its second type of message.
    partners: [usize; 2],
    /// True if the move ends when the mover sends its second type of message.
    is_interrupted: bool,
}

const fn complete(mover: usize, partners: [usize; 2]) -> OpeningMove {
    OpeningMove { mover, partners, is_interrupted: false }
}

const fn interrupted(mover: usize, partners: [usize; 2]) -> OpeningMove {
    OpeningMove { mover, partners, is_interrupted: true }
}

/// `B` relies on a node that missed the first phase of `A`'s attempt, but took part in the second phase.
const LATECOMER: Opening = Opening {
    moves: &[complete(A, [B, C]), complete(B, [C, C])],
    crash_in: 0,
    victim: C,
    is_sudden: false,
};
/// `A` misses a decision, restarts with an unfinished attempt, and is then asked for its state.
const SLEEPER: Opening = Opening {
    moves: &[interrupted(A, [C, C]), complete(B, [C, C]), complete(C, [A, A])],
    crash_in: 1,
    victim: A,
    is_sudden: false,
};
/// `A`'s value reaches a majority in two attempts, with an attempt by `B` in between, as in figure 8 of the Raft paper.
const FIGURE_8: Opening = Opening {
    moves: &[
        interrupted(A, [C, C]),
        interrupted(B, [C, C]),
        interrupted(C, [A, A]),
        complete(C, [A, A]),
        complete(B, [A, A]),
    ],
    crash_in: 2,
    victim: C,
    is_sudden: false,
};
/// Only `C` receives the last phase of `A`'s attempt. `A` crashes, loses the attempt, and makes a new attempt with `B`.
/// Then either `B` or `C` gets a request, and must choose between the two attempts.
const AMNESIA: [Opening; 2] = [
    Opening {
        moves: &[interrupted(A, [C, C]), complete(A, [B, B]), complete(C, [B, B])],
        crash_in: 0,
        victim: A,
        is_sudden: true,
    },
    Opening {
        moves: &[interrupted(A, [C, C]), complete(A, [B, B]), complete(B, [C, C])],
        crash_in: 0,
        victim: A,
        is_sudden: true,
    },
];

#[derive(Debug)]
pub(super) struct Race {
    pub(super) number: u64,
    /// Each race has its own random number generator, so that it stays the same when shrinking removes other races.
    pub(super) rng: Rng,
    node_count: usize,
    /// The moves so far.
    pub(super) moves: Vec<Move>,
    /// The nodes at which a request of this race has succeeded.
    pub(super) answered: BTreeSet<usize>,
    /// The index of the move with a power cut; `None` once the power cut has happened.
    pub(super) crash_in: Option<usize>,
    /// True if the first three moves follow the module's diagram exactly, with both nodes interrupted. A restart costs
    /// as much as a whole race, so it is best spent where it exposes the most bugs: while two nodes rely on the
    /// victim's replies.
    is_duel: bool,
    /// The opening, if any, and the nodes in the order of their roles.
    opening: Option<(&'static Opening, Vec<usize>)>,
}

/// A phase of a race in which one node gets a request and can reach only some other nodes.
#[derive(Clone, Debug)]
pub(super) struct Move {
    pub(super) node: usize,
    /// The nodes that can reach each other, sorted and including [`Self::node`].
    pub(super) group: Vec<usize>,
    /// A group that replaces `group` when the node sends its second type of message. If this group contains all nodes,
    /// the messages that they have missed are delivered too.
    pub(super) later_group: Option<Vec<usize>>,
    /// True if only messages caused by the moving node get through.
    pub(super) is_solo: bool,
    pub(super) backlog: Backlog,
    pub(super) interruption: Option<Interruption>,
    /// True if the network stays blocked after the move for long enough that nodes retry.
    pub(super) ends_with_silence: bool,
    /// The additional delay of messages between nodes, as a multiple of the mean latency.
    pub(super) extra_latencies: u64,
}

/// What happens to the messages within a group that were held back earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Backlog {
    /// All messages arrive, in order.
    InOrder,
    /// The oldest message between each pair of nodes arrives, and the others are lost.
    Oldest,
    /// Half of the messages arrive, in random order.
    Shuffled,
    Lost,
}

/// Ends a move when its node has sent `type_count` different types of messages, not counting replies.
#[derive(Clone, Copy, Debug)]
pub(super) struct Interruption {
    pub(super) type_count: usize,
    /// True if the messages that trigger the interruption get through, and only their replies are held back.
    pub(super) is_after: bool,
}

impl Race {
    /// Creates race `number` of a run with `count` races.
    pub(super) fn new(
        number: u64,
        count: u64,
        seed: u64,
        node_count: usize,
        may_crash: bool,
    ) -> Self {
        let mut rng = Rng::new(seed.wrapping_add(number)).fork();
        let crash_in = choose(&mut rng, &[(1, 0), (4, 1), (1, 2)]);
        let is_duel = may_crash && crash_in == 1 && rng.ratio(1, 2);
        let opening = match (number % 3, may_crash) {
            _ if node_count < CONTENDERS || number < count * 3 / 4 => None,
            (0, _) => Some(&LATECOMER),
            (2, true) => Some(&AMNESIA[(number % 2) as usize]),
            (_, true) => Some(&SLEEPER),
            (_, false) => Some(&FIGURE_8),
        };
        let crash_in = may_crash.then_some(opening.map_or(crash_in, |opening| opening.crash_in));
        let opening = opening.map(|opening| {
            let mut nodes: Vec<usize> = (0..node_count).collect();
            nodes.sort_by_cached_key(|_| rng.next());
            (opening, nodes)
        });

        Self {
            number,
            rng,
            node_count,
            moves: Vec::new(),
            answered: BTreeSet::new(),
            crash_in,
            is_duel: is_duel && opening.is_none(),
            opening,
        }
    }

    /// Draws the next move; `None` if the race is over.
    pub(super) fn add_move(&mut self) -> Option<&Move> {
        let index = self.moves.len();
        let is_decided = self.answered.len() >= CONTENDERS.min(self.node_count);
        if is_decided || index as u64 == REQUESTS_PER_RACE {
            return None;
        }

        let next = self.opening_move(index);
        if let Some(next) = next {
            self.moves.push(next);
        } else {
            self.add_random_move(index);
            self.add_late_replies();
        }
        self.moves.last()
    }

    fn add_random_move(&mut self, index: usize) {
        let (node, mut group) = self.draw_return().unwrap_or_else(|| {
            let node = self.draw_node();
            (node, self.draw_group(node))
        });
        let first_group = self.draw_first_group(node, &group);
        let later_group = first_group.map(|first| std::mem::replace(&mut group, first));
        let interruption = self.draw_interruption();

        let rng = &mut self.rng;
        let backlogs = [
            (7, Backlog::InOrder),
            (8, Backlog::Oldest),
            (3, Backlog::Shuffled),
            (2, Backlog::Lost),
        ];
        self.moves.push(Move {
            node,
            group,
            later_group,
            is_solo: rng.ratio(4, 5),
            backlog: choose(rng, &backlogs),
            interruption,
            ends_with_silence: index < CONTENDERS && rng.ratio(1, 4),
            extra_latencies: 0,
        });
    }

    /// In some races, changes the second move so that nodes outside its majority reply late.
    fn add_late_replies(&mut self) {
        let has_late_replies = self.number % LATE_REPLIES_PERIOD == LATE_REPLIES_PERIOD - 1;
        if let [_, second] = &mut self.moves[..]
            && has_late_replies
            && self.crash_in.is_none()
        {
            second.group = second.later_group.take().unwrap_or_else(|| second.group.clone());
            second.later_group = Some((0..self.node_count).collect());
            second.is_solo = true;
            second.backlog = Backlog::InOrder;
            second.interruption = None;
        }
    }

    fn opening_move(&self, index: usize) -> Option<Move> {
        let (opening, nodes) = self.opening.as_ref()?;
        let OpeningMove { mover, partners, is_interrupted } = *opening.moves.get(index)?;
        let role = |position: usize| if position <= C { position } else { (position - C - 1) % 2 };
        let [group, later_group] = partners.map(|partner| {
            let positions =
                (0..nodes.len()).filter(|position| [mover, partner].contains(&role(*position)));
            Vec::from_iter(positions.map(|position| nodes[position]).collect::<BTreeSet<_>>())
        });
        Some(Move {
            node: nodes[mover],
            later_group: (later_group != group).then_some(later_group),
            group,
            is_solo: true,
            backlog: Backlog::Lost,
            interruption: is_interrupted
                .then_some(Interruption { type_count: 2, is_after: opening.is_sudden }),
            ends_with_silence: self.crash_in == Some(index) && !opening.is_sudden,
            // The delay makes the node's own reply arrive first, so the two `AMNESIA` variants test both ways of
            // breaking a tie.
            extra_latencies: if opening.is_sudden && index == 2 { 3 } else { 0 },
        })
    }

    /// The node that is restarted before the race, and loses power as soon as it is interrupted.
    pub(super) fn sudden_victim(&self) -> Option<usize> {
        let (opening, nodes) = self.opening.as_ref()?;
        opening.is_sudden.then(|| nodes[opening.victim])
    }

    /// Chooses the node that loses power after the current move, preferring a node in the majorities of both
    /// contenders.
    pub(super) fn draw_victim(&mut self) -> usize {
        if let Some((opening, nodes)) = &self.opening {
            return nodes[opening.victim];
        }

        let (last, earlier) = self.moves.split_last().expect("a power cut follows a move");
        let prefers_shared = self.is_duel || self.rng.ratio(3, 4);
        let is_shared = |node: usize| {
            node != last.node && earlier.last().is_some_and(|before| before.group.contains(&node))
        };
        let mut nodes = last.group.clone();
        nodes.sort_by_cached_key(|node| (prefers_shared && !is_shared(*node), self.rng.next()));
        nodes[0]
    }

    /// Decides whether the third move returns to the first node and its group, as if nothing had happened in between.
    fn draw_return(&mut self) -> Option<(usize, Vec<usize>)> {
        let [first, _] = &self.moves[..] else { return None };
        let returns =
            !self.answered.contains(&first.node) && (self.is_duel || self.rng.ratio(1, 2));
        returns.then(|| (first.node, first.group.clone()))
    }

    /// Chooses the next node to move, preferring nodes that have not answered. The second node is usually outside the
    /// first group.
    fn draw_node(&mut self) -> usize {
        let contenders: BTreeSet<usize> = self.moves.iter().map(|made| made.node).collect();
        let prefers_outsider = self.moves.len() == 1 && (self.is_duel || self.rng.ratio(4, 5));
        let last = self.moves.last();
        // Each criterion counts against a node, in order of importance. Ties are broken at random.
        let rank = |node: &usize| {
            let has_answered = self.answered.contains(node);
            let is_extra = contenders.len() >= CONTENDERS && !contenders.contains(node);
            let has_just_moved = last.is_some_and(|last| last.node == *node);
            let is_insider = prefers_outsider && last.is_some_and(|last| last.group.contains(node));
            (has_answered, is_extra, has_just_moved, is_insider, self.rng.next())
        };
        (0..self.node_count).min_by_key(rank).expect("a cluster has a node")
    }

    /// Draws a bare majority that includes `node`, or sometimes one node fewer. The second group usually overlaps the
    /// first in a single node.
    fn draw_group(&mut self, node: usize) -> Vec<usize> {
        let is_short = self.node_count > 3 && self.rng.ratio(1, 8);
        let avoids = self.moves.len() == 1 && (self.is_duel || self.rng.ratio(4, 5));
        let avoided = if avoids { self.moves.last() } else { None };

        // The node itself sorts first, and the members of the avoided group sort last.
        let mut group: Vec<usize> = (0..self.node_count).collect();
        group.sort_by_cached_key(|other| {
            let overlap = avoided.map(|first| (first.node == *other, first.group.contains(other)));
            (*other != node, overlap, self.rng.next())
        });
        group.truncate(self.node_count / 2 + usize::from(!is_short));
        group.sort_unstable();
        group
    }

    /// Sometimes lets the second move start with a different group, so that one member of `group` misses the first
    /// phase.
    fn draw_first_group(&mut self, node: usize, group: &[usize]) -> Option<Vec<usize>> {
        let [first] = &self.moves[..] else { return None };
        if self.is_duel || !self.rng.ratio(2, 5) {
            return None;
        }

        let members = group.iter().copied().filter(|member| *member != node);
        let late = members.max_by_key(|member| first.group.contains(member))?;
        let outsiders = (0..self.node_count).filter(|other| !group.contains(other));
        let early = outsiders.min_by_key(|other| *other == first.node)?;
        let mut nodes = [group, &[early]].concat();
        nodes.retain(|member| *member != late);
        nodes.sort_unstable();
        Some(nodes)
    }

    /// Draws when the next move is interrupted. Early moves leave work half done, and later moves finish so that
    /// clients see the result.
    fn draw_interruption(&mut self) -> Option<Interruption> {
        let before = |type_count| Some(Interruption { type_count, is_after: false });
        let after = |type_count| Some(Interruption { type_count, is_after: true });
        let choices: &[_] = match self.moves.len() {
            0 | 1 if self.is_duel => return before(2),
            2 if self.is_duel => return None,
            0 => &[(3, after(1)), (9, before(2)), (2, after(2)), (1, before(3))],
            1 => &[(8, before(2)), (1, after(2)), (1, before(3)), (8, None)],
            2 => &[(1, before(2)), (3, None)],
            _ => return None,
        };
        choose(&mut self.rng, choices)
    }
}

/// Picks one of the choices at random, in proportion to its weight.
fn choose<T: Copy>(rng: &mut Rng, choices: &[(u64, T)]) -> T {
    let mut ticket = rng.below(choices.iter().map(|(weight, _)| weight).sum());
    for (weight, choice) in choices {
        if ticket < *weight {
            return *choice;
        }
        ticket -= weight;
    }
    unreachable!("the ticket is below the sum of the weights")
}
