//! The contestants: clusters of processes on this machine, with default settings.

mod command;

pub(crate) use command::{archipel_commands, killed_with_parent, redis_command, valkey_command};

use std::{
    fs::{self, File},
    net::{TcpListener, TcpStream},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use crate::{plan::Plan, process};

/// How long a cluster may take to start.
const START_TIMEOUT: Duration = Duration::from_secs(300);

/// The servers that are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ContestantKind {
    /// Debian's etcd.
    Etcd,
    /// Our key/value store.
    Archipel,
    /// The null server, which only flushes puts.
    Null,
}

impl ContestantKind {
    pub(crate) const ALL: [Self; 3] = [Self::Etcd, Self::Archipel, Self::Null];

    /// The name in tables and on the command line.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::Archipel => "archipel",
            Self::Null => "null",
        }
    }
}

/// A process of a cluster.
#[derive(Debug)]
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) client_port: u16,
    pub(crate) peer_port: u16,
    pub(crate) folder: PathBuf,
    child: Option<Child>,
}

impl Member {
    /// The address for clients.
    pub(crate) fn address(&self) -> String {
        format!("http://127.0.0.1:{}", self.client_port)
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.as_ref().map_or(0, Child::id)
    }

    pub(crate) fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            // The process may have ended already.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// A running cluster. Dropping it kills the processes and removes their data.
#[derive(Debug)]
pub(crate) struct Contestant {
    pub(crate) kind: ContestantKind,
    pub(crate) members: Vec<Member>,
    program: PathBuf,
    folder: PathBuf,
}

impl Contestant {
    /// Starts a cluster with empty folders and waits until it accepts connections.
    ///
    /// # Errors
    /// If it cannot be started.
    pub(crate) fn start(plan: &Plan, kind: ContestantKind) -> Result<Self, String> {
        let folder = create_empty_folder(&plan.shared.folder, kind.name())?;
        let count = if kind == ContestantKind::Null { 1 } else { plan.members };
        let members =
            (1..=count).map(|number| new_member(&folder, number)).collect::<Result<_, _>>()?;
        let program = if kind == ContestantKind::Etcd { &plan.etcd } else { &plan.shared.archipel };
        let mut contestant = Self { kind, members, program: program.clone(), folder };
        contestant.start_all()?;
        Ok(contestant)
    }

    /// Starts one archipel node, given a system and the option for its second protocol, as in [`archipel_commands`].
    ///
    /// # Errors
    /// If it cannot be started.
    pub(crate) fn start_system(
        plan: &Plan,
        system: [&str; 2],
        options: &[&str],
    ) -> Result<Self, String> {
        let folder = create_empty_folder(&plan.shared.folder, system[0])?;
        let members = vec![new_member(&folder, 1)?];
        let program = plan.shared.archipel.clone();
        let mut commands = archipel_commands(&program, &members, system)?;
        commands[0].args(options);
        let mut node = Self { kind: ContestantKind::Archipel, members, program, folder };
        start_members(&mut node.members, commands, system[0])?;
        Ok(node)
    }

    /// Starts all members and waits until they accept connections.
    ///
    /// # Errors
    /// If one of them cannot be started.
    pub(crate) fn start_all(&mut self) -> Result<(), String> {
        let command = |index| command::command(self.kind, &self.members, index, &self.program);
        let commands = (0..self.members.len()).map(command).collect::<Result<_, _>>()?;
        start_members(&mut self.members, commands, self.kind.name())
    }

    /// Kills all members at once, as a power failure would.
    pub(crate) fn kill_all(&mut self) {
        self.members.iter_mut().for_each(Member::kill);
    }

    /// The addresses for clients.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.members.iter().map(Member::address).collect()
    }

    /// The CPU time that each member has used.
    pub(crate) fn cpu_times(&self) -> Vec<Duration> {
        self.members.iter().map(|member| process::cpu_time(member.pid())).collect()
    }

    /// The resident memory of each member, in bytes.
    pub(crate) fn resident_bytes(&self) -> Vec<u64> {
        self.members.iter().map(|member| process::resident_bytes(member.pid())).collect()
    }
}

impl Drop for Contestant {
    fn drop(&mut self) {
        self.kill_all();
        // A folder that is left over is removed before the next start.
        let _ = fs::remove_dir_all(&self.folder);
    }
}

/// Creates an empty folder with this name in `root`.
///
/// # Errors
/// If it cannot be created.
pub(crate) fn create_empty_folder(root: &Path, name: &str) -> Result<PathBuf, String> {
    let folder = root.join(name);
    // Data of an earlier run is not needed.
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    Ok(folder)
}

/// Starts a process for each member and waits until all accept connections.
///
/// # Errors
/// If one of them cannot be started.
pub(crate) fn start_members(
    members: &mut [Member],
    commands: Vec<Command>,
    name: &str,
) -> Result<(), String> {
    for (member, command) in members.iter_mut().zip(commands) {
        member.child = Some(spawn(command, &member.folder)?);
    }
    let deadline = Instant::now() + START_TIMEOUT;
    for member in members {
        while TcpStream::connect(("127.0.0.1", member.client_port)).is_err() {
            if Instant::now() > deadline {
                return Err(format!("{} of {name} does not start", member.name));
            }
            thread::sleep(Duration::from_millis(2));
        }
    }
    Ok(())
}

/// A member that is not started yet, with its folder in `root`.
///
/// # Errors
/// If no port is free.
pub(crate) fn new_member(root: &Path, number: u16) -> Result<Member, String> {
    let name = format!("member{number}");
    let folder = root.join(&name);
    Ok(Member { client_port: free_port()?, peer_port: free_port()?, folder, name, child: None })
}

fn spawn(mut command: Command, folder: &Path) -> Result<Child, String> {
    let path = folder.with_extension("log");
    let stderr = File::options().create(true).append(true).open(&path);
    let stderr = stderr.map_err(|error| format!("{}: {error}", path.display()))?;
    let stdout = stderr.try_clone().map_err(|error| error.to_string())?;
    command.stdin(Stdio::piped()).stdout(stdout).stderr(stderr);
    command.spawn().map_err(|error| format!("{:?} did not start: {error}", command.get_program()))
}

/// A free port.
pub(crate) fn free_port() -> Result<u16, String> {
    let listener = TcpListener::bind(("127.0.0.1", 0)).map_err(|error| error.to_string())?;
    listener.local_addr().map(|address| address.port()).map_err(|error| error.to_string())
}
