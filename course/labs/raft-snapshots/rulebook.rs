//! The rulebook of the lab `raft-snapshots`.
//!
//! A snapshot is equivalent to an `append` of all entries up to the snapshot's last entry, all committed. So it is
//! restated as such an `append`, and the rules and peers of the earlier labs apply to it. A node is free to choose when
//! it compacts its log and what its records contain: only budgets and power cuts test these choices.
//!
//! ```text
//!   history      every entry that was sent, from which a snapshot's log is rebuilt
//!   store        the values and sessions that such a log leads to
//!   invariants   restates each snapshot, and judges its content
//!   model        the model of raft-clients, told where an `append` stands for a snapshot
//!   peers        lets the peers of all scenes of Raft read and send snapshots
//!   scenes       the written scenes; `budgets` has their limits on bytes
//!   rounds       two long scenes, which combine the origins of a snapshot with faults
//! ```

mod budgets;
mod history;
mod invariants;
mod model;
pub(crate) mod peers;
mod rounds;
mod scenes;
mod store;

use node_tester::{
    rulebook::Rulebook,
    scenes::Generator,
    workloads::{CustomWorkload, WorkloadKind},
};

use crate::shared::raft::{self, peers::WithDisk};

node_tester::rules! {
    SNAPSHOT = "snapshot":
        "A snapshot contains the values that result from applying the log up to its `last_index`, and no further.",
        "Un instantané contient les valeurs obtenues en appliquant le journal jusqu'à son `last_index`, pas plus loin.";
    SESSIONS = "sessions":
        "A snapshot contains the `msg_id` and the result of each client's last request. Otherwise its receiver would \
         execute a copy of that request again.",
        "Un instantané contient le `msg_id` et le résultat de la dernière requête de chaque client. Sinon, son \
         destinataire exécuterait de nouveau une copie de cette requête.";
    DISK_BUDGET = "disk-budget":
        "A node replaces applied entries with a snapshot, so that its disk does not grow with every request.",
        "Un nœud remplace les entrées appliquées par un instantané, pour que son disque ne grossisse pas à chaque \
         requête.";
    CATCH_UP_BUDGET = "catch-up-budget":
        "A follower that is far behind gets a snapshot, and not every entry that it has missed.",
        "Un suiveur très en retard reçoit un instantané, et non toutes les entrées qu'il a manquées.";
}

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "raft-snapshots",
    rules: &[raft::rules::RULES, RULES],
    model: model::CompactingRaft::create,
    workload: Some(WorkloadKind::Custom(&CustomWorkload {
        name: "raft-snapshots",
        invariants: Some(|_| Some(Box::new(invariants::SnapshotInvariants::default()))),
        ..raft::workload::WORKLOAD
    })),
    // A served node has not seen the entries that a peer's snapshot replaces, and so cannot judge it.
    mixes_programs: false,
    message_types: raft::messages::TYPES,
    scenes: scenes::SCENES,
    // The suite `raft` is for programs without snapshots.
    group: ("raft-snapshots", "snapshots"),
    generator: Some(Generator::of::<WithDisk>().first(3)),
};
