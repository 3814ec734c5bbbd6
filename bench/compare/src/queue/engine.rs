//! The queues: processes on this machine that flush every write before they acknowledge it.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use super::plan::Plan;
use crate::{
    contestant::{
        Member, archipel_commands, create_empty_folder, killed_with_parent, new_member,
        redis_command, start_members,
    },
    process,
};

/// The queues that are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EngineKind {
    /// beanstalkd with a flush for each write to its log.
    Beanstalkd,
    /// A Redis stream with a flush before each reply.
    Redis,
    /// A NATS stream with a flush before each response.
    Nats,
    /// Ours, one node.
    One,
    /// Ours, three nodes.
    Three,
}

impl EngineKind {
    pub(crate) const ALL: [Self; 5] =
        [Self::Beanstalkd, Self::Redis, Self::Nats, Self::One, Self::Three];

    /// The name in tables and on the command line.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Beanstalkd => "beanstalkd",
            Self::Redis => "redis",
            Self::Nats => "nats",
            Self::One => "one",
            Self::Three => "three",
        }
    }

    /// Explains the settings to readers of the table.
    pub(crate) const fn settings(self) -> &'static str {
        match self {
            Self::Beanstalkd => {
                "beanstalkd -b FOLDER -f 0: a flush for each write, one after the other"
            }
            Self::Redis => {
                "redis-server --appendonly yes --appendfsync always: a flush for all that came together"
            }
            Self::Nats => {
                "nats-server with JetStream and sync_interval: always: a flush for each write"
            }
            Self::One => "archipel node --system queue: a flush for all that came together",
            Self::Three => {
                "three of archipel node --system queue: the same, on two nodes of three before the response"
            }
        }
    }
}

/// A running queue. Dropping it kills the processes and removes their data.
#[derive(Debug)]
pub(crate) struct Engine {
    pub(crate) kind: EngineKind,
    /// The processes. Clients connect to their client ports.
    members: Vec<Member>,
    folder: PathBuf,
}

impl Engine {
    /// Starts a queue with empty folders and waits until it accepts connections.
    ///
    /// # Errors
    /// If it cannot be started.
    pub(crate) fn start(plan: &Plan, kind: EngineKind) -> Result<Self, String> {
        let folder = create_empty_folder(&plan.shared.folder, kind.name())?;
        let count = if kind == EngineKind::Three { 3 } else { 1 };
        let members =
            (1..=count).map(|number| new_member(&folder, number)).collect::<Result<_, _>>()?;
        let mut engine = Self { kind, members, folder };
        let commands = engine.commands(plan)?;
        start_members(&mut engine.members, commands, kind.name())?;
        Ok(engine)
    }

    /// The addresses for clients, as `host:port`.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.members.iter().map(|member| format!("127.0.0.1:{}", member.client_port)).collect()
    }

    /// The CPU time that all processes have used.
    pub(crate) fn cpu_time(&self) -> Duration {
        self.members.iter().map(|member| process::cpu_time(member.pid())).sum()
    }

    fn commands(&self, plan: &Plan) -> Result<Vec<Command>, String> {
        match self.kind {
            EngineKind::Beanstalkd => self.members.iter().map(beanstalkd_command).collect(),
            EngineKind::Redis => self.members.iter().map(redis_command).collect(),
            EngineKind::Nats => {
                self.members.iter().map(|member| nats_command(&plan.nats, member)).collect()
            }
            EngineKind::One | EngineKind::Three => archipel_commands(
                &plan.shared.archipel,
                &self.members,
                ["queue", "--beanstalkd-address"],
            ),
        }
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        self.members.iter_mut().for_each(Member::kill);
        // A folder that is left over is removed before the next start.
        let _ = fs::remove_dir_all(&self.folder);
    }
}

fn beanstalkd_command(member: &Member) -> Result<Command, String> {
    fs::create_dir_all(&member.folder).map_err(|error| error.to_string())?;
    let mut command = killed_with_parent("beanstalkd");
    command.args(["-l", "127.0.0.1", "-p", &member.client_port.to_string(), "-f", "0", "-b"]);
    command.arg(&member.folder);
    Ok(command)
}

fn nats_command(program: &Path, member: &Member) -> Result<Command, String> {
    fs::create_dir_all(&member.folder).map_err(|error| error.to_string())?;
    let config = member.folder.join("nats.conf");
    let folder = member.folder.display();
    let config_text = format!("jetstream {{ store_dir: \"{folder}\", sync_interval: always }}\n");
    fs::write(&config, config_text).map_err(|error| format!("{}: {error}", config.display()))?;
    let mut command = killed_with_parent(program);
    command.args(["-a", "127.0.0.1", "-p", &member.client_port.to_string(), "-c"]).arg(config);
    Ok(command)
}
