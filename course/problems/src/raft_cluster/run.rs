//! [`Run`]: a random run of Raft with several leaders, each of which reaches only some followers.

use super::{Append, MAJORITY, NODES, NodeState};
use crate::dice::Dice;

/// The longest log that fits on paper.
const ENTRIES_MAX: usize = 8;

/// The state of the cluster after a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Run {
    pub(crate) nodes: [NodeState; NODES],
    /// The leader of the last term.
    pub(crate) leader: usize,

    /// That leader's `matchIndex` for each node. Its own is the end of its log.
    matched: [usize; NODES],
    /// Messages that were sent, each with a state of its receiver in which it could have arrived.
    pub(crate) possible_deliveries: Vec<(Append, NodeState)>,
    #[cfg(test)]
    steps: Vec<tests::Step>,
}

impl Run {
    /// Plays a run in which the last leader sends so many messages. `None` if a log has grown too long.
    pub(crate) fn play(dice: &mut Dice, last_messages: usize) -> Option<Self> {
        let mut run = Self::default();
        let leaders = dice.roll(3..=4);
        for number in 1..=leaders {
            run.elect(dice);
            let messages = if number == leaders { last_messages } else { dice.roll(0..=6) };
            run.write(dice.roll(1..=3));
            if run.nodes[run.leader].log.len() > ENTRIES_MAX {
                return None;
            }
            for _ in 0..messages {
                run.replicate(dice);
            }
        }
        // Each of the messages could also be delayed until now.
        for position in 0..run.possible_deliveries.len() {
            let (append, _) = run.possible_deliveries[position].clone();
            if append.to != run.leader {
                let follower = run.nodes[append.to].clone();
                run.possible_deliveries.push((append, follower));
            }
        }
        Some(run)
    }

    /// How many entries a node's log has in common with the leader's.
    pub(crate) fn common_length(&self, node: usize) -> usize {
        let pairs = self.nodes[self.leader].log.iter().zip(&self.nodes[node].log);
        pairs.take_while(|(own, other)| own == other).count()
    }

    /// The other nodes that would vote for a candidate.
    fn supporters(&self, candidate: usize) -> Vec<usize> {
        let end_of = |node: usize| (self.nodes[node].last_term(), self.nodes[node].log.len());
        (0..NODES)
            .filter(|voter| *voter != candidate && end_of(*voter) <= end_of(candidate))
            .collect()
    }

    fn elect(&mut self, dice: &mut Dice) {
        // A split vote leaves a term without a leader.
        let term = self.nodes[self.leader].term + dice.pick(&[1, 1, 1, 2]);
        let can_win = |candidate: &usize| self.supporters(*candidate).len() + 1 >= MAJORITY;
        let candidates: Vec<usize> = (0..NODES).filter(can_win).collect();
        self.leader = dice.pick(&candidates);
        let voters = dice.subset(self.supporters(self.leader), MAJORITY - 1);
        for node in voters.iter().chain([&self.leader]) {
            self.nodes[*node].term = term;
        }

        self.matched = [0; NODES];
        #[cfg(test)]
        self.steps.push(tests::Step::Election {
            nodes: self.nodes.clone(),
            leader: self.leader,
            voters,
        });
    }

    fn write(&mut self, count: usize) {
        let leader = &mut self.nodes[self.leader];
        leader.log.extend(std::iter::repeat_n(leader.term, count));
        self.matched[self.leader] = leader.log.len();
    }

    /// The leader sends some entries to a follower.
    fn replicate(&mut self, dice: &mut Dice) {
        let to = (self.leader + dice.roll(1..=NODES - 1)) % NODES;
        let length = self.nodes[self.leader].log.len();
        let common = self.common_length(to);
        if common == length {
            return;
        }
        // A leader may not have found the end of the common part yet, or may have gone back too far.
        let attempt = dice.roll(self.matched[to]..=length - 1);
        let attempt = self.message(to, attempt, dice.roll(attempt + 1..=length.min(attempt + 3)));
        self.possible_deliveries.push((attempt, self.nodes[to].clone()));
        let last_index = if dice.one_in(2) { length } else { dice.roll(common + 1..=length) };
        self.deliver(&self.message(to, common, last_index));
    }

    fn message(&self, to: usize, previous_index: usize, last_index: usize) -> Append {
        let leader = &self.nodes[self.leader];
        Append {
            from: self.leader,
            to,
            term: leader.term,
            previous_index,
            previous_term: leader.term_at(previous_index).expect("the leader has this entry"),
            entries: leader.log[previous_index..last_index].to_vec(),
            commit: leader.commit,
        }
    }

    /// Delivers a message that begins where the two logs part, and its acknowledgement.
    fn deliver(&mut self, append: &Append) {
        let follower = &mut self.nodes[append.to];
        #[cfg(test)]
        let before = follower.clone();
        follower.term = append.term;
        follower.log.truncate(append.previous_index);
        follower.log.extend(&append.entries);
        follower.commit = follower.commit.max(append.commit.min(append.last_index()));
        #[cfg(test)]
        self.steps.push(tests::Step::Append {
            before,
            append: append.clone(),
            after: follower.clone(),
        });

        self.matched[append.to] = append.last_index();
        let on_majority = index_on_majority(self.matched);
        let leader = &mut self.nodes[self.leader];
        if leader.term_at(on_majority) == Some(leader.term) {
            leader.commit = on_majority;
        }
    }
}

/// The last index that a majority has, whatever the term of its entry.
pub(crate) fn index_on_majority(mut matched: [usize; NODES]) -> usize {
    matched.sort_unstable();
    matched[NODES - MAJORITY]
}

#[cfg(test)]
mod tests {
    use raft::VoteDecision;

    use super::{Append, NODES, NodeState, Run};
    use crate::{dice::Dice, raft_cluster::Replica};

    /// A step of a run, with the state in which it has happened.
    #[derive(Clone, Debug)]
    pub(super) enum Step {
        Election { nodes: [NodeState; NODES], leader: usize, voters: Vec<usize> },
        Append { before: NodeState, append: Append, after: NodeState },
    }

    #[test]
    fn the_servers_raft_takes_the_same_steps_as_a_run() {
        for seed in 0..1000 {
            let run = Dice::new(seed).until(|dice| Run::play(dice, 5));
            let mut commit_at_election = 0;
            for step in &run.steps {
                match step {
                    Step::Election { nodes, leader, voters } => {
                        commit_at_election = nodes[*leader].commit;
                        for voter in voters {
                            let vote = Replica::start(*voter, &nodes[*voter])
                                .vote_on(*leader, &nodes[*leader]);
                            assert_eq!(vote, VoteDecision::Granted, "seed {seed}");
                        }
                    }
                    Step::Append { before, append, after } => {
                        let mut follower = Replica::start(append.to, before);
                        follower.receive(append);
                        assert_eq!(follower.state(), *after, "seed {seed}");
                    }
                }
            }
            let leader = &run.nodes[run.leader];
            let elected = NodeState { commit: commit_at_election, ..leader.clone() };
            let mut replica = Replica::lead(run.leader, &elected);
            replica.acknowledge(run.matched);
            assert_eq!(replica.state(), *leader, "seed {seed}");
        }
    }
}
