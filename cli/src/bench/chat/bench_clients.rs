//! [`BenchClients`]: the connections of the benchmark, each in a task of this thread.

use std::{
    cell::{Cell, RefCell},
    future::Future,
    io,
    net::SocketAddr,
    pin::pin,
    rc::Rc,
    time::Duration,
};

use command::progress::Progress;
use kernel::Rng;
use tokio::{
    sync::{Notify, Semaphore, watch},
    task::{JoinHandle, spawn_local},
    time::{Instant, sleep, sleep_until, timeout},
};

use super::{
    connection::{ChatConnection, ChatProtocol},
    room::{Measurements, Room},
};

/// How many clients connect at the same time: some servers accept only a few waiting connections.
const CONNECTING_MAX: usize = 16;
/// The number of connections between two progress updates.
const PROGRESS_STEP: usize = 100;
/// The longest wait until all have received a message, before the next one is sent anyway.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(5);
/// A refused client tries again within this time.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(1);
/// The longest wait until all clients have reconnected.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(120);

/// The clients of the benchmark.
pub(super) struct BenchClients {
    shared: Rc<Shared>,
    /// The number of times that all idle clients have been disconnected.
    disconnects: watch::Sender<u32>,
    names_used: u32,
}

struct Shared {
    protocol: ChatProtocol,
    addresses: Vec<SocketAddr>,
    room: Rc<Room>,
    /// The prefix of all nicknames of this run.
    run: String,
    rng: RefCell<Rng>,
    /// How many clients have reconnected to another node.
    reconnected: Cell<u32>,
    reconnect_notify: Notify,
}

impl Shared {
    /// A random number from 0 to 1.
    fn random_fraction(&self) -> f64 {
        self.rng.borrow_mut().below(1000) as f64 / 1000.0
    }
}

impl BenchClients {
    pub(super) fn new(protocol: ChatProtocol, addresses: Vec<SocketAddr>, room: Rc<Room>) -> Self {
        let mut rng = Rng::new(host_io::random_u64());
        // Some servers allow only nine characters in a nickname.
        let letters = (0..3).filter_map(|_| rng.pick(b"abcdefghijklmnopqrstuvwxyz").copied());
        let run = letters.map(char::from).collect();
        let shared = Shared {
            protocol,
            addresses,
            room,
            run,
            rng: RefCell::new(rng),
            reconnected: Cell::new(0),
            reconnect_notify: Notify::new(),
        };
        Self { shared: Rc::new(shared), disconnects: watch::Sender::new(0), names_used: 0 }
    }

    fn name(&mut self) -> String {
        self.names_used += 1;
        format!("{}{}", self.shared.run, self.names_used)
    }

    /// Connects `count` clients to the first node. They join the room, or stay idle.
    pub(super) async fn connect(
        &mut self,
        count: u32,
        is_in_room: bool,
        progress: &Progress,
    ) -> io::Result<()> {
        let semaphore = Rc::new(Semaphore::new(CONNECTING_MAX));
        let connecting: Vec<JoinHandle<io::Result<()>>> = (0..count)
            .map(|_| {
                let shared = Rc::clone(&self.shared);
                let semaphore = Rc::clone(&semaphore);
                let name = self.name();
                let disconnects = self.disconnects.subscribe();
                spawn_local(async move {
                    let permit = semaphore.acquire().await.expect("the semaphore is never closed");
                    let mut connection =
                        ChatConnection::connect(shared.protocol, shared.addresses[0], &name)
                            .await?;
                    if is_in_room {
                        connection.join(&shared.room.name).await?;
                    }
                    drop(permit);
                    if is_in_room {
                        spawn_local(listen(connection, Rc::clone(&shared.room)));
                    } else {
                        spawn_local(stay_connected(connection, name, shared, disconnects));
                    }
                    Ok(())
                })
            })
            .collect();
        let all = connecting.len();
        for (index, connection) in connecting.into_iter().enumerate() {
            connection.await.expect("the task does not panic")?;
            if index % PROGRESS_STEP == 0 {
                progress.show_count(
                    index,
                    all,
                    if is_in_room { "clients are in the room" } else { "clients are connected" },
                );
            }
        }
        Ok(())
    }

    /// Connects the clients that will send messages, to the last node.
    pub(super) async fn connect_speakers(&mut self, count: u32) -> io::Result<Vec<ChatConnection>> {
        let address = *self.shared.addresses.last().expect("there is an address");
        let mut speakers = Vec::new();
        for _ in 0..count {
            let mut speaker =
                ChatConnection::connect(self.shared.protocol, address, &self.name()).await?;
            // With Redis a publisher need not subscribe.
            if self.shared.protocol == ChatProtocol::Irc {
                speaker.join(&self.shared.room.name).await?;
            }
            speakers.push(speaker);
        }
        Ok(speakers)
    }

    /// Makes the speakers send messages for `duration`. Each speaker sends once per `interval` or, without an interval,
    /// as soon as all receivers have received its previous message.
    pub(super) async fn send_messages(
        &self,
        speakers: &mut Vec<ChatConnection>,
        interval: Option<Duration>,
        duration: Duration,
    ) -> Measurements {
        self.shared.room.take_measurements();
        let end = Instant::now() + duration;
        let senders: Vec<_> = speakers
            .drain(..)
            .map(|speaker| spawn_local(send_until(speaker, Rc::clone(&self.shared), interval, end)))
            .collect();
        sleep_until(end).await;
        let measured = self.shared.room.take_measurements();
        for speaker in senders {
            // A speaker that lost its connection sends no more.
            speakers.extend(speaker.await.expect("the task does not panic").ok());
        }
        measured
    }

    /// Disconnects all idle clients, which then connect to the next node.
    pub(super) fn disconnect_all(&self) {
        self.shared.reconnected.set(0);
        self.disconnects.send_modify(|disconnects| *disconnects += 1);
    }

    /// Returns the time at which all clients have reconnected; `None` after the timeout.
    pub(super) async fn wait_until_all_reconnected(&self, count: u32) -> Option<Instant> {
        let reconnected = async {
            while self.shared.reconnected.get() < count {
                self.shared.reconnect_notify.notified().await;
            }
            Instant::now()
        };
        timeout(RECONNECT_TIMEOUT, reconnected).await.ok()
    }
}

/// Receives the messages of the room.
async fn listen(mut connection: ChatConnection, room: Rc<Room>) {
    while let Ok(line) = connection.next().await {
        room.record_received(&line);
    }
    room.disconnected.set(room.disconnected.get() + 1);
}

/// Stays connected without joining a room; after each disconnect it goes to the next node.
async fn stay_connected(
    mut connection: ChatConnection,
    name: String,
    shared: Rc<Shared>,
    mut disconnects: watch::Receiver<u32>,
) {
    for attempt in 1.. {
        loop {
            tokio::select! {
                received = connection.next() => if received.is_err() { break },
                change = disconnects.changed() => match change {
                    Ok(()) => break,
                    Err(_) => return,
                }
            }
        }
        drop(connection);
        let address = shared.addresses[attempt % shared.addresses.len()];
        // The server may still hold the old nickname for the lost connection.
        let name = format!("{name}{}", ["x", "y", "z"][attempt % 3]);
        connection = loop {
            match ChatConnection::connect(shared.protocol, address, &name).await {
                Ok(connection) => break connection,
                Err(_) => {
                    sleep(RETRY_PAUSE_MAX.mul_f64(shared.random_fraction())).await;
                }
            }
        };
        shared.reconnected.set(shared.reconnected.get() + 1);
        shared.reconnect_notify.notify_one();
    }
}

async fn send_until(
    mut speaker: ChatConnection,
    shared: Rc<Shared>,
    interval: Option<Duration>,
    end: Instant,
) -> io::Result<ChatConnection> {
    let room = &shared.room;
    let delivered = Rc::new(Notify::new());
    // The random offset keeps the speakers from sending all at the same moment.
    let mut next = Instant::now() + interval.unwrap_or_default().mul_f64(shared.random_fraction());
    if interval.is_some() {
        speaker.receive_until(sleep_until(next.min(end))).await?;
    }
    while Instant::now() < end {
        speaker.send(&room.name, &room.record_sent(&delivered)).await?;
        match interval {
            None => speaker.receive_until(timeout(DELIVERY_TIMEOUT, delivered.notified())).await?,
            Some(interval) => {
                next += interval;
                speaker.receive_until(sleep_until(next.min(end))).await?;
            }
        }
    }
    Ok(speaker)
}

impl ChatConnection {
    /// Receives and drops lines until the event happens.
    async fn receive_until<T>(&mut self, event: impl Future<Output = T>) -> io::Result<()> {
        let mut event = pin!(event);
        loop {
            tokio::select! {
                _ = &mut event => return Ok(()),
                line = self.next() => drop(line?),
            }
        }
    }
}
