//! [`Race`]: the random choices of the scheduler, for a few nodes that compete.
//!
//! Probabilistic concurrency testing (Burckhardt, Kothari, Musuvathi and Nagarakatte 2010) lets one thread run at a
//! time, and changes that thread at a few random steps, because most bugs need only a few events in the wrong order.
//! Here one node runs with a bare majority, and is interrupted when it sends a new type of message. Counting types
//! instead of messages finds the phases of any protocol, however often it repeats itself.
//!
//! ```text
//!   move 0   n0 with n2, interrupted     its last messages are held back
//!   move 1   n1 with n2                  then perhaps n2, which is in both majorities, loses power
//!   move 2   n0 with n2 again            its old messages arrive
//!   move 3   n2 with n0 or n1            and so on, until three nodes have answered
//! ```
//! The last quarter of the races begins with an [`Opening`]: a fixed order of moves that chance would seldom find.

use std::collections::BTreeSet;

use kernel::Rng;

use crate::options::REQUESTS_PER_RACE;

/// Two nodes compete, and a third shows what has come of it.
const CONTENDERS: usize = 3;
/// In one of so many races, the second node gets the replies of all others after those of its majority.
const LATE_REPLIES_PERIOD: u64 = 5;

/// The parts in an [`Opening`]. In a larger cluster, `A` and `B` each have half of the further nodes on their side.
const A: usize = 0;
const B: usize = 1;
const C: usize = 2;

/// The first moves of a race.
#[derive(Debug)]
struct Opening {
    /// Who moves, whom it reaches with its first and with its second type of message, and whether it is interrupted
    /// in between.
    moves: &'static [(usize, [usize; 2], bool)],
    /// The move with the power cut, if there may be one, and the victim.
    crash: (usize, usize),
    /// True if the victim is the node that moves, and loses power at the moment when it is interrupted. Its last
    /// messages get through. It has also started anew before the race, so that it begins both attempts alike.
    is_sudden: bool,
}

/// `B` relies on a node that has missed the first question of `A`, and has answered the second.
const LATECOMER: Opening =
    Opening { moves: &[(A, [B, C], false), (B, [C, C], false)], crash: (0, C), is_sudden: false };
/// `A` misses a decision, restarts with its unfinished attempt, and is asked about it.
const SLEEPER: Opening = Opening {
    moves: &[(A, [C, C], true), (B, [C, C], false), (C, [A, A], false)],
    crash: (1, A),
    is_sudden: false,
};
/// The value of `A` reaches a majority in two attempts, with one of `B` in between, as in figure 8 of the Raft paper.
const FIGURE_8: Opening = Opening {
    moves: &[
        (A, [C, C], true),
        (B, [C, C], true),
        (C, [A, A], true),
        (C, [A, A], false),
        (B, [A, A], false),
    ],
    crash: (2, C),
    is_sudden: false,
};
/// Only `C` hears the end of an attempt of `A`, which forgets it and makes another one with `B`. Then `B` and `C`
/// compare the two, at the request of either.
const AMNESIA: [Opening; 2] = [
    Opening {
        moves: &[(A, [C, C], true), (A, [B, B], false), (C, [B, B], false)],
        crash: (0, A),
        is_sudden: true,
    },
    Opening {
        moves: &[(A, [C, C], true), (A, [B, B], false), (B, [C, C], false)],
        crash: (0, A),
        is_sudden: true,
    },
];

#[derive(Debug)]
pub(super) struct Race {
    pub(super) number: u64,
    /// Each race has its own random numbers, so that shrinking can leave out the others.
    pub(super) rng: Rng,
    node_count: usize,
    /// The moves so far.
    pub(super) moves: Vec<Move>,
    /// The nodes at which a request of this race has succeeded.
    pub(super) answered: BTreeSet<usize>,
    /// The index of the move with a power cut, until that has happened.
    pub(super) crash_in: Option<usize>,
    /// True if its first three moves are certainly those of the diagram, with both nodes interrupted. A restart costs
    /// as much as a race, and shows most when two nodes still rely on what the victim has told them.
    is_duel: bool,
    /// With the nodes in the order of their parts.
    opening: Option<(&'static Opening, Vec<usize>)>,
}

/// A time in which one node gets a request, and reaches only some others.
#[derive(Clone, Debug)]
pub(super) struct Move {
    pub(super) node: usize,
    /// The nodes that reach each other, in order and with [`Self::node`].
    pub(super) group: Vec<usize>,
    /// The group from the node's second type of message on, if that is another one. If it is all nodes, they
    /// then also get the messages that they have missed.
    pub(super) later_group: Option<Vec<usize>>,
    /// True if only those messages get through that this node has caused.
    pub(super) is_solo: bool,
    pub(super) backlog: Backlog,
    pub(super) interruption: Option<Interruption>,
    /// True if nothing gets through afterwards for long enough that nodes try again.
    pub(super) ends_with_silence: bool,
    /// What the messages between nodes take, in mean latencies, beside their own.
    pub(super) extra_latencies: u64,
}

/// What happens to the messages within a group that were held back earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Backlog {
    /// All arrive, in their order.
    InOrder,
    /// The oldest between each two nodes arrives, and the others are lost.
    Oldest,
    /// Half of them arrive, in any order.
    Shuffled,
    Lost,
}

/// A move ends when its node has sent so many types of messages, not counting replies.
#[derive(Clone, Copy, Debug)]
pub(super) struct Interruption {
    pub(super) type_count: usize,
    /// True if those last messages get through, and only their replies are held back.
    pub(super) is_after: bool,
}

impl Race {
    pub(super) fn new(
        (number, count): (u64, u64),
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
        let crash_in = may_crash.then_some(opening.map_or(crash_in, |opening| opening.crash.0));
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
        if let Some(next) = self.opening_move(index) {
            self.moves.push(next);
            return self.moves.last();
        }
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
        self.moves.last()
    }

    fn opening_move(&self, index: usize) -> Option<Move> {
        let (opening, nodes) = self.opening.as_ref()?;
        let &(mover, partners, is_interrupted) = opening.moves.get(index)?;
        let part = |position: usize| if position <= C { position } else { (position - C - 1) % 2 };
        let [group, later_group] = partners.map(|partner| {
            let positions = (0..nodes.len()).filter(|it| [mover, partner].contains(&part(*it)));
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
            // The node hears its own reply first, so the two variants show both ways of breaking a tie.
            extra_latencies: if opening.is_sudden && index == 2 { 3 } else { 0 },
        })
    }

    /// The node that starts anew before the race, and loses power as soon as it is interrupted.
    pub(super) fn sudden_victim(&self) -> Option<usize> {
        let (opening, nodes) = self.opening.as_ref()?;
        opening.is_sudden.then(|| nodes[opening.crash.1])
    }

    /// The node that loses power after the last move: mostly one on which two contenders rely.
    pub(super) fn draw_victim(&mut self) -> usize {
        if let Some((opening, nodes)) = &self.opening {
            return nodes[opening.crash.1];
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

    /// Often the third move lets the first node continue, as if nothing had happened in between.
    fn draw_return(&mut self) -> Option<(usize, Vec<usize>)> {
        let [first, _] = &self.moves[..] else { return None };
        let returns =
            !self.answered.contains(&first.node) && (self.is_duel || self.rng.ratio(1, 2));
        returns.then(|| (first.node, first.group.clone()))
    }

    /// A node that has not answered yet. The second one has mostly heard nothing of the first.
    fn draw_node(&mut self) -> usize {
        let contenders: BTreeSet<usize> = self.moves.iter().map(|made| made.node).collect();
        let prefers_outsider = self.moves.len() == 1 && (self.is_duel || self.rng.ratio(4, 5));
        let last = self.moves.last();
        let rank = |node: &usize| {
            (
                self.answered.contains(node),
                contenders.len() >= CONTENDERS && !contenders.contains(node),
                last.is_some_and(|last| last.node == *node),
                prefers_outsider && last.is_some_and(|last| last.group.contains(node)),
                self.rng.next(),
            )
        };
        (0..self.node_count).min_by_key(rank).expect("a cluster has a node")
    }

    /// A bare majority, or sometimes one node too few. The second one mostly shares a single node with the first.
    fn draw_group(&mut self, node: usize) -> Vec<usize> {
        let is_short = self.node_count > 3 && self.rng.ratio(1, 8);
        let avoids = self.moves.len() == 1 && (self.is_duel || self.rng.ratio(4, 5));
        let avoided = self.moves.last().filter(|_| avoids);
        let mut group: Vec<usize> = (0..self.node_count).collect();
        group.sort_by_cached_key(|other| {
            let overlap = avoided.map(|first| (first.node == *other, first.group.contains(other)));
            (*other != node, overlap, self.rng.next())
        });
        group.truncate(self.node_count / 2 + usize::from(!is_short));
        group.sort_unstable();
        group
    }

    /// Sometimes the second node begins with another group, so that a member misses its first question.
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

    /// Early moves leave work half done. Later ones run to the end, so that clients see the result.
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

/// One of the choices, each of which has a weight.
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
