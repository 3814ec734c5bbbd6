//! Runs the golden scripts in `scripts/`. Each command runs on the state machine and on the reference model, which must
//! give the same response. After a deliberate change, run the test with `UPDATE_GOLDENFILES=1` and read the difference.

use std::{error::Error, path::Path};

use bytes::Bytes;
use chat::{
    ClaimNick, Command, EditMessage, MessageKind, PostMessage, PresenceChange, PresenceReport,
    PresenceStatus, Query, Role, RoomChange, feed, names::direct_room, query::HistoryRange,
};
use kernel::{ClientId, Incarnation, NodeId, TableId};

use crate::{
    describe::{describe, describe_event},
    store::Store,
};

/// Times are in milliseconds. The room `@NAME` is the direct room of the user and NAME; `lobby` stands for all
/// connected users.
#[derive(Debug, goldenscript::Command)]
enum ScriptCommand {
    /// claim NAME CLIENT [password=PASSWORD] [alone=true] [reserve=MS] [address=ADDRESS]
    Claim {
        name: String,
        client: u64,
        #[arg(key, optional)]
        password: String,
        #[arg(key, optional)]
        alone: bool,
        #[arg(key, optional)]
        reserve: u64,
        #[arg(key)]
        address: Option<String>,
    },
    /// register NAME CLIENT PASSWORD [old=PASSWORD]
    Register {
        name: String,
        client: u64,
        password: String,
        #[arg(key, optional)]
        old: String,
    },
    /// open ROOM USER
    Open { room: String, user: String },
    /// say ROOM USER TEXT [to=NUMBER] [kind=notice|action] [field=VALUE]
    Say {
        room: String,
        user: String,
        text: String,
        #[arg(key, optional)]
        to: u64,
        #[arg(key)]
        kind: Option<String>,
        #[arg(key)]
        field: Option<String>,
    },
    /// edit ROOM USER NUMBER TEXT
    Edit { room: String, user: String, number: u64, text: String },
    /// delete ROOM USER NUMBER
    Delete { room: String, user: String, number: u64 },
    /// topic ROOM USER TEXT
    Topic { room: String, user: String, text: String },
    /// private ROOM USER true|false
    Private { room: String, user: String, private: bool },
    /// keep ROOM USER LINES MS
    Keep { room: String, user: String, lines: u32, ms: u64 },
    /// role ROOM USER TARGET banned|guest|member|operator|owner
    Role { room: String, user: String, target: String, role: String },
    /// kick ROOM USER TARGET REASON
    Kick { room: String, user: String, target: String, reason: String },
    /// ban ROOM USER TARGET: bans a user with their address, or a range of addresses
    Ban { room: String, user: String, target: String },
    /// unban ROOM USER RANGE
    Unban { room: String, user: String, range: String },
    /// bans ROOM USER
    Bans { room: String, user: String },
    /// clear ROOM USER
    Clear { room: String, user: String },
    /// giveup ROOM USER
    Giveup { room: String, user: String },
    /// report NODE INCARNATION [ROOM:NAME:online|away|offline|typing|idle|NUMBER,...]: NUMBER is the last message read
    Report { node: u64, incarnation: u64, people: Option<String> },
    /// enter ROOM USER
    Enter { room: String, user: String },
    /// history ROOM USER [after=N] [before=N] [limit=N]
    History {
        room: String,
        user: String,
        #[arg(key, optional)]
        after: u64,
        #[arg(key)]
        before: Option<u64>,
        #[arg(key, optional)]
        limit: u32,
    },
    /// users ROOM USER
    Users { room: String, user: String },
    /// rooms USER
    Rooms { user: String },
    /// person NAME
    Person { name: String },
    /// partners NAME
    Partners { name: String },
    /// operators ROOM USER
    Operators { room: String, user: String },
    /// events: prints the events since the last call
    Events,
    /// wait MS: advances the time and runs the timers that are due
    Wait { milliseconds: u64 },
    /// term: a new leader begins a term
    Term,
    /// find TEXT: whether any row of the tables contains it
    Find { text: String },
}

struct Script {
    store: Store,
    next_event: u64,
}

type ScriptResult<T> = Result<T, Box<dyn Error>>;

impl goldenscript::Runner for Script {
    type Command = ScriptCommand;

    fn run(
        &mut self,
        script_command: &ScriptCommand,
        _context: &goldenscript::Context,
    ) -> ScriptResult<String> {
        let output = match script_command {
            ScriptCommand::Wait { milliseconds } => {
                self.store.wait_ms(*milliseconds);
                self.store.tick();
                return Ok(String::new());
            }
            ScriptCommand::Term => {
                self.store.begin_term();
                return Ok(String::new());
            }
            ScriptCommand::Find { text } => {
                let text = text.as_bytes();
                let contains = |bytes: &[u8]| bytes.windows(text.len()).any(|part| part == text);
                let tables = (0..u8::MAX).map(TableId);
                let rows = tables.flat_map(|table| {
                    self.store.replica.tables.scan(table, &[], None, usize::MAX).unwrap()
                });
                let count = rows.filter(|(key, row)| contains(key) || contains(row)).count();
                return Ok(format!("{count} rows\n"));
            }
            ScriptCommand::Events => {
                let view = self.store.replica.tables.read_view();
                let events = feed::since(&view, self.next_event, u64::MAX)?
                    .ok_or("some events were overwritten")?;
                self.next_event = feed::next_event(&view)?;
                events.iter().map(describe_event).collect::<Vec<_>>().join("\n")
            }
            other => match query(other) {
                Some(query) => describe(&self.store.query(&query)),
                None => describe(&self.store.apply(&command(other)?)),
            },
        };
        self.store.replica.check();
        Ok(output + "\n")
    }
}

fn query(script_command: &ScriptCommand) -> Option<Query> {
    Some(match script_command {
        ScriptCommand::Enter { room, user } => {
            Query::Room { room: parse_room(room, user), user: text(user) }
        }
        ScriptCommand::History { room, user, after, before, limit } => Query::History {
            room: parse_room(room, user),
            user: text(user),
            range: before.map_or(HistoryRange::After(*after), HistoryRange::Before),
            limit: *limit,
        },
        ScriptCommand::Users { room, user } => {
            let room = if room == "lobby" { Bytes::new() } else { text(room) };
            Query::Users { room, user: text(user) }
        }
        ScriptCommand::Rooms { user } => {
            Query::Rooms { user: text(user), after: Bytes::new(), limit: 0 }
        }
        ScriptCommand::Person { name } => Query::NickOwner { name: text(name) },
        ScriptCommand::Partners { name } => Query::DirectPartners { user: text(name) },
        ScriptCommand::Bans { room, user } => {
            Query::Bans { room: parse_room(room, user), user: text(user) }
        }
        ScriptCommand::Operators { room, user } => {
            Query::Operators { room: parse_room(room, user), user: text(user) }
        }
        _ => return None,
    })
}

fn command(script_command: &ScriptCommand) -> ScriptResult<Command> {
    Ok(match script_command {
        ScriptCommand::Claim { name, client, password, alone, reserve, address } => {
            Command::ClaimNick(ClaimNick {
                name: text(name),
                client: ClientId((*client).into()),
                password_hash: text(password),
                allow_multiple: !alone,
                reserve_ms: *reserve,
                address: address.as_ref().map(|address| address.parse()).transpose()?,
            })
        }
        ScriptCommand::Register { name, client, password, old } => Command::Register {
            name: text(name),
            client: ClientId((*client).into()),
            old_password_hash: text(old),
            password_hash: text(password),
            secret: text("secret"),
        },
        ScriptCommand::Open { room, user } => {
            Command::OpenRoom { room: text(room), user: text(user) }
        }
        ScriptCommand::Say { room, user, text: said, to, kind, field } => {
            Command::PostMessage(PostMessage {
                room: parse_room(room, user),
                user: text(user),
                kind: parse_kind(kind.as_deref())?,
                text: text(said),
                reply_to: *to,
                fields: field.iter().map(|value| (text("field"), text(value))).collect(),
            })
        }
        ScriptCommand::Edit { room, user, number, text: new } => edit(room, user, *number, new),
        ScriptCommand::Delete { room, user, number } => edit(room, user, *number, ""),
        ScriptCommand::Report { node, incarnation, people: changes } => {
            Command::ReportPresence(PresenceReport {
                node: NodeId(*node),
                incarnation: Incarnation(*incarnation),
                changes: changes
                    .iter()
                    .flat_map(|people| people.split(','))
                    .map(parse_change)
                    .collect::<ScriptResult<_>>()?,
            })
        }
        other => change_room(other)?,
    })
}

/// The command for a change of a room.
fn change_room(script_command: &ScriptCommand) -> ScriptResult<Command> {
    let change = |room: &String, user: &String, change| Command::ChangeRoom {
        room: parse_room(room, user),
        user: text(user),
        change,
    };
    Ok(match script_command {
        ScriptCommand::Ban { room, user, target } => {
            let range = target.parse().map(RoomChange::BanAddresses);
            change(room, user, range.unwrap_or_else(|()| RoomChange::BanAddressOf(text(target))))
        }
        ScriptCommand::Unban { room, user, range } => {
            let range = range.parse().map_err(|()| "a range of addresses")?;
            change(room, user, RoomChange::LiftBan(range))
        }
        ScriptCommand::Topic { room, user, text: topic } => {
            change(room, user, RoomChange::Topic(text(topic)))
        }
        ScriptCommand::Private { room, user, private } => {
            change(room, user, RoomChange::Private(*private))
        }
        ScriptCommand::Keep { room, user, lines, ms } => {
            change(room, user, RoomChange::Retention { lines: *lines, ms: *ms })
        }
        ScriptCommand::Role { room, user, target, role } => {
            change(room, user, RoomChange::Role { target: text(target), role: parse_role(role)? })
        }
        ScriptCommand::Kick { room, user, target, reason } => {
            change(room, user, RoomChange::Kick { target: text(target), reason: text(reason) })
        }
        ScriptCommand::Clear { room, user } => change(room, user, RoomChange::Clear),
        ScriptCommand::Giveup { room, user } => change(room, user, RoomChange::GiveUp),
        other => panic!("not a command: {other:?}"),
    })
}

fn edit(room: &str, user: &str, number: u64, new: &str) -> Command {
    let room = parse_room(room, user);
    let user = text(user);
    Command::EditMessage(EditMessage { room, user, number, text: text(new) })
}

fn parse_kind(kind: Option<&str>) -> ScriptResult<MessageKind> {
    Ok(match kind {
        None => MessageKind::Message,
        Some("notice") => MessageKind::Notice,
        Some("action") => MessageKind::Action,
        Some(_) => return Err("a kind is notice or action".into()),
    })
}

fn parse_change(text: &str) -> ScriptResult<(Bytes, Bytes, PresenceChange)> {
    let [room, user, state] = text.split(':').collect::<Vec<_>>()[..] else {
        return Err("ROOM:NAME:STATE".into());
    };
    let change = match state {
        "online" => PresenceChange::Present(PresenceStatus::Online),
        "away" => PresenceChange::Present(PresenceStatus::Away),
        "offline" => PresenceChange::Left,
        "typing" => PresenceChange::Typing(true),
        "idle" => PresenceChange::Typing(false),
        number if number.parse::<u64>().is_ok() => PresenceChange::LastRead(number.parse()?),
        _ => return Err(
            "a state is online, away, offline, typing, idle or the number of the last message read"
                .into(),
        ),
    };
    let room = if room == "lobby" { Bytes::new() } else { self::text(room) };
    Ok((room, self::text(user), change))
}

fn parse_role(text: &str) -> ScriptResult<Role> {
    Ok(match text {
        "banned" => Role::Banned,
        "guest" => Role::Guest,
        "member" => Role::Member,
        "operator" => Role::Operator,
        "owner" => Role::Owner,
        _ => return Err("unknown role".into()),
    })
}

fn parse_room(room: &str, user: &str) -> Bytes {
    match room.strip_prefix('@').filter(|other| !other.contains('@')) {
        Some(other) => direct_room(other.as_bytes(), user.as_bytes()),
        None => text(room),
    }
}

fn text(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

#[test]
fn all_golden_scripts_give_their_expected_output() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts");
    let scripts = folder_listing::sorted_paths(folder).expect("the folder of scripts");
    assert!(!scripts.is_empty(), "there are scripts");
    for script in scripts {
        println!("{}", script.display());
        let mut runner = Script { store: Store::new(), next_event: 0 };
        goldenscript::run(&mut runner, &script).unwrap();
    }
}
