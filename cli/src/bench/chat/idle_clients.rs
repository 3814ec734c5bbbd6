//! [`IdleClients`]: clients in no room. They run in a thread of their own, so that their reconnects do not delay the
//! clients that measure.

use std::{io, net::SocketAddr, rc::Rc, thread, time::Duration};

use command::progress::Progress;
use tokio::{
    runtime::Builder,
    sync::oneshot::{self, Receiver, Sender},
    task::LocalSet,
    time::Instant,
};

use super::{bench_clients::BenchClients, connection::ChatProtocol, room::Room};

/// Clients that are connected but in no room.
pub(super) struct IdleClients {
    start_reconnect: Sender<()>,
    reconnected: Receiver<Option<Duration>>,
}

impl IdleClients {
    /// Connects `count` clients to the first node.
    pub(super) async fn connect(
        protocol: ChatProtocol,
        addresses: Vec<SocketAddr>,
        count: u32,
        is_quiet: bool,
    ) -> io::Result<Self> {
        let (start_reconnect, reconnect_started) = oneshot::channel();
        let (send_reconnected, reconnected) = oneshot::channel();
        let (send_connected, connected) = oneshot::channel();
        let runtime = Builder::new_current_thread().enable_all().build()?;
        thread::spawn(move || {
            LocalSet::new().block_on(&runtime, async {
                let mut bench_clients =
                    BenchClients::new(protocol, addresses, Rc::new(Room::new("none", 0)));
                let connected = bench_clients.connect(count, false, &Progress::new(is_quiet)).await;
                if send_connected.send(connected).is_ok() && reconnect_started.await.is_ok() {
                    let _ = send_reconnected.send(bench_clients.reconnect(count).await);
                }
            });
        });
        connected.await.expect("the thread does not panic")?;
        Ok(Self { start_reconnect, reconnected })
    }

    /// Disconnects all clients, which then connect to the next node. Returns how long it took until the last one was
    /// connected; `None` after the timeout.
    pub(super) async fn reconnect(self) -> Option<Duration> {
        self.start_reconnect.send(()).ok()?;
        self.reconnected.await.expect("the thread does not panic")
    }
}

impl BenchClients {
    async fn reconnect(&self, count: u32) -> Option<Duration> {
        let started = Instant::now();
        self.disconnect_all();
        let reconnected = self.wait_until_all_reconnected(count).await;
        reconnected.map(|reconnected| reconnected - started)
    }
}
