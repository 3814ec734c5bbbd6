//! Tests heartbeats: a user who stops answering pings must be disconnected, and a user who is merely idle must stay.

use std::time::{Duration, Instant};

use super::{ROOM, history::Chat, user::User};
use crate::stage::{Node, StageRun, Step};

/// How many seconds a server gets to close a connection after a ping has timed out.
const CLOSING_S: u64 = 4;

/// Tests heartbeats on `node_count` servers. The users who stop answering connect to the last server.
pub(super) fn check(run: &StageRun<'_>, node_count: usize) -> Step {
    // On a busy machine, a pong can miss the short interval. So if the nodes were starved of CPU time, repeat the test
    // with a longer interval.
    for interval_s in [1, 4] {
        let server = Node::new().env("PING_INTERVAL", interval_s.to_string());
        let chat = Chat::start(run, 3, &[server.clone(), server.down()][..node_count])?;
        run.restart(&[node_count - 1])?;
        run.say(text!(
            "The check starts afresh, with PING_INTERVAL={interval_s}.",
            "La vérification repart de zéro, avec PING_INTERVAL={interval_s}."
        ));

        let began = Instant::now();
        let fair_began = run.fair_time();
        let result = play(&chat, node_count - 1, interval_s);
        let was_busy = began.elapsed() > run.fair_time() - fair_began + Duration::from_millis(300);

        match result {
            Ok(None) => break,
            Ok(Some(name)) => {
                return Err(run.fail(text!(
                    "{name} has stopped answering pings, but is still present, or still connected. With \
                     PING_INTERVAL={interval_s}, the connection must be closed after two such intervals.",
                    "{name} ne répond plus aux pings, mais figure toujours dans `presence`, ou sa connexion est restée \
                     ouverte. Avec PING_INTERVAL={interval_s}, elle doit être fermée au bout de deux intervalles."
                )));
            }
            Err(_) if was_busy && interval_s == 1 => {}
            Err(stop) => return Err(stop),
        }
    }
    Ok(())
}

/// Lets two users stop answering pings. Returns the name of a user whom the server failed to remove, if any.
fn play<'a>(chat: &'a Chat<'a>, node: usize, interval_s: u64) -> Step<Option<&'static str>> {
    let run = chat.run;
    let interval = Duration::from_secs(interval_s);
    let mut users = Vec::new();
    for (name, node) in [("Ada", 0), ("Cyd", node), ("Eve", node), ("Bob", node)] {
        users.push(chat.enter(name, node, ROOM)?);
    }
    for user in &mut users {
        user.is_acknowledging = false;
    }
    users[0].expect_users(&["Ada", "Bob", "Cyd", "Eve"])?;

    // Bob answers no ping at all, and Eve only the first few.
    for name in ["Bob", "Eve"] {
        let mut silent = users.pop().expect("these two have joined last");
        run.say(text!(
            "{name} loses Wi-Fi: the connection stays open, but pings go unanswered. The other users answer every \
             ping.",
            "{name} perd le Wi-Fi : sa connexion reste ouverte, mais les pings restent sans réponse. Les autres \
             répondent à chacun."
        ));

        let end = run.fair_time() + 2 * interval + Duration::from_secs(CLOSING_S);
        let reason = text!("{name} is still present.", "{name} figure toujours dans `presence`.");
        let mut next_post = Duration::ZERO;
        let has_left = run.wait_for(3 * interval_s + CLOSING_S, reason, || {
            let is_last = run.fair_time() >= end;
            answer_pings(run, &mut users)?;
            // Keep sending to Eve, because a server must not count its own messages as a sign of life. These posts fit
            // into her flow-control window.
            if name == "Eve" && run.fair_time() >= next_post {
                next_post = run.fair_time() + interval / 2;
                users[0].post("Eve?")?;
            }

            let is_absent = users[0].users.iter().all(|user| user != name);
            if is_absent {
                silent.drain()?;
            }
            let has_left = is_absent && silent.socket.is_closed();
            Ok((has_left || is_last).then_some(has_left))
        })?;
        if !has_left {
            return Ok(Some(name));
        }
    }

    users[0].expect_users(&["Ada", "Cyd"])?;
    users[1].post("Bob?")?;
    users[0].wait_for_message("Cyd", "Bob?").map(|_| None)
}

fn answer_pings(run: &StageRun<'_>, users: &mut [User<'_>]) -> Step {
    for user in users {
        let name = user.name;
        user.drain()?;
        run.ensure(
            !user.socket.is_closed(),
            text!(
                "The server has disconnected {name}, who posted nothing but answered every ping.",
                "Le serveur a déconnecté {name}, qui n'écrivait rien mais répondait à chaque ping."
            ),
        )?;
    }
    Ok(())
}
