//! Lists what a node has stored: keys, tasks, rooms, orders.
//!
//! The lists come from the queries of each system, executed on the tables of one replica at one moment. So they may be
//! stale. The figures (`page/board-*.js`) read tables and columns by their position.

use kernel::{Bytes, FatalError, ReadView};
use serde_json::{Value, json};

use crate::explanation::Language;

/// The most rows of a table.
const ROWS_MAX: usize = 30;

/// The most messages that are listed for each room.
const MESSAGES_MAX: u32 = 8;

/// The most characters in a cell.
const TEXT_MAX: usize = 60;

/// A table for the page. Its title and its column heads are in both languages.
pub(crate) struct ContentsTable {
    title: [&'static str; 2],
    columns: &'static [[&'static str; 2]],
    rows: Vec<Vec<String>>,
}

impl ContentsTable {
    pub(crate) fn to_json(&self, language: Language) -> Value {
        let columns = self.columns.iter().map(|name| language.choose(*name));
        json!({
            "title": language.choose(self.title),
            "columns": columns.collect::<Vec<_>>(),
            "rows": self.rows,
        })
    }
}

/// A function that lists what a replica has stored.
pub(crate) type ListContents = fn(&ReadView) -> Result<Vec<ContentsTable>, FatalError>;

/// Converts stored bytes to text, without the dot and the padding that simulated clients append to their values.
fn display_text(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes);
    let text = text.split('.').next().unwrap_or_default();
    text.chars().take(TEXT_MAX).collect()
}

pub(crate) fn list_kv(view: &ReadView) -> Result<Vec<ContentsTable>, FatalError> {
    let query = kv::Query::List { prefix: Bytes::new(), after: None, limit: ROWS_MAX as u32 };
    let kv::Response::Page { items, .. } = query.respond(view)? else {
        return Ok(Vec::new());
    };
    let rows = items.iter().map(|item| {
        vec![display_text(&item.key), display_text(&item.value), item.mod_revision.to_string()]
    });
    Ok(vec![ContentsTable {
        title: ["Keys", "Clés"],
        columns: &[["key", "clé"], ["value", "valeur"], ["revision", "révision"]],
        rows: rows.collect(),
    }])
}

pub(crate) fn list_queue(view: &ReadView) -> Result<Vec<ContentsTable>, FatalError> {
    let mut rows = Vec::new();
    let mut missing = 0;
    // Ids grow, and those of deleted tasks are never used again. So the list ends after 64 missing ids in a row.
    for id in (1..).map(queue::TaskId).take_while(|id| id.0 < 10_000) {
        let queue::Response::Found(details) = (queue::Query::Get { task: id }).respond(view)?
        else {
            missing += 1;
            if missing > 64 {
                break;
            }
            continue;
        };
        missing = 0;
        let (state, ends) = match details.task.state {
            queue::State::Ready => ("ready", None),
            queue::State::Delayed { until } => ("delayed", Some(until)),
            queue::State::Reserved { deadline, .. } => ("reserved", Some(deadline)),
            queue::State::Buried { .. } => ("buried", None),
            queue::State::Completed { .. } => ("done", None),
            queue::State::Expired { .. } => ("expired", None),
        };
        let left_ms = ends.map(|ends| ends.0.saturating_sub(details.cluster_time.0) / 1_000_000);
        let deliveries = details.task.deliveries.to_string();
        rows.push(vec![
            id.0.to_string(),
            display_text(&details.payload),
            state.to_owned(),
            deliveries,
            details.task.failures.to_string(),
            left_ms.map_or_else(String::new, |left_ms| left_ms.to_string()),
        ]);
    }
    let first = rows.len().saturating_sub(ROWS_MAX);
    Ok(vec![ContentsTable {
        title: ["Tasks", "Tâches"],
        columns: &[
            ["task", "tâche"],
            ["payload", "contenu"],
            ["state", "état"],
            ["deliveries", "livraisons"],
            ["failures", "échecs"],
            ["ms left", "ms restantes"],
        ],
        rows: rows.split_off(first),
    }])
}

pub(crate) fn list_chat(view: &ReadView) -> Result<Vec<ContentsTable>, FatalError> {
    let reader = Bytes::from_static(b"reader");
    let rooms = chat::Query::Rooms { user: reader.clone(), after: Bytes::new(), limit: 5 };
    let chat::Response::Rooms { rooms, .. } = rooms.respond(view)? else {
        return Ok(Vec::new());
    };
    let mut rows = Vec::new();
    let mut present = Vec::new();
    for (room, ..) in rooms {
        let users = chat::Query::Users { room: room.clone(), user: reader.clone() };
        if let chat::Response::Users(users) = users.respond(view)? {
            present
                .extend(users.iter().map(|one| vec![display_text(&room), display_text(&one.user)]));
        }
        let query = chat::Query::History {
            room: room.clone(),
            user: reader.clone(),
            range: chat::query::HistoryRange::Before(u64::MAX),
            limit: MESSAGES_MAX,
        };
        if let chat::Response::Page(page) = query.respond(view)? {
            rows.extend(page.messages.iter().map(|(number, line)| {
                vec![
                    display_text(&room),
                    number.to_string(),
                    display_text(&line.user),
                    display_text(&line.text),
                ]
            }));
        }
    }
    Ok(vec![
        ContentsTable {
            title: ["Rooms", "Salons"],
            columns: &[
                ["room", "salon"],
                ["number", "numéro"],
                ["user", "utilisateur"],
                ["message", "message"],
            ],
            rows,
        },
        ContentsTable {
            title: ["Online", "En ligne"],
            columns: &[["room", "salon"], ["user", "utilisateur"]],
            rows: present,
        },
    ])
}

pub(crate) fn list_market(view: &ReadView) -> Result<Vec<ContentsTable>, FatalError> {
    let shop = shop::ShopState::read(view)?;
    let bank = bank::BankState::read(view)?;
    let format_cents = |amount: u64| format!("{}.{:02}", amount / 100, amount % 100);
    let orders = shop.orders.iter().rev().take(ROWS_MAX).map(|(order_id, order)| {
        let animals: Vec<String> = order.animals.iter().map(|id| id.0.to_string()).collect();
        let state = format!("{:?}", order.state).to_lowercase();
        vec![
            order_id.0.to_string(),
            display_text(&order.customer),
            animals.join(" "),
            format_cents(order.amount),
            state,
        ]
    });
    let cards = bank.cards.iter().take(ROWS_MAX);
    let cards =
        cards.map(|(_, card)| vec![format!("{:04}", card.last_four), format_cents(card.balance)]);
    let outbox = shop.unanswered.iter().take(ROWS_MAX).map(|order_id| vec![order_id.0.to_string()]);
    let payments = bank.payments.iter().rev().take(ROWS_MAX).map(|(key, payment)| {
        vec![display_text(key), format_cents(payment.amount), payment.result.name().to_owned()]
    });
    Ok(vec![
        ContentsTable {
            title: ["Orders", "Commandes"],
            columns: &[
                ["order", "commande"],
                ["customer", "client"],
                ["animals", "animaux"],
                ["amount", "montant"],
                ["state", "état"],
            ],
            rows: orders.collect(),
        },
        ContentsTable {
            title: ["Accounts at the bank", "Comptes à la banque"],
            columns: &[["card", "carte"], ["balance", "solde"]],
            rows: cards.collect(),
        },
        ContentsTable {
            title: ["Outbox", "Boîte d'envoi"],
            columns: &[["order", "commande"]],
            rows: outbox.collect(),
        },
        ContentsTable {
            title: ["Payments", "Paiements"],
            columns: &[["key", "clé"], ["amount", "montant"], ["result", "résultat"]],
            rows: payments.collect(),
        },
    ])
}

#[cfg(feature = "store")]
pub(crate) fn list_store(view: &ReadView) -> Result<Vec<ContentsTable>, FatalError> {
    let keys = run_store_command(view, &[b"keys", b"*"])?;
    let mut rows = Vec::new();
    for key in keys.iter().take(ROWS_MAX) {
        let kind = run_store_command(view, &[b"type", key])?.concat();
        let args: &[&[u8]] = match &kind[..] {
            b"string" => &[b"get", key],
            b"list" => &[b"lrange", key, b"0", b"9"],
            b"hash" => &[b"hgetall", key],
            b"set" => &[b"smembers", key],
            b"zset" => &[b"zrange", key, b"0", b"9", b"withscores"],
            _ => &[b"exists", key],
        };
        let values = run_store_command(view, args)?;
        let values: Vec<String> = values.iter().take(10).map(|value| display_text(value)).collect();
        rows.push(vec![display_text(key), display_text(&kind), values.join(" ")]);
    }
    Ok(vec![ContentsTable {
        title: ["Keys", "Clés"],
        columns: &[["key", "clé"], ["type", "type"], ["value", "valeur"]],
        rows,
    }])
}

/// Runs a read-only command, and returns the items of its reply without the arrays around them.
#[cfg(feature = "store")]
fn run_store_command(view: &ReadView, args: &[&[u8]]) -> Result<Vec<Vec<u8>>, FatalError> {
    use store::{CommandArgs, ProtocolVersion, Reply, RespItem};

    let command = CommandArgs(args.iter().map(|arg| Bytes::copy_from_slice(arg)).collect());
    let mut reply = Reply::new(ProtocolVersion::Resp2);
    store::run_read_only(view, 0, &[command], 0, &mut reply)?;
    let mut rest = &reply.bytes[..];
    let mut items = Vec::new();
    while !rest.is_empty() {
        match RespItem::next(&mut rest) {
            RespItem::Status(text) | RespItem::Bytes(text) | RespItem::Float(text) => {
                items.push(text.to_vec());
            }
            RespItem::Integer(number) => items.push(number.to_string().into_bytes()),
            _ => {}
        }
    }
    Ok(items)
}
