//! Recordings of a cluster: the last inputs of all its nodes, which `archipel play` and the page of a node replay.
//!
//! ```text
//!   nodes ── GET /recording ─┐
//!                            ├─▶ RecordingFile ─▶ player::Recording ─▶ the player
//!   files ───────────────────┘
//! ```

mod service;

use std::{
    io::{self, Write},
    path::{Path, PathBuf},
    time::Duration,
};

use api::node::Members;
use bytes::Bytes;
use client::{Cluster, Request};
use command::{
    exit::{CommandError, CommandResult},
    survey::Survey,
};
use host_io::LastInputs;
use kernel::{Membership, NodeId};
use player::{MissingRecording, NodeRecording, Recording};
use raft::Raft;
use tokio::task::JoinSet;

use crate::system;

pub(crate) use service::ClusterReplay;

/// How long a node may take to send its recording.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// The file extension of recordings.
const EXTENSION: &str = "replay";

/// A member, and where its clients reach it.
#[derive(Clone, Debug)]
pub struct MemberAddress {
    id: NodeId,
    name: String,
    address: String,
}

/// The recording of one node, still encoded.
#[derive(Clone, Debug)]
pub struct RecordingFile {
    member: MemberAddress,
    bytes: Bytes,
}

/// The recordings of all members that have responded.
#[derive(Debug, Default)]
pub struct CollectedRecordings {
    files: Vec<RecordingFile>,
    missing: Vec<MissingRecording>,
}

/// The members of a node's cluster, as the node knows them.
pub fn members_of(membership: &Membership) -> Vec<MemberAddress> {
    let members = membership.members.iter().map(|(id, member)| MemberAddress {
        id: *id,
        name: member.name.clone(),
        address: member.client_address.clone(),
    });
    members.collect()
}

/// Asks a cluster for its members.
pub async fn request_members(cluster: &Cluster) -> CommandResult<Vec<MemberAddress>> {
    let Members { system, members, .. } = Survey::of(cluster).await?.best().members.clone();
    if system::by_name(&system).is_ok_and(|system| !system.has_leader()) {
        return Err(CommandError::usage(format!(
            "The system {system} has no leader and no log, and its nodes record no inputs. There is nothing to replay."
        )));
    }
    let members = members.into_iter().filter_map(|member| {
        let id = NodeId(member.id.parse().ok()?);
        let name = member.name;
        let address = member.client_address;
        Some(MemberAddress { id, name, address })
    });
    Ok(members.collect())
}

impl CollectedRecordings {
    /// Requests the recordings of these members, all at once.
    pub async fn request(cluster: &Cluster, members: Vec<MemberAddress>) -> Self {
        let mut requests = JoinSet::new();
        for member in members {
            let cluster = cluster.clone();
            requests.spawn(async move {
                let response = request_recording(&cluster, &member.address).await;
                (member, response)
            });
        }
        let mut collected = Self::default();
        while let Some(response) = requests.join_next().await {
            let (member, response) = response.expect("a request does not panic");
            match response {
                Ok(bytes) => collected.add(member, bytes),
                Err(reason) => collected.add_missing(&member, reason),
            }
        }
        collected
    }

    /// Adds the recording of a member.
    pub fn add(&mut self, member: MemberAddress, bytes: Bytes) {
        self.files.push(RecordingFile { member, bytes });
    }

    fn add_missing(&mut self, member: &MemberAddress, reason: String) {
        let MemberAddress { id: node, name, .. } = member.clone();
        self.missing.push(MissingRecording { node, name, reason });
    }

    /// Decodes the recordings. A recording from a different build is reported as missing.
    pub fn decode(mut self) -> CommandResult<Recording> {
        let mut nodes = Vec::new();
        let mut system = String::new();
        for RecordingFile { member, bytes } in std::mem::take(&mut self.files) {
            match LastInputs::decode(bytes) {
                Ok(last_inputs) => {
                    system.clone_from(&last_inputs.recorded_node.system);
                    nodes.push(node_recording(last_inputs));
                }
                Err(error) => {
                    self.add_missing(&member, format!("Its recording cannot be read: {error}."));
                }
            }
        }
        if nodes.is_empty() {
            return Err(self.no_recording());
        }
        Ok(Recording { system, nodes: latest_processes(nodes), missing: self.missing })
    }

    fn no_recording(&self) -> CommandError {
        let reasons = self.missing.iter().map(|one| format!("{}: {}", one.name, one.reason));
        let reasons = reasons.collect::<Vec<_>>().join(" ");
        CommandError::usage(format!("No node has a recording. {reasons}"))
    }

    /// Writes a file for each node to a folder, and returns their names. Only their owner may read them.
    pub fn save(&self, folder: &Path) -> CommandResult<Vec<String>> {
        if self.files.is_empty() {
            return Err(self.no_recording());
        }
        let name = |file: &RecordingFile| format!("{}.{EXTENSION}", file_name(&file.member));
        let names: Vec<String> = self.files.iter().map(name).collect();
        let write = |(name, file): (&String, &RecordingFile)| {
            host_io::create_private_file(&folder.join(name))?.write_all(&file.bytes)
        };
        let written = host_io::create_private_folder(folder)
            .and_then(|()| names.iter().zip(&self.files).try_for_each(write));
        written.map_err(|error| {
            CommandError::usage(format!("{} cannot be written: {error}.", folder.display()))
        })?;
        Ok(names)
    }

    /// The members without a recording.
    pub fn missing(&self) -> &[MissingRecording] {
        &self.missing
    }
}

/// The member's file name, without characters that are special in paths.
fn file_name(member: &MemberAddress) -> String {
    let is_harmless = |letter: char| letter.is_alphanumeric() || matches!(letter, '-' | '_');
    let name = member.name.chars().map(|one| if is_harmless(one) { one } else { '_' });
    let name: String = name.collect();
    if name.is_empty() { member.id.to_string() } else { name }
}

/// Requests the recording of one node. If that fails, returns the reason as a sentence.
async fn request_recording(cluster: &Cluster, address: &str) -> Result<Bytes, String> {
    let request = Request::get("/recording");
    match cluster.send_raw_to(address, &request, RESPONSE_TIMEOUT).await {
        Ok((reply, bytes)) if reply.status == 200 => Ok(bytes.into()),
        Ok((reply, _)) => Err(reply.error().to_owned()),
        Err(no_answer) => Err(format!("It does not respond at {address}: {no_answer}.")),
    }
}

/// Reads recordings from files, or from all such files in a folder.
pub fn read_files(paths: &[PathBuf]) -> CommandResult<Recording> {
    let mut nodes = Vec::new();
    let mut system = String::new();
    for path in recording_paths(paths)? {
        let last_inputs = LastInputs::read(&path).map_err(|error| {
            CommandError::usage(format!("{} cannot be replayed: {error}.", path.display()))
        })?;
        system.clone_from(&last_inputs.recorded_node.system);
        nodes.push(node_recording(last_inputs));
    }
    if nodes.is_empty() {
        return Err(CommandError::usage(format!(
            "There are no recordings. Their names end with .{EXTENSION}; `archipel play --cluster HOST:PORT --save \
             FOLDER` writes them."
        )));
    }
    Ok(Recording { system, nodes: latest_processes(nodes), missing: Vec::new() })
}

fn recording_paths(paths: &[PathBuf]) -> CommandResult<Vec<PathBuf>> {
    let mut found = Vec::new();
    for path in paths {
        if !path.is_dir() {
            found.push(path.clone());
            continue;
        }
        let files = folder_listing::read_dir(path).and_then(|files| {
            files.map(|file| Ok(file?.path())).collect::<io::Result<Vec<PathBuf>>>()
        });
        let mut files = files.map_err(|error| {
            CommandError::usage(format!("{} cannot be read: {error}.", path.display()))
        })?;
        files.retain(|file| file.extension().is_some_and(|extension| extension == EXTENSION));
        files.sort();
        found.extend(files);
    }
    Ok(found)
}

fn node_recording(last_inputs: LastInputs<Raft>) -> NodeRecording {
    let LastInputs { recorded_node, inputs_before, node: raft, inputs, .. } = last_inputs;
    let host_io::RecordedNode { me, name, started_ns, .. } = recorded_node;
    NodeRecording { me, name, started_ns, inputs_before, raft, inputs }
}

/// Keeps only the recording of each node's latest incarnation.
fn latest_processes(mut nodes: Vec<NodeRecording>) -> Vec<NodeRecording> {
    nodes.sort_by_key(|node| std::cmp::Reverse(node.me));
    nodes.dedup_by_key(|node| node.me.node);
    nodes.reverse();
    nodes
}
