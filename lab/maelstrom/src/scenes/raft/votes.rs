//! Scenes about elections (§5.2). All logs are empty.

use std::collections::BTreeMap;

use super::{
    cluster::{Cluster, ELECTION_TIMEOUT_MIN_MS, HEARTBEAT_MS, LONG_WAIT_MS, Leader},
    messages::{LogEnd, Sent},
    rules, scenes,
};
use crate::{MILLISECOND_NS, scenes::Stop};

scenes! {
    "election", 3, election: "You campaign, win, and send heartbeats.";
    "follow", 3, follow: "Another candidate wins your term, and later falls silent.";
    "two-candidates", 3, two_candidates: "Two candidates ask for your vote in one term.";
    "own-vote", 5, own_vote: "A candidate asks for your vote in the term in which you campaign.";
    "refused-vote", 3, refused_vote: "Both peers refuse to vote for you.";
    "late-vote", 3, late_vote: "A vote arrives when you already campaign in the next term.";
    "copied-vote", 5, copied_vote: "One vote arrives three times.";
    "old-leader", 3, old_leader: "A leader and a candidate of earlier terms reach you.";
    "step-down", 3, step_down: "You lead, and a follower answers with a later term.";
    "timeouts", 3, timeouts: "Nobody answers, and you campaign again and again.";
}

fn election(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (_, end) = cluster.await_campaign()?;
    if end != LogEnd::default() {
        let sentence = format!(
            "Your log was empty, but you campaigned with `last_index` {} and `last_term` {}. Both must be 0: \
             the first entry has index 1.",
            end.index, end.term
        );
        return cluster.fail(rules::FORMAT, sentence);
    }
    let term = cluster.elect(&["n2"])?;
    let mut heard_ns = BTreeMap::from(["n1", "n2"].map(|peer| (peer, cluster.stage.now_ns())));
    let end_ns = cluster.stage.after_ms(2 * LONG_WAIT_MS);
    while cluster.stage.now_ns() < end_ns {
        let (peer, since_ns) =
            heard_ns.iter().min_by_key(|(_, at)| **at).expect("there are two peers");
        match cluster.next(since_ns + ELECTION_TIMEOUT_MIN_MS * MILLISECOND_NS)? {
            Some((dest, Sent::Append(append))) if append.term == term => {
                *heard_ns.get_mut(dest.as_str()).expect("it is a peer") = cluster.stage.now_ns();
            }
            Some((_, Sent::RequestVote { term: later, .. })) if later > term => {
                let sentence =
                    format!("Both followers answered you, but you campaigned for term {later}.");
                return cluster.fail(rules::HEARTBEAT, sentence);
            }
            Some(_) => {}
            None => {
                let sentence =
                    format!("Then {peer} got no `append` for {ELECTION_TIMEOUT_MIN_MS} ms.");
                return cluster.fail(rules::HEARTBEAT, sentence);
            }
        }
    }
    Ok(())
}

fn follow(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (term, _) = cluster.await_campaign()?;
    let leader = Leader { name: "n1", term, log: Vec::new(), commit: 0 };
    cluster.tell(format!(
        "You campaigned in term {term}, but n1 won it and sent you a heartbeat every 50 ms."
    ));
    for _ in 0..2 * LONG_WAIT_MS / HEARTBEAT_MS {
        cluster.send_append(leader.name, &leader.heartbeat());
        let later =
            cluster.watch(HEARTBEAT_MS, |_, sent| sent.term().filter(|later| *later > term))?;
        if let Some(later) = later {
            return cluster.fail(rules::FOLLOW, format!("You began term {later} nevertheless."));
        }
    }
    cluster.replicate(&leader, 0)?;
    cluster.tell("Then n1 crashed.");
    cluster.await_campaign().map(drop)
}

fn two_candidates(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let term = cluster.obtain_vote("n1", LogEnd::default())?;
    cluster.ask_for_vote_within(HEARTBEAT_MS, "n2", term, LogEnd::default())?;
    cluster.tell("n1 won, and sent you a heartbeat.");
    cluster.send_append("n1", &Leader { name: "n1", term, log: Vec::new(), commit: 0 }.heartbeat());
    cluster.ask_for_vote("n2", term, LogEnd::default()).map(drop)
}

fn own_vote(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (term, _) = cluster.await_campaign()?;
    cluster.tell(format!("You campaigned in term {term}, and so voted for yourself."));
    cluster.ask_for_vote_within(HEARTBEAT_MS, "n2", term, LogEnd::default())?;
    cluster.tell("n1 won that term, and sent you a heartbeat.");
    cluster.send_append("n1", &Leader { name: "n1", term, log: Vec::new(), commit: 0 }.heartbeat());
    cluster.ask_for_vote("n2", term, LogEnd::default()).map(drop)
}

fn refused_vote(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (term, _) = cluster.await_campaign()?;
    cluster.tell(format!(
        "You campaigned in term {term}. n1 and n2 both answered with `granted` false."
    ));
    cluster.send_vote("n1", term, false);
    cluster.send_vote("n2", term, false);
    cluster.wait(LONG_WAIT_MS)
}

fn late_vote(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (first, _) = cluster.await_campaign()?;
    let (second, _) = cluster.await_campaign()?;
    cluster.tell(format!(
        "You campaigned in term {first}, got no answer, and campaigned in term {second}."
    ));
    cluster.tell(format!("Only then did the vote of n1 for term {first} arrive."));
    cluster.send_vote("n1", first, true);
    cluster.wait(LONG_WAIT_MS)
}

fn copied_vote(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (term, _) = cluster.await_campaign()?;
    cluster.tell(format!("You campaigned in term {term}."));
    cluster.tell("n1 voted for you, and the network delivered that vote three times.");
    for _ in 0..3 {
        cluster.send_vote("n1", term, true);
    }
    let (next, _) = cluster.await_campaign()?;
    cluster.tell(format!("In term {next} you campaigned again, and only n2 voted for you."));
    cluster.send_vote("n2", next, true);
    cluster.wait(2 * HEARTBEAT_MS)
}

fn old_leader(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let old = cluster.new_leader("n1", &[]);
    let new = cluster.new_leader("n2", &[]);
    cluster.replicate(&new, 0)?;
    cluster.tell(format!("You followed n2, the leader of term {}.", new.term));
    if cluster.offer(old.name, &old.heartbeat(), 0)?.is_some() {
        let sentence =
            format!("Then an `append` of term {} came from n1, and you accepted it.", old.term);
        return cluster.fail(rules::OLD_TERM, sentence);
    }
    if cluster.ask_for_vote("n1", old.term, LogEnd::default())? {
        let sentence =
            format!("Then a `request_vote` of term {} came from n1, and you granted it.", old.term);
        return cluster.fail(rules::OLD_TERM, sentence);
    }
    Ok(())
}

fn step_down(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let term = cluster.elect(&["n1"])?;
    let later = cluster.new_term();
    for peer in ["n1", "n2"] {
        cluster.peer(peer).term = later;
    }
    cluster.tell(format!(
        "n1 and n2 moved on to term {later}, and rejected your `append` with that term."
    ));
    // The node needs one heartbeat to get the answer, and may have sent another one by then.
    cluster.wait(ELECTION_TIMEOUT_MIN_MS + HEARTBEAT_MS)?;
    let is_old =
        |_: &str, sent| matches!(sent, Sent::Append(append) if append.term == term).then_some(());
    if cluster.watch(ELECTION_TIMEOUT_MIN_MS, is_old)?.is_some() {
        return cluster
            .fail(rules::STEP_DOWN, format!("You went on sending `append` in term {term}."));
    }
    cluster.await_campaign().map(drop)
}

/// Two nodes that start together split the vote for as long as their timeouts are the same. Any difference ends that,
/// whether it is drawn for each election, drawn once, or taken from the node's name.
fn timeouts(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    const ELECTIONS: usize = 20;
    let mut first_ns = Vec::new();
    let start_ns = cluster.stage.now_ns();
    for _ in 0..ELECTIONS {
        cluster.await_campaign()?;
        first_ns.push(cluster.stage.now_ns() - start_ns);
    }
    // A timeout that is drawn once may be the same in two nodes by chance.
    for position in [1, 2, 1, 2, 1, 2] {
        cluster.stage.replace_node(position)?;
        let mut other = Cluster::new(cluster.stage);
        let start_ns = other.stage.now_ns();
        for at_ns in &first_ns {
            other.await_campaign()?;
            if at_ns.abs_diff(other.stage.now_ns() - start_ns) > MILLISECOND_NS {
                return Ok(());
            }
        }
    }
    let [one, two, three] = [0, 1, 2].map(|election| first_ns[election] / MILLISECOND_NS);
    cluster.tell(format!(
        "Nobody answered you. You campaigned after {one}, {two} and {three} ms, and so on."
    ));
    let sentence = format!(
        "Started as n1 and as n2, your program campaigned at the same {ELECTIONS} moments."
    );
    cluster.fail(rules::RANDOM_TIMEOUT, sentence)
}
