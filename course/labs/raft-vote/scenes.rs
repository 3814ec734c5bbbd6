//! Scenes about elections (§5.2). All logs are empty.

use std::collections::BTreeMap;

use tester::{MILLISECOND_NS, fail, scenes::Stop, tell};

use crate::shared::raft::{
    cluster::{Cluster, ELECTION_TIMEOUT_MIN_MS, HEARTBEAT_MS, LONG_WAIT_MS, Leader},
    messages::{LogEnd, Sent},
    rules,
};

scenes! {
    "election", 3, election:
        "You campaign, win, and send heartbeats.",
        "Vous êtes candidat, vous gagnez, et vous envoyez des battements de cœur.";
    "follow", 3, follow:
        "Another candidate wins your term, and later falls silent.",
        "Un autre candidat gagne votre mandat, puis se tait.";
    "two-candidates", 3, two_candidates:
        "Two candidates ask for your vote in one term.",
        "Deux candidats demandent votre voix dans le même mandat.";
    "own-vote", 5, own_vote:
        "A candidate asks for your vote in the term in which you campaign.",
        "Un candidat demande votre voix dans le mandat où vous êtes vous-même candidat.";
    "refused-vote", 3, refused_vote:
        "Both peers refuse to vote for you.",
        "Vos deux pairs refusent de voter pour vous.";
    "late-vote", 3, late_vote:
        "A vote arrives when you already campaign in the next term.",
        "Une voix arrive alors que vous êtes déjà candidat au mandat suivant.";
    "copied-vote", 5, copied_vote:
        "One vote arrives three times.",
        "Une même voix arrive trois fois.";
    "old-leader", 3, old_leader:
        "A leader and a candidate of earlier terms reach you.",
        "Un leader et un candidat de mandats antérieurs vous écrivent.";
    "step-down", 3, step_down:
        "You lead, and a follower answers with a later term.",
        "Vous êtes leader, et un suiveur répond avec un mandat plus récent.";
    "timeouts", 3, timeouts:
        "Nobody answers, and you campaign again and again.",
        "Personne ne répond, et vous êtes candidat encore et encore.";
}

fn election(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (_, end) = cluster.await_campaign()?;
    if end != LogEnd::default() {
        let LogEnd { index, term } = end;
        return fail!(
            cluster,
            rules::FORMAT,
            "Your log was empty, but you campaigned with `last_index` {index} and `last_term` {term}. Both \
             must be 0: the first entry has index 1.",
            "Votre journal était vide, mais vous vous êtes présenté avec `last_index` {index} et `last_term` \
             {term}. Les deux doivent valoir 0 : la première entrée a l'index 1."
        );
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
                return fail!(
                    cluster,
                    rules::HEARTBEAT,
                    "Both followers answered you, but you campaigned for term {later}.",
                    "Les deux suiveurs vous répondaient, mais vous vous êtes présenté au mandat {later}."
                );
            }
            Some(_) => {}
            None => {
                return fail!(
                    cluster,
                    rules::HEARTBEAT,
                    "Then {peer} got no `append` for {ELECTION_TIMEOUT_MIN_MS} ms.",
                    "Puis {peer} n'a reçu aucun `append` pendant {ELECTION_TIMEOUT_MIN_MS} ms."
                );
            }
        }
    }
    Ok(())
}

fn follow(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (term, _) = cluster.await_campaign()?;
    let leader = Leader { name: "n1", term, log: Vec::new(), commit: 0 };
    tell!(
        cluster,
        "You campaigned in term {term}, but n1 won it and sent you a heartbeat every 50 ms.",
        "Vous étiez candidat au mandat {term}, mais n1 l'a gagné et vous a envoyé un battement de cœur \
             toutes les 50 ms."
    );
    for _ in 0..2 * LONG_WAIT_MS / HEARTBEAT_MS {
        cluster.send_append(leader.name, &leader.heartbeat());
        let later =
            cluster.watch(HEARTBEAT_MS, |_, sent| sent.term().filter(|later| *later > term))?;
        if let Some(later) = later {
            return fail!(
                cluster,
                rules::FOLLOW,
                "You began term {later} nevertheless.",
                "Vous avez pourtant ouvert le mandat {later}."
            );
        }
    }
    cluster.replicate(&leader, 0)?;
    tell!(cluster, "Then n1 crashed.", "Puis n1 est tombé en panne.");
    cluster.await_campaign().map(drop)
}

fn two_candidates(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let term = cluster.obtain_vote("n1", LogEnd::default())?;
    cluster.ask_for_vote_within(HEARTBEAT_MS, "n2", term, LogEnd::default())?;
    tell!(
        cluster,
        "n1 won, and sent you a heartbeat.",
        "n1 a gagné, et vous a envoyé un battement de cœur."
    );
    cluster.send_append("n1", &Leader { name: "n1", term, log: Vec::new(), commit: 0 }.heartbeat());
    cluster.ask_for_vote("n2", term, LogEnd::default()).map(drop)
}

fn own_vote(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (term, _) = cluster.await_campaign()?;
    tell!(
        cluster,
        "You campaigned in term {term}, and so voted for yourself.",
        "Vous vous êtes présenté au mandat {term}, et avez donc voté pour vous."
    );
    cluster.ask_for_vote_within(HEARTBEAT_MS, "n2", term, LogEnd::default())?;
    tell!(
        cluster,
        "n1 won that term, and sent you a heartbeat.",
        "n1 a gagné ce mandat, et vous a envoyé un battement de cœur."
    );
    cluster.send_append("n1", &Leader { name: "n1", term, log: Vec::new(), commit: 0 }.heartbeat());
    cluster.ask_for_vote("n2", term, LogEnd::default()).map(drop)
}

fn refused_vote(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (term, _) = cluster.await_campaign()?;
    tell!(
        cluster,
        "You campaigned in term {term}. n1 and n2 both answered with `granted` false.",
        "Vous vous êtes présenté au mandat {term}. n1 et n2 ont tous deux répondu avec `granted` à false."
    );
    cluster.send_vote("n1", term, false);
    cluster.send_vote("n2", term, false);
    cluster.wait(LONG_WAIT_MS)
}

fn late_vote(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (first, _) = cluster.await_campaign()?;
    let (second, _) = cluster.await_campaign()?;
    tell!(
        cluster,
        "You campaigned in term {first}, got no answer, and campaigned in term {second}.",
        "Vous vous êtes présenté au mandat {first}, sans réponse, puis au mandat {second}."
    );
    tell!(
        cluster,
        "Only then did the vote of n1 for term {first} arrive.",
        "La voix de n1 pour le mandat {first} n'est arrivée qu'à ce moment."
    );
    cluster.send_vote("n1", first, true);
    cluster.wait(LONG_WAIT_MS)
}

fn copied_vote(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (term, _) = cluster.await_campaign()?;
    tell!(cluster, "You campaigned in term {term}.", "Vous vous êtes présenté au mandat {term}.");
    tell!(
        cluster,
        "n1 voted for you, and the network delivered that vote three times.",
        "n1 a voté pour vous, et le réseau a livré cette voix trois fois."
    );
    for _ in 0..3 {
        cluster.send_vote("n1", term, true);
    }
    let (next, _) = cluster.await_campaign()?;
    tell!(
        cluster,
        "In term {next} you campaigned again, and only n2 voted for you.",
        "Vous vous êtes représenté au mandat {next}, et seul n2 a voté pour vous."
    );
    cluster.send_vote("n2", next, true);
    cluster.wait(2 * HEARTBEAT_MS)
}

fn old_leader(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let old = cluster.new_leader("n1", &[]);
    let new = cluster.new_leader("n2", &[]);
    cluster.replicate(&new, 0)?;
    let (old_term, new_term) = (old.term, new.term);
    tell!(
        cluster,
        "You followed n2, the leader of term {new_term}.",
        "Vous suiviez n2, le leader du mandat {new_term}."
    );
    if cluster.offer(old.name, &old.heartbeat(), 0)?.is_some() {
        return fail!(
            cluster,
            rules::OLD_TERM,
            "Then an `append` of term {old_term} came from n1, and you accepted it.",
            "Puis un `append` du mandat {old_term} est arrivé de n1, et vous l'avez accepté."
        );
    }
    if cluster.ask_for_vote("n1", old.term, LogEnd::default())? {
        return fail!(
            cluster,
            rules::OLD_TERM,
            "Then a `request_vote` of term {old_term} came from n1, and you granted it.",
            "Puis un `request_vote` du mandat {old_term} est arrivé de n1, et vous avez accordé votre voix."
        );
    }
    Ok(())
}

fn step_down(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let term = cluster.elect(&["n1"])?;
    let later = cluster.new_term();
    for peer in ["n1", "n2"] {
        cluster.peer(peer).term = later;
    }
    tell!(
        cluster,
        "n1 and n2 moved on to term {later}, and rejected your `append` with that term.",
        "n1 et n2 sont passés au mandat {later}, et ont rejeté votre `append` en indiquant ce mandat."
    );
    // The node needs one heartbeat to get the answer, and may have sent another one by then.
    cluster.wait(ELECTION_TIMEOUT_MIN_MS + HEARTBEAT_MS)?;
    let is_old =
        |_: &str, sent| matches!(sent, Sent::Append(append) if append.term == term).then_some(());
    if cluster.watch(ELECTION_TIMEOUT_MIN_MS, is_old)?.is_some() {
        return fail!(
            cluster,
            rules::STEP_DOWN,
            "You went on sending `append` in term {term}.",
            "Vous avez continué à envoyer des `append` du mandat {term}."
        );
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
    tell!(
        cluster,
        "Nobody answered you. You campaigned after {one}, {two} and {three} ms, and so on.",
        "Personne ne vous a répondu. Vous vous êtes présenté après {one}, {two} et {three} ms, et ainsi \
             de suite."
    );
    fail!(
        cluster,
        rules::RANDOM_TIMEOUT,
        "Started as n1 and as n2, your program campaigned at the same {ELECTIONS} moments.",
        "Lancé comme n1 et comme n2, votre programme s'est présenté aux mêmes {ELECTIONS} instants."
    )
}
