//! Scenes in which the power fails at the moment when the node has made a promise.

use tester::{fail, scenes::Stop, tell, translate};

use crate::{
    registry::raft_log::scenes::{describe_wrong_end, diverge},
    shared::raft::{
        cluster::{Cluster, HEARTBEAT_MS, Leader},
        messages::LogEnd,
        rules,
    },
};

scenes! {
    "crash-after-vote", 3, crash_after_vote:
        "The power fails when you have voted.",
        "Le courant est coupé quand vous venez de voter.";
    "crash-after-winning", 3, crash_after_winning:
        "The power fails when you have won an election.",
        "Le courant est coupé quand vous venez de gagner une élection.";
    "crash-after-append", 3, crash_after_append:
        "The power fails when you have acknowledged entries.",
        "Le courant est coupé quand vous venez d'acquitter des entrées.";
    "crash-after-conflict", 5, crash_after_conflict:
        "The power fails when a new leader has replaced an entry.",
        "Le courant est coupé quand un nouveau leader vient de remplacer une entrée.";
    "crash-after-commit", 3, crash_after_commit:
        "The power fails when you have confirmed a write.",
        "Le courant est coupé quand vous venez de confirmer une écriture.";
}

fn crash_after_vote(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let term = cluster.obtain_vote("n1", LogEnd::default())?;
    cluster.cut_power()?;
    cluster.ask_for_vote("n2", term, LogEnd::default()).map(drop)
}

fn crash_after_winning(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.connect_only(&[]);
    let term = cluster.elect(&["n1"])?;
    tell!(
        cluster,
        "Your own vote was one of the two that you needed.",
        "Votre propre voix était l'une des deux qu'il vous fallait."
    );
    cluster.cut_power()?;
    cluster.ask_for_vote("n2", term, LogEnd::default()).map(drop)
}

fn crash_after_append(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1]);
    cluster.replicate(&leader, 0)?;
    cluster.add_writes(&mut leader, &[2, 3]);
    cluster.replicate(&leader, 1)?;
    tell!(
        cluster,
        "You acknowledged three entries, so the leader n1 committed them.",
        "Vous avez acquitté trois entrées, et le leader n1 les a donc validées."
    );
    let lost_records = cluster.cut_power()?;
    expect_log(cluster, &leader, lost_records)
}

fn crash_after_conflict(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let leader = diverge(cluster)?;
    cluster.replicate(&leader, 1)?;
    tell!(cluster, "You acknowledged that entry.", "Vous avez acquitté cette entrée.");
    let lost_records = cluster.cut_power()?;
    let old =
        Leader { name: "n1", term: leader.log[0].term, log: leader.log[..1].to_vec(), commit: 0 };
    if cluster.offer(old.name, &old.heartbeat(), 0)?.is_some() {
        let term = old.term;
        return fail!(
            cluster,
            rules::DURABLE_VOTE,
            "Afterwards you accepted a late `append` of term {term} from n1.",
            "Ensuite, vous avez accepté de n1 un `append` tardif du mandat {term}."
        );
    }
    expect_log(cluster, &leader, lost_records)
}

fn crash_after_commit(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.connect_only(&["n1"]);
    cluster.elect(&["n1"])?;
    cluster.wait(HEARTBEAT_MS)?;
    tell!(
        cluster,
        "n2 was cut off, so you and n1 were the majority.",
        "n2 était isolé : la majorité, c'était vous et n1."
    );
    cluster.commit_write(1)?;
    let log = &cluster.peer("n1").log;
    let length =
        log.iter().rposition(|entry| entry.op.is_some()).map_or(0, |position| position + 1);
    let expected = LogEnd::of(&log[..length]);
    let lost_records = cluster.cut_power()?;
    let (_, end) = cluster.await_campaign()?;
    if end < expected { fail_with_log(cluster, end, expected, lost_records) } else { Ok(()) }
}

fn expect_log(
    cluster: &mut Cluster<'_, '_>,
    leader: &Leader,
    lost_records: usize,
) -> Result<(), Stop> {
    let ((_, end), expected) = (cluster.await_campaign()?, LogEnd::of(&leader.log));
    if end == expected { Ok(()) } else { fail_with_log(cluster, end, expected, lost_records) }
}

fn fail_with_log(
    cluster: &mut Cluster<'_, '_>,
    end: LogEnd,
    expected: LogEnd,
    lost_records: usize,
) -> Result<(), Stop> {
    cluster.tell(describe_wrong_end(cluster, end, expected));
    let cause = match lost_records {
        0 => translate!(
            cluster.language(),
            "That log was not on your disk, or you did not load it correctly.",
            "Ce journal n'était pas sur votre disque, ou vous l'avez mal chargé."
        ),
        _ => translate!(
            cluster.language(),
            "The last entry had not been flushed.",
            "La dernière entrée n'avait pas été rendue durable par un `flush`."
        ),
    };
    cluster.fail(rules::DURABLE_LOG, cause)
}
