//! [`Summary`]: what a backup contains, as a [`Checker`] finds while it reads one.

use std::{collections::BTreeMap, fmt};

use etcd::SnapshotSummary;
use host_io::backup::{BackupDecoder, BackupHeader, Frame};
use serde_json::{Value, json};

use crate::system::{self, System};

/// What a complete backup contains.
pub enum Summary {
    /// A snapshot of etcd.
    Etcd(SnapshotSummary),
    /// A backup in the common format.
    Tables(Contents),
}

/// What a backup in the common format contains.
#[derive(Clone)]
pub struct Contents {
    system: System,
    header: BackupHeader,
    /// The number of items of each kind, keyed by the kind's plural name.
    counts: BTreeMap<&'static str, u64>,
}

/// Checks a backup in the common format. Its errors continue a sentence that begins with the name of the file.
#[derive(Default)]
pub struct Checker {
    decoder: BackupDecoder,
    contents: Option<Contents>,
}

impl Checker {
    /// Adds the next bytes of the backup.
    pub fn push(&mut self, bytes: &[u8]) {
        self.decoder.push(bytes);
    }

    /// The next frame; `None` if it needs more bytes.
    pub fn next_frame(&mut self) -> Result<Option<Frame>, String> {
        let frame = self.decoder.next_frame().map_err(|error| error.to_string())?;
        match (&frame, &mut self.contents) {
            (Some(Frame::Header(header)), _) => {
                let system = system::by_name(&header.system)
                    .map_err(|reason| format!("cannot be used: {reason}."))?;
                self.contents =
                    Some(Contents { system, header: header.clone(), counts: BTreeMap::new() });
            }
            (Some(Frame::Rows(rows)), Some(Contents { system, counts, .. })) => {
                for (kind, count) in rows.iter().filter_map(system.spec().backup.count_row) {
                    *counts.entry(kind).or_default() += count;
                }
            }
            _ => {}
        }
        Ok(frame)
    }

    /// Checks that the backup has ended.
    pub fn finish(&self) -> Result<Summary, String> {
        self.decoder.finish().map_err(|error| error.to_string())?;
        Ok(Summary::Tables(self.contents.clone().expect("a backup begins with its header")))
    }
}

impl Summary {
    /// The system whose data the backup has.
    pub fn system(&self) -> System {
        match self {
            Self::Etcd(_) => System::default(),
            Self::Tables(contents) => contents.system,
        }
    }

    /// The summary as a JSON object.
    pub fn to_json(&self) -> Value {
        let mut json = match self {
            Self::Etcd(SnapshotSummary { revision, changes, leases, users, .. }) => {
                json!({ "revision": revision, "changes": changes, "leases": leases, "users": users })
            }
            Self::Tables(Contents { system, header, counts }) => json!({
                "createdMs": header.created_ms, "format": header.format.0, "counts": counts,
                "index": system.has_leader().then_some(header.applied.index.0),
            }),
        };
        json["system"] = self.system().name().into();
        json
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Contents { system, header, counts } = match self {
            Self::Etcd(summary) => return summary.fmt(formatter),
            Self::Tables(contents) => contents,
        };
        write!(
            formatter,
            "the system {system} at {}",
            irc::server_time::format(header.created_ms)
        )?;
        if system.has_leader() {
            write!(formatter, ", log index {}", header.applied.index)?;
        }
        let describe = |(kind, count): (&&str, &u64)| {
            format!("{count} {}", if *count == 1 { kind.trim_end_matches('s') } else { kind })
        };
        let counts: Vec<String> = counts.iter().map(describe).collect();
        write!(
            formatter,
            ", with {}",
            if counts.is_empty() { "no data".to_owned() } else { enumerate(&counts) }
        )
    }
}

/// Lists items, as in "a, b and c".
pub fn enumerate(items: &[String]) -> String {
    match items.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} and {last}", rest.join(", ")),
        _ => items.concat(),
    }
}
