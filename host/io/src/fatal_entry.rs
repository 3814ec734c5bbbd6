//! Fatal entries: the entry at which a node stopped, and the entries that it must refuse.
//!
//! ```text
//! fatal-entry        archipel fatal entry 1 | entry 3 4711 | what a command Put of 120 bytes | fault ... | checksum
//! refused-entries    archipel refused entries 1 | entry 3 4711 | ... | checksum
//! ```
//! `|` stands for a line break here. The numbers of an entry are its term and index.
//!
//! Every replica applies the same entries. An entry that cannot be applied therefore stops all of them, again after
//! each restart. The file `fatal-entry` records it until the node has applied it. If no version can apply it, the
//! operator makes every replica refuse it: that request is not executed, and everything after it is.

use std::{fmt::Write, fs, io, path::Path};

use kernel::{Entry, EntryId, EntryKind, Index, StateMachine, Term};

use crate::{
    config::HostConfig,
    folder::{Folder, Layout},
    identity::{check_checksum, number, with_checksum},
    start_error::StartError,
};

const FATAL_HEADER: &str = "archipel fatal entry 1";
const REFUSED_HEADER: &str = "archipel refused entries 1";

/// The entry at which a node stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FatalEntry {
    /// Term and index of the entry.
    pub id: EntryId,
    /// A description of the entry, without keys, values or passwords.
    pub description: String,
    /// Why it cannot be applied.
    pub error: String,
}

impl FatalEntry {
    /// Describes `entry`, which a state machine could not apply.
    pub(crate) fn new<S: StateMachine>(entry: &Entry, fault: &str) -> Self {
        let what = match entry.kind() {
            EntryKind::Command => {
                let name = S::describe(entry.data());
                let bytes = entry.data().len();
                let space = if name.is_empty() { "" } else { " " };
                format!("a command{space}{name} of {bytes} bytes")
            }
            EntryKind::Tick => String::from("a tick, which executes everything that is due"),
            EntryKind::Noop => String::from("the first entry of a term"),
            EntryKind::Configuration => String::from("a change of membership"),
            EntryKind::Format => String::from("a change of a member's version"),
        };
        Self { id: entry.id(), description: single_line(&what), error: single_line(fault) }
    }

    /// Writes the record to the data folder.
    pub(crate) fn write(&self, layout: &Layout) -> io::Result<()> {
        let Self { id, description, error } = self;
        let lines =
            format!("{FATAL_HEADER}\n{}what {description}\nfault {error}\n", entry_line(*id));
        layout.replace(&layout.fatal_entry(), with_checksum(lines).as_bytes())
    }

    fn decode(text: &str) -> Result<Self, &'static str> {
        let mut lines = check_checksum(text)?.lines();
        if lines.next() != Some(FATAL_HEADER) {
            return Err("its format is unknown to this version");
        }
        let id = parse_entry_line(lines.next().ok_or("a line is missing")?)?;
        let mut field = |name| lines.next().and_then(|line| line.strip_prefix(name));
        let description = field("what ").ok_or("a line is missing")?.to_owned();
        let error = field("fault ").ok_or("a line is missing")?.to_owned();
        Ok(Self { id, description, error })
    }
}

/// The entry at which the node in the data folder `path` stopped; `None` if it has been applied since. Does not lock
/// the folder.
///
/// # Errors
/// [`StartError`] if the folder cannot be read.
pub fn fatal_entry(path: &Path) -> Result<Option<FatalEntry>, StartError> {
    read(&path.join(Layout::FATAL_ENTRY), FatalEntry::decode)
}

/// Makes the node refuse the entry at which it stopped, from its next start on. Either all members of the cluster must
/// do this or none, because otherwise their data would differ.
///
/// # Errors
/// [`StartError`] if the node is running, or if its folder cannot be read or written.
pub fn refuse_fatal_entry(config: &HostConfig) -> Result<Option<FatalEntry>, StartError> {
    let folder = Folder::open(config)?;
    let layout = &folder.layout;
    let Some(fatal) = fatal_entry(layout.root())? else {
        return Ok(None);
    };
    let mut refused = refused_entries(layout)?;
    refused.retain(|id| *id != fatal.id);
    refused.push(fatal.id);
    let mut lines = format!("{REFUSED_HEADER}\n");
    refused.iter().for_each(|id| lines.push_str(&entry_line(*id)));
    let path = layout.refused_entries();
    layout
        .replace(&path, with_checksum(lines).as_bytes())
        .map_err(|error| StartError::cannot_write(&path, error))?;
    clear_fatal_entry(layout);
    Ok(Some(fatal))
}

/// The entries that a node refuses instead of applying them.
pub(crate) fn refused_entries(layout: &Layout) -> Result<Vec<EntryId>, StartError> {
    let decode = |text: &str| {
        let mut lines = check_checksum(text)?.lines();
        if lines.next() != Some(REFUSED_HEADER) {
            return Err("its format is unknown to this version");
        }
        lines.map(parse_entry_line).collect()
    };
    Ok(read(&layout.refused_entries(), decode)?.unwrap_or_default())
}

/// Deletes the record once the entry has been applied. If that fails, the next start reads the record again.
pub(crate) fn clear_fatal_entry(layout: &Layout) {
    let _ = fs::remove_file(layout.fatal_entry());
}

fn read<T>(
    path: &Path,
    decode: impl FnOnce(&str) -> Result<T, &'static str>,
) -> Result<Option<T>, StartError> {
    let text = match fs::read(path) {
        Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(StartError::cannot_read(path, error)),
    };
    let damaged =
        |what| StartError::DamagedFolder { path: path.to_path_buf(), what: String::from(what) };
    decode(&text).map(Some).map_err(damaged)
}

fn entry_line(id: EntryId) -> String {
    let mut line = String::new();
    writeln!(line, "entry {} {}", id.term.0, id.index.0)
        .expect("writing to a string does not fail");
    line
}

fn parse_entry_line(line: &str) -> Result<EntryId, &'static str> {
    let numbers = line.strip_prefix("entry ").and_then(|numbers| numbers.split_once(' '));
    let (term, index) = numbers.ok_or("a line does not identify a log entry")?;
    Ok(EntryId::new(Term(number(term)?), Index(number(index)?)))
}

fn single_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use kernel::{EntryId, Index, NodeId, Term};

    use super::{FatalEntry, fatal_entry, refuse_fatal_entry, refused_entries};
    use crate::{
        config::{HostConfig, StartMode},
        folder::Layout,
        scratch::scratch,
    };

    #[test]
    fn a_recorded_fatal_entry_is_read_back_unless_it_is_damaged() {
        let folder = scratch("fatal-entry");
        let layout = Layout::create(folder.to_path_buf()).unwrap();
        assert_eq!(fatal_entry(&folder).unwrap(), None);
        let fatal = FatalEntry {
            id: EntryId::new(Term(3), Index(4711)),
            description: "a command Put of 12 bytes".into(),
            error: "a reason".into(),
        };
        fatal.write(&layout).unwrap();
        assert_eq!(fatal_entry(&folder).unwrap(), Some(fatal));
        std::fs::write(layout.fatal_entry(), "archipel fatal entry 1\nentry 3 4712\n").unwrap();
        assert!(fatal_entry(&folder).is_err());
        assert_eq!(refused_entries(&layout).unwrap(), []);
        // A folder without a node has nothing to refuse.
        let config = HostConfig::new(folder.to_path_buf(), NodeId(1), StartMode::Resume);
        assert!(refuse_fatal_entry(&config).is_err());
    }
}
