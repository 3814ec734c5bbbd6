//! Parses the arguments of script lines: keys, transactions, and changes of users and roles.
//!
//! ```text
//! comparison   version|created|modified|lease|value  KEY[..END]  =|!=|<|>  VALUE
//! operation    put KEY VALUE [LEASE] | keep KEY (its value) | get KEY[..END] | delete KEY[..END]
//! change       enable | disable | add_user NAME [none] (no password) | delete_user NAME | set_password NAME
//!              grant USER ROLE | revoke USER ROLE | add_role NAME | delete_role NAME
//!              permit ROLE read|write|both KEY[..END] | forbid ROLE KEY[..END]
//! ```

use std::error::Error;

use bytes::Bytes;
use kv::{
    Access, Alarm, AlarmKind, Command, Comparison, Delete, KeyRange, LeaseId, Operation,
    Permission, Put, Query, Range, Relation, Target, Transaction, User, auth::AuthChange,
};

type Parsed<T> = Result<T, Box<dyn Error>>;

/// The bytes of a key or a value; `x*5` means `xxxxx`.
pub(crate) fn parse_bytes(text: &str) -> Parsed<Bytes> {
    match text.split_once('*') {
        Some((piece, count)) if !count.is_empty() => Ok(piece.repeat(count.parse()?).into()),
        _ => Ok(Bytes::copy_from_slice(text.as_bytes())),
    }
}

/// Parses a single key, or a range of keys with an exclusive end. The end `rest` makes the range unbounded.
pub(crate) fn parse_keys(first: &str, end: Option<&str>) -> Parsed<KeyRange> {
    Ok(match end {
        None => KeyRange::One(parse_bytes(first)?),
        Some("rest") => KeyRange::From(parse_bytes(first)?),
        Some(end) => KeyRange::Range(parse_bytes(first)?, parse_bytes(end)?),
    })
}

/// A transaction from its comparisons and its two lists of operations.
pub(crate) fn parse_transaction([comparisons, success, failure]: [&str; 3]) -> Parsed<Transaction> {
    Ok(Transaction {
        comparisons: split_parts(comparisons).map(parse_comparison).collect::<Parsed<_>>()?,
        success: split_parts(success).map(parse_operation).collect::<Parsed<_>>()?,
        failure: split_parts(failure).map(parse_operation).collect::<Parsed<_>>()?,
    })
}

fn split_parts(text: &str) -> impl Iterator<Item = &str> {
    text.split(';').map(str::trim).filter(|part| !part.is_empty())
}

fn parse_key_range(text: &str) -> Parsed<KeyRange> {
    match text.split_once("..") {
        Some((first, end)) => parse_keys(first, Some(end)),
        None => parse_keys(text, None),
    }
}

fn parse_comparison(part: &str) -> Parsed<Comparison> {
    let tokens: Vec<&str> = part.split_whitespace().collect();
    let [target, keys, relation, expected] = tokens[..] else {
        return Err(
            format!("a comparison has a target, keys, a relation and a value: {part:?}").into()
        );
    };
    let target = match target {
        "version" => Target::Version(expected.parse()?),
        "created" => Target::Created(expected.parse()?),
        "modified" => Target::Modified(expected.parse()?),
        "lease" => Target::Lease(expected.parse()?),
        "value" => Target::Value(parse_bytes(expected)?),
        _ => return Err(format!("no target of a comparison: {target:?}").into()),
    };
    let relation = match relation {
        "=" => Relation::Equal,
        "!=" => Relation::NotEqual,
        "<" => Relation::Less,
        ">" => Relation::Greater,
        _ => return Err(format!("no relation: {relation:?}").into()),
    };
    Ok(Comparison { keys: parse_key_range(keys)?, relation, target })
}

fn parse_operation(part: &str) -> Parsed<Operation> {
    let tokens: Vec<&str> = part.split_whitespace().collect();
    Ok(match tokens[..] {
        ["put", key, value] => put_operation(key, value, LeaseId::NONE, false)?,
        ["put", key, value, lease] => put_operation(key, value, LeaseId(lease.parse()?), false)?,
        ["keep", key] => put_operation(key, "", LeaseId::NONE, true)?,
        ["keep", key, lease] => put_operation(key, "", LeaseId(lease.parse()?), true)?,
        ["get", keys] => Operation::Range(Range::of(parse_key_range(keys)?)),
        ["delete", keys] => {
            Operation::Delete(Delete { keys: parse_key_range(keys)?, return_previous: true })
        }
        _ => return Err(format!("no operation: {part:?}").into()),
    })
}

fn put_operation(key: &str, value: &str, lease: LeaseId, keep_value: bool) -> Parsed<Operation> {
    let key = parse_bytes(key)?;
    let value = parse_bytes(value)?;
    Ok(Operation::Put(Put {
        key,
        value,
        lease,
        return_previous: true,
        keep_value,
        keep_lease: false,
    }))
}

/// A change of users and roles.
pub(crate) fn parse_auth_change(args: &[String]) -> Parsed<AuthChange> {
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    Ok(match args[..] {
        ["enable"] => AuthChange::Enable { key: Bytes::from("key") },
        ["disable"] => AuthChange::Disable,
        ["add_user", name] => AuthChange::AddUser { name: name.into(), user: user(true) },
        ["add_user", name, "none"] => AuthChange::AddUser { name: name.into(), user: user(false) },
        ["delete_user", name] => AuthChange::DeleteUser { name: name.into() },
        ["set_password", name] => {
            AuthChange::SetPassword { name: name.into(), password: Bytes::from("other hash") }
        }
        ["grant", user, role] => AuthChange::GrantRole { user: user.into(), role: role.into() },
        ["revoke", user, role] => AuthChange::RevokeRole { user: user.into(), role: role.into() },
        ["add_role", name] => AuthChange::AddRole { name: name.into() },
        ["delete_role", name] => AuthChange::DeleteRole { name: name.into() },
        ["permit", role, access, keys] => {
            let permission =
                Permission { keys: parse_key_range(keys)?, access: parse_access(access)? };
            AuthChange::GrantPermission { role: role.into(), permission }
        }
        ["forbid", role, keys] => {
            AuthChange::RevokePermission { role: role.into(), keys: parse_key_range(keys)? }
        }
        _ => return Err(format!("no change of users or roles: {args:?}").into()),
    })
}

fn user(has_password: bool) -> User {
    User { no_password: !has_password, password: Bytes::from("hash"), roles: vec![] }
}

fn parse_access(text: &str) -> Parsed<Access> {
    match text {
        "read" => Ok(Access::Read),
        "write" => Ok(Access::Write),
        "both" => Ok(Access::ReadWrite),
        _ => Err(format!("the access must be read, write or both: {text:?}").into()),
    }
}

/// The query of a `show` line.
pub(crate) fn parse_show(what: &str, name: Option<&str>) -> Parsed<Query> {
    Ok(match (what, name) {
        ("users", None) => Query::Users,
        ("roles", None) => Query::Roles,
        ("roles", Some(user)) => Query::RolesOf { user: user.into() },
        ("permissions", Some(role)) => Query::Permissions { role: role.into() },
        ("auth_status", None) => Query::AuthStatus,
        ("alarms", None) => Query::Alarms,
        ("admin", None) => Query::CheckRoot,
        ("watch", Some(keys)) => Query::CheckWatch(parse_key_range(keys)?),
        _ => return Err(format!("nothing that can be shown: {what:?}").into()),
    })
}

/// The command of an `alarm` line.
pub(crate) fn parse_alarm(what: &str, kind: &str, member: u64) -> Parsed<Command> {
    let kind = match kind {
        "no_space" => AlarmKind::NoSpace,
        "corrupt" => AlarmKind::Corrupt,
        _ => return Err(format!("the alarm must be no_space or corrupt: {kind:?}").into()),
    };
    match what {
        "raise" => Ok(Command::RaiseAlarm(Alarm { kind, member })),
        "disarm" => Ok(Command::DisarmAlarm(Alarm { kind, member })),
        _ => Err(format!("the action must be raise or disarm: {what:?}").into()),
    }
}
