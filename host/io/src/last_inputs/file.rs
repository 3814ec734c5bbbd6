//! The format of a recording: `last-inputs-*.replay` in a data folder, and what a running node sends on request.
//!
//! ```text
//! magic      8 bytes   "archRply"
//! format     u32       2
//! version    length u32, text     version of the program that wrote the file
//! checksum   u32       CRC-32C of all that follows
//! node       u64 | incarnation u64
//! name       length u32, text     name of the node for people
//! system     length u32, text     name of the system that it runs
//! started    u64       wall clock time of its start, in nanoseconds since 1970
//! broken     length u32, text     panic message of the broken invariant; empty if the node was running
//! before     u64       number of earlier inputs in this incarnation
//! count      u64       number of inputs in the file
//! image      length u32, bytes    state of the node before these inputs
//! inputs     each: now u64 (nanoseconds since the node started) | input
//! ```
//! Only the build that wrote a file can read it. Unlike all other files in the folder, this one has no stable format,
//! and other versions refuse it.

use std::{fs, path::Path};

use kernel::{
    Bytes, DecodeError, Image, Input, Instant, Node, PeerId, Reader, Wire, Writer,
    checksum::{crc32c, crc32c_of},
};

use super::error::LastInputsError;

const MAGIC: &[u8; 8] = b"archRply";
const FORMAT: u32 = 2;
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The node to which a recording belongs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedNode {
    /// Its id and incarnation.
    pub me: PeerId,
    /// The node's human-readable name.
    pub name: String,
    /// The name of the system that it runs.
    pub system: String,
    /// When its clock was 0, in nanoseconds since 1970 by the wall clock of its machine.
    pub started_ns: u64,
}

/// The content of a file: an earlier state of a node, and all inputs from then until it stopped or was recorded.
#[derive(Debug)]
pub struct LastInputs<N: Node> {
    /// The node.
    pub recorded_node: RecordedNode,
    /// The broken invariant, as reported when the node stopped; empty if it was running.
    pub broken_invariant: String,
    /// Number of inputs before the first one in this file.
    pub inputs_before: u64,
    /// The node before these inputs.
    pub node: N,
    /// The inputs with their times.
    pub inputs: Vec<(Instant, InputOf<N>)>,
}

/// The inputs of a node.
type InputOf<N> = Input<<N as Node>::Message, <N as Node>::Request>;

/// The data to write to a file.
pub(super) struct Recording<'a> {
    pub(super) recorded_node: &'a RecordedNode,
    pub(super) broken: &'a str,
    pub(super) before: u64,
    pub(super) count: u64,
    pub(super) image: Bytes,
    pub(super) inputs: &'a [Bytes],
}

/// Appends an input that was handled at `now`.
pub(super) fn put_input<Message: Wire, Request: Wire>(
    now: Instant,
    input: &Input<Message, Request>,
    writer: &mut Writer,
) {
    writer.put_u64(now.0);
    input.encode(writer);
}

/// Encodes a file.
pub(super) fn encode(recording: &Recording<'_>) -> Bytes {
    let mut body = Writer::default();
    let RecordedNode { me, name, system, started_ns } = recording.recorded_node;
    me.encode(&mut body);
    body.put_bytes(name.as_bytes());
    body.put_bytes(system.as_bytes());
    body.put_u64(*started_ns);
    body.put_bytes(recording.broken.as_bytes());
    body.put_u64(recording.before);
    body.put_u64(recording.count);
    body.put_bytes(&recording.image);
    let parts: Vec<&[u8]> =
        [body.as_slice()].into_iter().chain(recording.inputs.iter().map(AsRef::as_ref)).collect();
    let length: usize = parts.iter().map(|part| part.len()).sum();
    let mut file = Writer::with_capacity(64 + length);
    file.put_raw(MAGIC);
    file.put_u32(FORMAT);
    file.put_bytes(VERSION.as_bytes());
    file.put_u32(crc32c_of(&parts));
    for part in parts {
        file.put_raw(part);
    }
    file.into_bytes()
}

impl<N: Node<Request: Wire> + Image> LastInputs<N> {
    /// Reads the file at `path`.
    ///
    /// # Errors
    /// [`LastInputsError`] says why the file cannot be replayed, and what to do.
    pub fn read(path: &Path) -> Result<Self, LastInputsError> {
        Self::decode(fs::read(path).map_err(LastInputsError::Reading)?.into())
    }

    /// Decodes the content of a file, or what a running node has sent.
    ///
    /// # Errors
    /// As [`LastInputs::read`].
    pub fn decode(bytes: Bytes) -> Result<Self, LastInputsError> {
        let mut reader = Reader::new(bytes);
        let version = read_header(&mut reader)?.ok_or(LastInputsError::OtherFile)?;
        if version != VERSION {
            return Err(LastInputsError::OtherVersion { wrote: version, reads: VERSION });
        }
        let body = read_body(&mut reader).ok_or(LastInputsError::Damaged)?;
        // The checksum matches, so the data is intact. If it still cannot be decoded, another build wrote it.
        Self::decode_body(body).map_err(LastInputsError::OtherBuild)
    }

    fn decode_body(mut reader: Reader) -> Result<Self, DecodeError> {
        let recorded_node = RecordedNode {
            me: PeerId::decode(&mut reader)?,
            name: reader.take_string()?,
            system: reader.take_string()?,
            started_ns: reader.take_u64()?,
        };
        let broken_invariant = reader.take_string()?;
        let inputs_before = reader.take_u64()?;
        let count = reader.take_u64()?;
        let node = N::from_image(reader.take_bytes()?)?;
        let mut inputs = Vec::new();
        for _ in 0..count {
            let now = Instant(reader.take_u64()?);
            inputs.push((now, Input::decode(&mut reader)?));
        }
        reader.finish()?;
        Ok(Self { recorded_node, broken_invariant, inputs_before, node, inputs })
    }
}

/// The version of the program that wrote the file; `None` if it is another kind of file.
fn read_header(reader: &mut Reader) -> Result<Option<String>, LastInputsError> {
    let is_ours = reader.take(MAGIC.len(), "the magic").is_ok_and(|magic| magic == MAGIC[..]);
    if !is_ours {
        return Ok(None);
    }
    let Ok(format) = reader.take_u32() else {
        return Ok(None);
    };
    let version = reader.take_string().map_err(|_| LastInputsError::Damaged)?;
    if format != FORMAT {
        return Err(LastInputsError::OtherVersion { wrote: version, reads: VERSION });
    }
    Ok(Some(version))
}

/// The data after the checksum, if that matches.
fn read_body(reader: &mut Reader) -> Option<Reader> {
    let checksum = reader.take_u32().ok()?;
    let body = reader.take_rest();
    (crc32c(&body) == checksum).then(|| Reader::new(body))
}
