//! Starts the program, serves its standard streams, and finds out when it misbehaves.

use std::{
    io,
    pin::pin,
    sync::{Arc, Mutex},
    time::Duration,
};

use bytes::Bytes;
use node_tester::{
    disk,
    language::Language,
    message::{Message, init_body},
    traceback::Activity,
    translate,
    turn::Misbehaviour,
};
use process_runner::{Limits, Pipes, Process, RecentLog, describe_exit};
use tokio::{
    io::{AsyncWrite, AsyncWriteExt, BufReader},
    process::{ChildStderr, ChildStdin, ChildStdout},
    sync::{mpsc, oneshot},
    time::{sleep, timeout},
};

use crate::{
    Config, ServeError,
    queue::{LINE_BYTES_MAX, Line, LineReceiver, read_line},
    router::{RequestOrigin, Router, lock},
    tracer::{self, PROBE},
};

/// How often the program's processes are examined.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// How long the end of the log may take to arrive after the program was killed.
const LOG_END_TIMEOUT: Duration = Duration::from_secs(5);
/// A longer line of the log is split.
const LOG_LINE_BYTES_MAX: usize = 4 << 10;
const QUOTE_BYTES_MAX: usize = 300;

/// The kind of a misbehaviour, and its sentence without the name of the node.
type Fault = (&'static str, String);

/// Runs the program until it misbehaves, or until the disk's thread has ended. `ready` fires after `init_ok`.
pub(crate) async fn run(
    config: &Config,
    router: &Arc<Router>,
    input: LineReceiver,
    disk: mpsc::Sender<Message>,
    ready: oneshot::Sender<()>,
) -> Result<(), ServeError> {
    let last_input = Mutex::new(None::<Bytes>);
    let log_end = Mutex::new(RecentLog::default());
    let language = router.language;
    let blame = |(kind, predicate): Fault| {
        let log = lock(&log_end);
        let traceback =
            if kind == "exit" { log.traceback(&config.program, Activity::Unknown) } else { None };
        let crashed = language.choose(["has crashed.", "a planté."]);
        let predicate = if traceback.is_some() { crashed.to_owned() } else { predicate };
        // Clients get the error, but not the program's output, which may contain other clients' data.
        let colon = language.choose([":", " :"]);
        let error = traceback
            .as_ref()
            .map(|traceback| format!("{colon} {}", traceback.summary()))
            .unwrap_or_default();
        router.set_failure(match kind {
            "exit" => translate!(
                language,
                "The program has crashed{error}.",
                "Le programme a planté{error}."
            ),
            _ => translate!(
                language,
                "The program was stopped for breaking the rule `{kind}`.",
                "Le programme a été arrêté pour avoir violé la règle `{kind}`."
            ),
        });
        ServeError::Program(Misbehaviour {
            node: router.names.iter().position(|name| *name == router.name).unwrap_or_default(),
            kind,
            sentence: format!("{} {predicate}", router.name),
            last_input: lock(&last_input).as_deref().map(quote),
            log_end: log.end(),
            traceback,
        })
    };
    // The program is killed before its pipes are closed, or it would log errors about them.
    let ((mut stdin, mut stdout, stderr), mut process) = start(config).map_err(|error| {
        blame((
            "exit",
            translate!(language, "cannot be started: {error}.", "ne peut pas démarrer : {error}."),
        ))
    })?;
    let mut log = pin!(copy_log(stderr, &router.name, &log_end));
    let mut has_log_ended = false;
    let keep_logging = async {
        (&mut log).await;
        has_log_ended = true;
        std::future::pending().await
    };
    let fault = tokio::select! {
        () = disk.closed() => return Ok(()),
        fault = read_output(&mut stdout, router, &disk, config.program_timeout) => fault,
        fault = write_input(&mut stdin, input, &last_input, config.program_timeout, language) => fault,
        fault = watch(&mut process, &config.program.limits, language) => fault,
        fault = initialize(router, ready, config.program_timeout) => fault,
        fault = keep_logging => fault,
    };
    drop(process);
    if !has_log_ended {
        let _ = timeout(LOG_END_TIMEOUT, log).await;
    }
    Err(blame(fault))
}

fn start(config: &Config) -> io::Result<((ChildStdin, ChildStdout, ChildStderr), Process)> {
    let (process, Pipes { stdin, stdout, stderr }) = Process::start(&config.program)?;
    let stdin = ChildStdin::from_std(stdin)?;
    let stdout = ChildStdout::from_std(stdout)?;
    Ok(((stdin, stdout, ChildStderr::from_std(stderr)?), process))
}

/// Sends `init`, and fires `ready` when the program has answered it. From then on, probes a traced program.
async fn initialize(router: &Arc<Router>, ready: oneshot::Sender<()>, limit: Duration) -> Fault {
    let mut client = router.connect(true);
    let mut init = init_body(&router.name, &router.names);
    init["msg_id"] = 1.into();
    client.send(init, RequestOrigin::default());
    let Ok(Some(reply)) = timeout(limit, client.bodies.next()).await else {
        let advice = router.language.choose([
            "Reply with `init_ok` and `in_reply_to`, and flush standard output after \
             each message.",
            "Répondez par `init_ok` avec `in_reply_to`, et videz le tampon de la sortie \
             standard après chaque message.",
        ]);
        return (
            "no-flush",
            translate!(
                router.language,
                "has not answered `init` within {limit:?}. {advice}",
                "n'a pas répondu à `init` en {limit:?}. {advice}"
            ),
        );
    };
    let body: serde_json::Value = serde_json::from_slice(&reply).unwrap_or_default();
    if body["type"] != "init_ok" {
        let reply = quote(&reply);
        return (
            "bad-line",
            translate!(
                router.language,
                "has answered `init` with `{reply}`, not with `init_ok`.",
                "a répondu à `init` par `{reply}`, et non par `init_ok`."
            ),
        );
    }
    let _ = ready.send(());
    while router.tracer.is_some() {
        sleep(tracer::TICK_INTERVAL).await;
        router.probe();
    }
    std::future::pending().await
}

async fn read_output(
    stdout: &mut ChildStdout,
    router: &Router,
    disk: &mpsc::Sender<Message>,
    limit: Duration,
) -> Fault {
    let mut stdout = BufReader::new(stdout);
    loop {
        let line = match read_line(&mut stdout, LINE_BYTES_MAX).await {
            Ok(Line::Whole(line)) => line,
            Ok(Line::TooLong(_)) => {
                let size = LINE_BYTES_MAX >> 20;
                return (
                    "flood",
                    translate!(
                        router.language,
                        "has written more than {size} MiB without a line break.",
                        "a écrit plus de {size} Mio sans saut de ligne."
                    ),
                );
            }
            Ok(Line::End(_)) | Err(_) => {
                // The program is most likely exiting, so give `watch` time to report its exit code first.
                sleep(limit).await;
                let predicate = ["has closed its standard output.", "a fermé sa sortie standard."];
                return ("exit", router.language.choose(predicate).to_owned());
            }
        };
        match Message::parse(&line) {
            Ok(message) if message.dest == disk::NAME => {
                if let Some(tracer) = &router.tracer {
                    tracer.on_disk_request(&message);
                }
                // If the disk has failed, `run` is about to end.
                let _ = disk.send(message).await;
            }
            Ok(message) => router.route_from_program(message),
            Err(error) => return ("bad-line", error.blame(&quote(&line), router.language)),
        }
    }
}

async fn write_input(
    stdin: &mut (impl AsyncWrite + Unpin),
    mut input: LineReceiver,
    last_input: &Mutex<Option<Bytes>>,
    limit: Duration,
    language: Language,
) -> Fault {
    loop {
        let line = input.next().await.expect("the router keeps the sender");
        let mut rest = &line[..];
        while !rest.is_empty() {
            match timeout(limit, stdin.write(rest)).await {
                Ok(Ok(count)) => rest = &rest[count..],
                Ok(Err(_)) => {
                    sleep(limit).await;
                    let predicate =
                        ["has closed its standard input.", "a fermé son entrée standard."];
                    return ("exit", language.choose(predicate).to_owned());
                }
                Err(_) => {
                    return (
                        "hang",
                        translate!(
                            language,
                            "has not read its input for {limit:?}. Does a handler block?",
                            "ne lit plus son entrée depuis {limit:?}. Un gestionnaire bloque-t-il ?"
                        ),
                    );
                }
            }
        }
        if let Some(message) = tracer::without_probes(&line) {
            *lock(last_input) = Some(line.slice_ref(message));
        }
    }
}

/// Waits until the program exits or exceeds its resource limits.
async fn watch(process: &mut Process, limits: &Limits, language: Language) -> Fault {
    loop {
        sleep(CHECK_INTERVAL).await;
        if let Some(status) = process.exit_status() {
            let how = describe_exit(status, language);
            return ("exit", node_tester::blame::ended(&how, language));
        }
        if let Some(fault) = process.excess(limits) {
            return fault;
        }
    }
}

/// Logs the lines of standard error, and keeps the last ones.
async fn copy_log(stderr: ChildStderr, node: &str, log_end: &Mutex<RecentLog>) {
    let mut stderr = BufReader::new(stderr);
    loop {
        let line = match read_line(&mut stderr, LOG_LINE_BYTES_MAX).await {
            Ok(Line::End(line)) if line.is_empty() => return,
            Ok(Line::Whole(line) | Line::TooLong(line) | Line::End(line)) => line,
            Err(_) => return,
        };
        let line = String::from_utf8_lossy(line.trim_ascii_end()).into_owned();
        // Drop the library's warning that no handler exists for the probes, which is not the learner's mistake.
        if line.contains(PROBE) {
            continue;
        }
        tracing::info!("{node}: {line}");
        lock(log_end).push(line);
    }
}

/// The beginning of a line, for a sentence.
fn quote(line: &[u8]) -> String {
    let line = line.trim_ascii_end();
    let start = String::from_utf8_lossy(&line[..line.len().min(QUOTE_BYTES_MAX)]);
    if line.len() > QUOTE_BYTES_MAX { format!("{start}…") } else { start.into_owned() }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Language, Mutex, write_input};
    use crate::queue::line_queue;

    #[tokio::test]
    async fn a_program_that_stops_reading_its_input_is_reported_as_hanging() {
        let (mut stdin, _unread) = tokio::io::duplex(64 << 10);
        let (sender, input) = line_queue();
        assert!(sender.offer(vec![b'x'; 2 << 20].into(), 1));
        let fault = write_input(
            &mut stdin,
            input,
            &Mutex::default(),
            Duration::from_millis(1),
            Language::English,
        )
        .await;
        assert_eq!(fault.0, "hang");
    }
}
