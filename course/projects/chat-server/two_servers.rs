//! The stages with a second server.

use std::{
    net::{Ipv4Addr, TcpListener},
    time::{Duration, Instant},
};

use tokio_tungstenite::tungstenite::{
    self,
    protocol::{CloseFrame, frame::coding::CloseCode},
};

use super::{
    ODD_TEXT, OTHER_ROOM, ROOM, crowd::Crowd, expect_saved, file_stamps, fill_window, heartbeat,
    history::Chat, server, switch_windows, user::User,
};
use crate::stage::{StageRun, Step};

/// A link delay that makes the servers' messages cross in flight.
const DELAY: Duration = Duration::from_millis(25);
/// How long n1 stays down. This is long enough for an uncapped exponential backoff to exceed [`RETRY_S`].
const OUTAGE: Duration = Duration::from_millis(6800);
/// How long n2's connection attempts are counted, without being answered, at the end of the outage.
const COUNTING_TIME: Duration = Duration::from_millis(1200);
/// The shortest average interval between connection attempts that passes. A correct program may retry on a timer,
/// without waiting for the previous attempt.
const ATTEMPT_INTERVAL_MIN: Duration = Duration::from_millis(40);
/// Counting stops at this many connection attempts.
const COUNTED_MAX: usize = 1000;
/// How many seconds may pass between connection attempts: the one second in the instructions, plus a margin.
const RETRY_S: u64 = 2;

/// Waits until Ada and Bob see each other, which shows that their servers are connected.
fn meet(ada: &mut User<'_>, bob: &mut User<'_>) -> Step {
    ada.expect_users(&["Ada", "Bob"])?;
    bob.expect_users(&["Ada", "Bob"])
}

fn traffic(run: &StageRun<'_>) -> u64 {
    run.with_network(|network| network.passed_bytes(0))
}

pub(super) fn second_server(run: &StageRun<'_>) -> Step {
    run.step(1);
    // Start n1 first, because this step does not require n2 to retry its connection.
    let chat = Chat::start(run, 6, &[server(), server().down()])?;
    let mut ada = chat.enter("Ada", 0, ROOM)?;
    let mut eve = chat.enter("Eve", 0, OTHER_ROOM)?;
    run.restart(&[1])?;
    let mut bob = chat.enter("Bob", 1, ROOM)?;
    let failure = text!(
        "n2 does not connect to n1, whose address is in the variable PEERS.",
        "n2 ne se connecte pas à n1, dont l'adresse est dans la variable PEERS."
    );
    run.wait_until(5, failure.clone(), || Ok(traffic(run) > 0))?;

    // Wait for the servers' handshake. Shared presence shows that it is complete, but is not required before step 4, so
    // the wait also ends after three seconds.
    let end = run.fair_time() + Duration::from_secs(3);
    run.wait_until(5, failure, || {
        ada.drain()?;
        bob.drain()?;
        let see_each_other = ada.users.len() == 2 && bob.users.len() == 2;
        Ok(see_each_other || run.fair_time() >= end)
    })?;

    run.step(2);
    ada.say("A1")?;
    bob.expect_messages(&ada.messages)?;
    eve.say("Woof")?;
    ada.say("A2")?;
    bob.expect_messages(&ada.messages)?;
    let mut zoe = chat.expect_history(1, OTHER_ROOM)?;

    run.step(3);
    bob.say("B1")?;
    ada.expect_messages(&bob.messages)?;
    zoe.say(ODD_TEXT)?;
    zoe.say(ODD_TEXT)?;
    eve.expect_messages(&zoe.messages)?;
    let mut max = chat.enter("Max", 1, "mice")?;
    max.say("Squeak")?;
    let mut guest = chat.expect_history(0, "mice")?;

    run.step(4);
    run.say(text!(
        "Ada and Eve had joined before n2 was started. The users of both servers must see each other.",
        "Ada et Eve étaient là avant le lancement de n2. Les utilisateurs des deux serveurs doivent se voir."
    ));
    meet(&mut ada, &mut bob)?;
    zoe.expect_users(&["Eve", "Zoé"])?;
    guest.expect_users(&["Max", "Zoé"])?;
    eve.socket.close();
    zoe.expect_users_at_rest(&["Zoé"])?;

    let bob = switch_windows(&chat, &mut ada, bob, 0)?;
    switch_windows(&chat, &mut ada, bob, 1)?.socket.close();
    ada.expect_users_at_rest(&["Ada"])?;
    chat.enter("Max", 1, ROOM)?.expect_users(&["Ada", "Max"])?;

    run.step(5);
    fill_window(&chat, 1)?;
    let mut crowd = Crowd::gather(&chat, 2)?;
    crowd.talk(2)?;
    run.slow_down(1, DELAY);
    crowd.talk(2)?;
    overtake(&chat, &mut ada)?;
    crowd.expect_agreement()?;
    heartbeat::check(run, 2)
}

/// Checks that a user can resume on n2 after a message that n2 itself has not received yet.
fn overtake<'a>(chat: &'a Chat<'a>, ada: &mut User<'_>) -> Step {
    chat.run.slow_down(1, 12 * DELAY);
    chat.run.say(text!(
        "Ada moves to n2 after receiving a message that has not reached n2 yet. She must not receive that message \
         again.",
        "Ada passe sur n2 après avoir reçu un message que n2 n'a pas encore. Elle ne doit pas le recevoir de \
         nouveau."
    ));
    let moved = chat.connect("Ada", 1)?;
    ada.say("A3")?;
    let mut moved = moved.join(ROOM, ada.last_number)?;
    chat.run.heal();
    ada.say("A4")?;
    moved.wait_for_message("Ada", "A4").map(drop)
}

pub(super) fn crashes(run: &StageRun<'_>) -> Step {
    let chat = Chat::start(run, 7, &[server(), server().down()])?;
    run.restart(&[1])?;
    let mut bob = lose_follower(&chat)?;
    lose_sequencer(&chat, &mut bob)?;

    let mut crowd = Crowd::gather(&chat, 2)?;
    run.slow_down(1, DELAY);
    crowd.talk(1)?;
    crowd.crash(0)?;
    crowd.crash(1)?;
    crowd.expect_agreement()?;
    lose_both(&chat)
}

/// Kills and restarts n2, and checks that it catches up. Returns Bob, reconnected to n2.
fn lose_follower<'a>(chat: &'a Chat<'a>) -> Step<User<'a>> {
    let run = chat.run;
    let mut ada = chat.enter("Ada", 0, ROOM)?;
    let mut bob = chat.enter("Bob", 1, ROOM)?;
    let files = file_stamps(&run.data(1));
    let _max = chat.enter("Max", 1, "mice")?;
    meet(&mut ada, &mut bob)?;
    ada.say("A1")?;
    bob.expect_messages(&ada.messages)?;
    bob.say("B1")?;
    ada.expect_messages(&bob.messages)?;

    run.kill(&[1]);
    expect_saved(run, 1, &files)?;
    ada.expect_users(&["Ada"])?;
    chat.enter("Eve", 0, "mice")?.expect_users(&["Eve"])?;

    run.say(text!(
        "Ada posts 120 messages of 10 kB, and Eve posts one message in a new room. Ada keeps writing while n2 catches \
         up.",
        "Ada publie 120 messages de 10 ko, et Eve un autre dans un nouveau salon. Ada continue pendant que n2 \
         rattrape son retard."
    ));
    let padding = "z".repeat(10_000);
    run.briefly(|| (2..122).try_for_each(|number| ada.say(&format!("A{number} {padding}"))))?;
    chat.enter("Eve", 0, OTHER_ROOM)?.say("Woof")?;

    run.slow_down(1, DELAY);
    run.restart(&[1])?;
    let mut bob = chat.connect("Bob", 1)?.join(ROOM, 2)?;
    for number in 122..162 {
        run.briefly(|| ada.say(&format!("A{number}")))?;
        run.sleep(DELAY / 5);
    }
    run.heal();

    let advice = text!(
        "After its restart, n2 must catch up in every room, with each missed message once and in order.",
        "Après son redémarrage, n2 doit rattraper son retard dans tous les salons, avec chaque message manqué une \
         seule fois et dans l'ordre."
    );
    bob.expect_messages(&ada.messages[2..])
        .and_then(|()| chat.expect_history(1, OTHER_ROOM))
        .map_err(|stop| stop.advise(&advice))?;

    meet(&mut ada, &mut bob)?;
    ada.socket.close();
    bob.expect_users_at_rest(&["Bob"])?;
    Ok(bob)
}

/// Kills n1, which numbers the messages. Checks that n2 stays readable, refuses posts and reconnects.
fn lose_sequencer<'a>(chat: &'a Chat<'a>, bob: &mut User<'_>) -> Step {
    let run = chat.run;
    let _eve = chat.enter("Eve", 0, OTHER_ROOM)?;
    let mut ada = chat.connect("Ada", 0)?.join(ROOM, bob.last_number)?;
    meet(&mut ada, bob)?;

    run.kill(&[0]);
    bob.expect_users(&["Bob"])?;
    run.say(text!(
        "Without n1, n2 still has the history, but it must refuse new messages.",
        "Sans n1, n2 a toujours l'historique, mais doit refuser les nouveaux messages."
    ));
    chat.expect_history(1, OTHER_ROOM)?.expect_users(&["Zoé"])?;
    let mut zoe = chat.expect_history(1, ROOM)?;
    zoe.expect_unavailable("Z1")?;
    expect_prompt_replies(run, &mut zoe)?;
    bob.expect_users(&["Bob", "Zoé"])?;
    zoe.socket.close();

    run.sleep(OUTAGE);
    require_one_attempt_at_a_time(run)?;
    stand_in_for_sequencer(run)?;

    run.restart(&[0])?;
    let mut ada = chat.connect("Ada", 0)?.join(ROOM, bob.last_number)?;
    meet(&mut ada, bob)?;
    bob.say("B2")?;
    ada.wait_for_message("Bob", "B2").map(drop)
}

/// Checks that n2 stays responsive. A blocking sleep between connection attempts would delay most requests.
fn expect_prompt_replies(run: &StageRun<'_>, user: &mut User<'_>) -> Step {
    let began = run.fair_time();
    for number in 2..=60 {
        user.expect_unavailable(&format!("Z{number}"))?;
        run.ensure(
            run.fair_time() < began + Duration::from_secs(4),
            text!(
                "While n1 is down, n2 is very slow to answer. Does its pause between two attempts to connect freeze \
                 the whole program, as `time.sleep` does?",
                "Pendant la panne de n1, n2 met très longtemps à répondre. Sa pause entre deux tentatives de connexion \
                 fige-t-elle tout le programme, comme le fait `time.sleep` ?"
            ),
        )?;
    }
    Ok(())
}

fn listen_as_sequencer(run: &StageRun<'_>) -> Step<TcpListener> {
    let cannot_listen = |error| {
        run.undecided(text!(
            "The check cannot open a port: {error}",
            "La vérification ne peut pas ouvrir de port : {error}"
        ))
    };
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, run.port(0))).map_err(cannot_listen)?;
    listener.set_nonblocking(true).map_err(cannot_listen)?;
    Ok(listener)
}

/// Checks that n2's connection attempts have not multiplied, as they do if each failure triggers two retries.
fn require_one_attempt_at_a_time(run: &StageRun<'_>) -> Step {
    let began = Instant::now();
    let listener = listen_as_sequencer(run)?;
    run.sleep(COUNTING_TIME);
    // Keep the connections open while counting them, or a correct program would open new ones.
    let attempts: Vec<_> = listener.incoming().map_while(Result::ok).take(COUNTED_MAX).collect();
    let count = attempts.len();
    let failure = text!(
        "n2 has opened {count} connections to n1 at the same time, after n1 was down for a few seconds. Start only \
         one new attempt after a failed attempt. In Node, a failed connection emits both `error` and `close`, so \
         reconnect only on `close`.",
        "n2 a ouvert {count} connexions vers n1 en même temps, après quelques secondes de panne de n1. Ne lancez \
         qu'une seule nouvelle tentative après un échec. Avec Node, une connexion qui échoue émet à la fois `error` \
         et `close` : ne vous reconnectez donc que sur `close`."
    );
    run.ensure(
        count as u128 * ATTEMPT_INTERVAL_MIN.as_millis() <= began.elapsed().as_millis(),
        failure,
    )
}

/// Listens on the port of n1, which is down, and checks that n2 keeps reconnecting, even after a graceful close.
fn stand_in_for_sequencer(run: &StageRun<'_>) -> Step {
    let listener = listen_as_sequencer(run)?;
    let failure = text!(
        "n2 has not tried to connect to n1 for {RETRY_S} seconds. It must try at least once a second, however long n1 \
         is down, and also after a connection that has ended without an error.",
        "n2 n'a pas essayé de se connecter à n1 depuis {RETRY_S} secondes. Il doit essayer au moins une fois par \
         seconde, si longue que soit la panne, et même après une connexion qui s'est terminée sans erreur."
    );

    let next_attempt = || run.wait_for(RETRY_S, failure.clone(), || Ok(listener.accept().ok()));
    drop(next_attempt()?);
    let (stream, _) = next_attempt()?;
    run.say(text!(
        "n1 comes back for a moment, and closes the connection without an error, as it would after Ctrl+C",
        "n1 revient un instant, et ferme la connexion sans erreur, comme après Ctrl+C"
    ));

    // Errors can be ignored: the connection then ends abruptly, and n2 must still reconnect.
    let _ = stream.set_nonblocking(false);
    let _ = stream.set_read_timeout(Some(Duration::from_secs(1)));
    if let Ok(mut socket) = tungstenite::accept(stream) {
        let _ = socket.read();
        let _ = socket.close(Some(CloseFrame { code: CloseCode::Away, reason: "".into() }));
        let _ = (0..100).try_for_each(|_| socket.read().ok().map(drop));
    }
    next_attempt().map(drop)
}

/// Kills both servers, and restarts n2 before n1.
fn lose_both<'a>(chat: &'a Chat<'a>) -> Step {
    let run = chat.run;
    run.kill(&[0, 1]);
    // Bypass the proxy, so that connections to n1 are refused while it is down. The proxy would accept them.
    run.set_env(1, "PEERS", &format!("n1=127.0.0.1:{}", run.port(0)));
    run.restart(&[1])?;
    let mut bob = chat.enter("Bob", 1, ROOM)?;
    bob.expect_unavailable("B3")?;

    run.restart(&[0])?;
    let mut ada = chat.enter("Ada", 0, ROOM)?;
    meet(&mut ada, &mut bob)?;
    bob.expect_messages(&chat.messages(ROOM))?;
    bob.say("B4")?;
    ada.expect_messages(&bob.messages)
}
