//! The data folder of one node.
//!
//! ```text
//! identity          the node that owns the folder; without this file there is none
//! lock              locked by the process that uses the folder
//! founders          the disk ids of the first members, which identify the bootstrap
//! peers             the disk id of each other node
//! earlier-members   the nodes that know this one with another disk; if there are any, it is fenced
//! incarnations      the latest incarnation of each other node, to detect an old copy of its folder
//! old-copy          marks this folder as an old copy; if the file exists, the node is fenced
//! diverged          the other members have forgotten writes of this folder; if the file exists, the node is fenced
//! joining           whether the node may still ask to join its cluster
//! last-backup       when the last backup of the cluster was completed, for a metric
//! log/              the segments of the log, <number, 16 hexadecimal digits>.log
//! tables/           one file for each generation of the tables, <number>.redb
//! ballast           disk space that other programs must not use; only on a disk with little free space
//! fatal-entry       the entry at which the node stopped, until it has applied it
//! refused-entries   entries that would stop every replica and are therefore refused
//! last-inputs-<start count>.replay   the inputs before a broken invariant, for the last few that occurred
//! tmp/              unfinished files; emptied at each start
//! ```
//! Important files are never changed in place: a new file is written to `tmp/`, flushed and renamed, then the folder is
//! flushed.

use std::{
    collections::BTreeMap,
    fs::{self, File, TryLockError},
    io::{self, Write},
    path::{Path, PathBuf},
    thread::sleep,
    time::{Duration, Instant},
};

use kernel::{Generation, Incarnation};
use log::SegmentNumber;

pub(crate) use crate::file_system::flush_folder;
use crate::{
    config::{HostConfig, StartMode},
    disk_files::{self, FOUNDERS, encode_founders},
    entropy::random_disk_id,
    identity::{FolderIdentity, IdentityFile},
    joining,
    private_files::{
        LOST_AND_FOUND, create_private_file, create_private_folder, make_private, private_options,
    },
    start_error::StartError,
};

const IDENTITY: &str = "identity";
const LOCK: &str = "lock";
const JOINING: &str = "joining";
const LOG: &str = "log";
pub(crate) const TABLES: &str = "tables";
const TEMPORARY: &str = "tmp";
const SEGMENT_EXTENSION: &str = "log";
const TABLES_EXTENSION: &str = "redb";
const REFUSED_ENTRIES: &str = "refused-entries";
const LAST_INPUTS: &str = "last-inputs-";
pub(crate) const LAST_INPUTS_EXTENSION: &str = "replay";

/// How long to wait until another process releases the folder, and how often to try.
const LOCK_TIMEOUT: Duration = Duration::from_millis(500);
const LOCK_RETRY: Duration = Duration::from_millis(10);

/// How many files of last inputs are kept.
const LAST_INPUTS_MAX: usize = 3;

/// The node to which the folder at `path` belongs; `None` if the folder is missing, empty or incomplete. Does not lock
/// the folder.
///
/// # Errors
/// [`StartError`] if the folder cannot be read or its identity is damaged.
pub fn read_identity(path: &Path) -> Result<Option<FolderIdentity>, StartError> {
    let file = read_identity_file(path)?;
    Ok(file.filter(|file| file.is_complete).map(|file| file.identity))
}

/// The paths in a data folder.
#[derive(Clone, Debug)]
pub(crate) struct Layout {
    root: PathBuf,
}

impl Layout {
    pub(crate) const FATAL_ENTRY: &str = "fatal-entry";

    /// The paths in the data folder `root`.
    pub(crate) fn of(root: &Path) -> Self {
        Self { root: root.to_path_buf() }
    }

    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    pub(crate) fn log(&self) -> PathBuf {
        self.root.join(LOG)
    }

    pub(crate) fn tables(&self) -> PathBuf {
        self.root.join(TABLES)
    }

    pub(crate) fn fatal_entry(&self) -> PathBuf {
        self.root.join(Self::FATAL_ENTRY)
    }

    pub(crate) fn refused_entries(&self) -> PathBuf {
        self.root.join(REFUSED_ENTRIES)
    }

    pub(crate) fn joining(&self) -> PathBuf {
        self.root.join(JOINING)
    }

    pub(crate) fn temporary(&self, name: &str) -> PathBuf {
        self.root.join(TEMPORARY).join(name)
    }

    pub(crate) fn segment_name(segment: SegmentNumber) -> String {
        format!("{:016x}.{SEGMENT_EXTENSION}", segment.0)
    }

    pub(crate) fn segment(&self, segment: SegmentNumber) -> PathBuf {
        self.log().join(Self::segment_name(segment))
    }

    pub(crate) fn generation(&self, generation: Generation) -> PathBuf {
        self.tables().join(format!("{generation}.{TABLES_EXTENSION}"))
    }

    pub(crate) fn last_inputs(&self, start_count: u64) -> PathBuf {
        self.root.join(format!("{LAST_INPUTS}{start_count}.{LAST_INPUTS_EXTENSION}"))
    }

    /// Deletes all files of last inputs except the latest ones. Errors are ignored.
    pub(crate) fn remove_old_last_inputs(&self) {
        let number = |stem: &str| stem.strip_prefix(LAST_INPUTS)?.parse().ok();
        let mut found =
            numbered_files(&self.root, LAST_INPUTS_EXTENSION, number).unwrap_or_default();
        found.sort_unstable();
        found.truncate(found.len().saturating_sub(LAST_INPUTS_MAX));
        for start_count in found {
            let _ = fs::remove_file(self.last_inputs(start_count));
        }
    }

    /// The existing segments in ascending order. Files with other names are ignored.
    pub(crate) fn segments(&self) -> Result<Vec<SegmentNumber>, StartError> {
        // Accepts only names that this program writes: the same number in another spelling is another file.
        let is_known_name = |stem: &str, number: u64| format!("{number:016x}") == stem;
        let number = |stem: &str| {
            u64::from_str_radix(stem, 16).ok().filter(|number| is_known_name(stem, *number))
        };
        let mut found = numbered_files(&self.log(), SEGMENT_EXTENSION, number)?;
        found.sort_unstable();
        Ok(found.into_iter().map(SegmentNumber).collect())
    }

    /// The existing generations of the tables.
    pub(crate) fn generations(&self) -> Result<Vec<Generation>, StartError> {
        let is_known_name = |stem: &str, number: u64| number.to_string() == stem;
        let number = |stem: &str| stem.parse().ok().filter(|number| is_known_name(stem, *number));
        let found = numbered_files(&self.tables(), TABLES_EXTENSION, number)?;
        Ok(found.into_iter().map(Generation).collect())
    }

    /// Replaces the file at `path` atomically: after a crash, either the old or the new content is there.
    pub(crate) fn replace(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let name = path.file_name().expect("a file in the data folder has a name");
        let temporary = self.temporary(&name.to_string_lossy());
        let mut file = create_private_file(&temporary)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(&temporary, path)?;
        flush_folder(path.parent().expect("a file in the data folder has a parent"))
    }

    fn write_identity(&self, file: &IdentityFile) -> Result<(), StartError> {
        let path = self.root.join(IDENTITY);
        self.replace(&path, file.encode().as_bytes())
            .map_err(|error| StartError::cannot_write(path, error))
    }
}

/// A data folder that is locked by this process.
#[derive(Debug)]
pub(crate) struct Folder {
    pub(crate) layout: Layout,
    file: IdentityFile,
    /// True if nothing in the folder may be changed.
    pub(crate) is_read_only: bool,
    /// The lock is released when this file is closed.
    _lock: File,
}

impl Folder {
    /// Opens or creates the folder that `config` names.
    pub(crate) fn open(config: &HostConfig) -> Result<Self, StartError> {
        let root = config.folder.clone();
        let found = read_identity_file(&root)?;
        match &found {
            Some(file) if file.is_complete => check_identity(&root, &file.identity, config)?,
            Some(_) => check_may_create(&root, &config.start_mode)?,
            None => check_is_unused(&root, &config.start_mode)?,
        }
        create_private_folder(&root).map_err(|error| StartError::cannot_write(&root, error))?;
        check_writable(&root)?;
        let lock = lock_folder(&root)?;
        // The identity is read again, because the process that held the lock until now may have completed the folder.
        let found = read_identity_file(&root)?;
        if let Some(file) = found.as_ref().filter(|file| file.is_complete) {
            check_identity(&root, &file.identity, config)?;
        }
        let layout = Layout { root };
        layout.make_folders()?;
        if let Err(error) = make_private(&layout.root) {
            let folder = layout.root.display();
            config.notices.send(&format!(
                "Other users of this machine may be able to read the data in {folder}: {error}. Change the owner of \
                 the folder."
            ));
        }
        remove_contents(&layout.root.join(TEMPORARY))?;
        let file = match found {
            Some(file) if file.is_complete => file,
            _ => layout.initialize(config)?,
        };
        Ok(Self { layout, file, is_read_only: false, _lock: lock })
    }

    /// Opens the folder of a stopped node without changing it, so it may be on a read-only mount.
    pub(crate) fn open_read_only(config: &HostConfig) -> Result<Self, StartError> {
        let root = config.folder.clone();
        let file = read_identity_file(&root)?.filter(|file| file.is_complete);
        let file = file.ok_or_else(|| StartError::NoNode { folder: root.clone() })?;
        check_identity(&root, &file.identity, config)?;
        // A copy of a folder may lack the file `lock`, in which case no node is running in it.
        let path = root.join(if root.join(LOCK).exists() { LOCK } else { IDENTITY });
        let lock = File::open(&path).map_err(|error| StartError::cannot_read(path, error))?;
        wait_for_lock(&root, || lock.try_lock_shared())?;
        Ok(Self { layout: Layout { root }, file, is_read_only: true, _lock: lock })
    }

    pub(crate) const fn identity(&self) -> &FolderIdentity {
        &self.file.identity
    }

    /// False until the folder's log and tables have been created.
    pub(crate) const fn is_complete(&self) -> bool {
        self.file.is_complete
    }

    /// Records durably that the folder is complete and that `incarnation` begins.
    pub(crate) fn begin_incarnation(&mut self, incarnation: Incarnation) -> Result<(), StartError> {
        assert!(incarnation > self.identity().incarnation, "each incarnation has a higher number");
        self.file.identity.incarnation = incarnation;
        self.file.is_complete = true;
        self.layout.write_identity(&self.file)
    }
}

impl Layout {
    /// Creates a folder with its subfolders, for tests.
    #[cfg(test)]
    pub(crate) fn create(root: PathBuf) -> Result<Self, StartError> {
        let layout = Self { root };
        layout.make_folders()?;
        Ok(layout)
    }

    fn make_folders(&self) -> Result<(), StartError> {
        for path in [self.log(), self.tables(), self.root.join(TEMPORARY)] {
            create_private_folder(&path).map_err(|error| StartError::cannot_write(&path, error))?;
            check_writable(&path)?;
        }
        flush_folder(&self.root).map_err(|error| StartError::cannot_write(&self.root, error))
    }

    /// Initializes a new folder. Deletes what an interrupted attempt left there: such a node has never sent anything.
    fn initialize(&self, config: &HostConfig) -> Result<IdentityFile, StartError> {
        remove_contents(&self.log())?;
        remove_contents(&self.tables())?;
        let cluster = config
            .start_mode
            .cluster()
            .expect("a folder is created only for a new or joining node");
        let identity = FolderIdentity {
            cluster,
            node: config.node,
            disk: random_disk_id(),
            name: config.name.clone(),
            system: config.system.clone(),
            incarnation: Incarnation(0),
        };
        let file = IdentityFile { identity, is_complete: false };
        self.write_identity(&file)?;
        disk_files::write(self, FOUNDERS, &encode_founders(&BTreeMap::new()))
            .map_err(|error| StartError::cannot_write(self.root.join(FOUNDERS), error))?;
        joining::write_initial_state(self, &config.start_mode)?;
        Ok(file)
    }
}

fn read_identity_file(root: &Path) -> Result<Option<IdentityFile>, StartError> {
    let path = root.join(IDENTITY);
    let text = match fs::read_to_string(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            return Err(StartError::DamagedFolder { path, what: String::from("it is not text") });
        }
        Err(error) => return Err(StartError::cannot_read(path, error)),
    };
    IdentityFile::decode(&text)
        .map(Some)
        .map_err(|what| StartError::DamagedFolder { path, what: String::from(what) })
}

fn check_identity(
    root: &Path,
    identity: &FolderIdentity,
    config: &HostConfig,
) -> Result<(), StartError> {
    let folder = root.to_path_buf();
    if let Some(expected) = config.start_mode.cluster()
        && expected != identity.cluster
    {
        return Err(StartError::OtherCluster { folder, actual: identity.cluster, expected });
    }
    if identity.node != config.node {
        return Err(StartError::OtherNode { folder, actual: identity.node, expected: config.node });
    }
    Ok(())
}

/// Without an identity, a folder can be used only if the start mode may create it and it contains no unknown files.
fn check_is_unused(root: &Path, begin: &StartMode) -> Result<(), StartError> {
    let folder = root.to_path_buf();
    let layout = Layout::of(root);
    let has_log = layout.segments().is_ok_and(|found| !found.is_empty());
    if has_log || layout.generations().is_ok_and(|found| !found.is_empty()) {
        let what = String::from("the file is missing, although the folder contains a node's data");
        return Err(StartError::DamagedFolder { path: root.join(IDENTITY), what });
    }
    let entries = match fs::read_dir(root) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return check_may_create(root, begin);
        }
        Err(error) => return Err(StartError::cannot_read(root, error)),
    };
    for entry in entries {
        let entry = entry.map_err(|error| StartError::cannot_read(root, error))?;
        let name = entry.file_name();
        let is_known_name = name == LOCK || name == TEMPORARY || is_empty_folder(&entry.path());
        if !is_known_name && name != LOST_AND_FOUND && !folder_listing::is_clutter(&name) {
            let found = name.to_string_lossy().into_owned();
            return Err(StartError::NotEmpty { folder, found });
        }
    }
    check_may_create(root, begin)
}

/// Only some start modes may create a folder.
fn check_may_create(root: &Path, begin: &StartMode) -> Result<(), StartError> {
    match begin {
        StartMode::Resume => Err(StartError::NoNode { folder: root.to_path_buf() }),
        StartMode::Bootstrap { .. } | StartMode::Join { .. } => Ok(()),
    }
}

fn is_empty_folder(path: &Path) -> bool {
    let is_clutter = |entry: fs::DirEntry| folder_listing::is_clutter(entry.file_name());
    fs::read_dir(path).is_ok_and(|mut entries| entries.all(|entry| entry.is_ok_and(is_clutter)))
}

/// Refuses a read-only folder even if the system would allow writing, as it does for the superuser.
fn check_writable(path: &Path) -> Result<(), StartError> {
    let metadata = fs::metadata(path).map_err(|error| StartError::cannot_read(path, error))?;
    if metadata.permissions().readonly() {
        return Err(StartError::ReadOnly { path: path.to_path_buf() });
    }
    Ok(())
}

/// Locks the folder for this process.
fn lock_folder(root: &Path) -> Result<File, StartError> {
    let path = root.join(LOCK);
    let open = private_options().create(true).truncate(false).write(true).open(&path);
    let lock = open.map_err(|error| StartError::cannot_write(&path, error))?;
    wait_for_lock(root, || lock.try_lock())?;
    Ok(lock)
}

/// Tries to lock the folder for a while: a process that was just killed may need a moment to release it.
fn wait_for_lock(
    root: &Path,
    try_lock: impl Fn() -> Result<(), TryLockError>,
) -> Result<(), StartError> {
    let start = Instant::now();
    loop {
        match try_lock() {
            Ok(()) => return Ok(()),
            Err(TryLockError::WouldBlock) if start.elapsed() < LOCK_TIMEOUT => sleep(LOCK_RETRY),
            Err(TryLockError::WouldBlock) => {
                return Err(StartError::AlreadyRunning { folder: root.to_path_buf() });
            }
            Err(TryLockError::Error(error)) => {
                return Err(StartError::cannot_write(root.join(LOCK), error));
            }
        }
    }
}

fn remove_contents(folder: &Path) -> Result<(), StartError> {
    let entries = fs::read_dir(folder).map_err(|error| StartError::cannot_read(folder, error))?;
    for entry in entries {
        let path = entry.map_err(|error| StartError::cannot_read(folder, error))?.path();
        // Deletes a symbolic link, not its target.
        let is_folder = path.is_dir() && !path.is_symlink();
        let removed = if is_folder { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
        // A missing file is no error: on some disks macOS keeps a file's attributes in `._NAME`, and removes that
        // together with the file.
        if let Some(error) = removed.err().filter(|error| error.kind() != io::ErrorKind::NotFound) {
            return Err(StartError::cannot_write(&path, error));
        }
    }
    Ok(())
}

/// The numbers in the names of all files in `folder` with this extension.
fn numbered_files(
    folder: &Path,
    extension: &str,
    number: impl Fn(&str) -> Option<u64>,
) -> Result<Vec<u64>, StartError> {
    let mut found = Vec::new();
    let entries = fs::read_dir(folder).map_err(|error| StartError::cannot_read(folder, error))?;
    for entry in entries {
        let path = entry.map_err(|error| StartError::cannot_read(folder, error))?.path();
        if path.extension().is_some_and(|found| found == extension)
            && let Some(stem) = path.file_stem()
            && let Some(number) = number(&stem.to_string_lossy())
        {
            found.push(number);
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::PermissionsExt, path::Path};

    use kernel::{ClusterId, Incarnation, Membership, NodeId};

    use super::{Folder, read_identity};
    use crate::{
        config::{HostConfig, StartMode},
        scratch::scratch,
        start_error::StartError,
    };

    fn config(path: &Path, cluster: u128, node: u64) -> HostConfig {
        let begin =
            StartMode::Bootstrap { cluster: ClusterId(cluster), membership: Membership::default() };
        HostConfig::new(path, NodeId(node), begin)
    }

    /// A folder whose node has run once.
    fn used_folder(name: &str) -> std::path::PathBuf {
        let path = scratch(name);
        let mut folder = Folder::open(&config(&path, 1, 2)).unwrap();
        folder.begin_incarnation(Incarnation(1)).unwrap();
        path
    }

    #[test]
    fn a_folder_remembers_its_node() {
        let path = used_folder("folder-keeps");
        let identity = read_identity(&path).unwrap().unwrap();
        assert_eq!((identity.cluster, identity.node), (ClusterId(1), NodeId(2)));
        let mut resume = config(&path, 1, 2);
        resume.start_mode = StartMode::Resume;
        let folder = Folder::open(&resume).unwrap();
        assert_eq!(folder.identity(), &identity);
        assert!(folder.is_complete());
    }

    #[test]
    fn an_incomplete_folder_is_created_again() {
        let path = scratch("folder-incomplete");
        let first = Folder::open(&config(&path, 1, 2)).unwrap();
        fs::write(first.layout.log().join("0000000000000001.log"), b"half").unwrap();
        let disk = first.identity().disk;
        drop(first);
        assert_eq!(read_identity(&path).unwrap(), None);
        let second = Folder::open(&config(&path, 9, 8)).unwrap();
        assert_ne!(second.identity().disk, disk);
        assert!(second.layout.segments().unwrap().is_empty());
    }

    #[test]
    fn a_folder_of_another_cluster_or_node_or_in_use_is_refused() {
        let path = used_folder("folder-wrong");
        let error = |config: &HostConfig| Folder::open(config).unwrap_err();
        assert!(matches!(error(&config(&path, 3, 2)), StartError::OtherCluster { .. }));
        assert!(matches!(error(&config(&path, 1, 3)), StartError::OtherNode { .. }));
        let _lock = Folder::open(&config(&path, 1, 2)).unwrap();
        assert!(matches!(error(&config(&path, 1, 2)), StartError::AlreadyRunning { .. }));
    }

    #[test]
    fn files_left_by_a_file_manager_do_not_count_as_data() {
        let path = scratch("folder-clutter");
        fs::create_dir(path.join("log")).unwrap();
        for name in [".DS_Store", "Thumbs.db", "log/.DS_Store", "log/._0000000000000001.log"] {
            fs::write(path.join(name), b"\xff").unwrap();
        }
        let folder = Folder::open(&config(&path, 1, 2)).unwrap();
        assert!(folder.layout.segments().unwrap().is_empty());
    }

    #[test]
    fn only_an_empty_folder_can_become_a_node() {
        let path = scratch("folder-not-empty");
        let mut resume = config(&path, 1, 2);
        resume.start_mode = StartMode::Resume;
        assert!(matches!(Folder::open(&resume), Err(StartError::NoNode { .. })));
        resume.folder = path.join("missing");
        assert!(matches!(Folder::open(&resume), Err(StartError::NoNode { .. })));
        fs::write(path.join("thesis.txt"), b"mine").unwrap();
        let error = Folder::open(&config(&path, 1, 2)).unwrap_err();
        assert!(error.to_string().contains("thesis.txt"), "{error}");
    }

    #[test]
    fn files_with_unknown_names_are_left_alone() {
        let path = used_folder("folder-names");
        let folder = Folder::open(&config(&path, 1, 2)).unwrap();
        let layout = &folder.layout;
        for name in ["000000000000000a.log", "a.log", "+00000000000000b.log", "x.log", "C.LOG"] {
            fs::write(layout.log().join(name), b"").unwrap();
        }
        fs::create_dir_all(layout.temporary("folder").join("inside")).unwrap();
        for name in ["0.redb", "07.redb", "+8.redb", "copy.redb", "9.redb.old"] {
            fs::write(layout.tables().join(name), b"").unwrap();
        }
        assert_eq!(layout.segments().unwrap(), [log::SegmentNumber(10)]);
        assert_eq!(layout.generations().unwrap(), [kernel::Generation(0)]);
        let temporary = layout.temporary("");
        drop(folder);
        Folder::open(&config(&path, 1, 2)).unwrap();
        assert!(fs::read_dir(temporary).unwrap().next().is_none(), "tmp/ is emptied at each start");
    }

    #[test]
    fn a_read_only_folder_is_refused() {
        let path = used_folder("folder-read-only");
        fs::set_permissions(&path, fs::Permissions::from_mode(0o555)).unwrap();
        let error = Folder::open(&config(&path, 1, 2)).unwrap_err();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        assert!(matches!(error, StartError::ReadOnly { .. }), "{error}");
    }

    #[test]
    fn a_damaged_identity_is_refused() {
        let path = used_folder("folder-damaged");
        let text = fs::read_to_string(path.join("identity")).unwrap();
        fs::write(path.join("identity"), text.replace("node 2", "node 3")).unwrap();
        let error = Folder::open(&config(&path, 1, 3)).unwrap_err();
        assert!(matches!(error, StartError::DamagedFolder { .. }), "{error}");
    }
}
