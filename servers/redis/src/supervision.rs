//! [`Supervision`]: `CLIENT PAUSE` and `MONITOR`, which concern the requests of all clients of this node. While either
//! is in use, clients are served on tokio's threads instead of the event loops.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use bytes::Bytes;
use framework::server::wait_for_stop;
use store::commands::CommandSpec;
use tokio::{
    sync::watch,
    time::{Instant, sleep_until},
};

use super::{
    Server,
    client::NextStep,
    clients::{ClientControl, Mail},
    disconnect::read_ahead,
    session::Session,
    transport::Transport,
};

/// Commands that `MONITOR` leaves out, because their arguments may be secret.
const UNMONITORED: [&str; 3] = ["auth", "hello", "monitor"];

/// A pause of the node's clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Pause {
    pub(super) until: Instant,
    /// False if reads are paused as well.
    pub(super) only_writes: bool,
}

/// The pause and the monitors of a node.
#[derive(Debug, Default)]
pub(super) struct Supervision {
    is_active: AtomicBool,
    monitors: Mutex<BTreeMap<u64, Arc<ClientControl>>>,
    pause: watch::Sender<Option<Pause>>,
}

impl Supervision {
    /// True if clients are paused or monitored.
    pub(super) fn is_active(&self) -> bool {
        self.is_active.load(Ordering::Relaxed)
    }

    fn monitors(&self) -> MutexGuard<'_, BTreeMap<u64, Arc<ClientControl>>> {
        self.monitors.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn update(&self) {
        let is_active = !self.monitors().is_empty() || self.pause.borrow().is_some();
        self.is_active.store(is_active, Ordering::Relaxed);
    }

    /// Begins or ends a pause. A new pause neither shortens a longer pause nor weakens a pause of all commands.
    pub(super) fn pause(&self, pause: Option<Pause>) {
        self.pause.send_modify(|current| {
            *current = match (*current, pause) {
                (Some(old), Some(new)) if old.until > Instant::now() => Some(Pause {
                    until: old.until.max(new.until),
                    only_writes: old.only_writes && new.only_writes,
                }),
                (_, new) => new,
            };
        });
        self.update();
    }

    /// Until when a command has to wait.
    fn paused_until(&self, writes: bool) -> Option<Instant> {
        let pause = (*self.pause.borrow())?;
        if pause.until <= Instant::now() {
            self.pause.send_if_modified(|current| {
                let has_ended = *current == Some(pause);
                if has_ended {
                    *current = None;
                }
                has_ended
            });
            self.update();
            return None;
        }
        (writes || !pause.only_writes).then_some(pause.until)
    }

    pub(super) fn has_monitors(&self) -> bool {
        self.is_active() && !self.monitors().is_empty()
    }

    pub(super) fn add_monitor(&self, number: u64, control: Arc<ClientControl>) {
        self.monitors().insert(number, control);
        self.update();
    }

    pub(super) fn remove_monitor(&self, number: u64) {
        if self.monitors().remove(&number).is_some() {
            self.update();
        }
    }
}

/// True if a pause holds this command back.
pub(super) fn is_paused(server: &Server, writes: bool) -> bool {
    server.supervision.paused_until(writes).is_some()
}

/// Waits until the pause ends for this command, as long as the client is connected.
pub(super) async fn wait_while_paused(
    session: &Session,
    writes: bool,
    transport: &mut Transport,
) -> NextStep {
    let mut changes = session.server.supervision.pause.subscribe();
    while let Some(until) = session.server.supervision.paused_until(writes) {
        tokio::select! {
            _ = changes.changed() => {}
            () = sleep_until(until) => {}
            () = read_ahead(&mut transport.decoder, &transport.socket) => return NextStep::Close,
            () = wait_for_stop(&mut transport.stop) => return NextStep::Close,
            () = session.control.wake.notified() => {}
        }
        if session.control.is_killed() {
            return NextStep::Close;
        }
    }
    NextStep::Continue
}

/// Shows a command to the monitors.
pub(super) fn show_to_monitors(session: &Session, spec: Option<&CommandSpec>, args: &[Bytes]) {
    let is_shown =
        |spec: &&CommandSpec| !spec.has(CommandSpec::ADMIN) && !UNMONITORED.contains(&spec.name);
    if spec.filter(is_shown).is_none() || !session.server.supervision.has_monitors() {
        return;
    }
    let address = session.server.clients().get(&session.number).map(|entry| entry.address.clone());
    session.server.supervision.show(session.database, &address.unwrap_or_default(), args);
}

/// Shows a command that a script has executed.
pub(super) fn show_script_command(server: &Server, database: u8, args: &[Bytes]) {
    if server.supervision.has_monitors() {
        server.supervision.show(database, "lua", args);
    }
}

impl Supervision {
    /// Sends the monitors a line: the database and the origin of a command, and its arguments.
    fn show(&self, database: u8, origin: &str, args: &[Bytes]) {
        let ms = host_io::wall_ms();
        let mut line = format!("{}.{:06} [{database} {origin}]", ms / 1000, ms % 1000 * 1000);
        for arg in args {
            line.push(' ');
            write_quoted(&mut line, arg);
        }
        let line: Arc<str> = line.into();
        for control in self.monitors().values() {
            control.send(Mail::Monitored(Arc::clone(&line)));
        }
    }
}

/// Writes bytes in quotes, with the escapes of Redis.
pub(super) fn write_quoted(line: &mut String, bytes: &[u8]) {
    line.push('"');
    for byte in bytes {
        match byte {
            b'\\' | b'"' => {
                line.push('\\');
                line.push(char::from(*byte));
            }
            b'\n' => line.push_str("\\n"),
            b'\r' => line.push_str("\\r"),
            b'\t' => line.push_str("\\t"),
            7 => line.push_str("\\a"),
            8 => line.push_str("\\b"),
            b' '..=b'~' => line.push(char::from(*byte)),
            _ => {
                let _ = write!(line, "\\x{byte:02x}");
            }
        }
    }
    line.push('"');
}
