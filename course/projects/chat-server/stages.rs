//! The stages of the chat. They rely only on what clients see, so learners may choose their own protocol between the
//! two servers.
//!
//! Each stage first runs a fixed script, whose failures are easy to explain, and then a [`Crowd`] of concurrent users.
//! Throughout, [`Chat`] checks every event against the guarantees of this stage and the earlier stages.

mod crowd;
mod heartbeat;
mod history;
mod two_servers;
mod user;

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    time::{Duration, SystemTime},
};

use chaos::node_name;
use serde_json::json;

use self::{
    crowd::Crowd,
    history::Chat,
    user::{User, WINDOW},
};
use crate::stage::{Node, StageFn, StageRun, Step};

pub(crate) const STAGES: &[(&str, StageFn)] = &[
    ("websocket", websocket),
    ("rooms", rooms),
    ("presence", presence),
    ("resume", resume),
    ("slow-reader", slow_reader),
    ("second-server", two_servers::second_server),
    ("crashes", two_servers::crashes),
];

/// The room that most scripts use.
const ROOM: &str = "cats";
/// A room whose name begins with [`ROOM`], which exposes programs that match rooms by prefix.
const OTHER_ROOM: &str = "cats-and-dogs";
/// A text that a naive file format, trimming or HTML escaping would corrupt.
const ODD_TEXT: &str = " Café\n\"Félix\" <b>|;,:\t\\n\u{2028}🐈 ";

/// Returns a server that practically never pings, because the simulated users answer pings only while they read.
fn server() -> Node {
    Node::new().env("PING_INTERVAL", "3600")
}

fn websocket(run: &StageRun<'_>) -> Step {
    let chat = Chat::start(run, 1, &[server()])?;
    let mut ada = chat.connect("Ada", 0)?;
    let _zoe = chat.connect("Zoé", 0)?;
    ada.expect_no_reply(&json!({"type": "dance"}))
}

fn rooms(run: &StageRun<'_>) -> Step {
    let chat = Chat::start(run, 2, &[server()])?;

    // Max never joins a room, and so must receive no messages.
    let mut undecided = chat.connect("Max", 0)?;
    let mut bob = chat.enter("Bob", 0, ROOM)?;
    let mut ada = chat.enter("Ada", 0, ROOM)?;
    let mut eve = chat.enter("Eve", 0, OTHER_ROOM)?;

    run.say(text!(
        "Ada opens two more windows: one in her room, and one in Eve's.",
        "Ada ouvre deux autres fenêtres : une dans son salon, et une dans celui d'Eve."
    ));
    let mut window = chat.enter("Ada", 0, ROOM)?;
    let mut elsewhere = chat.enter("Ada", 0, OTHER_ROOM)?;

    ada.say("Miaou")?;
    bob.expect_messages(&ada.messages)?;
    eve.say("Woof")?;
    elsewhere.expect_messages(&eve.messages)?;

    bob.expect_no_reply(&json!({"type": "dance", "text": "Tango"}))?;
    bob.say(ODD_TEXT)?;
    ada.expect_messages(&bob.messages)?;
    window.expect_messages(&bob.messages)?;

    undecided.drain()?;
    undecided.socket.close();
    window.socket.close();
    bob.socket.reset();

    // Closed connections must not disturb the room, and a repeated text is a new message.
    ada.say("Bob?")?;
    ada.say("Bob?")?;

    Crowd::gather(&chat, 1)?.talk(3)
}

fn presence(run: &StageRun<'_>) -> Step {
    let chat = Chat::start(run, 3, &[server()])?;
    let mut undecided = chat.connect("Max", 0)?;
    let mut ada = chat.enter("Ada", 0, ROOM)?;
    ada.expect_users(&["Ada"])?;
    let mut eve = chat.enter("Eve", 0, OTHER_ROOM)?;
    eve.expect_users(&["Eve"])?;

    let mut bob = chat.enter("Bob", 0, ROOM)?;
    bob.expect_users(&["Ada", "Bob"])?;
    ada.expect_users(&["Ada", "Bob"])?;
    let elsewhere = chat.enter("Bob", 0, OTHER_ROOM)?;
    eve.expect_users(&["Bob", "Eve"])?;

    switch_windows(&chat, &mut ada, bob, 0)?.socket.reset();
    ada.expect_users_at_rest(&["Ada"])?;
    eve.expect_users_at_rest(&["Bob", "Eve"])?;
    elsewhere.socket.close();
    eve.expect_users(&["Eve"])?;
    eve.socket.close();
    chat.enter("Bob", 0, OTHER_ROOM)?.expect_users(&["Bob"])?;
    undecided.drain()?;
    ada.expect_users_at_rest(&["Ada"])?;

    let mut crowd = Crowd::gather(&chat, 1)?;
    crowd.talk(3)?;
    crowd.expect_agreement()?;
    heartbeat::check(run, 1)
}

/// Lets Bob open and close browser windows, and checks that Ada sees him throughout. Returns his remaining window,
/// which is connected to `node`.
fn switch_windows<'a>(
    chat: &'a Chat<'a>,
    ada: &mut User<'_>,
    bob: User<'_>,
    node: usize,
) -> Step<User<'a>> {
    chat.run.say(text!(
        "Bob opens two more windows, and closes the first and the last. He stays in the room, and is listed once.",
        "Bob ouvre deux autres fenêtres, puis ferme la première et la dernière. Il reste dans le salon, et y figure \
         une seule fois."
    ));
    ada.stays = Some("Bob");
    let mut window = chat.enter("Bob", node, ROOM)?;
    window.expect_users(&["Ada", "Bob"])?;

    // Zoé joins after Bob's new window. Once Ada sees Zoé, Ada's server must also have heard of that window.
    let zoe = chat.enter("Zoé", node, ROOM)?;
    ada.expect_users(&["Ada", "Bob", "Zoé"])?;
    let last = chat.enter("Bob", node, ROOM)?;
    bob.socket.close();
    last.socket.close();
    zoe.socket.close();

    ada.expect_users_at_rest(&["Ada", "Bob"])?;
    ada.stays = None;
    window.expect_users_at_rest(&["Ada", "Bob"])?;
    Ok(window)
}

fn resume(run: &StageRun<'_>) -> Step {
    let chat = Chat::start(run, 4, &[server()])?;
    let files = file_stamps(&run.data(0));
    let mut ada = chat.enter("Ada", 0, ROOM)?;
    let mut bob = chat.enter("Bob", 0, ROOM)?;

    ada.say("A1")?;
    bob.expect_messages(&ada.messages)?;
    bob.socket.reset();
    let mut eve = chat.enter("Eve", 0, OTHER_ROOM)?;
    eve.say("Woof")?;
    eve.say("Woof")?;
    eve.socket.close();
    ada.say("A2")?;
    ada.say(ODD_TEXT)?;

    run.say(text!(
        "Bob, who has received message 1, comes back while Ada keeps writing.",
        "Bob, qui a reçu le message 1, revient pendant qu'Ada continue d'écrire."
    ));
    let bob = chat.connect("Bob", 0)?;
    ada.post("A4")?;
    let mut bob = bob.join(ROOM, 1)?;
    ada.post("A5")?;
    ada.wait_for_message("Ada", "A5")?;
    bob.expect_messages(&ada.messages[1..])?;
    chat.connect("Max", 0)?.join(ROOM, 5)?.say("M6")?;
    chat.enter("Ada", 0, ROOM)?.expect_messages(&chat.messages(ROOM))?;

    run.say(text!(
        "Zoé enters the room that Eve has left empty.",
        "Zoé entre dans le salon qu'Eve a laissé vide."
    ));
    chat.expect_history(0, OTHER_ROOM)?;

    // Restart twice: if a program appends its history to the file again while loading it, only the second restart shows
    // the duplicates.
    for text in ["Z1", "Z2"] {
        run.kill(&[0]);
        expect_saved(run, 0, &files)?;
        run.restart(&[0])?;
        for room in [ROOM, OTHER_ROOM] {
            chat.expect_history(0, room)?.say(text)?;
        }
    }

    let mut crowd = Crowd::gather(&chat, 1)?;
    crowd.talk(11)?;
    crowd.crash(0)?;
    crowd.expect_agreement()?;
    run.as_advice_on_power_cuts(|| survive_power_cut(run))
}

/// Cuts the power while a flush is stalled. A server that delivers a message before flushing it loses that message.
fn survive_power_cut(run: &StageRun<'_>) -> Step {
    let chat = Chat::start(run, 4, &[server().down()])?;
    run.observe_disks()?;
    run.restart(&[0])?;
    let mut ada = chat.enter("Ada", 0, ROOM)?;
    ada.say("A1")?;

    run.cut_power(0, || {
        ada.post("A2")?;
        run.let_run(Duration::from_millis(300))?;
        ada.drain()
    })?;

    run.restart(&[0])?;
    chat.expect_history(0, ROOM).map(drop)
}

/// The size and the time of the last change of each file below a folder.
type FileStamps = BTreeSet<(u64, Option<SystemTime>)>;

fn file_stamps(path: &Path) -> FileStamps {
    match fs::symlink_metadata(path) {
        Ok(file) if file.is_file() => [(file.len(), file.modified().ok())].into(),
        Ok(folder) if folder.is_dir() => {
            let entries = folder_listing::read_dir(path).into_iter().flatten().flatten();
            entries.flat_map(|entry| file_stamps(&entry.path())).collect()
        }
        _ => FileStamps::new(),
    }
}

/// Checks that a server's data folder has changed since `before`.
fn expect_saved(run: &StageRun<'_>, node: usize, before: &FileStamps) -> Step {
    let name = node_name(node);
    run.ensure(
        file_stamps(&run.data(node)) != *before,
        text!(
            "{name} has sent messages, but has written nothing to the folder given by the environment variable DATA. \
             Save each message there before you send it.",
            "{name} a envoyé des messages, mais n'a rien écrit dans le dossier que désigne sa variable DATA. \
             Enregistrez-y chaque message avant de l'envoyer."
        ),
    )
}

fn slow_reader(run: &StageRun<'_>) -> Step {
    let chat = Chat::start(run, 5, &[server()])?;
    let (mut ada, mut bob) = fill_window(&chat, 0)?;

    run.say(text!(
        "Bob stops reading his socket. Ada posts 16 messages of 400 kB, which fill his connection, and 120 short ones.",
        "Bob ne lit plus son socket. Ada publie 16 messages de 400 ko, qui saturent la connexion de Bob, puis 120 \
         messages courts."
    ));
    let padding = "z".repeat(400_000);
    run.briefly(|| (1..=16).try_for_each(|number| ada.say(&format!("L{number} {padding}"))))?;
    let mut zoe = chat.connect("Zoé", 0)?.join(bob.room, ada.last_number)?;
    zoe.expect_users(&["Ada", "Bob", "Zoé"])?;
    run.briefly(|| (1..=120).try_for_each(|number| ada.say(&format!("S{number}"))))?;

    let mut crowd = Crowd::gather(&chat, 1)?;
    crowd.talk(3)?;
    run.say(text!("Bob reads again.", "Bob se remet à lire."));
    bob.expect_messages(&ada.messages)?;
    crowd.expect_agreement()
}

/// Tests flow control: Ada posts on n1, while Bob, on `node`, delays his acknowledgements. Returns both users once Bob
/// has caught up.
fn fill_window<'a>(chat: &'a Chat<'a>, node: usize) -> Step<(User<'a>, User<'a>)> {
    let run = chat.run;
    let room = "turtles";
    let mut bob = chat.enter("Bob", node, room)?;
    let mut ada = chat.enter("Ada", 0, room)?;
    ada.expect_users(&["Ada", "Bob"])?;
    bob.is_acknowledging = false;

    run.say(text!(
        "Ada posts 45 messages and acknowledges each. Bob acknowledges none.",
        "Ada publie 45 messages et accuse réception de chacun. Bob n'envoie aucun accusé de réception."
    ));
    run.briefly(|| (1..=45).try_for_each(|number| ada.say(&format!("A{number}"))))?;
    expect_full_window(chat, &mut bob, 0)?;
    bob.acknowledge(3)?;
    expect_full_window(chat, &mut bob, 3)?;

    // A repeated acknowledgement must not advance the window.
    bob.expect_no_reply(&json!({"type": "ack", "number": 3}))?;

    run.say(text!(
        "Bob's flow-control window is full. He must still be able to post, and to see who joins.",
        "La fenêtre de Bob est pleine. Il doit toujours pouvoir écrire, et voir qui arrive."
    ));
    bob.post("B46")?;
    ada.wait_for_message("Bob", "B46")?;
    let mut eve = chat.connect("Eve", node)?;
    eve.is_acknowledging = false;
    let mut eve = eve.join(room, 22)?;
    bob.expect_users(&["Ada", "Bob", "Eve"])?;
    expect_full_window(chat, &mut eve, 22)?;
    eve.socket.close();

    run.say(text!(
        "Bob reads everything on a second connection. This must not advance the window of his first connection.",
        "Bob lit tout sur une seconde connexion. Cela ne doit pas faire avancer la fenêtre de la première."
    ));
    let mut second = chat.enter("Bob", node, room)?;
    run.briefly(|| second.expect_messages(&ada.messages))?;
    ada.say("A47")?;
    expect_full_window(chat, &mut bob, 3)?;
    second.socket.close();
    bob.acknowledge(10)?;
    expect_full_window(chat, &mut bob, 10)?;

    run.say(text!(
        "From now on, Bob acknowledges each message.",
        "Désormais, Bob accuse réception de chaque message."
    ));
    bob.acknowledge(10 + WINDOW)?;
    bob.is_acknowledging = true;
    run.briefly(|| bob.expect_messages(&ada.messages))?;
    Ok((ada, bob))
}

/// Checks that a user receives exactly as many messages as the flow-control window allows.
fn expect_full_window(chat: &Chat<'_>, user: &mut User<'_>, acknowledged: u64) -> Step {
    let run = chat.run;
    let name = user.name;
    let limit = acknowledged + WINDOW;
    let window = text!(
        "{name}'s flow-control window starts after message {acknowledged}, so it ends at message {limit}.",
        "Pour {name}, la fenêtre part de {acknowledged} : elle s'arrête donc au message {limit}."
    );
    run.say(window.clone());
    run.briefly(|| user.wait_for_message("Ada", &format!("A{limit}")))
        .map_err(|stop| stop.advise(&window))?;

    // Wait briefly, so that a server that ignores the window has time to send further messages.
    run.let_run(Duration::from_millis(100))?;
    user.drain()
}
