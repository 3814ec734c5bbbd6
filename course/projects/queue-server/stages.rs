//! The stages of a work queue with a line-based protocol over TCP.

mod guarantees;
mod replay;

use std::time::{Duration, Instant};

use chaos::Scenario;
use node_tester::language::Translated;

use crate::stage::{Node, StageFn, StageRun, Step, Tcp, quote};

pub(crate) const STAGES: &[(&str, StageFn)] = &[
    ("listen", listen),
    ("lines", lines),
    ("clients", clients),
    ("tasks", tasks),
    ("leases", leases),
    ("restart", restart),
];

/// The pause that lets the server read one piece of a request before the next piece arrives.
const GAP: Duration = Duration::from_millis(150);
const LEASE: Duration = Duration::from_secs(1);
/// How many seconds an expired task may take to be redelivered. This is shorter than the default lease, so a program
/// that ignores `LEASE` fails.
const RETURN_S: u64 = 4;
/// The number of idle connections, chosen to exceed the size of a typical thread pool.
const SILENT_CLIENTS: usize = 40;
/// Task texts that resemble commands or contain common separators. A server's file format must preserve them.
const ODD_TEXTS: [&str; 4] =
    ["DONE 1", "DONE 1", "PUT a,b;c|d:e\t\"f\"  \\n 100%s", "pizza\u{2028}🍕 façon Zoé"];

const WORKLOAD: &str = r#"
workload = "queue"
lease = "1s"
recovery = "4s"
[client]
protocol = "lines"
put = "PUT {task}"
take = "TAKE"
complete = "DONE {words.1}"
fields.task = "words.2"
reply = ["OK", "TASK"]
missing = "EMPTY"
"#;

fn listen(run: &StageRun<'_>) -> Step {
    run.start(&[Node::new()])?;
    for name in ["Ada", "Bo"] {
        let mut client = run.tcp(name, 0)?;
        client.expect_answer("PING", "PONG")?;
        client.close();
    }
    Ok(())
}

fn lines(run: &StageRun<'_>) -> Step {
    run.start(&[Node::new()])?;
    let mut ada = run.tcp("Ada", 0)?;
    ada.expect_answer("ECHO hello world", "hello world")?;
    expect_error(run, &mut ada, "DANCE")?;
    ada.expect_answer("PING\r", "PONG")?;

    ada.send("ECHO one\nECHO two\n")?;
    let joined = text!(
        "Two requests arrived joined, and the answers should be `one`, then `two`. One read can bring several lines: \
         answer each of them.",
        "Deux requêtes sont arrivées collées, et les réponses devraient être `one`, puis `two`. Une seule lecture peut \
         apporter plusieurs lignes : répondez à chacune."
    );
    expect_line(run, &mut ada, "one", &joined)?;
    expect_line(run, &mut ada, "two", &joined)?;

    send_in_pieces(run, &mut ada, &[b"EC", b"HO thr", b"ee\n"])?;
    let split = text!(
        "A request arrived split into three pieces, and its only answer should be `three`. Keep what you have \
         received until its newline comes.",
        "Une requête est arrivée en trois morceaux, et sa seule réponse devrait être `three`. Gardez ce que vous avez \
         reçu jusqu'à l'arrivée du saut de ligne."
    );
    expect_line(run, &mut ada, "three", &split)?;

    send_in_pieces(run, &mut ada, &[b"ECHO caf\xc3", b"\xa9\n"])?;
    let letter = text!(
        "The answer should be `café`. The letter é takes two bytes, and they arrived separately. Decode whole lines, \
         not individual pieces.",
        "La réponse devrait être `café`. La lettre é occupe deux octets, qui sont arrivés séparément. Ne convertissez \
         pas chaque morceau en texte isolément."
    );
    expect_line(run, &mut ada, "café", &letter)?;
    unusual_lines(run, &mut ada)?;
    ada.close();

    let mut bo = run.tcp("Bo", 0)?;
    bo.send("PING\n")?;
    let next = text!(
        "Ada has left, and Bo should get `PONG`. A read that returns no bytes means that the client has left: stop \
         reading from that connection.",
        "Ada est partie, et Bo devrait recevoir `PONG`. Une lecture qui ne renvoie aucun octet signifie que le client \
         est parti : cessez de lire cette connexion."
    );
    expect_line(run, &mut bo, "PONG", &next)
}

fn unusual_lines(run: &StageRun<'_>, ada: &mut Tcp<'_>) -> Step {
    send_in_pieces(run, ada, &[b"ECHO a\nECHO b\nECHO c\nPI", b"NG\r", b"\n"])?;
    let rest = text!(
        "The answers should be `a`, `b`, `c` and `PONG`. A piece can end anywhere in a request: keep what follows its \
         last newline, and remove the `\\r` only from a whole line.",
        "Les réponses devraient être `a`, `b`, `c` et `PONG`. Un morceau peut s'arrêter n'importe où dans une \
         requête : gardez ce qui suit son dernier saut de ligne, et ne retirez le `\\r` que d'une ligne entière."
    );
    for answer in ["a", "b", "c", "PONG"] {
        expect_line(run, ada, answer, &rest)?;
    }

    ada.expect_answer("ECHO Say  ECHO twice", "Say  ECHO twice")?;
    let long = "0123456789".repeat(2000);
    let cut = text!(
        "This request is 20 kB long, so receiving it takes several reads.",
        "Cette requête fait 20 ko, ce qui demande plusieurs lectures."
    );
    expect(ada, &format!("ECHO {long}"), &long, &cut)?;
    for request in ["PINGS", "ECHOES x", ""] {
        expect_error(run, ada, request)?;
    }
    Ok(())
}

fn clients(run: &StageRun<'_>) -> Step {
    run.start(&[Node::new()])?;
    let mut ada = run.tcp("Ada", 0)?;
    ada.expect_answer("PING", "PONG")?;
    let mut bo = run.tcp("Bo", 0)?;
    bo.send("PING\n")?;
    let blocked = text!(
        "Bo should get `PONG` while Ada is still connected. Does the server wait for Ada to leave before it serves \
         the next client?",
        "Bo devrait recevoir `PONG` pendant qu'Ada est encore connectée. Le serveur attend-il le départ d'Ada pour \
         servir le client suivant ?"
    );
    expect_line(run, &mut bo, "PONG", &blocked)?;

    send_in_pieces(run, &mut ada, &[b"ECHO A"])?;
    bo.send("ECHO Bo\n")?;
    let mixed = text!(
        "Bo sent a request in the middle of Ada's. Bo should get `Bo`, and Ada should get `Ada`. Each connection \
         needs a buffer of its own.",
        "Bo a envoyé une requête au milieu de celle d'Ada. Bo devrait recevoir `Bo`, et Ada `Ada`. Chaque connexion a \
         besoin de son propre tampon."
    );
    expect_line(run, &mut bo, "Bo", &mixed)?;
    ada.send("da\n")?;
    expect_line(run, &mut ada, "Ada", &mixed)?;

    ada.send("ECHO unfinish")?;
    ada.reset();
    let mut cy = run.tcp("Cy", 0)?;
    cy.expect_answer("PING", "PONG")?;
    // Ada's reset made one of the server's reads fail. Cy's reset makes the server's writes fail.
    cy.send(&"PING\n".repeat(200))?;
    cy.reset();
    run.let_run(GAP)?;
    let broken = text!(
        "Two other clients have crashed, which must not affect Bo. If there is a lock, is it released after an error?",
        "Deux autres clients ont planté, ce qui ne doit pas gêner Bo. S'il y a un verrou, est-il libéré après une \
         erreur ?"
    );
    expect(&mut bo, "PING", "PONG", &broken)?;

    let _mute = run.tcp("Dan", 0)?;
    guarantees::connect(run, SILENT_CLIENTS)?;
    bo.close_and_wait(text!(
        "Bo has left, but the server keeps its end of the connection open. When a read returns no bytes, leave the \
         loop and close the connection.",
        "Bo est parti, mais le serveur garde la connexion ouverte de son côté. Quand une lecture ne renvoie aucun \
         octet, sortez de la boucle et fermez la connexion."
    ))?;
    guarantees::answers_stay_apart(run)?;

    // This is only advice, so that programs that followed older instructions and send inside the lock keep passing.
    let deaf = text!("A client can also stop reading.", "Un client peut aussi cesser de lire.");
    run.as_advice(&deaf, || deaf_client(run))
}

/// Checks that a client who never reads her answers does not block other clients.
fn deaf_client(run: &StageRun<'_>) -> Step {
    let mut eve = run.tcp("Eve", 0)?;
    run.say(text!(
        "Eve sends many long requests, and reads no answer",
        "Eve envoie beaucoup de longues requêtes, et ne lit aucune réponse"
    ));
    eve.flood(&format!("ECHO {}\n", "pizza".repeat(3000)));
    let mut bo = run.tcp("Bo", 0)?;
    let blocked = text!(
        "Eve does not read her answers, so sending to her blocks. That must not hold up Bo: send outside the lock, \
         and never wait for one client in a thread that serves the others.",
        "Eve ne lit pas ses réponses : les envois vers elle attendent donc. Cela ne doit pas bloquer Bo : envoyez \
         hors du verrou, et n'attendez jamais un client dans un thread qui sert les autres."
    );
    // Send `STATS`, because some servers take their lock only for queue commands. Any answer is accepted.
    bo.send("STATS\n")?;
    bo.line_or(blocked).map(drop)
}

fn tasks(run: &StageRun<'_>) -> Step {
    run.start(&[with_lease(3600)])?;
    let mut ada = run.tcp("Ada", 0)?;
    let mut bo = run.tcp("Bo", 0)?;
    let mut cy = run.tcp("Cy", 0)?;
    expect_empty_queue(run, &mut bo)?;
    ada.expect_answer("PUT four cheeses", "OK 1")?;
    ada.expect_answer("PUT calzone", "OK 2")?;
    ada.expect_answer("PUT calzone", "OK 3")?;
    bo.expect_answer("TAKE", "TASK 1 four cheeses")?;
    cy.expect_answer("TAKE", "TASK 2 calzone")?;
    ada.expect_answer("STATS", "waiting=1 taken=2 done=0")?;

    bo.expect_answer("DONE 1", "OK")?;
    bo.expect_answer("DONE 1", "OK")?;
    for request in ["DONE 99", "DONE pizza", "DONE 4", "DONE 0", "DONE -1", "DONE 2x", "DONE"] {
        expect_error(run, &mut bo, request)?;
    }
    bo.expect_answer("TAKE", "TASK 3 calzone")?;
    cy.expect_answer("TAKE", "EMPTY")?;
    ada.expect_answer("STATS", "waiting=0 taken=2 done=1")?;

    ada.expect_answer("PUT marinara", "OK 4")?;
    ada.expect_answer("PUT Extra  PUT cheese\r", "OK 5")?;
    let any_state = text!(
        "`DONE` must mark a task as done whatever its state, and whoever has taken it.",
        "`DONE` doit marquer une tâche comme finie quel que soit son état, et quel que soit le client qui l'a prise."
    );
    expect(&mut ada, "DONE 4", "OK", &any_state)?;
    expect(&mut ada, "DONE 2\r", "OK", &any_state)?;
    expect(&mut ada, "STATS", "waiting=1 taken=1 done=3", &any_state)?;
    cy.expect_answer("TAKE", "TASK 5 Extra  PUT cheese")?;

    cy.close();
    run.let_run(GAP)?;
    let left = text!(
        "A task must stay taken when its worker closes the connection.",
        "Une tâche doit rester prise quand son worker ferme la connexion."
    );
    expect(&mut bo, "TAKE", "EMPTY", &left)?;

    leave_in_mid_request(run, Tcp::reset)?;
    // This is only advice: the line readers of many languages return an unterminated last line, and the instructions
    // allow using them.
    let closed = text!(
        "A client can also close its connection in the middle of a request.",
        "Un client peut aussi fermer sa connexion au milieu d'une requête."
    );
    run.as_advice(&closed, || leave_in_mid_request(run, Tcp::close))?;
    guarantees::each_task_is_delivered_once(run)
}

fn leave_in_mid_request<'a>(run: &'a StageRun<'a>, leave: fn(Tcp<'a>)) -> Step {
    let mut dan = run.tcp("Dan", 0)?;
    let stats = dan.ask("STATS")?;
    send_in_pieces(run, &mut dan, &[b"PUT marga"])?;
    leave(dan);
    run.let_run(GAP)?;
    let executed = text!(
        "The server has executed a request without its newline. Discard an incomplete request: `DONE 1` may be the \
         beginning of `DONE 12`.",
        "Le serveur a exécuté une requête sans son saut de ligne. Ignorez-la : `DONE 1` peut être le début \
         de `DONE 12`."
    );
    expect(&mut run.tcp("Eve", 0)?, "STATS", &stats, &executed)
}

fn leases(run: &StageRun<'_>) -> Step {
    run.start(&[with_lease(LEASE.as_secs())])?;
    run.say(text!("LEASE=1, so a lease lasts one second", "LEASE=1 : un bail dure une seconde"));
    let mut ada = run.tcp("Ada", 0)?;
    let mut bo = run.tcp("Bo", 0)?;
    let mut cy = run.tcp("Cy", 0)?;
    expect_empty_queue(run, &mut bo)?;
    ada.expect_answer("PUT calzone", "OK 1")?;

    let mut asked_at = Instant::now();
    bo.expect_answer("TAKE", "TASK 1 calzone")?;
    bo.reset();

    // Cy stays connected but sends nothing, like a worker whose machine has lost power.
    for worker in [&mut cy, &mut ada] {
        let lost = text!(
            "A worker took task 1 and never finished it. Its lease of one second has expired, so `TAKE` should \
             deliver the task again. Does the program read the environment variable LEASE, in seconds?",
            "Un worker a pris la tâche 1 et ne l'a jamais finie. Son bail d'une seconde a expiré : `TAKE` devrait donc \
             la redistribuer. Le programme lit-il la variable d'environnement LEASE, en secondes ?"
        );
        let asked_again_at = wait_for_task(run, worker, "TASK 1 calzone", lost)?;
        let early = text!(
            "Task 1 was delivered again before its lease of one second had expired. Each `TAKE` that delivers a task \
             begins a new lease, which lasts even if the connection ends.",
            "La tâche 1 a été redistribuée avant la fin de son bail d'une seconde. Chaque `TAKE` qui distribue une \
             tâche ouvre un nouveau bail, qui continue même si la connexion se termine."
        );
        // A slow machine can only increase the elapsed time, so it cannot make this check fail.
        run.ensure(asked_at.elapsed() >= LEASE / 2, early)?;
        asked_at = asked_again_at;
    }

    ada.expect_answer("DONE 1", "OK")?;
    run.sleep(LEASE + GAP);
    cy.send("TAKE\n")?;
    let finished = text!(
        "The answer should be `EMPTY`. A task that is done never comes back, even when its lease has expired.",
        "La réponse devrait être `EMPTY`. Une tâche finie ne revient jamais, même quand son bail expire."
    );
    expect_line(run, &mut cy, "EMPTY", &finished)?;
    cy.expect_answer("STATS", "waiting=0 taken=0 done=1")?;

    guarantees::live_leases_hide_no_expired_ones(run)?;
    guarantees::each_task_has_its_own_lease(run)
}

fn restart(run: &StageRun<'_>) -> Step {
    run.start(&[with_lease(LEASE.as_secs())])?;
    let mut ada = run.tcp("Ada", 0)?;
    expect_empty_queue(run, &mut ada)?;
    ada.expect_answer("PUT four cheeses", "OK 1")?;
    ada.expect_answer("PUT crème brûlée", "OK 2")?;

    ada = reconnect(run)?;
    ada.send("TAKE\n")?;
    let lost = text!(
        "The server has confirmed two tasks, so after its restart the answer should be `TASK 1 four cheeses`. Write \
         each task to a file in the folder DATA, and flush it, before you answer `OK`. Read that file at startup.",
        "Le serveur a confirmé deux tâches : après son redémarrage, la réponse devrait donc être \
         `TASK 1 four cheeses`. Écrivez chaque tâche dans un fichier du dossier DATA, et videz le tampon, avant de \
         répondre `OK`. Relisez ce fichier au démarrage."
    );
    expect_line(run, &mut ada, "TASK 1 four cheeses", &lost)?;
    ada.expect_answer("DONE 1", "OK")?;
    ada.expect_answer("TAKE", "TASK 2 crème brûlée")?;

    ada = reconnect(run)?;
    let unfinished = text!(
        "Before the second restart, task 1 was done and task 2 was only taken. So `TAKE` should now deliver `TASK 2 \
         crème brûlée`. Does the file still contain every `PUT` and every `DONE`?",
        "Avant le second redémarrage, la tâche 1 était finie, et la tâche 2 seulement prise. `TAKE` devrait donc \
         renvoyer `TASK 2 crème brûlée`. Le fichier contient-il toujours chaque `PUT` et chaque `DONE` ?"
    );
    wait_for_task(run, &mut ada, "TASK 2 crème brûlée", unfinished)?;
    ada.expect_answer("DONE 2", "OK")?;
    ada.expect_answer("STATS", "waiting=0 taken=0 done=2")?;
    ada.expect_answer("PUT marinara", "OK 3")?;
    run.expect_files(0)?;

    replay::every_change_survives(run)?;
    unusual_log(run)?;
    guarantees::confirmed_tasks_survive(run)?;
    run.trial(&[with_lease(LEASE.as_secs())], Scenario::RestartAll, WORKLOAD)?;
    run.advise_on_power_cuts(&[with_lease(LEASE.as_secs())], WORKLOAD)
}

/// Checks that the server's log survives failed and repeated requests, unusual texts and a torn write.
fn unusual_log(run: &StageRun<'_>) -> Step {
    run.start(&[with_lease(3600)])?;
    let mut ada = run.tcp("Ada", 0)?;
    ada.expect_answer("PUT calzone", "OK 1")?;
    let files = run.text_files(0);
    for request in ["DONE 2", "DONE pizza", "DONE 1", "DONE 1"] {
        ada.ask(request)?;
    }
    let replay = text!(
        "A restart must preserve exactly the changes that got `OK`, with each text unchanged. New ids must continue \
         after the highest id so far.",
        "Un redémarrage doit conserver exactement les changements qui ont reçu `OK`, chaque texte tel quel, et les \
         identifiants doivent reprendre là où ils en étaient."
    );

    ada = reconnect(run)?;
    for (id, task) in (2..).zip(ODD_TEXTS) {
        expect(&mut ada, &format!("PUT {task}"), &format!("OK {id}"), &replay)?;
    }
    ada = reconnect(run)?;
    expect(&mut ada, "STATS", "waiting=4 taken=0 done=1", &replay)?;

    run.kill(&[0]);
    let torn = text!(
        "No client got `OK` for the half line at the end of the file. Remove it at startup, or the next line will be \
         joined to it.",
        "Aucun client n'a reçu `OK` pour la demi-ligne à la fin du fichier. Coupez-la au démarrage, sinon la ligne \
         suivante s'y colle."
    );
    let cause = if run.tear_logs(0, &files)? { &torn } else { &replay };
    run.restart(&[0])?;
    expect(&mut run.tcp("Ada", 0)?, "PUT marinara", "OK 6", cause)?;
    ada = reconnect(run)?;
    for (id, task) in (2..).zip(ODD_TEXTS) {
        expect(&mut ada, "TAKE", &format!("TASK {id} {task}"), &replay)?;
    }
    expect(&mut ada, "TAKE", "TASK 6 marinara", cause)
}

/// Kills the server, starts it again, and connects Ada.
fn reconnect<'a>(run: &'a StageRun<'a>) -> Step<Tcp<'a>> {
    run.kill(&[0]);
    run.restart(&[0])?;
    run.tcp("Ada", 0)
}

fn with_lease(seconds: u64) -> Node {
    Node::new().env("LEASE", seconds.to_string())
}

/// Sends a request and checks its answer. A failure is reported with `advice`.
fn expect(client: &mut Tcp<'_>, request: &str, answer: &str, advice: &Translated) -> Step {
    client.expect_answer(request, answer).map_err(|stop| stop.advise(advice))
}

fn send_in_pieces(run: &StageRun<'_>, client: &mut Tcp<'_>, pieces: &[&[u8]]) -> Step {
    for piece in pieces {
        client.send_bytes(piece)?;
        run.let_run(GAP)?;
    }
    Ok(())
}

/// Fails with `reason` unless the next line is `expected`.
fn expect_line(
    run: &StageRun<'_>,
    client: &mut Tcp<'_>,
    expected: &str,
    reason: &Translated,
) -> Step {
    run.ensure(client.line_or(reason.clone())? == expected, reason.clone())
}

fn expect_error(run: &StageRun<'_>, client: &mut Tcp<'_>, request: &str) -> Step {
    let answer = quote(client.ask(request)?.as_bytes());
    let reason = text!(
        "The answer to `{request}` should begin with `ERROR`, but it was `{answer}`.",
        "La réponse à `{request}` devrait commencer par `ERROR`, mais c'était `{answer}`."
    );
    run.ensure(answer.starts_with("ERROR"), reason)
}

/// Checks that the queue starts empty. A program that keeps its file outside `DATA` would load the tasks of earlier
/// stages.
fn expect_empty_queue(run: &StageRun<'_>, client: &mut Tcp<'_>) -> Step {
    let answer = client.ask("TAKE")?;
    let reason = match answer.starts_with("TASK") {
        true => text!(
            "The server holds a task that no client submitted during this stage. Keep your file in the folder given \
             by the environment variable DATA: each stage begins with an empty one.",
            "Le serveur a une tâche que personne n'a déposée pendant cette étape. Placez votre fichier dans le dossier \
             donné par la variable d'environnement DATA : chaque étape commence avec un dossier vide."
        ),
        false => text!(
            "No task is waiting, so the answer to `TAKE` should be `EMPTY`.",
            "Aucune tâche n'attend : la réponse à `TAKE` devrait donc être `EMPTY`."
        ),
    };
    run.ensure(answer == "EMPTY", reason)
}

/// Repeats `TAKE` until it delivers a task, which must be `expected`. Returns when the successful request was sent.
fn wait_for_task(
    run: &StageRun<'_>,
    worker: &mut Tcp<'_>,
    expected: &str,
    reason: Translated,
) -> Step<Instant> {
    let (asked_at, answer) = run.wait_for(RETURN_S, reason.clone(), || {
        let asked_at = Instant::now();
        let answer = worker.ask("TAKE")?;
        Ok((answer != "EMPTY").then_some((asked_at, answer)))
    })?;
    run.ensure(answer == expected, reason)?;
    Ok(asked_at)
}
