//! Commands about the connection: authentication, protocol version, database and name.

use std::io;

use bytes::Bytes;
use framework::access::{Login, user_store_of};
use store::{DATABASES, ProtocolVersion, Reply, commands::CommandSpec};

use super::session::Session;

/// The user that `AUTH` assumes if no user name is given.
pub(super) const DEFAULT_USER: &str = "default";

/// Parses the number of a database.
pub(super) fn parse_database(arg: &[u8]) -> Option<u8> {
    let number: u8 = std::str::from_utf8(arg).ok()?.parse().ok()?;
    (number < DATABASES).then_some(number)
}

/// True if a command is for operators.
pub(super) fn needs_root(spec: &CommandSpec, args: &[Bytes]) -> bool {
    let subcommand = args.get(1).map(|arg| arg.to_ascii_lowercase()).unwrap_or_default();
    match spec.name {
        "acl" => !matches!(&subcommand[..], b"whoami" | b"cat" | b"genpass" | b"help"),
        "client" => matches!(&subcommand[..], b"pause" | b"unpause"),
        // Any user may look up the master, because that is the first thing that clients do.
        "sentinel" => !matches!(
            &subcommand[..],
            b"get-master-addr-by-name"
                | b"master"
                | b"masters"
                | b"sentinels"
                | b"replicas"
                | b"slaves"
        ),
        _ => spec.has(CommandSpec::ADMIN),
    }
}

/// Compares an argument without regard to case.
pub(super) fn equals_ignoring_case(arg: &[u8], name: &str) -> bool {
    arg.eq_ignore_ascii_case(name.as_bytes())
}

pub(super) fn select(session: &mut Session, reply: &mut Reply, number: &[u8]) {
    match parse_database(number) {
        Some(number) => {
            session.database = number;
            reply.ok();
        }
        None if std::str::from_utf8(number).is_ok_and(|text| text.parse::<i64>().is_ok()) => {
            reply.error(b"ERR DB index is out of range");
        }
        None => reply.error(b"ERR value is not an integer or out of range"),
    }
}

pub(super) async fn hello(
    session: &mut Session,
    reply: &mut Reply,
    args: &[Bytes],
) -> io::Result<()> {
    let (version, mut rest) = match args.split_first() {
        None => (reply.version, args),
        Some((version, rest)) => match &version[..] {
            b"2" => (ProtocolVersion::Resp2, rest),
            b"3" => (ProtocolVersion::Resp3, rest),
            text if std::str::from_utf8(text).is_ok_and(|text| text.parse::<i64>().is_ok()) => {
                reply.error(b"NOPROTO unsupported protocol version");
                return Ok(());
            }
            _ => {
                reply.error(b"ERR Protocol version is not an integer or out of range");
                return Ok(());
            }
        },
    };
    while !rest.is_empty() {
        rest = match rest {
            [option, user, password, rest @ ..] if equals_ignoring_case(option, "auth") => {
                if !auth(session, reply, &[user.clone(), password.clone()]).await? {
                    return Ok(());
                }
                rest
            }
            [option, name, rest @ ..] if equals_ignoring_case(option, "setname") => {
                if !set_name(session, reply, name) {
                    return Ok(());
                }
                rest
            }
            [option, ..] => {
                let text = format!(
                    "ERR Syntax error in HELLO option '{}'",
                    String::from_utf8_lossy(option)
                );
                reply.error(text.as_bytes());
                return Ok(());
            }
            [] => break,
        };
    }
    if session.must_authenticate() {
        reply.error(
            b"NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH \
              <user> <pass> option can be used to authenticate the client and select the RESP protocol version at \
              the same time",
        );
        return Ok(());
    }
    reply.version = version;
    let number = if version == ProtocolVersion::Resp2 { 2 } else { 3 };
    reply.map(7);
    for (name, value) in [("server", "redis"), ("version", session.server.redis_version())] {
        reply.bulk(name.as_bytes());
        reply.bulk(value.as_bytes());
    }
    reply.bulk(b"proto");
    reply.integer(i64::from(number));
    reply.bulk(b"id");
    reply.length(session.number);
    let role = if session.server.is_cut_off() { "replica" } else { "master" };
    for (name, value) in [("mode", "standalone"), ("role", role)] {
        reply.bulk(name.as_bytes());
        reply.bulk(value.as_bytes());
    }
    reply.bulk(b"modules");
    reply.list(0);
    Ok(())
}

/// Authenticates the client. Returns false after an error reply.
pub(super) async fn auth(
    session: &mut Session,
    reply: &mut Reply,
    args: &[Bytes],
) -> io::Result<bool> {
    let text = |arg: &Bytes| String::from_utf8_lossy(arg).into_owned();
    let (user, password) = match args {
        [password] => (DEFAULT_USER.to_owned(), text(password)),
        [user, password] => (text(user), text(password)),
        _ => {
            reply.error(b"ERR syntax error");
            return Ok(false);
        }
    };
    let store = &*session.server.node_server.system;
    let Some(users) = store.users.as_ref() else {
        // Without users there is only the default user, who has no password.
        if args.len() == 1 {
            reply.error(
                b"ERR AUTH <password> called without any password configured for the default user. Are you sure \
                  your configuration is correct?",
            );
            return Ok(false);
        }
        let is_correct = user == DEFAULT_USER;
        if !is_correct {
            reply.error(b"WRONGPASS invalid username-password pair or user is disabled.");
        }
        return Ok(is_correct);
    };
    let hash = user_store_of(Some(users)).password_hash(&user).ok().flatten().unwrap_or_default();
    let login = Login { address: session.address, user: user.clone() };
    let text: &[u8] = match session.server.node_server.passwords.verify(login, password, hash).await
    {
        Ok(true) => {
            session.log_in(user);
            return Ok(true);
        }
        Ok(false) => b"WRONGPASS invalid username-password pair or user is disabled.",
        Err(_) => b"ERR Too many passwords are waiting to be checked. Try again in a moment.",
    };
    reply.error(text);
    Ok(false)
}

/// Sets the client's name. Returns false after an error reply.
pub(super) fn set_name(session: &Session, reply: &mut Reply, name: &[u8]) -> bool {
    let is_plain = name.iter().all(|byte| (b'!'..=b'~').contains(byte));
    if is_plain {
        session.update_entry(|entry| entry.name = String::from_utf8_lossy(name).into_owned());
    } else {
        reply.error(b"ERR Client names cannot contain spaces, newlines or special characters.");
    }
    is_plain
}

pub(super) fn unknown_subcommand(reply: &mut Reply, command: &str, subcommand: &[u8]) {
    let subcommand = String::from_utf8_lossy(&subcommand[..subcommand.len().min(128)]);
    let text = format!(
        "ERR unknown subcommand or wrong number of arguments for '{subcommand}'. Try {command} HELP."
    );
    reply.error(text.as_bytes());
}
