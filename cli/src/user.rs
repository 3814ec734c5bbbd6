//! `archipel user`: edits the file that contains the users of a work queue or a store.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

use clap::{Args, Subcommand};
use command::exit::{CommandError, CommandResult, Exit};
use framework::{
    access::{Users, items_of_line},
    text_encoding,
};

/// The first line of a new file.
const HEADER: &str =
    "# The users of a work queue or a store. All nodes need the same file. Keep it secret.\n";

/// Edit the file of users and roles for queue, redis or dynamo.
///
/// Nodes read the file that `archipel node --users FILE` names, and read it again when it changes. It must be the same
/// on all nodes. The users of the key/value store are in the store itself: see `etcdctl user add` and `etcdctl auth
/// enable`.
///
/// A user has roles, and a role has permissions. In a work queue, write:NAME allows putting tasks into a queue, and
/// read:NAME allows taking them from it. NAME* means all queues whose names begin with NAME. The role root may do
/// everything. Names cannot contain spaces.
#[derive(Debug, Subcommand)]
#[command(after_help = "\
Examples:
  archipel user role mailers 'write:mail*' read:done
  ARCHIPEL_PASSWORD=... archipel user add ann mailers
  archipel user add worker1 mailers --certificate
  archipel user remove ann")]
pub(crate) enum UserCommand {
    Add(AddOptions),
    Role(RoleOptions),
    Remove(RemoveOptions),
}

/// Add a user, or change the user's password and roles.
///
/// The password is read from the environment variable ARCHIPEL_PASSWORD.
#[derive(Args, Debug)]
pub(crate) struct AddOptions {
    /// The user's name.
    name: String,
    /// The user's roles.
    roles: Vec<String>,
    /// Use no password: the user logs in with a certificate issued to this name. See `archipel certs user`.
    #[arg(long)]
    certificate: bool,
    #[command(flatten)]
    file: FileOptions,
}

/// Set the permissions of a role.
///
/// The new permissions replace all earlier permissions of the role.
#[derive(Args, Debug)]
pub(crate) struct RoleOptions {
    /// The role's name.
    name: String,
    /// Permissions for queues or keys. With redis, level:LEVEL also sets the consistency level for requests that do not
    /// specify a level, for example level:eventual.
    #[arg(value_name = "read:NAME|write:NAME")]
    rights: Vec<String>,
    #[command(flatten)]
    file: FileOptions,
}

/// Remove a user.
///
/// The user's tokens become invalid.
#[derive(Args, Debug)]
pub(crate) struct RemoveOptions {
    /// The user's name.
    name: String,
    #[command(flatten)]
    file: FileOptions,
}

/// The file to edit.
#[derive(Args, Debug)]
struct FileOptions {
    /// The file of users. It is created if it does not exist.
    #[arg(long, value_name = "FILE", default_value = "users")]
    file: PathBuf,
}

/// Edits the file.
pub(crate) fn run(command: &UserCommand) -> CommandResult {
    let (file, kind, name, line) = match command {
        UserCommand::Add(options) => {
            let credential = credential(options)?;
            options
                .roles
                .iter()
                .filter(|role| !role.is_empty())
                .try_for_each(|role| check_word(role))?;
            let line = join(&["user", &options.name, &credential], &options.roles);
            (&options.file.file, "user", &options.name, Some(line))
        }
        UserCommand::Role(options) => {
            let rights = options.rights.iter().map(|permission| permission_item(permission));
            let line = join(&["role", &options.name], &rights.collect::<CommandResult<Vec<_>>>()?);
            (&options.file.file, "role", &options.name, Some(line))
        }
        UserCommand::Remove(options) => (&options.file.file, "user", &options.name, None),
    };
    check_name(kind, name)?;
    let mut lines = read(file)?;
    let old_count = lines.len();
    let is_entry = |line: &String| items_of_line(line).starts_with(&[kind, name]);
    let position = lines.iter().position(is_entry);
    lines.retain(|line| !is_entry(line));
    if line.is_none() && lines.len() == old_count {
        let message = format!("There is no {kind} {name} in {}.", file.display());
        return Err(CommandError::new(Exit::Missing, message));
    }
    if let Some(line) = line {
        lines.insert(position.unwrap_or(lines.len()), line);
    }
    write(file, &lines)?;
    println!("{} has been updated. Running nodes reload it automatically.", file.display());
    Ok(Exit::Success)
}

/// Checks that the name of a user or role survives a round trip through the file.
fn check_word(name: &str) -> CommandResult<()> {
    if name.is_empty() || name.contains(|c: char| c.is_whitespace() || c == '#') {
        return Err(CommandError::usage(format!(
            "{name:?} cannot be used as a name: it must be one word without #."
        )));
    }
    Ok(())
}

/// Checks the name of the entry that is edited.
fn check_name(kind: &str, name: &str) -> CommandResult<()> {
    let reason = match (kind, name.split_once(':')) {
        ("user", Some(_)) => {
            "it contains a colon, which separates the name from the password in a login"
        }
        (_, Some(("read" | "write" | "level", _))) => {
            "it is a permission. Give the role's name first"
        }
        _ => return check_word(name),
    };
    Err(CommandError::usage(format!("{name:?} cannot be used as a name: {reason}.")))
}

/// Formats a permission so that it survives a round trip through the file. A truncated permission could grant access to
/// other names.
fn permission_item(permission: &str) -> CommandResult<String> {
    let item =
        if permission.contains('#') { format!("\"{permission}\"") } else { permission.to_owned() };
    let reason = if permission.contains(char::is_whitespace) {
        "it contains a space or a line break. Give each permission as an argument of its own"
    } else if matches!(permission, "read:" | "write:") {
        "the name is missing. Write * for all names"
    } else if permission.is_empty()
        || permission.contains(':')
            && items_of_line(&format!("role name {item}"))[2..] == [permission]
    {
        return Ok(item);
    } else {
        "it must be read:NAME, write:NAME or level:LEVEL"
    };
    Err(CommandError::usage(format!("{permission:?} cannot be used as a permission: {reason}.")))
}

/// A line of the file.
fn join(first: &[&str], rest: &[String]) -> String {
    let items: Vec<&str> = first.iter().copied().chain(rest.iter().map(String::as_str)).collect();
    items.join(" ")
}

/// The user's password hash, or the word that stands for a certificate.
fn credential(options: &AddOptions) -> CommandResult<String> {
    if options.certificate {
        return Ok("certificate".to_owned());
    }
    let password = std::env::var("ARCHIPEL_PASSWORD").ok().filter(|password| !password.is_empty());
    let password = password.ok_or_else(|| {
        CommandError::usage(
            "Put the password in the environment variable ARCHIPEL_PASSWORD, or use --certificate.",
        )
    })?;
    let hash = framework::access::hash_password(&password)
        .map_err(|reason| CommandError::usage(format!("{reason}.")))?;
    Ok(String::from_utf8_lossy(&hash).into_owned())
}

fn read(file: &Path) -> CommandResult<Vec<String>> {
    let read_error =
        |why: String| CommandError::usage(format!("{} cannot be read: {why}.", file.display()));
    match fs::read(file) {
        Ok(bytes) => {
            let text = text_encoding::decode_lines(bytes)
                .map_err(|error| read_error(error.to_string()))?;
            Ok(text.lines().map(str::to_owned).collect())
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let key = u128::from_le_bytes(host_io::random_secret());
            Ok(vec![HEADER.trim_end().to_owned(), format!("key {key:032x}")])
        }
        Err(error) => Err(read_error(error.to_string())),
    }
}

/// Replaces the file atomically, and only if a node could read the new one.
fn write(file: &Path, lines: &[String]) -> CommandResult<()> {
    let temporary = file.with_added_extension("new");
    let text = lines.iter().map(|line| format!("{line}\n")).collect::<String>();
    let result = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(&temporary)
        .and_then(|mut file| file.write_all(text.as_bytes()).and_then(|()| file.sync_all()));
    let path = file.display();
    result.map_err(|error| CommandError::usage(format!("{path} cannot be written: {error}.")))?;
    let users = Users::open(&temporary).map_err(|reason| {
        let _ = fs::remove_file(&temporary);
        CommandError::usage(format!("{path} has not been changed. {reason}"))
    })?;
    users.warnings().iter().for_each(|warning| eprintln!("archipel: {warning}"));
    fs::rename(&temporary, file)
        .map_err(|error| CommandError::usage(format!("{path} cannot be written: {error}.")))
}
