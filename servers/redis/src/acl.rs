//! `ACL`: shows the users and what they may do. They are changed with `archipel user`, on all nodes at once.

use bytes::Bytes;
use store::{Reply, commands::lookup_command};

use super::{
    Server,
    command_info::{ACL_CATEGORIES, commands_in, subcommand_in},
    connection::{DEFAULT_USER, needs_root, unknown_subcommand},
    info::parse_integer,
    session::Session,
};

/// The default and the maximum number of bits of a password from `ACL GENPASS`.
const PASSWORD_BITS: (i64, i64) = (256, 4096);

const READ_ONLY: &str =
    "ERR Users are changed with `archipel user`, in the file that all nodes read (--users)";

/// What a user may do, as Redis writes it.
struct Rules {
    commands: &'static str,
    keys: String,
    channels: String,
}

/// The names of all users. Without a file of users there is only the default one, who may do everything.
fn user_names(server: &Server) -> Vec<String> {
    let users = server.node_server.system.users.as_ref();
    users.map_or_else(|| vec![DEFAULT_USER.to_owned()], |users| users.names())
}

fn rules(server: &Server, user: &str) -> Rules {
    let users = server.node_server.system.users.as_ref();
    let everything = Rules { commands: "+@all", keys: "~*".to_owned(), channels: "&*".to_owned() };
    let Some(users) = users.filter(|users| !users.is_root(user)) else {
        return everything;
    };
    let commands = "+@all -@admin";
    let Some((read, write)) = users.permitted_names(user) else {
        return Rules { commands, ..everything };
    };
    let list = |prefix: &str, names: &[Bytes]| {
        let names = names.iter().map(|name| format!("{prefix}{}", String::from_utf8_lossy(name)));
        names.collect::<Vec<_>>()
    };
    let keys = [list("%R~", &read), list("%W~", &write)].concat().join(" ");
    // A user may subscribe to the channels that they may read.
    Rules { commands, keys, channels: list("&", &read).join(" ") }
}

pub(super) fn execute(session: &Session, reply: &mut Reply, args: &[Bytes]) {
    match (args[1].to_ascii_lowercase().as_slice(), &args[2..]) {
        (b"whoami", []) => {
            let user = session.user().unwrap_or(DEFAULT_USER);
            reply.bulk(user.as_bytes());
        }
        (b"users", []) => {
            let names = user_names(&session.server);
            reply.list(names.len() as u64);
            names.iter().for_each(|name| reply.bulk(name.as_bytes()));
        }
        (b"list", []) => {
            let names = user_names(&session.server);
            reply.list(names.len() as u64);
            for name in names {
                let Rules { commands, keys, channels } = rules(&session.server, &name);
                let password = if session.server.has_users() { "" } else { "nopass " };
                let line = format!("user {name} on {password}{keys} {channels} {commands}");
                reply.bulk(line.as_bytes());
            }
        }
        (b"getuser", [name]) => write_user(&session.server, reply, &String::from_utf8_lossy(name)),
        (b"cat", []) => {
            reply.list(ACL_CATEGORIES.len() as u64);
            ACL_CATEGORIES.iter().for_each(|name| reply.bulk(name.as_bytes()));
        }
        (b"cat", [category]) => write_category(reply, category),
        (b"genpass", bits @ ([] | [_])) => generate_password(reply, bits.first()),
        (b"log", [] | [_]) => match args.get(2) {
            Some(arg) if arg.eq_ignore_ascii_case(b"reset") => reply.ok(),
            Some(count) if parse_integer(count).is_none() => {
                reply.error(b"ERR value is not an integer or out of range");
            }
            _ => reply.list(0),
        },
        (b"dryrun", [user, command @ ..]) => {
            dry_run(&session.server, reply, &String::from_utf8_lossy(user), command);
        }
        (b"setuser" | b"deluser" | b"load" | b"save", _) => {
            reply.error(READ_ONLY.as_bytes());
        }
        _ => unknown_subcommand(reply, "ACL", &args[1]),
    }
}

fn write_user(server: &Server, reply: &mut Reply, name: &str) {
    if !server.has_user(name) {
        return reply.null();
    }
    let Rules { commands, keys, channels } = rules(server, name);
    let mut flags = vec!["on"];
    flags.extend((!server.has_users()).then_some("nopass"));
    reply.map(6);
    reply.bulk(b"flags");
    reply.set(flags.len() as u64);
    flags.iter().for_each(|flag| reply.bulk(flag.as_bytes()));
    // The hashes are secret.
    reply.bulk(b"passwords");
    reply.list(0);
    for (field, value) in [("commands", commands), ("keys", &keys), ("channels", &channels)] {
        reply.bulk(field.as_bytes());
        reply.bulk(value.as_bytes());
    }
    reply.bulk(b"selectors");
    reply.list(0);
}

fn write_category(reply: &mut Reply, category: &[u8]) {
    let found = ACL_CATEGORIES.iter().find(|name| category.eq_ignore_ascii_case(name.as_bytes()));
    let Some(found) = found else {
        let category = String::from_utf8_lossy(category).into_owned();
        return reply.error(format!("ERR Unknown category '{category}'").as_bytes());
    };
    let names = commands_in(found);
    reply.list(names.len() as u64);
    names.iter().for_each(|name| reply.bulk(name.as_bytes()));
}

fn generate_password(reply: &mut Reply, bits: Option<&Bytes>) {
    let parse = |arg: &Bytes| std::str::from_utf8(arg).ok()?.parse::<i64>().ok();
    let Some(bits) = bits.map_or(Some(PASSWORD_BITS.0), parse) else {
        return reply.error(b"ERR value is not an integer or out of range");
    };
    if !(1..=PASSWORD_BITS.1).contains(&bits) {
        return reply.error(
            b"ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to \
              4096",
        );
    }
    let digits = usize::try_from(bits).expect("it is positive").div_ceil(4);
    let mut password = String::new();
    while password.len() < digits {
        password += &format!("{:016x}", host_io::random_u64());
    }
    reply.bulk(&password.as_bytes()[..digits]);
}

fn dry_run(server: &Server, reply: &mut Reply, user: &str, args: &[Bytes]) {
    if !server.has_user(user) {
        return reply.error(format!("ERR User '{user}' not found").as_bytes());
    }
    let Some(spec) = lookup_command(&args[0]) else {
        let name = String::from_utf8_lossy(&args[0]);
        return reply.error(format!("ERR Command '{name}' not found").as_bytes());
    };
    if !spec.accepts_arg_count(args.len()) {
        return reply.error(
            format!("ERR wrong number of arguments for '{}' command", spec.name).as_bytes(),
        );
    }
    let users = server.node_server.system.users.as_ref();
    let Some(users) = users.filter(|users| !users.is_root(user)) else {
        return reply.ok();
    };
    if needs_root(spec, args) {
        let name = subcommand_in(spec, args).map_or(spec.name, |subcommand| subcommand.name);
        let text = format!("User {user} has no permissions to run the '{name}' command");
        reply.bulk(text.as_bytes());
    } else if system_access::store::is_allowed(users, user, spec, args) {
        reply.ok();
    } else {
        let text =
            format!("User {user} has no permissions to access one of the keys used as arguments");
        reply.bulk(text.as_bytes());
    }
}
