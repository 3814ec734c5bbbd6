//! Scenes in which a node returns what it was sent.

use serde_json::{Value, json};
use tester::{
    fail, rules,
    scenes::{
        Scene, Stage, Stop,
        request::{Request, scene, show},
    },
    tell,
    workloads::shared_rules::REPLY,
};

rules! {
    WRONG_ECHO = "wrong-echo":
        "The field `echo` of the reply equals that of the request.",
        "Le champ `echo` de la réponse est égal à celui de la requête.";
}

pub(crate) const SCENES: &[Scene] = &[
    scene("hello", hello, ["A client sends a greeting.", "Un client vous salue."]),
    scene(
        "two-clients",
        two_clients,
        ["Two clients take turns.", "Deux clients écrivent à tour de rôle."],
    ),
    scene(
        "any-value",
        any_value,
        [
            "A client sends quotes, line breaks and a list.",
            "Un client envoie des guillemets, des sauts de ligne et une liste.",
        ],
    ),
];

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
    let request = Request::send(stage, client, msg_id, json!({ "type": "echo", "echo": value }));
    let reply = request.reply(stage)?;
    let shape = ["the value of the request", "la valeur de la requête"];
    let returned = reply.field(stage, "echo", shape, |value| Some(value.clone()))?;
    if returned != *value {
        let returned = show(&returned);
        return Err(fail!(
            stage,
            WRONG_ECHO,
            "You returned {returned} instead.",
            "Vous avez renvoyé {returned} à la place."
        ));
    }
    let is_known =
        |name: &&String| ["type", "echo", "in_reply_to", "msg_id"].contains(&name.as_str());
    let mut names = reply.body.as_object().into_iter().flat_map(|fields| fields.keys());
    if let Some(name) = names.find(|name| !is_known(name)) {
        let name = show(&json!(name));
        return Err(fail!(
            stage,
            REPLY,
            "Your reply has the field {name}, which `echo_ok` must not have.",
            "Votre réponse a le champ {name}, que `echo_ok` ne doit pas avoir."
        ));
    }
    tell!(stage, "You returned it.", "Vous l'avez renvoyée.");
    Ok(())
}
