//! The scene about the election restriction (§5.4.1), which only the short starter of this lab plays.
//!
//! That starter cannot store a leader's entries yet, but it appends entries while it leads. So the node leads first,
//! and gets no acknowledgement, which would oblige it to commit.

use node_tester::{fail, scenes::Stop, tell};

use crate::shared::raft::{
    cluster::{Cluster, HEARTBEAT_MS, LONG_WAIT_MS, TIMEOUT_MS, write},
    messages::{LogEnd, Sent},
    rules,
};

scenes! {
    "election-restriction", 5, election_restriction:
        "Candidates with older and newer logs than yours ask for your vote.",
        "Des candidats au journal plus ancien ou plus récent que le vôtre demandent votre voix.";
}

const WRITES: usize = 3;
/// The node may campaign a few times while it refuses a candidate. It must not reach the next one's term that way.
const TERMS_AHEAD: u64 = 6;

fn election_restriction(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let old = cluster.new_leader("n2", &[]);
    cluster.replicate(&old, 0)?;
    let old_term = old.term;
    tell!(
        cluster,
        "n2 led term {old_term}, and appended many entries that reached nobody.",
        "Leader du mandat {old_term}, n2 a ajouté de nombreuses entrées que personne n'a reçues."
    );
    let Some(own) = append_as_leader(cluster)? else { return expect_no_log(cluster) };
    let LogEnd { term: own_term, index } = own;
    tell!(
        cluster,
        "Clients sent you writes, so your log ended at index {index} with term {own_term}. n3 got all your entries \
         and n1 only the first, but their acknowledgements were lost.",
        "Des clients vous ont envoyé des écritures : votre journal finissait à l'index {index}, au mandat {own_term}. \
         n3 a reçu toutes vos entrées et n1 seulement la première, mais leurs acquittements se sont perdus."
    );

    let term = cluster.skip_terms(TERMS_AHEAD);
    cluster.ask_for_vote(LONG_WAIT_MS, "n2", term, LogEnd { term: old_term, index: index + 5 })?;
    let term = cluster.skip_terms(TERMS_AHEAD);
    cluster.ask_for_vote(LONG_WAIT_MS, "n1", term, LogEnd { term: own_term, index: 1 })?;
    cluster.obtain_vote("n3", own)?;
    tell!(
        cluster,
        "n1 had won term {term} with the votes of n2 and n4, and had appended one entry.",
        "n1 avait gagné le mandat {term} avec les voix de n2 et de n4, et avait ajouté une entrée."
    );
    cluster.obtain_vote("n1", LogEnd { term, index: 2 }).map(drop)
}

/// Elects the node, sends it writes, and returns the end of its log; `None` if it does not replicate the writes.
fn append_as_leader(cluster: &mut Cluster<'_, '_>) -> Result<Option<LogEnd>, Stop> {
    cluster.elect(&["n1", "n3"])?;
    cluster.connect_only(&[]);
    for value in (1..).take(WRITES) {
        cluster.stage.request(write(value));
    }
    cluster.wait(HEARTBEAT_MS)?;
    cluster.watch(TIMEOUT_MS, |_, sent| {
        let Sent::Append(append) = sent else { return None };
        append.places().last().map(|(end, _)| end).filter(|end| end.index >= WRITES)
    })
}

/// A solution of the full starter keeps no log yet, and is correct also in the folder of a short starter. Any other
/// program must replicate its log. The node's next campaign reveals whether it keeps one.
fn expect_no_log(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let successor = cluster.new_leader("n2", &[]);
    cluster.send_append(successor.name, &successor.heartbeat());
    let end = cluster.watch(TIMEOUT_MS, |_, sent| match sent {
        Sent::RequestVote { term, end } if term > successor.term => Some(end),
        _ => None,
    })?;
    let Some(LogEnd { index: index @ WRITES.., .. }) = end else { return Ok(()) };
    fail!(
        cluster,
        rules::REPLICATE,
        "Clients sent you writes, and your next `request_vote` said that your log ends at index {index}. But you led \
         for two seconds without sending these entries. The starter's code sends them: have you changed it?",
        "Des clients vous ont envoyé des écritures, et votre `request_vote` suivant annonce un journal qui finit à \
         l'index {index}. Mais vous avez dirigé deux secondes sans envoyer ces entrées. Le code de départ les envoie : \
         l'avez-vous modifié ?"
    )
}
