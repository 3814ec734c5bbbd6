//! Script eviction: the sources that `EVALSHA` finds form a size-limited LRU cache. Otherwise a program that embeds its
//! values in the text of its scripts would fill the disk.
//!
//! ```text
//! SCRIPT_USES   class u8 | entry u64, big-endian | digest     nothing: the order of eviction
//!               255 u8 | digest                               class u8 | entry u64 | bytes u64
//! ```
//! Formats before [`SEPARATES_OVERHEAD`](crate::overhead::SEPARATES_OVERHEAD) keep all scripts.

use alloc::{format, vec::Vec};

use bytes::Bytes;
use kernel::{
    DecodeError, FatalError, Reader, Tables, Wire, Writer,
    tables::{PagedScan, successor},
};

use crate::{
    keyspace::Keyspace,
    script::Digest,
    tables::{SCRIPT_USES, SCRIPTS, StoreTables},
};

/// The size of a script's three rows without its source, rounded up.
const ROWS_BYTES: u64 = 128;

/// How a script was stored. Each class has its own limit, so `EVAL` never evicts a loaded script, as in Redis.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ScriptClass {
    /// By `EVAL`.
    Evaluated = 0,
    /// By `SCRIPT LOAD`, or in an earlier format.
    Loaded = 1,
}

/// The scripts of a class.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClassUsage {
    pub(crate) bytes: u64,
    /// A lower bound on the entries in which these scripts were last used. A scan starts there, so that it need not
    /// skip deleted rows.
    pub(crate) oldest_use: u64,
}

/// The last recorded use of a script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ScriptUse {
    class: ScriptClass,
    entry: u64,
    bytes: u64,
}

impl ScriptClass {
    /// The size limit for the scripts of this class. A single script that exceeds it is kept, but evicts all others.
    pub(crate) const fn bytes_max(self) -> u64 {
        match self {
            Self::Evaluated => 8 << 20,
            Self::Loaded => 64 << 20,
        }
    }

    /// Uses are recorded only once a class exceeds half of its limit. So in most stores, running a script writes no row
    /// here.
    fn records_uses(self, tables: &StoreTables<'_>) -> bool {
        let usage = tables.overhead.as_ref().map(|overhead| overhead.scripts[self as usize]);
        usage.is_some_and(|usage| usage.bytes > self.bytes_max() / 2)
    }

    const fn usage<'t>(self, tables: &'t mut StoreTables<'_>) -> &'t mut ClassUsage {
        let overhead = tables.overhead.as_mut().expect("earlier formats evict no scripts");
        &mut overhead.scripts[self as usize]
    }
}

impl ScriptUse {
    fn find(tables: &StoreTables<'_>, digest: &Digest) -> Result<Option<Self>, FatalError> {
        let decoded = tables.get(SCRIPT_USES, &use_key(digest))?.map(Self::from_bytes).transpose();
        decoded.map_err(|error| {
            FatalError::Corrupt(format!("the usage record of a script cannot be decoded: {error}"))
        })
    }

    fn insert(self, tables: &mut StoreTables<'_>, digest: &Digest) -> Result<(), FatalError> {
        self.class.usage(tables).bytes += self.bytes;
        tables.put(SCRIPT_USES, &order_key(self.class, self.entry, digest), &[])?;
        tables.put(SCRIPT_USES, &use_key(digest), &self.to_bytes())
    }

    fn remove(self, tables: &mut StoreTables<'_>, digest: &Digest) -> Result<(), FatalError> {
        self.class.usage(tables).bytes -= self.bytes;
        tables.delete(SCRIPT_USES, &order_key(self.class, self.entry, digest))?;
        tables.delete(SCRIPT_USES, &use_key(digest)).map(drop)
    }
}

/// Stores a script unless it is there, and evicts others of its class to make room.
pub(crate) fn store(
    keyspace: &mut Keyspace<'_>,
    class: ScriptClass,
    digest: &Digest,
    text: &[u8],
) -> Result<(), FatalError> {
    match ScriptUse::find(&keyspace.tables, digest)? {
        None => keyspace.tables.put(SCRIPTS, digest, text)?,
        Some(last) if (last.class, class) == (ScriptClass::Evaluated, ScriptClass::Loaded) => {
            last.remove(&mut keyspace.tables, digest)?;
        }
        Some(_) => return record_use(keyspace, digest),
    }
    let bytes = ROWS_BYTES + text.len() as u64;
    while class.usage(&mut keyspace.tables).bytes > class.bytes_max().saturating_sub(bytes) {
        evict_oldest(keyspace, class)?;
    }
    ScriptUse { class, entry: keyspace.revision, bytes }.insert(&mut keyspace.tables, digest)
}

/// Moves a script to the end of the order of eviction.
pub(crate) fn record_use(keyspace: &mut Keyspace<'_>, digest: &Digest) -> Result<(), FatalError> {
    let tables = &mut keyspace.tables;
    let entry = keyspace.revision;
    if (ScriptClass::Evaluated.records_uses(tables) || ScriptClass::Loaded.records_uses(tables))
        && let Some(last) = ScriptUse::find(tables, digest)?
        && last.entry < entry
    {
        last.remove(tables, digest)?;
        ScriptUse { entry, ..last }.insert(tables, digest)?;
    }
    Ok(())
}

fn evict_oldest(keyspace: &mut Keyspace<'_>, class: ScriptClass) -> Result<(), FatalError> {
    let tables = &mut keyspace.tables;
    let from = order_key(class, class.usage(tables).oldest_use, &[]);
    let rows = tables.scan(SCRIPT_USES, &from, Some(&[class as u8 + 1]), 1)?;
    let digest = rows.first().and_then(|(key, _)| key.last_chunk()).expect("counted rows exist");
    let last = ScriptUse::find(tables, digest)?.expect("a script has both rows");
    class.usage(tables).oldest_use = last.entry;
    last.remove(tables, digest)?;
    keyspace.script_cache.remove_script(digest);
    tables.delete(SCRIPTS, digest).map(drop)
}

/// Deletes all scripts.
pub(crate) fn flush(keyspace: &mut Keyspace<'_>) -> Result<(), FatalError> {
    keyspace.script_cache.clear();
    let tables = &mut keyspace.tables;
    for digest in tables.scan_keys(PagedScan::new(SCRIPTS, &[], None, usize::MAX))? {
        tables.delete(SCRIPTS, &digest)?;
    }
    if let Some(overhead) = &mut tables.overhead {
        overhead.scripts = Default::default();
        for (key, _) in tables.scan(SCRIPT_USES, &[], None, usize::MAX)? {
            tables.delete(SCRIPT_USES, &key)?;
        }
    }
    Ok(())
}

/// Records the scripts of earlier formats as loaded ones, and deletes those beyond the limit.
pub(crate) fn adopt_all(tables: &mut Tables) -> Result<[ClassUsage; 2], FatalError> {
    let class = ScriptClass::Loaded;
    let mut usage = ClassUsage::default();
    let mut from = Bytes::new();
    while let Some((digest, text)) = tables.scan(SCRIPTS, &from, None, 1)?.pop() {
        let first = ScriptUse { class, entry: 0, bytes: ROWS_BYTES + text.len() as u64 };
        if usage.bytes + first.bytes > class.bytes_max() {
            tables.delete(SCRIPTS, &digest)?;
        } else {
            usage.bytes += first.bytes;
            tables.put(SCRIPT_USES, &order_key(class, first.entry, &digest), &[])?;
            tables.put(SCRIPT_USES, &use_key(&digest), &first.to_bytes())?;
        }
        from = successor(&digest);
    }
    Ok([ClassUsage::default(), usage])
}

fn order_key(class: ScriptClass, entry: u64, digest: &[u8]) -> Vec<u8> {
    [&[class as u8][..], &entry.to_be_bytes(), digest].concat()
}

fn use_key(digest: &[u8]) -> Vec<u8> {
    [&[u8::MAX][..], digest].concat()
}

impl Wire for ScriptUse {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(self.class as u8);
        writer.put_u64(self.entry);
        writer.put_u64(self.bytes);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let class = match reader.take_u8()? {
            0 => ScriptClass::Evaluated,
            1 => ScriptClass::Loaded,
            _ => return Err(DecodeError("a class of scripts")),
        };
        Ok(Self { class, entry: reader.take_u64()?, bytes: reader.take_u64()? })
    }
}
