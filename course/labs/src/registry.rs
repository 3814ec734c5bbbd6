//! The Rust in the labs' folders: their scenes, models and workloads. A lab that has none is not named here.

use tester::{
    scenes::{Rulebook, Scene},
    workloads::WorkloadKind,
};

use crate::{Lab, shared::raft};

#[path = "../echo"]
pub(crate) mod echo {
    pub(crate) mod model;
    pub(crate) mod scenes;
}
#[path = "../pay-once"]
pub(crate) mod pay_once {
    pub(crate) mod model;
    pub(crate) mod peers;
    pub(crate) mod scenes;
    pub(crate) mod workload;
}
#[path = "../work-queue"]
pub(crate) mod work_queue {
    pub(crate) mod model;
    pub(crate) mod peers;
    pub(crate) mod scenes;
    pub(crate) mod workers;
    pub(crate) mod workload;
}
#[path = "../durable-queue"]
pub(crate) mod durable_queue {
    pub(crate) mod scenes;
}
#[path = "../one-node"]
pub(crate) mod one_node {
    pub(crate) mod model;
    pub(crate) mod peers;
    pub(crate) mod scenes;
}
#[path = "../shards"]
pub(crate) mod shards {
    pub(crate) mod model;
    pub(crate) mod peers;
    pub(crate) mod scenes;
    pub(crate) mod workload;
}
#[path = "../primary-backup"]
pub(crate) mod primary_backup {
    pub(crate) mod model;
    pub(crate) mod peers;
    pub(crate) mod scenes;
    pub(crate) mod workload;
}
#[path = "../quorums"]
pub(crate) mod quorums {
    pub(crate) mod model;
    pub(crate) mod peers;
    pub(crate) mod replicas;
    pub(crate) mod scenes;
    pub(crate) mod workload;
}
#[path = "../basket"]
pub(crate) mod basket {
    pub(crate) mod peers;
    pub(crate) mod scenes;
    pub(crate) mod workload;
}
#[path = "../broadcast"]
pub(crate) mod broadcast {
    pub(crate) mod model;
    pub(crate) mod peers;
    pub(crate) mod scenes;
}
#[path = "../causal-order"]
pub(crate) mod causal_order {
    pub(crate) mod peers;
    pub(crate) mod scenes;
    pub(crate) mod workload;
}
#[path = "../room"]
pub(crate) mod room {
    pub(crate) mod model;
    pub(crate) mod peers;
    pub(crate) mod scenes;
    pub(crate) mod workload;
}
#[path = "../agree"]
pub(crate) mod agree {
    pub(crate) mod scenes;
    pub(crate) mod workload;
}
#[path = "../raft-vote"]
pub(crate) mod raft_vote {
    pub(crate) mod scenes;
}
#[path = "../raft-log"]
pub(crate) mod raft_log {
    pub(crate) mod scenes;
}
#[path = "../raft-leaders"]
pub(crate) mod raft_leaders {
    pub(crate) mod scenes;
}
#[path = "../raft-disk"]
pub(crate) mod raft_disk {
    pub(crate) mod scenes;
}
#[path = "../raft-clients"]
pub(crate) mod raft_clients {
    pub(crate) mod scenes;
}
#[path = "../bank"]
pub(crate) mod bank {
    pub(crate) mod model;
    pub(crate) mod peers;
    pub(crate) mod scenes;
}
#[path = "../shop"]
pub(crate) mod shop {
    pub(crate) mod model;
    pub(crate) mod peers;
    pub(crate) mod scenes;
    pub(crate) mod workload;
}

/// The workloads that the course adds to Maelstrom's.
const WORKLOADS: &[WorkloadKind] = &[
    pay_once::workload::KIND,
    work_queue::workload::KIND,
    shards::workload::KIND,
    primary_backup::workload::KIND,
    quorums::workload::KIND,
    basket::workload::KIND,
    causal_order::workload::KIND,
    room::workload::KIND,
    agree::workload::KIND,
    raft::workload::KIND,
    shop::workload::KIND,
];

/// The models and generated scenes of the labs.
const RULEBOOKS: &[Rulebook] = &[
    echo::model::RULEBOOK,
    pay_once::model::RULEBOOK,
    work_queue::model::RULEBOOK,
    work_queue::model::DURABLE_RULEBOOK,
    one_node::model::RULEBOOK,
    shards::model::RULEBOOK,
    primary_backup::model::RULEBOOK,
    quorums::model::RULEBOOK,
    broadcast::model::RULEBOOK,
    bank::model::RULEBOOK,
    shop::model::RULEBOOK,
    basket::peers::RULEBOOK,
    causal_order::peers::RULEBOOK,
    room::model::RULEBOOK,
    raft::peers::VOTE,
    raft::peers::LOG,
    raft::peers::LEADERS,
    raft::peers::DISK,
    raft::peers::CLIENTS,
    raft::peers::TOGETHER,
];

/// The scenes of all labs.
pub const SUITES: &[Suite] = &[
    Suite {
        name: "chat",
        groups: &[
            Group { name: "broadcast", lab: "broadcast", scenes: broadcast::scenes::SCENES },
            Group {
                name: "causal-order",
                lab: "causal-order",
                scenes: causal_order::scenes::SCENES,
            },
            Group { name: "room", lab: "room", scenes: room::scenes::SCENES },
        ],
    },
    Suite {
        name: "echo",
        groups: &[Group { name: "replies", lab: "echo", scenes: echo::scenes::SCENES }],
    },
    Suite {
        name: "pay-once",
        groups: &[Group { name: "copies", lab: "pay-once", scenes: pay_once::scenes::SCENES }],
    },
    Suite {
        name: "work-queue",
        groups: &[
            Group { name: "leases", lab: "work-queue", scenes: work_queue::scenes::SCENES },
            Group { name: "disk", lab: "durable-queue", scenes: durable_queue::scenes::SCENES },
        ],
    },
    Suite {
        name: "agree",
        groups: &[Group { name: "agree", lab: "agree", scenes: agree::scenes::SCENES }],
    },
    Suite {
        name: "raft",
        groups: &[
            Group { name: "votes", lab: "raft-vote", scenes: raft_vote::scenes::SCENES },
            Group { name: "log", lab: "raft-log", scenes: raft_log::scenes::SCENES },
            Group { name: "leaders", lab: "raft-leaders", scenes: raft_leaders::scenes::SCENES },
            Group { name: "disk", lab: "raft-disk", scenes: raft_disk::scenes::SCENES },
            Group { name: "clients", lab: "raft-clients", scenes: raft_clients::scenes::SCENES },
        ],
    },
    Suite {
        name: "store",
        groups: &[
            Group { name: "one-node", lab: "one-node", scenes: one_node::scenes::SCENES },
            Group { name: "shards", lab: "shards", scenes: shards::scenes::SCENES },
            Group {
                name: "primary-backup",
                lab: "primary-backup",
                scenes: primary_backup::scenes::SCENES,
            },
            Group { name: "quorums", lab: "quorums", scenes: quorums::scenes::SCENES },
            Group { name: "basket", lab: "basket", scenes: basket::scenes::SCENES },
        ],
    },
    Suite {
        name: "workshop",
        groups: &[
            Group { name: "bank", lab: "bank", scenes: bank::scenes::SCENES },
            Group { name: "shop", lab: "shop", scenes: shop::scenes::SCENES },
        ],
    },
];

/// The workload with this name, of Maelstrom or of the course.
///
/// # Errors
/// The advice to choose among the names.
pub fn workload_named(name: &str) -> Result<WorkloadKind, String> {
    workloads().find(|workload| workload.name() == name).ok_or_else(|| {
        format!(
            "choose one of {}",
            workloads().map(WorkloadKind::name).collect::<Vec<_>>().join(", ")
        )
    })
}

/// Maelstrom's workloads, and then those of the labs.
pub fn workloads() -> impl Iterator<Item = WorkloadKind> {
    WorkloadKind::OF_MAELSTROM.iter().chain(WORKLOADS).copied()
}

/// The model and the generated scenes of a lab of the course.
pub(crate) fn rulebook_of(lab: &str) -> Option<&'static Rulebook> {
    RULEBOOKS.iter().find(|rulebook| rulebook.lab == lab)
}

impl Lab {
    /// The scene with this name, which may be a generated one such as `random-7:3.9.14`.
    #[must_use]
    pub fn scene_named(&self, name: &str) -> Option<&'static Scene> {
        let listed = self.scenes.iter().find(|scene| scene.name == name).copied();
        listed.or_else(|| self.scenes.last()?.rulebook?.generated(name))
    }
}

/// The scenes of each lab that has its own.
pub(crate) fn groups() -> impl Iterator<Item = &'static Group> {
    SUITES.iter().flat_map(|suite| suite.groups)
}

/// The scenes for one kind of program, as `archipel lab scenes` offers them.
#[derive(Clone, Copy, Debug)]
pub struct Suite {
    /// Its name on the command line.
    pub name: &'static str,
    /// Its groups, in the order in which a learner builds the program.
    pub groups: &'static [Group],
}

impl Suite {
    /// The suite with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<&'static Self> {
        SUITES.iter().find(|suite| suite.name == name)
    }

    /// All scenes, in order.
    pub fn scenes(&self) -> impl Iterator<Item = &'static Scene> + use<> {
        self.groups.iter().flat_map(|group| group.scenes)
    }

    /// The scenes that have one of these names or belong to a group that has. No name selects all.
    ///
    /// # Errors
    /// The first name that no scene or group has.
    pub fn select<'a>(&self, names: &'a [String]) -> Result<Vec<&'static Scene>, &'a str> {
        let all =
            || self.groups.iter().flat_map(|group| group.scenes.iter().map(move |s| (group, s)));
        let fits =
            |name: &str, (group, scene): (&Group, &Scene)| group.name == name || scene.name == name;
        if let Some(unknown) = names.iter().find(|name| !all().any(|pair| fits(name, pair))) {
            return Err(unknown);
        }
        let chosen =
            all().filter(|pair| names.is_empty() || names.iter().any(|name| fits(name, *pair)));
        Ok(chosen.map(|(_, scene)| scene).collect())
    }
}

/// The scenes in the folder of one lab. They need only what this lab and the earlier ones have built.
#[derive(Clone, Copy, Debug)]
pub struct Group {
    /// Its name on the command line.
    pub name: &'static str,
    /// The name of the lab, by which manifests select these scenes.
    pub lab: &'static str,
    /// Its scenes.
    pub scenes: &'static [Scene],
}

#[cfg(test)]
mod tests {
    use tester::{options::Options, verdict::Verdict, workloads};

    use super::{WORKLOADS, groups};
    use crate::Lab;

    #[test]
    fn an_empty_history_is_valid_for_every_workload() {
        for workload in WORKLOADS {
            let options = Options { availability: Some(1.0), ..Options::new(*workload, 2) };
            assert_eq!(workloads::create(&options).unwrap().check(&[], 0), Verdict::default());
        }
    }

    #[test]
    fn a_lab_plays_all_scenes_of_its_folder() {
        for group in groups() {
            let played = &Lab::named(group.lab).unwrap().scenes;
            for scene in group.scenes {
                assert!(played.iter().any(|other| other.name == scene.name), "{}", scene.name);
            }
        }
    }
}
