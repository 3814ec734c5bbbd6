//! The check of pings: a silent user must disappear, and a quiet one must stay.

use std::time::{Duration, Instant};

use super::{ROOM, history::Chat, user::User};
use crate::stage::{Node, StageRun, Step};

/// The time that a server gets to close a connection, after the ping and the wait for its pong.
const CLOSING_S: u64 = 4;

/// The users who go silent are on the last server.
pub(super) fn check(run: &StageRun<'_>, node_count: usize) -> Step {
    // On a busy machine a pong may come too late for a short interval. The fair clock then lags behind.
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

/// Returns the name of a silent user who has stayed.
fn play<'a>(chat: &'a Chat<'a>, node: usize, interval_s: u64) -> Step<Option<&'static str>> {
    let run = chat.run;
    let interval = Duration::from_secs(interval_s);
    let mut users = Vec::new();
    for (name, node) in [("Ada", 0), ("Cyd", node), ("Eve", node), ("Bob", node)] {
        users.push(chat.enter(name, node, ROOM)?);
    }
    users.iter_mut().for_each(|user| user.is_acknowledging = false);
    users[0].expect_users(&["Ada", "Bob", "Cyd", "Eve"])?;
    // Bob answers no ping at all, and Eve only the first few.
    for name in ["Bob", "Eve"] {
        let mut silent = users.pop().expect("these two have joined last");
        run.say(text!(
            "{name} loses the Wi-Fi: the connection stays open, but no ping is answered. The others answer all of \
             them.",
            "{name} perd le Wi-Fi : sa connexion reste ouverte, mais les pings restent sans réponse. Les autres \
             répondent à chacun."
        ));
        let end = run.fair_time() + 2 * interval + Duration::from_secs(CLOSING_S);
        let reason = text!("{name} is still present.", "{name} figure toujours dans `presence`.");
        let mut next_post = Duration::ZERO;
        let has_left = run.wait_for(3 * interval_s + CLOSING_S, reason, || {
            let is_last = run.fair_time() >= end;
            answer_pings(run, &mut users)?;
            // What a server sends to a client is no sign of life. These posts fit into a window.
            if name == "Eve" && run.fair_time() >= next_post {
                next_post = run.fair_time() + interval / 2;
                users[0].post("Eve?")?;
            }
            let is_absent = users[0].users.iter().all(|it| it != name);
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
    users.iter_mut().try_for_each(|user| {
        let name = user.name;
        user.drain()?;
        run.ensure(
            !user.socket.is_closed(),
            text!(
                "The server has disconnected {name}, who was only quiet and answered each ping.",
                "Le serveur a déconnecté {name}, qui n'écrivait rien mais répondait à chaque ping."
            ),
        )
    })
}
