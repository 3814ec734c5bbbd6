//! [`Server`]: an address with a login, from a URL such as `redis://ann:secret@host:6379/0`.

use std::{
    env,
    path::{Path, PathBuf},
};

use client::ConnectOptions;
use command::{
    cluster::EntryOptions,
    exit::{CommandError, CommandResult},
};

const PORT: &str = "6379";

/// The environment variable that supplies the password if the URL has none. `redis-cli` reads it too.
const PASSWORD_VARIABLE: &str = "REDISCLI_AUTH";

/// Where operating systems keep their bundles of CA certificates.
const SYSTEM_AUTHORITIES: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// The address, TLS settings and login for a server that speaks Redis' protocol.
#[derive(Clone, Debug)]
pub struct Server {
    /// `host:port`
    pub address: String,
    pub(crate) entry: ConnectOptions,
    /// The user, which may be empty, and the password.
    pub(crate) login: Option<(String, String)>,
}

/// The parts of a URL.
#[derive(Debug, PartialEq, Eq)]
struct Url {
    has_tls: bool,
    address: String,
    login: Option<(String, String)>,
    database: Option<u64>,
}

impl Server {
    /// The Redis addresses of the nodes that `archipel up` starts.
    pub const LOCAL_NODES: &str = "127.0.0.1:6379,127.0.0.1:6380,127.0.0.1:6381";

    /// Parses the addresses of a store's nodes. `option` names the command-line option in error messages.
    pub fn nodes(
        addresses: &[String],
        option: &str,
        entry: &EntryOptions,
    ) -> CommandResult<Vec<Self>> {
        let entry = entry.entry()?;
        let login = entry.login().map(|login| (login.user.clone(), login.password.clone()));
        let server = |address: &String| {
            let address = address.trim().trim_start_matches("redis://");
            let address = match address.rsplit_once(':') {
                // A bare port refers to this machine.
                _ if address.parse::<u16>().is_ok() => format!("127.0.0.1:{address}"),
                Some((_, port)) if port.parse::<u16>().is_ok() => address.to_owned(),
                _ => {
                    return Err(CommandError::usage(format!(
                        "{address:?} in {option} is not an address. Write host:port, for example 127.0.0.1:6379."
                    )));
                }
            };
            Ok(Self { address, entry: entry.clone(), login: login.clone() })
        };
        addresses.iter().map(server).collect()
    }

    /// Parses a URL into a server and an optional database number. `authority` is the CA certificate to trust, and
    /// defaults to the system's CA bundle.
    pub(crate) fn from_url(
        url: &str,
        authority: Option<&Path>,
    ) -> CommandResult<(Self, Option<u64>)> {
        let Url { has_tls, address, mut login, database } =
            parse(url).map_err(CommandError::usage)?;
        if let Ok(password) = env::var(PASSWORD_VARIABLE)
            && login.as_ref().is_none_or(|(_, password)| password.is_empty())
        {
            login = Some((login.map(|(user, _)| user).unwrap_or_default(), password));
        }

        let entry = if has_tls {
            let system = || SYSTEM_AUTHORITIES.iter().map(PathBuf::from).find(|path| path.exists());
            let Some(authority) = authority.map(Path::to_owned).or_else(system) else {
                return Err(CommandError::usage(
                    "No CA certificates were found on this machine. Give the CA certificate of the Redis server \
                     with --from-cacert.",
                ));
            };
            ConnectOptions::default().with_tls(&authority, None)?
        } else {
            ConnectOptions::default()
        };
        Ok((Self { address, entry, login }, database))
    }
}

/// Parses a Redis URL. Errors never quote the whole URL, because it may contain a password.
fn parse(url: &str) -> Result<Url, String> {
    const FORM: &str = "Write it as redis://host:6379, or redis://user:password@host:6379/0 with login and database";
    let (has_tls, rest) = match url.split_once("://") {
        Some(("redis" | "valkey", rest)) => (false, rest),
        Some(("rediss" | "valkeys", rest)) => (true, rest),
        Some((scheme, _)) => {
            let scheme = scheme.rsplit(['@', ':']).next().unwrap_or_default();
            return Err(format!(
                "The URL of the source begins with {scheme:?}. {FORM}; rediss:// uses TLS."
            ));
        }
        None => (false, url),
    };

    // Split at the last `@`, because a password may contain one.
    let (login, place) = match rest.rsplit_once('@') {
        None => (None, rest),
        Some((login, place)) => {
            let (user, password) = login.split_once(':').unwrap_or(("", login));
            (Some((decode(user)?, decode(password)?)), place)
        }
    };

    let (host, database) = place.split_once('/').unwrap_or((place, ""));
    let database = match database {
        "" => None,
        number => Some(number.parse().map_err(|_| {
            format!("The URL of the source ends with {number:?}, which is not the number of a database. {FORM}.")
        })?),
    };

    // The colons in an IPv6 address such as `[::1]` do not introduce a port.
    let address = match host.rsplit_once(':').filter(|(_, port)| !port.ends_with(']')) {
        Some((host, port)) if !host.is_empty() && port.parse::<u16>().is_ok() => {
            format!("{host}:{port}")
        }
        None if !host.is_empty() && !host.contains(' ') => format!("{host}:{PORT}"),
        _ => return Err(format!("The URL of the source has no valid host and port. {FORM}.")),
    };
    Ok(Url { has_tls, address, login, database })
}

/// Decodes percent-encoding, such as `%40` for `@`.
fn decode(text: &str) -> Result<String, String> {
    let mut bytes = Vec::new();
    let mut rest = text.as_bytes();
    while let Some((first, tail)) = rest.split_first() {
        let code = tail.get(..2).and_then(|code| str::from_utf8(code).ok());
        match (first, code.and_then(|code| u8::from_str_radix(code, 16).ok())) {
            (b'%', Some(byte)) => {
                bytes.push(byte);
                rest = &tail[2..];
            }
            (b'%', None) => {
                return Err("The login in the URL has a % without two hexadecimal digits after it. Write a literal % as \
                    %25.".into());
            }
            (byte, _) => {
                bytes.push(*byte);
                rest = tail;
            }
        }
    }
    String::from_utf8(bytes).map_err(|_| "The login in the URL is not UTF-8.".to_owned())
}

#[cfg(test)]
mod tests {
    use super::{Url, parse};

    #[test]
    fn a_url_is_parsed_into_address_login_and_database() {
        let url = |has_tls, address: &str, login: Option<(&str, &str)>, database| Url {
            has_tls,
            address: address.to_owned(),
            login: login.map(|(user, password)| (user.to_owned(), password.to_owned())),
            database,
        };
        for (text, expected) in [
            ("redis://old", url(false, "old:6379", None, None)),
            ("redis://old:7000/", url(false, "old:7000", None, None)),
            ("old:7000", url(false, "old:7000", None, None)),
            ("rediss://ann:a%40b%3A@old/3", url(true, "old:6379", Some(("ann", "a@b:")), Some(3))),
            ("redis://:p@ss@old", url(false, "old:6379", Some(("", "p@ss")), None)),
            ("redis://[::1]:7000", url(false, "[::1]:7000", None, None)),
            ("redis://[::1]", url(false, "[::1]:6379", None, None)),
        ] {
            assert_eq!(parse(text).unwrap(), expected, "{text}");
        }
        for wrong in
            ["http://old", "redis://", "redis://old:port", "redis://old/x", "redis://%zz@old"]
        {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
        let error = parse("redis://ann:secret@old/x").unwrap_err();
        assert!(!error.contains("secret"), "{error}");
    }
}
