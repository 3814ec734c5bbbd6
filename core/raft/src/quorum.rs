//! Majorities of simple and joint configurations (§6). A majority of N voters is N/2+1, however many of them are down.

use alloc::{collections::BTreeSet, vec::Vec};

use kernel::{Index, Membership, NodeId};

/// The state of a vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VoteResult {
    /// A quorum has granted its votes.
    Won,
    /// A quorum can no longer grant its votes.
    Lost,
    /// Both results are still possible.
    Open,
}

/// The last index that a quorum has, given the last index of each voter.
#[must_use]
pub fn committed_index(membership: &Membership, matched: impl Fn(NodeId) -> Index) -> Index {
    let half = |voters: &BTreeSet<NodeId>| {
        let mut indexes: Vec<Index> = voters.iter().map(|voter| matched(*voter)).collect();
        indexes.sort_unstable();
        // In ascending order, a majority has this index or a later one.
        indexes[indexes.len() - majority(voters)]
    };
    assert!(!membership.voters.is_empty(), "a group has at least one voter");
    let incoming = half(&membership.voters);
    if membership.is_joint() { incoming.min(half(&membership.outgoing)) } else { incoming }
}

/// Counts votes: `vote` is each voter's response, or `None` if it has not responded.
#[must_use]
pub fn count_votes(membership: &Membership, vote: impl Fn(NodeId) -> Option<bool>) -> VoteResult {
    let half = |voters: &BTreeSet<NodeId>| {
        let yes = voters.iter().filter(|voter| vote(**voter) == Some(true)).count();
        let open = voters.iter().filter(|voter| vote(**voter).is_none()).count();
        match majority(voters) {
            needed if yes >= needed => VoteResult::Won,
            needed if yes + open >= needed => VoteResult::Open,
            _ => VoteResult::Lost,
        }
    };
    assert!(!membership.voters.is_empty(), "a group has at least one voter");
    let incoming = half(&membership.voters);
    let outgoing = if membership.is_joint() { half(&membership.outgoing) } else { VoteResult::Won };
    match (incoming, outgoing) {
        (VoteResult::Won, VoteResult::Won) => VoteResult::Won,
        (VoteResult::Lost, _) | (_, VoteResult::Lost) => VoteResult::Lost,
        _ => VoteResult::Open,
    }
}

/// True if the nodes for which `is_in` holds are a quorum.
#[must_use]
pub fn has_quorum(membership: &Membership, is_in: impl Fn(NodeId) -> bool) -> bool {
    count_votes(membership, |voter| Some(is_in(voter))) == VoteResult::Won
}

fn majority(voters: &BTreeSet<NodeId>) -> usize {
    voters.len() / 2 + 1
}

#[cfg(test)]
mod tests {
    use super::{VoteResult, committed_index, count_votes, has_quorum};
    use alloc::{collections::BTreeSet, vec::Vec};
    use kernel::{Index, Member, Membership, NodeId, Rng};

    fn membership(voters: &[u64], outgoing: &[u64]) -> Membership {
        let set = |ids: &[u64]| ids.iter().copied().map(NodeId).collect::<BTreeSet<_>>();
        let members =
            set(voters).union(&set(outgoing)).map(|node| (*node, Member::default())).collect();
        Membership {
            members,
            voters: set(voters),
            outgoing: set(outgoing),
            learners: BTreeSet::new(),
        }
    }

    /// The simple way: tries each index, and returns the largest that a quorum has.
    fn committed_index_by_trying(membership: &Membership, matched: &[Index]) -> Index {
        let matched_of = |node: NodeId| matched[usize::try_from(node.0).expect("small")];
        let mut candidates: Vec<Index> = matched.to_vec();
        candidates.push(Index(0));
        let is_committed =
            |index: &Index| has_quorum(membership, |node| matched_of(node) >= *index);
        candidates.into_iter().filter(is_committed).max().unwrap_or_default()
    }

    #[test]
    fn two_of_four_are_no_majority() {
        let four = membership(&[1, 2, 3, 4], &[]);
        assert!(!has_quorum(&four, |node| node.0 <= 2));
        assert!(has_quorum(&four, |node| node.0 <= 3));
        assert!(has_quorum(&membership(&[1], &[]), |_| true));
        assert!(!has_quorum(&membership(&[1, 2], &[]), |node| node.0 == 1));
    }

    #[test]
    fn a_joint_vote_needs_both_halves() {
        let joint = membership(&[1, 2, 3], &[3, 4, 5]);
        let votes = |yes: &'static [u64]| move |node: NodeId| yes.contains(&node.0).then_some(true);
        assert_eq!(count_votes(&joint, votes(&[1, 2])), VoteResult::Open);
        assert_eq!(count_votes(&joint, votes(&[1, 3, 4])), VoteResult::Won);
        assert_eq!(count_votes(&joint, |node| Some(node.0 < 3)), VoteResult::Lost);
    }

    #[test]
    fn the_commit_index_found_by_sorting_matches_brute_force() {
        let mut rng = Rng::new(1);
        for _ in 0..20_000 {
            let mut node_ids = |least: u64| -> Vec<u64> {
                let count = rng.between(least, 5);
                (0..count).map(|_| rng.below(7)).collect()
            };
            let membership = membership(&node_ids(1), &node_ids(0));
            let matched: Vec<Index> = (0..7).map(|_| Index(rng.below(10))).collect();
            let sorted = committed_index(&membership, |node| {
                matched[usize::try_from(node.0).expect("small")]
            });
            assert_eq!(sorted, committed_index_by_trying(&membership, &matched));
        }
    }
}
