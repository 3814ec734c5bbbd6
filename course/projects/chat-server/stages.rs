//! The stages of the chat. They only use what clients see, so the protocol between the two servers is free.

mod user;

use serde_json::json;

use self::user::{ROOM, User};
use crate::stage::{Node, Run, StageFn, Step};

pub(crate) const STAGES: &[(&str, StageFn)] = &[
    ("websocket", websocket),
    ("rooms", rooms),
    ("presence", presence),
    ("resume", resume),
    ("slow-reader", slow_reader),
    ("second-server", second_server),
    ("crashes", crashes),
];

/// How many messages a client may be sent beyond the last one that it has acknowledged.
const WINDOW: usize = 20;

/// A user answers pings only while it reads, so they are rare unless a stage is about them.
fn server() -> Node {
    Node::new().env("PING_INTERVAL", "3600")
}

fn enter<'a>(run: &'a Run<'a>, name: &'static str, room: &str) -> Step<User<'a>> {
    User::connect(run, name, 0)?.join(room, None)
}

fn websocket(run: &Run<'_>) -> Step {
    run.start(&[server()])?;
    let _ada = User::connect(run, "Ada", 0)?;
    User::connect(run, "Zoé", 0).map(drop)
}

fn rooms(run: &Run<'_>) -> Step {
    run.start(&[server()])?;
    let mut ada = enter(run, "Ada", ROOM)?;
    let mut bob = enter(run, "Bob", ROOM)?;
    let mut eve = enter(run, "Eve", "dogs")?;
    ada.say("Miaou")?;
    bob.expect_messages(&ada.messages)?;
    run.say(text!(
        "Eve is in another room, so the first message that she receives must be her own.",
        "Eve est dans un autre salon : le premier message qu'elle reçoit doit donc être le sien."
    ));
    eve.say("Woof")?;
    bob.say("Café \"Félix\" 🐈")?;
    ada.expect_messages(&bob.messages)?;
    bob.socket.reset();
    ada.say("Bob?")?;
    ada.say("Bob?")
}

fn presence(run: &Run<'_>) -> Step {
    run.start(&[server()])?;
    let mut ada = enter(run, "Ada", ROOM)?;
    ada.expect_users(&["Ada"])?;
    let mut eve = enter(run, "Eve", "dogs")?;
    eve.expect_users(&["Eve"])?;
    let mut bob = enter(run, "Bob", ROOM)?;
    bob.expect_users(&["Ada", "Bob"])?;
    ada.expect_users(&["Ada", "Bob"])?;
    run.say(text!(
        "Bob opens a second window, and then closes the first. He stays in the room, and is listed once.",
        "Bob ouvre une seconde fenêtre, puis ferme la première. Il reste dans le salon, et y figure une seule fois."
    ));
    let mut window = enter(run, "Bob", ROOM)?;
    window.expect_users(&["Ada", "Bob"])?;
    bob.socket.close();
    let zoe = enter(run, "Zoé", ROOM)?;
    ada.expect_users(&["Ada", "Bob", "Zoé"])?;
    zoe.socket.close();
    ada.expect_users(&["Ada", "Bob"])?;
    window.socket.reset();
    ada.expect_users(&["Ada"])?;
    // On a busy machine a pong may come too late for the short interval, so only the long one can fail.
    silent_client(run, 1).or_else(|_| silent_client(run, 4))
}

fn silent_client(run: &Run<'_>, interval_s: u64) -> Step {
    run.start(&[Node::new().env("PING_INTERVAL", interval_s.to_string())])?;
    run.say(text!(
        "The server runs with PING_INTERVAL={interval_s}.",
        "Le serveur tourne avec PING_INTERVAL={interval_s}."
    ));
    let mut ada = enter(run, "Ada", ROOM)?;
    let _bob = enter(run, "Bob", ROOM)?;
    ada.expect_users(&["Ada", "Bob"])?;
    run.say(text!(
        "Bob loses his Wi-Fi: his connection stays open, but he answers no ping. Ada answers them all.",
        "Bob perd le Wi-Fi : sa connexion reste ouverte, mais il ne répond plus aux pings. Ada répond à chacun."
    ));
    let failure = text!(
        "Bob has stopped answering pings, but he is still present.",
        "Bob ne répond plus aux pings, mais il est toujours présent."
    );
    run.wait_until(2 * interval_s + 4, failure, || {
        ada.poll()?;
        Ok(ada.users == ["Ada"] || ada.socket.is_closed())
    })?;
    run.ensure(
        !ada.socket.is_closed(),
        text!(
            "The server has disconnected Ada, who was only quiet and answered each ping.",
            "Le serveur a déconnecté Ada, qui n'écrivait rien mais répondait à chaque ping."
        ),
    )?;
    ada.say("Bob?")
}

fn resume(run: &Run<'_>) -> Step {
    run.start(&[server()])?;
    let mut ada = User::resume(run, "Ada", 0, 0)?;
    let mut bob = User::resume(run, "Bob", 0, 0)?;
    ada.say("A1")?;
    bob.expect_messages(&ada.messages)?;
    bob.socket.reset();
    User::connect(run, "Eve", 0)?.join("dogs", Some(0))?.say("Woof")?;
    ada.say("A2")?;
    ada.say("Café\n🐈")?;
    run.say(text!(
        "Bob, who has message 1, comes back while Ada keeps writing.",
        "Bob, qui a le message 1, revient pendant qu'Ada continue d'écrire."
    ));
    let bob = User::connect(run, "Bob", 0)?;
    ada.post("A4")?;
    let mut bob = bob.join(ROOM, Some(1))?;
    ada.post("A5")?;
    ada.expect_count(5)?;
    bob.expect_messages(&ada.messages[1..])?;
    // A program that copies its history into the file while it reads it is only wrong at the second restart.
    let mut history = ada.messages;
    for text in ["Z6", "Z7"] {
        run.kill(&[0]);
        run.restart(&[0])?;
        let mut zoe = User::resume(run, "Zoé", 0, 0)?;
        zoe.expect_messages(&history)?;
        zoe.say(text)?;
        history = zoe.messages;
    }
    Ok(())
}

fn slow_reader(run: &Run<'_>) -> Step {
    run.start(&[server()])?;
    let mut bob = User::resume(run, "Bob", 0, 0)?;
    let mut ada = User::resume(run, "Ada", 0, 0)?;
    bob.is_acknowledging = false;
    run.say(text!(
        "Ada posts 45 messages and acknowledges each. Bob acknowledges none.",
        "Ada publie 45 messages et accuse réception de chacun. Bob n'envoie aucun accusé de réception."
    ));
    run.quietly(|| (1..=45).try_for_each(|number| ada.say(&format!("A{number}"))))?;
    expect_full_window(run, &mut bob, &ada, 0)?;
    bob.socket.send_json(&json!({"type": "ack", "number": 3}))?;
    expect_full_window(run, &mut bob, &ada, 3)?;
    run.say(text!(
        "From now on, Bob acknowledges each message.",
        "Désormais, Bob accuse réception de chaque message."
    ));
    bob.socket.send_json(&json!({"type": "ack", "number": 3 + WINDOW}))?;
    bob.is_acknowledging = true;
    run.quietly(|| bob.expect_messages(&ada.messages))?;
    User::resume(run, "Eve", 0, 43)?.expect_messages(&ada.messages[43..])?;

    run.say(text!(
        "Bob stops reading his socket. Ada posts 16 messages of 400 kB, which fill his connection.",
        "Bob ne lit plus son socket. Ada publie 16 messages de 400 ko, qui saturent la connexion de Bob."
    ));
    let padding = "z".repeat(400_000);
    run.quietly(|| (46..62).try_for_each(|number| ada.say(&format!("A{number} {padding}"))))?;
    run.say(text!("Bob reads again.", "Bob se remet à lire."));
    run.quietly(|| bob.expect_messages(&ada.messages))
}

/// Bob must be sent as many of Ada's messages as his window holds, and no more.
fn expect_full_window(
    run: &Run<'_>,
    bob: &mut User<'_>,
    ada: &User<'_>,
    acknowledged: usize,
) -> Step {
    let limit = acknowledged + WINDOW;
    run.quietly(|| bob.expect_messages(&ada.messages[..limit]))?;
    run.say(text!(
        "Bob has received messages 1 to {limit}.",
        "Bob a reçu les messages 1 à {limit}."
    ));
    bob.poll()?;
    run.ensure(
        bob.messages.len() == limit,
        text!(
            "Bob was sent more than his window allows: until his next `ack`, it ends at message {limit}.",
            "Bob a reçu plus que sa fenêtre ne le permet : jusqu'à son prochain `ack`, elle s'arrête au \
             message {limit}."
        ),
    )
}

/// Starts two servers, with Ada on n1 and Bob on n2. n1 listens first, so n2 need not retry yet.
fn start_pair<'a>(run: &'a Run<'a>) -> Step<(User<'a>, User<'a>)> {
    run.start(&[server(), server().down()])?;
    run.restart(&[1])?;
    let mut ada = User::resume(run, "Ada", 0, 0)?;
    let mut bob = User::resume(run, "Bob", 1, 0)?;
    meet(&mut ada, &mut bob)?;
    Ok((ada, bob))
}

/// Once Ada and Bob see each other, their servers are connected.
fn meet(ada: &mut User<'_>, bob: &mut User<'_>) -> Step {
    ada.expect_users(&["Ada", "Bob"])?;
    bob.expect_users(&["Ada", "Bob"])
}

fn second_server(run: &Run<'_>) -> Step {
    let (mut ada, mut bob) = start_pair(run)?;
    ada.say("A1")?;
    bob.expect_messages(&ada.messages)?;
    User::connect(run, "Eve", 1)?.join("dogs", Some(0))?.say("Woof")?;
    bob.say("B1")?;
    ada.expect_messages(&bob.messages)?;
    run.say(text!(
        "Ada and Bob write at the same time. Both must see the same order.",
        "Ada et Bob écrivent en même temps. Tous deux doivent voir le même ordre."
    ));
    for number in 2..=6 {
        ada.post(&format!("A{number}"))?;
        bob.post(&format!("B{number}"))?;
    }
    ada.expect_count(12)?;
    bob.expect_messages(&ada.messages)?;
    bob.socket.close();
    ada.expect_users(&["Ada"])?;
    ada.say("A7")?;
    User::resume(run, "Bob", 1, 10)?.expect_messages(&ada.messages[10..])
}

fn crashes(run: &Run<'_>) -> Step {
    let (mut ada, mut bob) = start_pair(run)?;
    ada.say("A1")?;
    bob.expect_messages(&ada.messages)?;
    run.kill(&[1]);
    ada.expect_users(&["Ada"])?;
    ada.say("A2")?;
    User::connect(run, "Eve", 0)?.join("dogs", Some(0))?.say("Woof")?;
    run.restart(&[1])?;
    let mut bob = User::resume(run, "Bob", 1, 1)?;
    bob.expect_messages(&ada.messages[1..])?;
    User::connect(run, "Eve", 1)?.join("dogs", Some(0))?.expect_message(0, "Eve", "Woof")?;
    meet(&mut ada, &mut bob)?;

    run.kill(&[0]);
    bob.expect_users(&["Bob"])?;
    run.say(text!(
        "Without n1, n2 still has the history, but it must refuse new messages.",
        "Sans n1, n2 a toujours l'historique, mais doit refuser les nouveaux messages."
    ));
    let mut zoe = User::resume(run, "Zoé", 1, 0)?;
    zoe.expect_messages(&ada.messages)?;
    zoe.post("Z1")?;
    zoe.expect_reply(&json!({"type": "unavailable"}))?;
    zoe.socket.close();
    run.restart(&[0])?;
    let mut ada = User::resume(run, "Ada", 0, 2)?;
    meet(&mut ada, &mut bob)?;
    bob.say("B1")?;
    ada.expect_message(0, "Bob", "B1")
}
