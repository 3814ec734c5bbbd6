//! Recordings for `archipel replay` and `archipel play`: the image of a Raft node, and its inputs.
//!
//! The image format changes with the fields of the node, so a saved image would soon be rejected at its first bytes.
//! The first part of an input therefore describes changes to an image from this build. The other parts are the node's
//! inputs.

use std::{collections::BTreeMap, sync::LazyLock};

use host_io::LastInputs;
use kernel::{
    Bytes, ClusterTime, EntryId, HardState, Image, Incarnation, Index, Input, Instant, Lineage,
    Member, Membership, Node, NodeId, PeerId, Ticket, Wire, Writer, checksum::crc32c,
};
use raft::{Boot, Config, Message, Raft, Request};

use crate::split_parts;

const ME: PeerId = PeerId { node: NodeId(1), incarnation: Incarnation(1) };

/// Two images: the leader of a single-node cluster with a command in its log, and a campaigning node in a cluster of
/// three.
static IMAGES: LazyLock<[Bytes; 2]> = LazyLock::new(|| [1, 3].map(image));

fn image(nodes: u64) -> Bytes {
    let members: BTreeMap<_, _> = (1..=nodes).map(|id| (NodeId(id), Member::default())).collect();
    let boot = Boot {
        me: ME,
        seed: 1,
        hard_state: HardState::default(),
        base: EntryId::default(),
        base_cluster_time: ClusterTime(0),
        membership: Membership::of_voters(members),
        entries: Vec::new(),
        applied: Index(0),
        lineage: Lineage::default(),
        uncertain_until: None,
    };
    let mut raft = Raft::new(Config::default(), boot, Instant(0));
    let request = Request::Command { data: Bytes::from_static(b"command"), session: None };
    for input in [Input::Timeout, Input::Request { ticket: Ticket(1), request, wall_ms: 0 }] {
        raft.handle(Instant(10_000_000_000), input, &mut Vec::new());
    }
    raft.image()
}

/// A file with the right checksum, because whoever sends a file can compute it.
fn file(image: &[u8], inputs: &[&[u8]]) -> Bytes {
    let mut body = Writer::default();
    ME.encode(&mut body);
    body.put_bytes(b"node1");
    body.put_bytes(b"kv");
    body.put_u64(0);
    body.put_bytes(b"");
    body.put_u64(0);
    body.put_u64(inputs.len() as u64);
    body.put_bytes(image);
    for input in inputs {
        body.put_u64(0);
        body.put_raw(input);
    }
    let mut file = Writer::default();
    file.put_raw(b"archRply");
    file.put_u32(2);
    file.put_bytes(env!("CARGO_PKG_VERSION").as_bytes());
    file.put_u32(crc32c(body.as_slice()));
    file.put_raw(body.as_slice());
    file.into_bytes()
}

pub(super) fn run(data: &[u8]) {
    let _ = LastInputs::<Raft>::decode(Bytes::copy_from_slice(data));
    let parts: Vec<&[u8]> = split_parts(data).collect();
    let Some((changes, inputs)) = parts.split_first() else { return };
    for original in &*IMAGES {
        let mut image = original.to_vec();
        // Each change is an offset, how many bytes it replaces, how many it inserts, and their value.
        for [low, high, removed, inserted, byte] in changes.as_chunks::<5>().0 {
            let start = usize::from(u16::from_le_bytes([*low, *high])) % (image.len() + 1);
            let end = image.len().min(start + usize::from(*removed));
            image.splice(start..end, vec![*byte; usize::from(*inserted)]);
        }
        let Ok(recording) = LastInputs::<Raft>::decode(file(&image, inputs)) else {
            assert!(!data.is_empty(), "an unchanged recording is decoded");
            continue;
        };
        let image = recording.node.image();
        let again = Raft::from_image(image.clone()).map(|node| node.image());
        assert_eq!(again, Ok(image), "an image is restored to the same node");
        for (_, input) in recording.inputs {
            let again = Input::<Message, Request>::from_bytes(input.to_bytes());
            assert_eq!(
                again.map(|again| again.to_bytes()),
                Ok(input.to_bytes()),
                "an input is kept"
            );
        }
    }
}
