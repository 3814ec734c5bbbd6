//! Scenes in which a node returns what it was sent.

use node_tester::{
    scenes::{Stage, Stop, request::Request},
    tell,
};
use serde_json::{Value, json};

scenes! {
    on Stage;
    "hello", 1, hello:
        "A client sends a greeting.", "Un client vous salue.";
    "two-clients", 1, two_clients:
        "Two clients take turns.", "Deux clients écrivent à tour de rôle.";
    "any-value", 1, any_value:
        "A client sends quotes, line breaks and a list.",
        "Un client envoie des guillemets, des sauts de ligne et une liste.";
}

fn hello(stage: &mut Stage<'_>) -> Result<(), Stop> {
    echo(stage, "c1", 1, &json!("Hello"))
}

fn two_clients(stage: &mut Stage<'_>) -> Result<(), Stop> {
    echo(stage, "c1", 7, &json!("one"))?;
    echo(stage, "c2", 7, &json!("two"))?;
    echo(stage, "c1", 8, &json!("three"))
}

fn any_value(stage: &mut Stage<'_>) -> Result<(), Stop> {
    echo(stage, "c1", 1, &json!("\"Déjà vu\",\nshe said"))?;
    echo(stage, "c1", 2, &json!([1, true, { "a": null }]))
}

fn echo(stage: &mut Stage<'_>, client: &str, msg_id: u64, value: &Value) -> Result<(), Stop> {
    tell!(
        stage,
        "{client} sent you `echo` with the value {value} and the `msg_id` {msg_id}.",
        "{client} vous a envoyé `echo` avec la valeur {value} et le `msg_id` {msg_id}."
    );
    Request::send(stage, client, msg_id, json!({ "type": "echo", "echo": value })).reply(stage)?;
    tell!(stage, "You returned it.", "Vous l'avez renvoyée.");
    Ok(())
}
