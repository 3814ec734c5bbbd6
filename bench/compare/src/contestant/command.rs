//! The commands that start the contestants, with default settings.

use std::{env, ffi::OsStr, fs, path::Path, process::Command};

use super::{ContestantKind, Member, free_port};

/// The command that starts the member with this index.
///
/// # Errors
/// If the path of this program is unknown.
pub(super) fn command(
    kind: ContestantKind,
    members: &[Member],
    index: usize,
    program: &Path,
) -> Result<Command, String> {
    match kind {
        ContestantKind::Etcd => Ok(etcd_command(members, index, program)),
        ContestantKind::Archipel => Ok(archipel_command(members, index, program)),
        ContestantKind::Null => null_server_command(&members[index]),
    }
}

/// A command whose process is killed when the thread that starts it ends.
pub(crate) fn killed_with_parent(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL"]).arg(program);
    command
}

fn etcd_command(members: &[Member], index: usize, program: &Path) -> Command {
    let member = &members[index];
    let peer_url = |member: &Member| format!("http://127.0.0.1:{}", member.peer_port);
    let cluster: Vec<String> =
        members.iter().map(|member| format!("{}={}", member.name, peer_url(member))).collect();
    let mut command = killed_with_parent(program);
    command
        .args(["--name", &member.name, "--data-dir"])
        .arg(&member.folder)
        .args(["--initial-cluster", &cluster.join(","), "--initial-cluster-state", "new"])
        .args(["--listen-client-urls", &member.address()])
        .args(["--advertise-client-urls", &member.address()])
        .args(["--listen-peer-urls", &peer_url(member)])
        .args(["--initial-advertise-peer-urls", &peer_url(member)])
        // A million keys with their history are below this limit.
        .args(["--quota-backend-bytes", "8589934592"]);
    command
}

fn archipel_command(members: &[Member], index: usize, program: &Path) -> Command {
    let member = &members[index];
    let others = members.iter().filter(|other| other.name != member.name);
    let peers: Vec<String> = others
        .map(|other| format!("{}=127.0.0.1:{}/{}", other.name, other.client_port, other.peer_port))
        .collect();
    let mut command = Command::new(program);
    command
        .args(["node", "--stop-with-stdin", "--name", &member.name, "--dir"])
        .arg(&member.folder)
        .args(["--port", &member.client_port.to_string()])
        .args(["--peer-port", &member.peer_port.to_string()]);
    if !peers.is_empty() {
        command.args(["--peers", &peers.join(",")]);
    }
    command
}

fn null_server_command(member: &Member) -> Result<Command, String> {
    let program =
        env::current_exe().map_err(|error| format!("the path of this program: {error}"))?;
    let mut command = killed_with_parent(program);
    command
        .args(["null-server", &member.client_port.to_string()])
        .arg(member.folder.with_extension("data"));
    Ok(command)
}

/// The commands for nodes of ours that run `system`. Its second protocol gets the client port of each member, and HTTP
/// gets another port.
///
/// # Errors
/// If no port is free.
pub(crate) fn archipel_commands(
    program: &Path,
    members: &[Member],
    [system, option]: [&str; 2],
) -> Result<Vec<Command>, String> {
    let ports = members.iter().map(|_| free_port()).collect::<Result<Vec<u16>, _>>()?;
    let all: Vec<(&Member, u16)> = members.iter().zip(ports).collect();
    let command = |(member, http): &(&Member, u16)| {
        let others = all.iter().filter(|(other, _)| other.name != member.name);
        let address = |(other, http): &(&Member, u16)| {
            format!("{}=127.0.0.1:{http}/{}", other.name, other.peer_port)
        };
        let peers: Vec<String> = others.map(address).collect();
        let mut command = Command::new(program);
        command
            .args([
                "node",
                "--stop-with-stdin",
                "--system",
                system,
                "--name",
                &member.name,
                "--dir",
            ])
            .arg(&member.folder)
            .args(["--port", &http.to_string(), "--peer-port", &member.peer_port.to_string()])
            .args([option, &format!("127.0.0.1:{}", member.client_port)]);
        if !peers.is_empty() {
            command.args(["--peers", &peers.join(",")]);
        }
        command
    };
    Ok(all.iter().map(command).collect())
}

/// Redis with a flush before each reply.
///
/// # Errors
/// If its folder cannot be created.
pub(crate) fn redis_command(member: &Member) -> Result<Command, String> {
    append_only_command("redis-server", member)
}

/// The same for Valkey.
pub(crate) fn valkey_command(member: &Member) -> Result<Command, String> {
    append_only_command("valkey-server", member)
}

fn append_only_command(program: &str, member: &Member) -> Result<Command, String> {
    fs::create_dir_all(&member.folder).map_err(|error| error.to_string())?;
    let mut command = killed_with_parent(program);
    command
        .args(["--bind", "127.0.0.1", "--port", &member.client_port.to_string(), "--save", ""])
        .args(["--appendonly", "yes", "--appendfsync", "always", "--dir"])
        .arg(&member.folder);
    Ok(command)
}
