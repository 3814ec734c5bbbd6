//! Lists what a node has stored: keys, tasks, rooms, orders.
//!
//! The lists come from the queries of each system, executed on the tables of one replica at one moment. So they may be
//! stale. The figures (`page/board-*.js`) find tables and columns by their names.

use kernel::{Bytes, FatalError, ReadView};
use serde_json::{Value, json};

use crate::explanation::Language;

/// The most rows of a table.
const ROWS_MAX: usize = 30;

/// The most messages that are listed for each room.
const MESSAGES_MAX: u32 = 8;

/// The most characters in a cell.
const TEXT_MAX: usize = 60;

/// A table for the page.
pub(crate) struct ContentsTable {
    name: &'static str,
    title: [&'static str; 2],
    columns: &'static [Column],
    /// Each row has a cell for each column.
    rows: Vec<Vec<String>>,
}

/// A column of a table.
struct Column {
    /// The name of its field in each row of the JSON.
    name: &'static str,
    /// Its head in both languages. A column without one is not listed, and only figures read it.
    head: Option<[&'static str; 2]>,
}

const fn column(name: &'static str, head: [&'static str; 2]) -> Column {
    Column { name, head: Some(head) }
}

impl ContentsTable {
    pub(crate) fn to_json(&self, language: Language) -> Value {
        let listed = |column: &Column| {
            Some(json!({ "name": column.name, "head": language.choose(column.head?) }))
        };
        let row = |cells: &Vec<String>| {
            let names = self.columns.iter().map(|column| column.name);
            names.zip(cells.iter().map(String::as_str)).collect::<Value>()
        };
        json!({
            "name": self.name,
            "title": language.choose(self.title),
            "columns": self.columns.iter().filter_map(listed).collect::<Value>(),
            "rows": self.rows.iter().map(row).collect::<Value>(),
        })
    }
}

/// A function that lists what a replica has stored.
pub(crate) type ListContents = fn(&ReadView) -> Result<Vec<ContentsTable>, FatalError>;

/// Converts stored bytes to text, without the dot and the padding that simulated clients append to their values.
pub(crate) fn display_text(bytes: &[u8]) -> String {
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
        name: "keys",
        title: ["Keys", "Clés"],
        columns: const {
            &[
                column("key", ["key", "clé"]),
                column("value", ["value", "valeur"]),
                column("revision", ["revision", "révision"]),
            ]
        },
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
        name: "tasks",
        title: ["Tasks", "Tâches"],
        columns: const {
            &[
                column("task", ["task", "tâche"]),
                column("payload", ["payload", "contenu"]),
                column("state", ["state", "état"]),
                column("deliveries", ["deliveries", "livraisons"]),
                column("failures", ["failures", "échecs"]),
                column("msLeft", ["ms left", "ms restantes"]),
            ]
        },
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
            name: "messages",
            title: ["Rooms", "Salons"],
            columns: const {
                &[
                    column("room", ["room", "salon"]),
                    column("number", ["number", "numéro"]),
                    column("user", ["user", "utilisateur"]),
                    column("message", ["message", "message"]),
                ]
            },
            rows,
        },
        ContentsTable {
            name: "online",
            title: ["Online", "En ligne"],
            columns: const {
                &[column("room", ["room", "salon"]), column("user", ["user", "utilisateur"])]
            },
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
        let stage = match order.state {
            shop::OrderState::Basket => "basket",
            shop::OrderState::Held => "held",
            shop::OrderState::Cancelling => "cancelling",
            shop::OrderState::Ended(shop::PaymentResult::Paid) => "paid",
            shop::OrderState::Ended(shop::PaymentResult::Declined) => "declined",
            shop::OrderState::Ended(shop::PaymentResult::Cancelled) => "cancelled",
        };
        vec![
            order_id.0.to_string(),
            display_text(&order.customer),
            animals.join(" "),
            format_cents(order.amount),
            state,
            stage.to_owned(),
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
            name: "orders",
            title: ["Orders", "Commandes"],
            columns: const {
                &[
                    column("order", ["order", "commande"]),
                    column("customer", ["customer", "client"]),
                    column("animals", ["animals", "animaux"]),
                    column("amount", ["amount", "montant"]),
                    column("state", ["state", "état"]),
                    Column { name: "stage", head: None },
                ]
            },
            rows: orders.collect(),
        },
        ContentsTable {
            name: "accounts",
            title: ["Accounts at the bank", "Comptes à la banque"],
            columns: const {
                &[column("card", ["card", "carte"]), column("balance", ["balance", "solde"])]
            },
            rows: cards.collect(),
        },
        ContentsTable {
            name: "outbox",
            title: ["Outbox", "Boîte d'envoi"],
            columns: const { &[column("order", ["order", "commande"])] },
            rows: outbox.collect(),
        },
        ContentsTable {
            name: "payments",
            title: ["Payments", "Paiements"],
            columns: const {
                &[
                    column("key", ["key", "clé"]),
                    column("amount", ["amount", "montant"]),
                    column("result", ["result", "résultat"]),
                ]
            },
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
        name: "keys",
        title: ["Keys", "Clés"],
        columns: const {
            &[
                column("key", ["key", "clé"]),
                column("type", ["type", "type"]),
                column("value", ["value", "valeur"]),
            ]
        },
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
