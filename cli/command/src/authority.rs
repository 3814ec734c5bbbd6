//! [`AuthorityFolder`]: the files of a certificate authority, and of the certificates that it issues.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

use tls::{Authority, IssuedCertificate};

use crate::exit::{CommandError, CommandResult, Exit};

/// The name of the authority's own files, without the extension.
const AUTHORITY: &str = "ca";

/// A certificate authority and the folder that contains it.
pub struct AuthorityFolder {
    folder: PathBuf,
    authority: Authority,
}

impl AuthorityFolder {
    /// Opens the authority in `folder`, or creates one if there is none.
    pub fn open(folder: &Path) -> CommandResult<Self> {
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
    pub fn authority_file(&self) -> PathBuf {
        self.folder.join(format!("{AUTHORITY}.crt"))
    }

    /// Issues a certificate for a node, and returns the files of certificate and key.
    pub fn for_node(
        &self,
        name: &str,
        hosts: &[String],
        days: u32,
    ) -> CommandResult<(PathBuf, PathBuf)> {
        self.write_certificate(name, self.authority.for_node(name, hosts, days))
    }

    /// Issues a certificate for a user, and returns the files of certificate and key.
    pub fn for_user(&self, name: &str, days: u32) -> CommandResult<(PathBuf, PathBuf)> {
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
