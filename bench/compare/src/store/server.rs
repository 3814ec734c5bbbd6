//! The servers: processes on this machine that flush every write before they acknowledge it.

use std::{fs, path::PathBuf, process::Command, thread, time::Duration};

use super::benchmark;
use crate::{
    contestant::{
        Member, archipel_commands, create_empty_folder, new_member, redis_command, start_members,
        valkey_command,
    },
    options::SharedOptions,
    process,
};

/// The servers that are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ServerKind {
    /// Redis with a flush before each reply.
    Redis,
    /// Valkey with a flush before each reply.
    Valkey,
    /// Redis with a replica, which flushes too.
    Replica,
    /// Ours, one node.
    One,
    /// Ours, three nodes.
    Three,
}

impl ServerKind {
    pub(super) const ALL: [Self; 5] =
        [Self::Redis, Self::Valkey, Self::One, Self::Replica, Self::Three];

    /// The name in tables and on the command line.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Redis => "redis",
            Self::Valkey => "valkey",
            Self::Replica => "replica",
            Self::One => "one",
            Self::Three => "three",
        }
    }
}

/// The resources that a server uses, in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Usage {
    pub(super) resident_bytes: u64,
    /// The space that its files take.
    pub(super) disk_bytes: u64,
    /// All that it has written to the disk.
    pub(super) written_bytes: u64,
}

impl Usage {
    /// The memory, the disk space and what was written.
    pub(super) fn in_mib(self) -> [f64; 3] {
        [self.resident_bytes, self.disk_bytes, self.written_bytes].map(|bytes| (bytes >> 20) as f64)
    }
}

/// A running server. Dropping it kills the processes and removes their data.
#[derive(Debug)]
pub(super) struct Server {
    kind: ServerKind,
    members: Vec<Member>,
    /// The command that starts each member.
    commands: Vec<Command>,
    /// The index of the leader, which gets all requests.
    leader: usize,
    folder: PathBuf,
}

impl Server {
    /// Starts a server with empty folders and waits until it has a leader. Only ours get `memory_mib`.
    ///
    /// # Errors
    /// If it cannot be started.
    pub(super) fn start(
        shared: &SharedOptions,
        kind: ServerKind,
        memory_mib: Option<u64>,
    ) -> Result<Self, String> {
        let folder = create_empty_folder(&shared.folder, &format!("store-{}", kind.name()))?;
        let count = match kind {
            ServerKind::Redis | ServerKind::Valkey | ServerKind::One => 1,
            ServerKind::Replica => 2,
            ServerKind::Three => 3,
        };
        let members =
            (1..=count).map(|number| new_member(&folder, number)).collect::<Result<Vec<_>, _>>()?;
        let commands = match kind {
            ServerKind::Redis => vec![redis_command(&members[0])?],
            ServerKind::Valkey => vec![valkey_command(&members[0])?],
            ServerKind::Replica => replicated_redis_commands(&members)?,
            ServerKind::One | ServerKind::Three => {
                let system = ["store", "--redis-address"];
                let mut commands = archipel_commands(&shared.archipel, &members, system)?;
                if let Some(mib) = memory_mib {
                    for command in &mut commands {
                        command.args(["--memory-mib", &mib.to_string()]);
                    }
                }
                commands
            }
        };
        let mut server = Self { kind, members, commands, leader: 0, folder };
        server.start_processes()?;
        Ok(server)
    }

    /// Starts the processes on their folders, and waits until there is a leader.
    ///
    /// # Errors
    /// If they cannot be started.
    pub(super) fn start_processes(&mut self) -> Result<(), String> {
        let copy = |original: &Command| {
            let mut command = Command::new(original.get_program());
            command.args(original.get_args());
            command
        };
        let commands = self.commands.iter().map(copy).collect();
        start_members(&mut self.members, commands, self.kind.name())?;
        self.find_leader()
    }

    /// Kills the processes, and keeps their data.
    pub(super) fn kill(&mut self) {
        self.members.iter_mut().for_each(Member::kill);
    }

    /// The process of the leader.
    pub(super) fn pid(&self) -> u32 {
        self.members[self.leader].pid()
    }

    /// The client port of the leader.
    pub(super) fn port(&self) -> u16 {
        self.members[self.leader].client_port
    }

    /// The CPU time that all processes have used.
    pub(super) fn cpu_time(&self) -> Duration {
        self.members.iter().map(|member| process::cpu_time(member.pid())).sum()
    }

    /// What the leader uses.
    pub(super) fn usage(&self) -> Usage {
        let leader = &self.members[self.leader];
        Usage {
            resident_bytes: process::resident_bytes(leader.pid()),
            disk_bytes: process::disk_bytes(&leader.folder),
            written_bytes: process::written_bytes(leader.pid()),
        }
    }

    fn find_leader(&mut self) -> Result<(), String> {
        for _ in 0..600 {
            for (index, member) in self.members.iter().enumerate() {
                let info = benchmark::send_command(member.client_port, "info replication")
                    .unwrap_or_default();
                let is_leader = info.contains("raft_role:leader")
                    || info.contains("role:master") && !info.contains("raft_role");
                let has_replica = self.members.len() != 2 || info.contains("state=online");
                if is_leader && has_replica {
                    self.leader = index;
                    return Ok(());
                }
            }
            thread::sleep(Duration::from_millis(50));
        }
        Err("there is no leader".to_owned())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
        // A folder that is left over is removed before the next start.
        let _ = fs::remove_dir_all(&self.folder);
    }
}

fn replicated_redis_commands(members: &[Member]) -> Result<Vec<Command>, String> {
    let first = members[0].client_port.to_string();
    let command = |(index, member): (usize, &Member)| {
        let mut command = redis_command(member)?;
        if index > 0 {
            command.args(["--replicaof", "127.0.0.1", &first]);
        }
        Ok(command)
    };
    members.iter().enumerate().map(command).collect()
}
