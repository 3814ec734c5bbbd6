//! Why majorities are enough: any two majorities share a voter (§5.4, §6).

use std::collections::BTreeSet;

use archipel_raft::{VoteResult, committed_index, count_votes, has_quorum};
use kernel::{Index, Member, Membership, NodeId};

const NODES: u64 = 5;

/// The nodes in a bit set.
fn nodes(bits: u64) -> BTreeSet<NodeId> {
    (0..NODES).filter(|node| bits & (1 << node) != 0).map(NodeId).collect()
}

fn all_sets() -> impl Iterator<Item = u64> {
    1..1 << NODES
}

fn configuration(voters: u64, outgoing: u64) -> Membership {
    let members = nodes(voters | outgoing);
    Membership {
        members: members.into_iter().map(|node| (node, Member::default())).collect(),
        voters: nodes(voters),
        outgoing: nodes(outgoing),
        learners: BTreeSet::new(),
    }
}

fn decides(membership: &Membership, yes: u64) -> bool {
    has_quorum(membership, |node| yes & (1 << node.0) != 0)
}

/// True if two disjoint sets of nodes can decide, one under each configuration.
fn are_disjoint_decisions_possible(one: &Membership, other: &Membership) -> bool {
    let deciders = all_sets().filter(|yes| decides(one, *yes));
    // It is enough to try the largest disjoint set.
    deciders.into_iter().any(|yes| decides(other, !yes))
}

#[test]
fn two_majorities_share_a_voter() {
    for voters in all_sets() {
        let one = configuration(voters, 0);
        assert!(!are_disjoint_decisions_possible(&one, &one), "{voters:b}");
    }
}

#[test]
fn changing_one_voter_needs_no_joint_configuration() {
    for voters in all_sets() {
        for changed in 0..NODES {
            let next = voters ^ (1 << changed);
            if next != 0 {
                let before = configuration(voters, 0);
                let after = configuration(next, 0);
                assert!(!are_disjoint_decisions_possible(&before, &after), "{voters:b} {next:b}");
            }
        }
    }
}

#[test]
fn a_larger_change_needs_a_joint_configuration() {
    let before = configuration(0b00111, 0);
    let after = configuration(0b11100, 0);
    assert!(are_disjoint_decisions_possible(&before, &after), "1 and 2 against 4 and 5");
}

#[test]
fn a_joint_quorum_overlaps_old_and_new_majorities() {
    for before in all_sets() {
        for after in all_sets() {
            let joint = configuration(after, before);
            for side in [configuration(before, 0), configuration(after, 0)] {
                assert!(!are_disjoint_decisions_possible(&joint, &side), "{before:b} {after:b}");
            }
        }
    }
}

#[test]
fn a_vote_cannot_be_both_won_and_lost() {
    for voters in all_sets() {
        let membership = configuration(voters, 0);
        for yes in all_sets() {
            let result = count_votes(&membership, |node| Some(yes & (1 << node.0) != 0));
            assert_eq!(result == VoteResult::Won, decides(&membership, yes));
            assert!(result != VoteResult::Open, "all have voted");
            let partial =
                count_votes(&membership, |node| (yes & (1 << node.0) != 0).then_some(false));
            let could_win = decides(&membership, !yes);
            assert_eq!(partial == VoteResult::Open, could_win, "{voters:b} {yes:b}");
        }
    }
}

#[test]
fn committed_entries_are_on_a_majority() {
    for voters in all_sets() {
        let membership = configuration(voters, 0);
        for have in all_sets() {
            let index = |node: NodeId| Index(u64::from(have & (1 << node.0) != 0));
            let is_committed = committed_index(&membership, index) == Index(1);
            assert_eq!(is_committed, decides(&membership, have), "{voters:b} {have:b}");
        }
    }
}
