//! [`Users`]: users from a file, for systems that do not store them in their tables. All nodes need the same file.
//!
//! ```text
//! key   7d0c...                        signs tokens and leases; secret, like the whole file
//! role  mailers  write:mail* read:done
//! role  caches   read:page* level:eventual
//! user  ann      $2a$10$...            mailers
//! user  worker1  certificate           mailers
//! user  root     $2a$10$...            root
//! ```
//! Each line has items separated by spaces, and `#` starts a comment. A permission with a `#` is written in quotes:
//! `"read:room#1"`. A role may read some names and write others: names of queues or of keys. `*` at the end of a name
//! stands for any text. The role `root` has full access. In the store, a role can also set the default consistency
//! level of requests.

use std::{
    borrow::Cow,
    collections::BTreeMap,
    fmt::Display,
    fs,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

use bytes::Bytes;
use sha2::{Digest, Sha256};
use tokio::sync::watch;

use super::{AuthStatus, AuthenticatedUser, NameAccess, UserStore};
use crate::{
    error::ApiError,
    level::{ConsistencyLevel, ReadConsistency, WriteConcern},
    text_encoding,
};

/// Minimum length of the key for tokens, in characters.
const KEY_LENGTH_MIN: usize = 32;
/// Stands in place of a hash for users without a password.
const CERTIFICATE: &str = "certificate";
/// Prefix of the default consistency level of a role.
const LEVEL: &str = "level:";
/// The role with full access.
const ROOT: &str = "root";

/// The user store for a users file, or an empty store if there is no file.
#[must_use]
pub fn user_store_of(users: Option<&Arc<Users>>) -> Box<dyn UserStore> {
    Box::new(FileUserStore(users.cloned()))
}

/// The users in the file, if there is one.
struct FileUserStore(Option<Arc<Users>>);

impl UserStore for FileUserStore {
    fn auth_status(&self) -> Result<AuthStatus, ApiError> {
        Ok(self.0.as_ref().map_or_else(AuthStatus::default, |users| users.standing()))
    }

    fn password_hash(&self, user: &str) -> Result<Option<Bytes>, ApiError> {
        let found = self.0.as_ref().and_then(|users| users.user(user));
        Ok(found.and_then(|user| user.password))
    }

    fn record(&self, user: &str) -> Result<Option<Bytes>, ApiError> {
        let found = self.0.as_ref().and_then(|users| users.user(user));
        Ok(found.map(|user| user.record()))
    }

    fn has_root_access(&self, caller: Option<&AuthenticatedUser>) -> Result<bool, ApiError> {
        let is_root = |users: &Arc<Users>| caller.is_some_and(|caller| users.is_root(&caller.user));
        Ok(self.0.as_ref().is_none_or(is_root))
    }

    fn name_access(
        &self,
        caller: Option<&AuthenticatedUser>,
        name: Option<&str>,
    ) -> Result<NameAccess, ApiError> {
        let (Some(users), Some(caller)) = (&self.0, caller) else {
            let is_open = self.0.is_none();
            return Ok(NameAccess { reads: is_open, writes: is_open });
        };
        let Some(name) = name else {
            let names = users.permitted_names(&caller.user);
            let (reads, writes) =
                names.map_or((true, true), |(read, write)| (!read.is_empty(), !write.is_empty()));
            return Ok(NameAccess { reads, writes });
        };
        let names = [Bytes::copy_from_slice(name.as_bytes())];
        let may = |access| users.is_allowed(&caller.user, access, &names);
        Ok(NameAccess { reads: may(Access::Read), writes: may(Access::Write) })
    }
}

/// A user, with a password hash if there is one.
#[derive(Clone, Debug)]
struct User {
    password: Option<Bytes>,
    roles: Vec<String>,
}

impl User {
    /// The user's credential and roles, joined by spaces. The encoding is unambiguous, because no item contains a
    /// space.
    fn record(&self) -> Bytes {
        let credential = self.password.as_deref().unwrap_or(CERTIFICATE.as_bytes());
        [credential, b" ", self.roles.join(" ").as_bytes()].concat().into()
    }
}

/// The access that a request needs to a queue or key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Read the queue or key, and take its content.
    Read,
    /// Write to the queue or key.
    Write,
    /// Read, write and configure the queue or key.
    ReadWrite,
}

/// The users of a system.
#[derive(Debug)]
pub struct Users {
    path: PathBuf,
    config: Mutex<Arc<UsersConfig>>,
    /// Signals each change of the file.
    changes: watch::Sender<()>,
}

/// The content of the file.
#[derive(Default)]
struct UsersConfig {
    text: String,
    key: Bytes,
    users: BTreeMap<String, User>,
    roles: BTreeMap<String, Vec<NamePermission>>,
    /// Default consistency levels by role, for some roles.
    levels: BTreeMap<String, ConsistencyLevel>,
}

/// Access of a role to a name, or to all names with a prefix.
#[derive(Debug, PartialEq, Eq)]
struct NamePermission {
    access: Access,
    names: String,
}

impl Users {
    /// Reads the file.
    ///
    /// # Errors
    /// A sentence that says what is wrong, and in which line.
    pub fn open(path: &Path) -> Result<Self, String> {
        Self::parse(path, read(path)?)
    }

    /// As [`Users::open`], if the content of the file is already read.
    ///
    /// # Errors
    /// As for [`Users::open`].
    pub fn parse(path: &Path, bytes: Vec<u8>) -> Result<Self, String> {
        let config = Mutex::new(Arc::new(parse(path, bytes)?));
        Ok(Self { path: path.to_owned(), config, changes: watch::Sender::default() })
    }

    /// Reads the file again; true if it has changed.
    ///
    /// # Errors
    /// As for [`Users::open`]. The old users stay valid.
    pub fn reload(&self) -> Result<bool, String> {
        let new = parse(&self.path, read(&self.path)?)?;
        let has_changed = new.text != self.config().text;
        if has_changed {
            *self.config.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(new);
            self.changes.send_replace(());
        }
        Ok(has_changed)
    }

    /// Signals each change of users or roles. Permissions that were checked before must then be checked again.
    #[must_use]
    pub fn changes(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    /// A sentence for each permission that is valid, but probably does not permit what was meant.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let config = self.config();
        let mut warnings = Vec::new();
        for (role, permissions) in &config.roles {
            for NamePermission { names, .. } in permissions {
                warnings.extend(likely_mistake(names).map(|advice| {
                    format!("The role {role:?} has a permission for the name {names:?}, which is matched exactly as \
                        written. {advice}")
                }));
            }
        }
        warnings.dedup();
        warnings
    }

    /// The names of all users.
    #[must_use]
    pub fn names(&self) -> Vec<String> {
        self.config().users.keys().cloned().collect()
    }

    /// True if the user exists.
    #[must_use]
    pub fn has(&self, name: &str) -> bool {
        self.config().users.contains_key(name)
    }

    fn config(&self) -> Arc<UsersConfig> {
        Arc::clone(&self.config.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The secret of the cluster.
    #[must_use]
    pub fn key(&self) -> Bytes {
        self.config().key.clone()
    }

    /// The authentication status. The key for tokens of version 0.1 is a hash of the file, so those tokens become
    /// invalid whenever the file changes.
    fn standing(&self) -> AuthStatus {
        let config = self.config();
        let key_of_version_0_1 = Bytes::copy_from_slice(&Sha256::digest(config.text.as_bytes()));
        AuthStatus { is_enabled: true, revision: 0, key: config.key.clone(), key_of_version_0_1 }
    }

    fn user(&self, name: &str) -> Option<User> {
        self.config().users.get(name).cloned()
    }

    /// True if the user has full access.
    #[must_use]
    pub fn is_root(&self, name: &str) -> bool {
        self.user(name).is_some_and(|user| user.roles.iter().any(|role| role == ROOT))
    }

    /// The default consistency level of a user: that of their first role that sets one.
    #[must_use]
    pub fn level(&self, name: &str) -> ConsistencyLevel {
        let config = self.config();
        let roles = config.users.get(name).map_or(&[][..], |user| &user.roles);
        roles.iter().find_map(|role| config.levels.get(role)).copied().unwrap_or_default()
    }

    /// The names that a user may read and those that they may write, as given in their roles. `None` if they may read
    /// and write everything.
    #[must_use]
    pub fn permitted_names(&self, name: &str) -> Option<(Vec<Bytes>, Vec<Bytes>)> {
        let config = self.config();
        let roles = config.users.get(name).map_or(&[][..], |user| &user.roles);
        if roles.iter().any(|role| role == ROOT) {
            return None;
        }
        let permissions = || roles.iter().filter_map(|role| config.roles.get(role)).flatten();
        let names = |access| -> Vec<Bytes> {
            let permissions = permissions().filter(|permission| permission.access == access);
            permissions
                .map(|permission| Bytes::copy_from_slice(permission.names.as_bytes()))
                .collect()
        };
        let limits = (names(Access::Read), names(Access::Write));
        let covers_all = |names: &[Bytes]| names.iter().any(|names| &names[..] == b"*");
        (!covers_all(&limits.0) || !covers_all(&limits.1)).then_some(limits)
    }

    /// True if the user has this access to all `names`.
    #[must_use]
    pub fn is_allowed(&self, name: &str, access: Access, names: &[Bytes]) -> bool {
        let config = self.config();
        let Some(user) = config.users.get(name) else {
            return false;
        };
        if user.roles.iter().any(|role| role == ROOT) {
            return true;
        }
        let permissions = || user.roles.iter().filter_map(|role| config.roles.get(role)).flatten();
        let may = |access, target: &Bytes| {
            permissions()
                .any(|permission| permission.access == access && permission.matches(target))
        };
        names.iter().all(|target| match access {
            Access::ReadWrite => may(Access::Read, target) && may(Access::Write, target),
            access => may(access, target),
        })
    }
}

impl NamePermission {
    fn read(item: &str) -> Option<Self> {
        let (access, names) = item.split_once(':')?;
        let access = match access {
            "read" => Access::Read,
            "write" => Access::Write,
            _ => return None,
        };
        Some(Self { access, names: names.to_owned() })
    }

    fn matches(&self, target: &[u8]) -> bool {
        match self.names.strip_suffix('*') {
            Some(prefix) => target.starts_with(prefix.as_bytes()),
            None => target == self.names.as_bytes(),
        }
    }
}

/// Advice for a name that looks like a list, a pattern or a quotation. Such a name is valid, because all these
/// characters are allowed in names.
fn likely_mistake(names: &str) -> Option<&'static str> {
    const QUOTES: [char; 6] = ['"', '\'', '\u{2018}', '\u{2019}', '\u{201c}', '\u{201d}'];
    if names.contains([',', ';']) {
        Some("If you meant several permissions, separate them with spaces only: write:a read:b.")
    } else if names.strip_suffix('*').unwrap_or(names).contains('*') {
        Some("A * is a wildcard only at the end of a name.")
    } else {
        (names.starts_with(QUOTES) || names.ends_with(QUOTES))
            .then_some("The quotes are part of that name.")
    }
}

/// The items of a line of a users file, without its comment.
///
/// A permission in quotes may contain `#`. Without quotes, it is unclear whether a name or a comment was meant, so the
/// narrowest reading applies: the whole word is the permission, because the part before the `#` could permit more, and
/// the rest of the line is a comment. The exception is a `#` between a permission and prose, as in
/// `read:mail# for ann`, which is not part of the name.
#[must_use]
pub fn items_of_line(line: &str) -> Vec<&str> {
    let words: Vec<&str> =
        line.split_whitespace().take_while(|word| !word.starts_with('#')).collect();
    let is_permission =
        |word: &str| NamePermission::read(word).is_some() || word.starts_with(LEVEL);
    let mut items = Vec::new();
    for (index, word) in words.iter().enumerate() {
        let is_in_role = words[0] == "role" && index >= 2;
        let quoted = word.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
        if let Some(permission) = quoted
            && is_in_role
        {
            items.push(permission);
        } else if let Some((before, after)) = word.split_once('#') {
            let starts_prose =
                after.is_empty() && !words[index + 1..].iter().all(|later| is_permission(later));
            let is_name = is_in_role && NamePermission::read(before).is_some() && !starts_prose;
            items.push(if is_name { word } else { before });
            break;
        } else {
            items.push(word);
        }
    }
    items
}

fn cannot_read(path: &Path, why: &dyn Display) -> String {
    format!("The users file {} cannot be read: {why}.", path.display())
}

fn read(path: &Path) -> Result<Vec<u8>, String> {
    fs::read(path).map_err(|error| cannot_read(path, &error))
}

fn parse(path: &Path, bytes: Vec<u8>) -> Result<UsersConfig, String> {
    let file_name = path.display();
    let text = text_encoding::decode_lines(bytes).map_err(|error| cannot_read(path, &error))?;
    UsersConfig::read(text).map_err(|(line, what)| {
        let location = if line == 0 { String::new() } else { format!(" in line {line}") };
        format!("The users file {file_name} is invalid: {what}{location}.")
    })
}

impl UsersConfig {
    /// Parses the file. An error consists of the line number, or 0 if no single line is wrong, and a message. The
    /// message never quotes the line, which may contain a secret, but it may name a user and a role.
    fn read(text: String) -> Result<Self, (usize, Cow<'static, str>)> {
        let mut config = Self::default();
        for (number, line) in text.lines().enumerate() {
            let read = match items_of_line(line).as_slice() {
                [] => Ok(()),
                ["key", key] if key.len() >= KEY_LENGTH_MIN => {
                    config.key = Bytes::copy_from_slice(key.as_bytes());
                    Ok(())
                }
                ["role", name, permissions @ ..] => config.add_role(name, permissions),
                ["user", name, credential, roles @ ..] => config.add_user(name, credential, roles),
                _ => Err("expected a key, a role or a user"),
            };
            read.map_err(|what| (number + 1, what.into()))?;
        }
        let is_unknown = |role: &&String| *role != ROOT && !config.roles.contains_key(*role);
        for (name, user) in &config.users {
            if let Some(role) = user.roles.iter().find(is_unknown) {
                let what =
                    format!("the user {name} has the role {role}, but no line defines that role");
                return Err((0, what.into()));
            }
        }
        if config.key.is_empty() {
            return Err((0, "there is no key to sign tokens".into()));
        }
        config.text = text;
        Ok(config)
    }

    fn add_role(&mut self, name: &str, permissions: &[&str]) -> Result<(), &'static str> {
        let (levels, permissions): (Vec<&str>, Vec<&str>) =
            permissions.iter().partition(|item| item.starts_with(LEVEL));
        for item in levels {
            let level = self.levels.entry(name.to_owned()).or_default();
            let item = &item[LEVEL.len()..];
            match (ReadConsistency::of(item), WriteConcern::of(item)) {
                (Some(read), _) => level.read = read,
                (_, Some(write)) if write != WriteConcern::Leader => level.write = write,
                _ => return Err("unknown consistency level"),
            }
        }
        let permissions: Option<Vec<NamePermission>> =
            permissions.iter().map(|item| NamePermission::read(item)).collect();
        let mut permissions =
            permissions.ok_or("a permission must be read:NAME, write:NAME or level:LEVEL")?;
        // Commands such as `FLUSHALL` ask for the empty name, which only `*` may match.
        permissions.retain(|permission| !permission.names.is_empty());
        let old = self.roles.insert(name.to_owned(), permissions);
        if old.is_some() || name == ROOT { Err("a role is defined twice") } else { Ok(()) }
    }

    fn add_user(
        &mut self,
        name: &str,
        credential: &str,
        roles: &[&str],
    ) -> Result<(), &'static str> {
        let has_no_password = credential == CERTIFICATE;
        if !has_no_password && !credential.starts_with("$2") {
            return Err("a user has neither a password hash nor the word certificate");
        }
        let user = User {
            password: (!has_no_password).then(|| credential.to_owned().into()),
            roles: roles.iter().copied().map(str::to_owned).collect(),
        };
        let old = self.users.insert(name.to_owned(), user);
        if old.is_some() { Err("a user is defined twice") } else { Ok(()) }
    }
}

/// Prints only the number of users, because hashes and the key are secret.
impl std::fmt::Debug for UsersConfig {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{} users", self.users.len())
    }
}

/// Waits for the next change that [`Users::changes`] signals; forever if there is no file.
pub async fn wait_for_change(changes: Option<&mut watch::Receiver<()>>) {
    if let Some(changes) = changes
        && changes.changed().await.is_ok()
    {
        return;
    }
    std::future::pending::<()>().await;
}

#[cfg(test)]
mod tests {
    use std::{path::PathBuf, sync::Mutex, time::Duration};

    use super::{
        Access, Bytes, ConsistencyLevel, ReadConsistency, Users, UsersConfig, WriteConcern,
    };

    const EXAMPLE: &str = "\
        key 0123456789abcdef0123456789abcdef\n\
        role mailers write:mail* read:done # a remark\n\
        user ann $2a$10$hash mailers\n\
        user root certificate root\n";

    fn users(text: &str) -> Users {
        let config = UsersConfig::read(text.to_owned()).unwrap();
        Users {
            path: PathBuf::new(),
            config: Mutex::new(config.into()),
            changes: Default::default(),
        }
    }

    #[test]
    fn roles_allow_access_by_name_and_by_prefix() {
        let users = users(EXAMPLE);
        let may = |user, access, name: &'static str| users.is_allowed(user, access, &[name.into()]);
        assert!(may("ann", Access::Write, "mail") && may("ann", Access::Write, "mail/urgent"));
        assert!(may("ann", Access::Read, "done") && !may("ann", Access::Read, "done2"));
        assert!(!may("ann", Access::Read, "mail") && !may("ann", Access::ReadWrite, "done"));
        assert!(may("root", Access::ReadWrite, "mail") && !may("bob", Access::Read, "done"));
        assert!(!users.is_allowed(
            "ann",
            Access::Write,
            &[Bytes::from("mail"), Bytes::from("done")]
        ));
        assert!(users.is_root("root") && !users.is_root("ann"));
        assert_eq!(users.permitted_names("ann"), Some((vec!["done".into()], vec!["mail*".into()])));
        assert_eq!(users.permitted_names("bob"), Some((vec![], vec![])));
        assert_eq!(users.permitted_names("root"), None);
    }

    #[test]
    fn a_role_sets_the_default_consistency_level() {
        let more =
            "role caches read:* level:bounded=2s level:all\nuser web certificate mailers caches\n";
        let users = users(&format!("{EXAMPLE}{more}"));
        let level = ConsistencyLevel {
            read: ReadConsistency::Bounded(Duration::from_secs(2)),
            write: WriteConcern::All,
        };
        assert_eq!((users.level("web"), users.level("ann")), (level, ConsistencyLevel::default()));
    }

    #[test]
    fn an_error_names_its_line_and_contains_no_secret() {
        for (line, error) in [
            (5, "user bob secret mailers"),
            (5, "user ann $2a$10$hash"),
            (5, "role readers reads:mail"),
            (5, "role root read:mail"),
            (5, "role readers read:* level:fast"),
            (5, "role writers write:* level:leader"),
            (0, "user bob certificate nobody"),
            (5, "password hunter2"),
        ] {
            let (at, what) =
                UsersConfig::read(format!("{EXAMPLE}{error}\n")).map(|_| ()).unwrap_err();
            assert_eq!(at, line, "{error}: {what}");
        }
        let (_, what) =
            UsersConfig::read(format!("{EXAMPLE}user bob certificate nobody\n")).unwrap_err();
        assert_eq!(what, "the user bob has the role nobody, but no line defines that role");
        assert!(UsersConfig::read("user ann $2a$10$hash\n".to_owned()).is_err(), "there is no key");
    }

    #[test]
    fn the_record_of_a_user_changes_only_with_that_user() {
        let ann = |config: &str| users(config).user("ann").map(|user| user.record());
        assert_eq!(ann(&format!("{EXAMPLE}user bob certificate root\n")), ann(EXAMPLE));
        assert_ne!(ann(&EXAMPLE.replace("$2a$10$hash", "$2a$10$other")), ann(EXAMPLE));
        assert_ne!(ann(&EXAMPLE.replace("hash mailers", "hash root")), ann(EXAMPLE));
        assert_eq!(ann(&EXAMPLE.replace("ann", "bob")), None);
    }
}
