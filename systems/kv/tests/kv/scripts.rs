//! Runs the golden scripts in `scripts/`. Each line goes to the state machine and to the model, which must respond
//! alike, and the responses are compared with the script. After a deliberate change, run the test with
//! `UPDATE_GOLDENFILES=1` and read the difference.

use std::{error::Error, path::Path};

use kernel::{ClusterTime, EntryKind};
use kv::{Caller, Command, Expect, LeaseId, Model, Order, Query, Range};

use crate::{
    render::render,
    store::Store,
    syntax::{
        parse_alarm, parse_auth_change, parse_bytes, parse_keys, parse_show, parse_transaction,
    },
};

/// The lines of a script. In keys and values, `x*5` means `xxxxx`.
#[derive(Debug, goldenscript::Command)]
enum Line {
    /// put KEY VALUE
    Put {
        key: String,
        value: String,
        #[arg(key)]
        if_value: Option<String>,
        #[arg(key)]
        if_revision: Option<u64>,
        #[arg(key, optional)]
        if_absent: bool,
    },
    /// delete KEY
    Delete {
        key: String,
        #[arg(key)]
        if_value: Option<String>,
        #[arg(key)]
        if_revision: Option<u64>,
        #[arg(key, optional)]
        if_absent: bool,
    },
    /// get KEY
    Get { key: String },
    /// list [PREFIX] [after=KEY] [limit=N]
    List {
        prefix: Option<String>,
        #[arg(key)]
        after: Option<String>,
        #[arg(key, optional)]
        limit: u32,
    },
    /// range FIRST [END] [revision=N] [limit=N] [descending=true] [count_only=true]; the end `rest` means no end
    Range {
        first: String,
        end: Option<String>,
        #[arg(key, optional)]
        revision: u64,
        #[arg(key, optional)]
        limit: u32,
        #[arg(key, optional)]
        descending: bool,
        #[arg(key, optional)]
        count_only: bool,
    },
    /// txn [when="COMPARISON; ..."] [then="OPERATION; ..."] [otherwise="OPERATION; ..."]
    Txn {
        #[arg(key)]
        when: Option<String>,
        #[arg(key)]
        then: Option<String>,
        #[arg(key)]
        otherwise: Option<String>,
    },
    /// compact REVISION
    Compact { revision: u64 },
    /// grant LEASE SECONDS
    Grant { lease: i64, seconds: u64 },
    /// revoke LEASE
    Revoke { lease: i64 },
    /// keep_alive LEASE
    KeepAlive { lease: i64 },
    /// time_left LEASE
    TimeLeft { lease: i64 },
    /// leases: lists all leases
    Leases,
    /// auth CHANGE: see syntax.rs
    Auth { args: Vec<String> },
    /// as USER [AUTH_REVISION]: runs the following lines on behalf of a user, who was authenticated at that revision,
    /// or at the current one
    As { user: String, auth_revision: Option<u64> },
    /// anonymous: runs the following lines without a caller
    Anonymous,
    /// show users, roles, roles USER, permissions ROLE, auth_status, alarms, admin, or watch KEYS
    Show { what: String, name: Option<String> },
    /// alarm raise|disarm no_space|corrupt MEMBER
    Alarm { what: String, kind: String, member: u64 },
    /// wait MILLISECONDS: advances cluster time and ends expired leases
    Wait { milliseconds: u64 },
    /// term: a new leader begins a term
    Term,
    /// revision: shows the revision of the store
    Revision,
    /// raw BYTES: applies a command with these bytes, in hexadecimal
    Raw { bytes: Option<String> },
    /// entry noop|tick: applies an entry that is not a command
    Entry { kind: String },
    /// flush: moves all writes to the durable part of the tables
    Flush,
}

struct Script {
    store: Store,
    model: Model,
    caller: Option<(String, Option<u64>)>,
}

impl goldenscript::Runner for Script {
    type Command = Line;

    fn run(
        &mut self,
        line: &Line,
        _context: &goldenscript::Context,
    ) -> Result<String, Box<dyn Error>> {
        let output = match line {
            Line::Put { key, value, if_value, if_revision, if_absent } => {
                let expect = parse_expectation(if_value.as_deref(), *if_revision, *if_absent)?;
                self.apply(&Command::Put {
                    key: parse_bytes(key)?,
                    value: parse_bytes(value)?,
                    expect,
                })
            }
            Line::Delete { key, if_value, if_revision, if_absent } => {
                let expect = parse_expectation(if_value.as_deref(), *if_revision, *if_absent)?;
                self.apply(&Command::Delete { key: parse_bytes(key)?, expect })
            }
            Line::Get { key } => self.query(&Query::Get { key: parse_bytes(key)? }),
            Line::List { prefix, after, limit } => {
                let prefix = parse_bytes(prefix.as_deref().unwrap_or_default())?;
                let after = after.as_deref().map(parse_bytes).transpose()?;
                self.query(&Query::List { prefix, after, limit: *limit })
            }
            Line::Wait { milliseconds } => {
                let now = ClusterTime(self.store.now.0 + milliseconds * 1_000_000);
                self.store.now = now;
                self.model.now = now;
                self.store.run_ticks();
                self.model.tick();
                return Ok(String::new());
            }
            Line::Term => {
                self.store.apply_entry(EntryKind::Noop, &[])?;
                self.model.begin_term();
                return Ok(String::new());
            }
            Line::Revision => format!("revision {}", self.model.revision),
            Line::Raw { bytes } => {
                render(&self.store.apply_bytes(&parse_hex(bytes.as_deref().unwrap_or_default())?)?)
            }
            Line::Entry { kind } => {
                let kind = match kind.as_str() {
                    "noop" => EntryKind::Noop,
                    "tick" => EntryKind::Tick,
                    _ => return Err("the kinds are noop and tick".into()),
                };
                format!("{} responses", self.store.apply_entry(kind, &[])?.len())
            }
            Line::Flush => {
                self.store.flush();
                return Ok(String::new());
            }
            Line::As { user, auth_revision } => {
                self.caller = Some((user.clone(), *auth_revision));
                return Ok(String::new());
            }
            Line::Anonymous => {
                self.caller = None;
                return Ok(String::new());
            }
            other => self.run_etcd(other)?,
        };
        self.store.check();
        Ok(output + "\n")
    }
}

impl Script {
    /// Runs the script lines that are specific to the etcd API.
    fn run_etcd(&mut self, line: &Line) -> Result<String, Box<dyn Error>> {
        Ok(match line {
            Line::Range { first, end, revision, limit, descending, count_only } => {
                let order = if *descending { Order::Descending } else { Order::Any };
                let range = Range {
                    revision: *revision,
                    limit: *limit,
                    order,
                    count_only: *count_only,
                    ..Range::of(parse_keys(first, end.as_deref())?)
                };
                self.query(&Query::Range(range))
            }
            Line::Txn { when, then, otherwise } => {
                let parts = [when, then, otherwise].map(|part| part.as_deref().unwrap_or_default());
                self.apply(&Command::Txn(parse_transaction(parts)?))
            }
            Line::Compact { revision } => self.apply(&Command::Compact { revision: *revision }),
            Line::Grant { lease, seconds } => {
                self.apply(&Command::Grant { lease: LeaseId(*lease), seconds: *seconds })
            }
            Line::Revoke { lease } => self.apply(&Command::Revoke { lease: LeaseId(*lease) }),
            Line::KeepAlive { lease } => self.apply(&Command::KeepAlive { lease: LeaseId(*lease) }),
            Line::TimeLeft { lease } => {
                self.apply(&Command::TimeLeft { lease: LeaseId(*lease), with_keys: true })
            }
            Line::Leases => self.query(&Query::Leases),
            Line::Auth { args } => self.apply(&Command::Auth(parse_auth_change(args)?)),
            Line::Show { what, name } => self.query(&parse_show(what, name.as_deref())?),
            Line::Alarm { what, kind, member } => self.apply(&parse_alarm(what, kind, *member)?),
            other => panic!("a line of the HTTP interface: {other:?}"),
        })
    }

    fn caller(&self) -> Option<Caller> {
        let (user, auth_revision) = self.caller.clone()?;
        Some(Caller { auth_revision: auth_revision.unwrap_or(self.model.auth.revision), user })
    }

    fn apply(&mut self, command: &Command) -> String {
        let command = &command.clone().by(self.caller());
        let response = self.store.apply(command);
        assert_eq!(response, self.model.apply(command), "the model must give the same response");
        render(&response)
    }

    fn query(&self, query: &Query) -> String {
        let query = &query.clone().by(self.caller());
        let response = self.store.query(query);
        assert_eq!(response, self.model.query(query), "the model must give the same response");
        render(&response)
    }
}

#[test]
fn every_script_gives_its_golden_output() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts");
    let scripts = folder_listing::sorted_paths(folder).expect("the folder of scripts");
    assert!(!scripts.is_empty(), "there are scripts");
    for script in scripts {
        println!("{}", script.display());
        let mut runner = Script { store: Store::new(), model: Model::default(), caller: None };
        goldenscript::run(&mut runner, &script).expect("a script can be run");
    }
}

fn parse_expectation(
    value: Option<&str>,
    revision: Option<u64>,
    absent: bool,
) -> Result<Expect, Box<dyn Error>> {
    match (value, revision, absent) {
        (None, None, false) => Ok(Expect::Any),
        (None, None, true) => Ok(Expect::Absent),
        (Some(value), None, false) => Ok(Expect::Value(parse_bytes(value)?)),
        (None, Some(revision), false) => Ok(Expect::Revision(revision)),
        _ => Err("there can only be one expectation".into()),
    }
}

fn parse_hex(digits: &str) -> Result<Vec<u8>, Box<dyn Error>> {
    let pairs = digits.as_bytes().chunks(2);
    pairs.map(|pair| Ok(u8::from_str_radix(std::str::from_utf8(pair)?, 16)?)).collect()
}
