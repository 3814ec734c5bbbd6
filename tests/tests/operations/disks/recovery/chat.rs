//! The chat, in which one command deletes all messages of a room.

use serde_json::{Value, json};
use tokio::runtime::{Builder, Runtime};

use super::{DiskFull, Trial, Workload, check, filler};
use crate::chat::{full_disk::connect_owner, websocket_client::WebSocketClient};

/// The number of rooms. Together they may retain more messages than fit on the disk.
const ROOMS: u64 = 6;

/// The number of messages that a connection may post in one burst.
const BURST: u64 = 15;

/// A message of this size fills a page of the tables.
const TEXT_BYTES: u64 = 3900;

struct Chat {
    runtime: Runtime,
    port: u16,
}

/// Sends a request, and waits for a message of this type.
async fn request(client: &mut WebSocketClient, request: Value, kind: &str) -> Result<(), DiskFull> {
    client.send(request).await;
    loop {
        let message = client.next().await.unwrap();
        if message["type"] == "error" {
            assert_eq!(message["data"]["code"], "disk_full", "{message}");
            return Err(DiskFull);
        } else if message["type"] == kind {
            return Ok(());
        }
    }
}

impl Chat {
    /// A new user posts messages of this size in a random room.
    fn post(&self, trial: &mut Trial, bytes: u64) -> Result<(), DiskFull> {
        let user = format!("user{}", trial.next_id());
        let room = format!("room{}", trial.rng.below(ROOMS));
        self.runtime.block_on(async {
            let mut client = WebSocketClient::connect_as(self.port, &user).await;
            request(&mut client, json!({ "type": "join", "room": room }), "joined").await?;
            let message =
                json!({ "type": "message", "room": room, "content": filler(bytes), "ref": 1 });
            for _ in 0..BURST {
                request(&mut client, message.clone(), "ack").await?;
            }
            Ok(())
        })
    }
}

impl Workload for Chat {
    const SYSTEM: &str = "chat";
    const STEPS_PER_KILL: u64 = 600;

    fn new(trial: &mut Trial) -> Self {
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        let port = trial.node.cluster.client_ports()[0];
        runtime.block_on(async {
            let mut owner = connect_owner(port, "register").await;
            for room in 0..ROOMS {
                owner.join(&format!("room{room}")).await;
            }
        });
        Self { runtime, port }
    }

    fn step(&mut self, trial: &mut Trial) -> Result<(), DiskFull> {
        let bytes = 4097 - trial.size(4096);
        self.post(trial, bytes)
    }

    fn delete_all(&mut self, trial: &mut Trial) {
        for room in (0..ROOMS).map(|room| format!("room{room}")) {
            let how = if trial.rng.ratio(1, 2) { "clear" } else { "give_up" };
            self.runtime.block_on(async {
                let mut owner = connect_owner(self.port, "login").await;
                owner.join(&room).await;
                owner.send_until(json!({ "type": how, "room": room }), "done").await;
            });
            trial.kill_sometimes(ROOMS);
        }
    }

    fn write(&mut self, trial: &mut Trial) -> Result<u64, DiskFull> {
        self.post(trial, TEXT_BYTES).map(|()| BURST * TEXT_BYTES)
    }
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn deleting_recovers_from_a_full_disk() {
    check::<Chat>();
}
