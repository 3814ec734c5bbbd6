//! Commands of other clients, which are not part of the history. Values of all types grow, shrink and are deleted.

use kernel::{Bytes, Incarnation, NodeId, Rng};
use store::{Command, CommandArgs, NodeReport, PubSubMessage, Setting, SubscriptionKind};

/// `N` is a small number, `M` a member, `B` a value that may be long.
const COMMANDS: [&str; 24] = [
    "rpush list B B B B",
    "lpush list B",
    "lpop list N",
    "rpop list",
    "linsert list before M B",
    "ltrim list N -N",
    "hset hash M B M B",
    "hdel hash M M",
    "sadd set M M M M",
    "srem set M M",
    "spop set N",
    "zadd sorted N M N M N M",
    "zincrby sorted N M",
    "zremrangebyrank sorted N N",
    "zpopmin sorted N",
    "xadd stream * M B",
    "xtrim stream maxlen N",
    "append text B",
    "setrange text N B",
    "set lock M nx px 300",
    "expire list N",
    "rename list queue",
    "copy sorted other replace",
    "del queue other text",
];

/// Commands for fields that expire.
const FIELD_COMMANDS: [&str; 7] = [
    "hsetex hash px 300 fields 4 N B N B M B M B",
    "hsetex hash ex N fields 2 N B M B",
    "hpexpire hash 900 fields 3 N N M",
    "hpersist hash fields 2 N N",
    "hgetdel hash fields 2 N M",
    "copy hash other replace",
    "rename other hash",
];

/// Commands that change no key. `S` is a script.
const OVERHEAD_COMMANDS: [&str; 4] = ["publish M B", "spublish M B", "eval S 0", "script load S"];

/// Draws a command whose effects must not count towards `maxmemory`.
pub(super) fn draw_overhead(rng: &mut Rng) -> Command {
    match rng.below(10) {
        0 => Command::Track,
        1 => Command::Chunk { object: 0, number: 0, bytes: draw_arg(rng, "B") },
        2 => {
            let classes = PubSubMessage::parse_event_classes(b"KEA").expect("these classes exist");
            Command::Configure(Setting::Events(classes))
        }
        // Use the id of no real member, because only a member's own service may report for it.
        3 => Command::Report(NodeReport {
            node: NodeId(u64::MAX),
            incarnation: Incarnation(rng.below(3)),
            address: String::new(),
            changes: vec![(SubscriptionKind::Channel, draw_arg(rng, "M"), 1)],
        }),
        _ => Command::Batch(super::batch(draw_from(rng, &OVERHEAD_COMMANDS))),
    }
}

/// Draws a command.
pub(super) fn draw_command(rng: &mut Rng, expires_fields: bool) -> CommandArgs {
    let templates: &[&str] =
        if expires_fields && rng.ratio(1, 2) { &FIELD_COMMANDS } else { &COMMANDS };
    draw_from(rng, templates)
}

fn draw_from(rng: &mut Rng, templates: &[&str]) -> CommandArgs {
    let template = rng.pick(templates).expect("some commands");
    CommandArgs(template.split(' ').map(|arg| draw_arg(rng, arg)).collect())
}

fn draw_arg(rng: &mut Rng, arg: &str) -> Bytes {
    match arg {
        "N" => rng.below(12).to_string().into(),
        "-N" => format!("-{}", 1 + rng.below(5)).into(),
        "M" => format!("m{}", rng.below(400)).into(),
        "S" => format!("return {}", rng.below(40)).into(),
        "B" => {
            let length = if rng.ratio(1, 8) { rng.below(1200) } else { rng.below(60) };
            vec![
                b'a' + u8::try_from(rng.below(26)).expect("a letter");
                usize::try_from(length).expect("it is short")
            ]
            .into()
        }
        arg => Bytes::copy_from_slice(arg.as_bytes()),
    }
}
