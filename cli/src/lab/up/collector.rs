//! [`Collector`]: a thread that feeds the [`History`] with what the nodes, the proxies and the controls observe.
//!
//! Each round notes the time, reads all sources, and forwards the events before that time, in order. A node reports a
//! message before sending it, so a round that sees a message arrive also sees it being sent.

use std::{
    collections::BTreeMap,
    io::{self, Read},
    mem,
    net::{Ipv4Addr, TcpListener, TcpStream},
    sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc},
    thread,
    time::Duration,
};

use chaos::Cluster;
use controls::Access;
use host_io::wall_us;
use message_history::{Event, History, Observation};
use projects::stage::LiveTraffic;

use super::plan::Plan;

const ROUND_INTERVAL: Duration = Duration::from_millis(40);
/// How much is read from a node in one round. The longest line is far shorter.
const UNREAD_BYTES_MAX: usize = 4 << 20;
const CONNECTIONS_MAX: usize = 32;

/// The port at which the nodes of a lab report, with the token that they must send first.
pub(super) struct ReportPort {
    listener: TcpListener,
    pub(super) access: Access,
}

impl ReportPort {
    pub(super) fn open() -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        Ok(Self { access: Access::new(listener.local_addr()?.port()), listener })
    }
}

/// The thread ends when the last clone is dropped.
#[derive(Clone)]
pub(super) struct Collector {
    history: Arc<Mutex<History>>,
    observations: mpsc::Sender<Observation>,
}

impl Collector {
    pub(super) fn start(port: ReportPort, plan: &Plan, cluster: &Cluster) -> Self {
        let workers = plan.system.nodes.len()..plan.names.len();
        let workers: BTreeMap<u16, usize> =
            workers.map(|worker| (cluster.network.port(worker, 0), worker)).collect();
        let is_lab = plan.is_served(0);
        // A lab's nodes report their own messages. The proxies are still watched if the lab has workers, because only
        // the proxies see a worker's traffic to the queue when a cut blocks it.
        let proxies =
            (!is_lab || !workers.is_empty()).then(|| LiveTraffic::watch(&cluster.network));
        let history = Arc::new(Mutex::new(History::new(wall_us(), plan.names.len(), workers)));
        let (observations, controls) = mpsc::channel();
        let mut sources = Sources { port, nodes: Vec::new(), proxies, is_lab, controls };
        let shared = Arc::downgrade(&history);
        thread::spawn(move || {
            let mut next_round = Vec::new();
            while let Some(history) = shared.upgrade() {
                let now = wall_us();
                let mut due = mem::take(&mut next_round);
                for observation in sources.read() {
                    if observation.at <= now { &mut due } else { &mut next_round }
                        .push(observation);
                }
                due.sort_by_key(|observation| observation.at);
                for observation in due {
                    lock(&history).observe(observation);
                }
                lock(&history).tick(now);
                thread::sleep(ROUND_INTERVAL);
            }
        });
        Self { history, observations }
    }

    pub(super) fn observe(&self, process: usize, event: Event) {
        let _ = self.observations.send(Observation { at: wall_us(), process, event });
    }

    pub(super) fn history(&self) -> MutexGuard<'_, History> {
        lock(&self.history)
    }
}

fn lock(history: &Mutex<History>) -> MutexGuard<'_, History> {
    history.lock().unwrap_or_else(PoisonError::into_inner)
}

struct Sources {
    port: ReportPort,
    nodes: Vec<NodeConnection>,
    proxies: Option<LiveTraffic>,
    is_lab: bool,
    controls: mpsc::Receiver<Observation>,
}

impl Sources {
    fn read(&mut self) -> Vec<Observation> {
        let mut observations =
            self.proxies.as_mut().map_or_else(Vec::new, |proxies| proxies.take(wall_us()));
        if self.is_lab {
            observations
                .retain(|seen| matches!(&seen.event, Event::Proxied(message) if message.is_held));
        }
        observations.extend(self.controls.try_iter());

        while let Ok((stream, _)) = self.port.listener.accept() {
            if self.nodes.len() >= CONNECTIONS_MAX {
                self.nodes.retain(|node| node.has_greeted);
            }
            if stream.set_nonblocking(true).is_ok() {
                self.nodes.push(NodeConnection { stream, unread: Vec::new(), has_greeted: false });
            }
        }
        let greeting = self.port.access.to_string();
        self.nodes.retain_mut(|node| node.read(&greeting, &mut observations));
        observations
    }
}

struct NodeConnection {
    stream: TcpStream,
    /// The beginning of the next line.
    unread: Vec<u8>,
    has_greeted: bool,
}

impl NodeConnection {
    /// Adds the observations that have arrived. Returns false if the connection has ended, or is not a node's.
    fn read(&mut self, greeting: &str, observations: &mut Vec<Observation>) -> bool {
        let room = UNREAD_BYTES_MAX - self.unread.len();
        let is_open = match (&self.stream).take(room as u64).read_to_end(&mut self.unread) {
            Ok(count) => count > 0,
            Err(error) => error.kind() == io::ErrorKind::WouldBlock,
        };
        let Some(end) = self.unread.iter().rposition(|byte| *byte == b'\n') else { return is_open };
        for line in String::from_utf8_lossy(&self.unread[..end]).lines() {
            if self.has_greeted {
                observations.extend(Observation::parse(line));
            } else if line == greeting {
                self.has_greeted = true;
            } else {
                return false;
            }
        }
        self.unread.drain(..=end);
        is_open
    }
}
