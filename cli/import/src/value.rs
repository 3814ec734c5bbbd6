//! [`SourceValue`]: a value of the source, and the commands that create it in the store.
//!
//! A large collection is copied in parts, so that no single step takes long.

use bytes::Bytes;
use rdb::{Dialect, HashField, Stream, StreamId, Value, Versions, snapshot};
use store::{DATABASES, VALUE_BYTES_MAX};

use crate::target::{Args, args};

/// Larger values are copied in parts of this size.
pub(crate) const PART_BYTES: usize = 1 << 20;

/// The estimated encoding overhead of each argument in a part.
const ITEM_OVERHEAD_BYTES: usize = 8;

/// The highest RDB type code that every version of the store can read.
const SHARED_KIND_MAX: u8 = 21;

/// The RDB type code of streams before Redis 7.
const STREAM_WITHOUT_COUNTERS: u8 = 15;

/// A decoded value that the store can hold. All errors in this module are reasons why a key is not copied.
pub(crate) struct SourceValue {
    pub(crate) value: Value,
    /// The value's `DUMP` payload, without the trailing version and checksum.
    content: Bytes,
}

pub(crate) fn require_database(database: u64) -> Result<(), String> {
    if database < u64::from(DATABASES) {
        return Ok(());
    }
    Err(format!("the Redis-compatible store has only the databases 0 to {}", DATABASES - 1))
}

impl SourceValue {
    pub(crate) fn of_payload(payload: &Bytes) -> Result<Self, String> {
        let (content, dialect) =
            rdb::unseal(payload, Versions::Any).ok_or("its payload is damaged")?;
        Self::decode(content, dialect)
    }

    pub(crate) fn decode(content: Bytes, dialect: Dialect) -> Result<Self, String> {
        let value =
            rdb::decode(&content, dialect, usize::MAX).map_err(
                |error| match snapshot::module_of(&content) {
                    Some(id) => format!("{error} ({})", snapshot::module_name(id)),
                    None => error.to_string(),
                },
            )?;

        // The size limit applies to each item, not to the collection as a whole.
        let longest = match &value {
            Value::String(text) => Some(text.len()),
            Value::List(items) | Value::Set(items) => items.iter().map(Bytes::len).max(),
            Value::Hash(fields) => {
                fields.iter().map(|field| field.name.len().max(field.value.len())).max()
            }
            Value::SortedSet(members) => members.iter().map(|(member, _)| member.len()).max(),
            Value::Stream(stream) => {
                stream.entries.iter().flat_map(|entry| &entry.fields).map(Bytes::len).max()
            }
        };
        if longest.is_none() && !matches!(value, Value::Stream(_)) {
            return Err("it is an empty collection".to_owned());
        }
        require_size(longest.unwrap_or(0), "the Redis-compatible store accepts at most")?;
        Ok(Self { value, content })
    }

    pub(crate) fn has_expiring_fields(&self) -> bool {
        matches!(&self.value, Value::Hash(fields) if fields.iter().any(|field| field.expires_ms.is_some()))
    }

    /// True for a stream from Redis 6, which keeps no counters of added, deleted and read entries.
    pub(crate) fn lacks_counters(&self) -> bool {
        self.content[0] == STREAM_WITHOUT_COUNTERS
    }

    pub(crate) fn is_large(&self) -> bool {
        self.content.len() > PART_BYTES
    }

    /// The payload for `RESTORE`, in the oldest RDB version that can represent the value.
    pub(crate) fn payload(&self) -> Result<Bytes, String> {
        let is_shared = self.content[0] <= SHARED_KIND_MAX;
        seal(match &self.value {
            Value::Hash(fields) if !is_shared => rdb::encode_hash(fields),
            Value::Stream(stream) if !is_shared => rdb::encode_stream(stream),
            _ => self.content.to_vec(),
        })
    }

    /// The commands that set a key to this value: a single `RESTORE`, or several commands for a large value.
    pub(crate) fn into_commands(
        self,
        name: &Bytes,
        expires_ms: Option<u64>,
    ) -> Result<Vec<Args>, String> {
        // For `RESTORE`, 0 means that the key does not expire.
        let expires_ms = expires_ms.map(|ms| ms.max(1));
        if !self.is_large() {
            return Ok(vec![restore(name, expires_ms, self.payload()?)]);
        }

        let mut commands = vec![command("del", name, [])];
        commands.extend(match self.value {
            Value::String(text) => vec![command("set", name, [text])],
            Value::List(items) => in_parts("rpush", name, items.into_iter().map(|item| [item])),
            Value::Set(members) => {
                in_parts("sadd", name, members.into_iter().map(|member| [member]))
            }
            Value::SortedSet(members) => {
                let pair = |(member, score)| [store::reply::float(score).into(), member];
                in_parts("zadd", name, members.into_iter().map(pair))
            }
            Value::Hash(fields) => hash_in_parts(name, &fields),
            Value::Stream(stream) => stream_in_parts(name, stream)?,
        });
        commands.extend(expires_ms.map(|ms| command("pexpireat", name, [ms.to_string().into()])));
        Ok(commands)
    }
}

fn require_size(length: usize, limit: &str) -> Result<(), String> {
    if length as u64 <= VALUE_BYTES_MAX {
        return Ok(());
    }
    Err(format!(
        "it holds a value of {} MiB, but {limit} {} MiB",
        length.div_ceil(1 << 20),
        VALUE_BYTES_MAX >> 20
    ))
}

fn seal(content: Vec<u8>) -> Result<Bytes, String> {
    let payload = rdb::seal(content);
    require_size(payload.len(), "a key that is copied in one piece is limited to")?;
    Ok(payload.into())
}

/// A command for one key.
pub(crate) fn command(
    verb: &'static str,
    name: &Bytes,
    rest: impl IntoIterator<Item = Bytes>,
) -> Args {
    [verb.into(), name.clone()].into_iter().chain(rest).collect()
}

pub(crate) fn id_text(id: StreamId) -> String {
    format!("{}-{}", id.ms, id.sequence)
}

fn restore(name: &Bytes, expires_ms: Option<u64>, payload: Bytes) -> Args {
    let expires = expires_ms.unwrap_or(0).to_string();
    command("restore", name, [expires.into(), payload, "replace".into(), "absttl".into()])
}

/// Spreads items over as many `verb` commands as needed to keep each near [`PART_BYTES`].
fn in_parts<const ARGS: usize>(
    verb: &'static str,
    name: &Bytes,
    items: impl Iterator<Item = [Bytes; ARGS]>,
) -> Vec<Args> {
    let mut commands = Vec::new();

    // Start as if a part were full, so that the first item opens a new part.
    let mut bytes = PART_BYTES;
    for item in items {
        let item_bytes: usize = item.iter().map(|arg| arg.len() + ITEM_OVERHEAD_BYTES).sum();
        if bytes + item_bytes > PART_BYTES {
            commands.push(command(verb, name, []));
            bytes = 0;
        }
        bytes += item_bytes;
        commands.last_mut().expect("the first item begins a part").extend(item);
    }
    commands
}

fn hash_in_parts(name: &Bytes, fields: &[HashField]) -> Vec<Args> {
    let mut commands = in_parts(
        "hset",
        name,
        fields.iter().map(|field| [field.name.clone(), field.value.clone()]),
    );
    commands.extend(fields.iter().filter_map(|field| {
        let ms = field.expires_ms?.to_string();
        Some(command(
            "hpexpireat",
            name,
            [ms.into(), "fields".into(), "1".into(), field.name.clone()],
        ))
    }));
    commands
}

/// The commands that rebuild a large stream. The consumer groups are restored first, because only `RESTORE` can create
/// a pending entry for a deleted message.
fn stream_in_parts(name: &Bytes, stream: Stream) -> Result<Vec<Args>, String> {
    let groups = rdb::encode_stream(&Stream { groups: stream.groups, ..Stream::default() });
    let mut commands = vec![restore(name, None, seal(groups)?)];
    for entry in stream.entries {
        commands.push(command(
            "xadd",
            name,
            [id_text(entry.id).into()].into_iter().chain(entry.fields),
        ));
    }

    let last = id_text(stream.last_id);
    let deleted = id_text(stream.max_deleted_id);
    let counters =
        args(&[&last, "entriesadded", &stream.entries_added.to_string(), "maxdeletedid", &deleted]);
    commands.push(command("xsetid", name, counters));
    Ok(commands)
}
