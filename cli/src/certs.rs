//! `archipel certs`: a small certificate authority that issues certificates for nodes and users.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
    time::Duration,
};

use clap::{Args, Subcommand};
use serde_json::json;
use tls::{Authority, IssuedCertificate};

use crate::{
    duration::{self, DAY},
    exit::{CommandError, CommandResult, Exit},
};

/// The name of the authority's own files, without the extension.
const AUTHORITY: &str = "ca";

/// Create TLS certificates for nodes and clients.
///
/// The first call also creates a certificate authority (CA) of your own, which signs them.
#[derive(Debug, Subcommand)]
#[command(after_help = "\
Examples:
  archipel certs node host1 192.0.2.1 host1.example
  archipel certs user ann
  archipel node --host 192.0.2.1 --require-client-certs \\
      --cacert certs/ca.crt --cert certs/host1.crt
  archipel kv list --cluster 192.0.2.1:3000 \\
      --cacert certs/ca.crt --cert certs/ann.crt

Keep ca.key secret: whoever has it can create valid certificates. Nodes and clients need ca.crt and their \
own two files.")]
pub(crate) enum CertsCommand {
    Node(NodeCertOptions),
    User(UserCertOptions),
}

/// Create a certificate for a node.
///
/// Writes NAME.crt and NAME.key. If they exist, they are replaced; a running node reads the new ones by itself.
#[derive(Args, Debug)]
pub(crate) struct NodeCertOptions {
    /// The node's name.
    name: String,
    /// The host names and addresses at which clients and other nodes reach the node.
    #[arg(required = true)]
    hosts: Vec<String>,
    #[command(flatten)]
    output: OutputOptions,
}

/// Create a certificate for a client.
///
/// Writes NAME.crt and NAME.key. If the cluster uses authentication, a client with this certificate is the user NAME.
#[derive(Args, Debug)]
pub(crate) struct UserCertOptions {
    /// The user's name.
    name: String,
    #[command(flatten)]
    output: OutputOptions,
}

/// Where to write the certificate, and how long it is valid.
#[derive(Args, Debug)]
struct OutputOptions {
    /// The folder for the CA and its certificates.
    #[arg(long, value_name = "FOLDER", default_value = "certs")]
    dir: PathBuf,
    /// How long the certificate is valid; rounded up to whole days.
    #[arg(
        long,
        alias = "days",
        value_name = "DURATION",
        default_value = "365d",
        value_parser = duration::parser(DAY, 0..=3650 * DAY)
    )]
    valid_for: Duration,
    /// Print the file names as JSON.
    #[arg(long)]
    json: bool,
}

impl OutputOptions {
    fn days(&self) -> u32 {
        u32::try_from(duration::to_ms(self.valid_for).div_ceil(DAY))
            .expect("checked to be ten years at most")
    }
}

/// Creates a certificate.
pub(crate) fn run(command: &CertsCommand) -> CommandResult {
    let (name, hosts, output) = match command {
        CertsCommand::Node(options) => (&options.name, Some(&options.hosts), &options.output),
        CertsCommand::User(options) => (&options.name, None, &options.output),
    };
    let authority_folder = AuthorityFolder::open(&output.dir)?;
    let (certificate, key) = match hosts {
        Some(hosts) => authority_folder.for_node(name, hosts, output.days())?,
        None => authority_folder.for_user(name, output.days())?,
    };
    let authority_file = authority_folder.authority_file();
    if output.json {
        println!("{}", json!({ "cacert": authority_file, "cert": certificate, "key": key }));
    } else {
        println!("Created {} and {}.", certificate.display(), key.display());
        println!("To trust this certificate, others need {} too.", authority_file.display());
    }
    Ok(Exit::Success)
}

/// A certificate authority and the folder that contains it.
pub(crate) struct AuthorityFolder {
    folder: PathBuf,
    authority: Authority,
}

impl AuthorityFolder {
    /// Opens the authority in `folder`, or creates one if there is none.
    pub(crate) fn open(folder: &Path) -> CommandResult<Self> {
        let path_of = |name: &str| folder.join(format!("{AUTHORITY}.{name}"));
        let authority = match fs::read_to_string(path_of("key")) {
            Ok(key) => Authority::from_key(&key).map_err(|reason| {
                CommandError::usage(format!(
                    "{} is not the key of a certificate authority: {reason}.",
                    path_of("key").display()
                ))
            })?,
            Err(error) if error.kind() == io::ErrorKind::NotFound && !path_of("crt").exists() => {
                let (authority, issued) = Authority::generate().map_err(authority_error)?;
                fs::create_dir_all(folder).map_err(|error| write_error(folder, &error))?;
                write_files(folder, AUTHORITY, &issued)?;
                authority
            }
            Err(error) => {
                let path = path_of("key").display().to_string();
                return Err(CommandError::usage(format!(
                    "The key of the certificate authority, {path}, cannot be read: {error}. Create certificates on \
                     the machine that has the key."
                )));
            }
        };
        Ok(Self { folder: folder.to_owned(), authority })
    }

    /// The authority's certificate, which nodes and clients need to trust the others.
    pub(crate) fn authority_file(&self) -> PathBuf {
        self.folder.join(format!("{AUTHORITY}.crt"))
    }

    /// Issues a certificate for a node, and returns the files of certificate and key.
    pub(crate) fn for_node(
        &self,
        name: &str,
        hosts: &[String],
        days: u32,
    ) -> CommandResult<(PathBuf, PathBuf)> {
        self.write_certificate(name, self.authority.for_node(name, hosts, days))
    }

    /// Issues a certificate for a user, and returns the files of certificate and key.
    pub(crate) fn for_user(&self, name: &str, days: u32) -> CommandResult<(PathBuf, PathBuf)> {
        self.write_certificate(name, self.authority.for_user(name, days))
    }

    fn write_certificate(
        &self,
        name: &str,
        issued: Result<IssuedCertificate, String>,
    ) -> CommandResult<(PathBuf, PathBuf)> {
        if name == AUTHORITY || name.is_empty() || name.contains('/') {
            return Err(CommandError::usage(format!(
                "{name:?} cannot be used as a file name here. Choose another name."
            )));
        }
        let issued = issued.map_err(|reason| {
            CommandError::usage(format!(
                "The certificate for {name:?} cannot be created: {reason}."
            ))
        })?;
        write_files(&self.folder, name, &issued)
    }
}

/// Writes both files. Each is replaced atomically, so that a running node never reads half of one.
fn write_files(
    folder: &Path,
    name: &str,
    issued: &IssuedCertificate,
) -> CommandResult<(PathBuf, PathBuf)> {
    let write = |extension: &str, text: &str, mode: u32| {
        let path = folder.join(format!("{name}.{extension}"));
        let temporary = folder.join(format!("{name}.{extension}.new"));
        let _ = fs::remove_file(&temporary);
        let result = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(mode)
            .open(&temporary)
            .and_then(|mut file: File| {
                file.write_all(text.as_bytes()).and_then(|()| file.sync_all())
            })
            .and_then(|()| fs::rename(&temporary, &path));
        result.map_err(|error| write_error(&path, &error)).map(|()| path)
    };
    let key = write("key", &issued.key, 0o600)?;
    Ok((write("crt", &issued.certificate, 0o644)?, key))
}

fn write_error(path: &Path, error: &io::Error) -> CommandError {
    CommandError::usage(format!("{} cannot be written: {error}.", path.display()))
}

fn authority_error(reason: String) -> CommandError {
    CommandError::new(
        Exit::InternalError,
        format!("The certificate authority cannot be created: {reason}."),
    )
}
