//! Follows `disaster.md` with each system, while a client writes.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use client::{Chat, Cluster, Request, json};
use harness::{TIMEOUT, wait_until};
use tokio::runtime::Builder;

use crate::deploy::{
    hosts::Hosts,
    page::{Step, steps},
};

/// The text of each acknowledged write, with the path that reads it.
type Writes = Arc<Mutex<Vec<(String, String)>>>;

macro_rules! systems {
    ($($system:ident)*) => {$(
        #[test]
        #[ignore = "long: `cargo xtask ci --only pages` runs it"]
        fn $system() {
            recover(stringify!($system));
        }
    )*};
}

systems!(kv queue redis chat shop bank market dynamo);

fn recover(system: &'static str) {
    let mut hosts = Hosts::new(&format!("disaster-{system}"));
    let addresses = hosts.client_addresses(5);
    let mut run = |step: &Step| match step {
        Step::Commands { host, text } => {
            hosts.run(host, &text.replace("\"kv\"", &format!("{system:?}")));
        }
        Step::Death { host } => hosts.kill(host),
    };
    // The first block starts the three nodes.
    steps("hosts.md")[..3].iter().for_each(&mut run);
    let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let writes = Writes::default();
    let host1 = Cluster::new(addresses[..1].to_vec()).with_timeout(Duration::from_secs(5));
    runtime.spawn(write_forever(system, host1, Arc::clone(&writes)));
    let wait_for_writes = || {
        let goal = writes.lock().unwrap().len() + 10;
        wait_until("the client writes", || writes.lock().unwrap().len() >= goal);
        writes.lock().unwrap().clone()
    };
    let before_backup = wait_for_writes();
    let mut page = steps("disaster.md").into_iter();
    run(&page.next().unwrap());
    // The remaining host has acknowledged these writes, so its replica contains them. The second restore goes back
    // further.
    let mut expected = vec![before_backup, wait_for_writes()];
    let host5 = Cluster::new(addresses[4..].to_vec()).with_timeout(TIMEOUT);
    for step in page {
        run(&step);
        if matches!(&step, Step::Commands { text, .. } if text.contains("until archipel doctor")) {
            for (text, path) in expected.pop().unwrap() {
                let found = runtime.block_on(host5.send(&Request::get(&path))).unwrap();
                assert!(
                    found.status == 200 && found.body.to_string().contains(&text),
                    "{text}: {found:?}"
                );
            }
            wait_for_writes();
        }
    }
    assert!(expected.is_empty(), "the page restores twice");
}

#[test]
#[ignore = "long: `cargo xtask ci --only pages` runs it"]
fn the_key_value_store_keeps_its_authentication() {
    let enable = r#"
        post() { until curl --fail "192.0.2.1:3000/v3/auth/$1" -d "$2"; do sleep 1; done; }
        post user/add '{"name":"root","password":"secret"}'
        post role/add '{"name":"root"}'
        post user/grant '{"user":"root","role":"root"}'
        post enable '{}'"#;
    recover_with_login("kv", "system = \"kv\"", ["", enable]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only pages` runs it"]
fn the_replicated_store_keeps_its_users() {
    let options = "system = \"redis\"\nusers = \"/mnt/backup/users\"";
    let add_root = "ARCHIPEL_PASSWORD=secret archipel user add root root --file /mnt/backup/users";
    recover_with_login(
        "redis",
        options,
        [add_root, "until archipel doctor --cluster 192.0.2.1:3000; do sleep 1; done"],
    );
}

/// Follows the page as root. The cluster is protected by `options`, and by commands before and after its first start.
fn recover_with_login(system: &str, options: &str, [before, after]: [&str; 2]) {
    let mut hosts = Hosts::new(&format!("disaster-{system}-login"));
    let host5 = Cluster::new(hosts.client_addresses(5)[4..].to_vec()).with_timeout(TIMEOUT);
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    hosts.run("host1", before);
    for step in &steps("hosts.md")[..3] {
        let Step::Commands { host, text } = step else { unreachable!("the nodes are started") };
        hosts.run(host, &text.replace("system = \"kv\"", options));
    }
    hosts.run("host1", after);
    for step in steps("disaster.md") {
        let (host, text) = match step {
            // The key/value store cannot check passwords without a majority, so the page says to read the data folder.
            Step::Commands { host, text } if system == "kv" && text.contains("--stale") => {
                let backup = "env -u ARCHIPEL_USER archipel backup --dir /var/lib/archipel/old /mnt/backup/rest.backup";
                (host, format!("{}\n{backup}", &text[text.find("sudo systemctl stop").unwrap()..]))
            }
            Step::Commands { host, text } => (host, text),
            Step::Death { host } => {
                hosts.kill(&host);
                continue;
            }
        };
        hosts.run(&host, &format!("export ARCHIPEL_USER=root ARCHIPEL_PASSWORD=secret\n{text}"));
        if text.contains("until archipel doctor") {
            let path = if system == "kv" { "/kv/any" } else { "/key/any" };
            assert_eq!(runtime.block_on(host5.send(&Request::get(path))).unwrap().status, 401);
        }
    }
}

async fn write_forever(system: &str, cluster: Cluster, writes: Writes) {
    let mut chat = None;
    let mut pace = tokio::time::interval(Duration::from_millis(20));
    pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    for number in 0..u32::MAX {
        pace.tick().await;
        let text = format!("item{number:06}x");
        let path = match system {
            "chat" => say(&cluster, &mut chat, &text).await,
            _ => write(system, &cluster, &text).await,
        };
        writes.lock().unwrap().extend(path.map(|path| (text, path)));
    }
}

/// Posts a message, and returns the path that reads it.
async fn say(cluster: &Cluster, chat: &mut Option<Chat>, text: &str) -> Option<String> {
    if chat.is_none() {
        *chat = Chat::join(cluster, "ada", "general").await.ok();
    }
    let number = chat.as_mut()?.say(text).await.ok()?;
    Some(format!("/rooms/general/messages?after={}&limit=1", number - 1))
}

/// Stores a text, and returns the path that reads it.
async fn write(system: &str, cluster: &Cluster, text: &str) -> Option<String> {
    let (method, path, body) = match system {
        "kv" => ("POST", "/kv".to_owned(), json!({ "key": text, "value": text })),
        "queue" => ("POST", "/task".to_owned(), json!({ "type": text, "payload": 1 })),
        "redis" | "dynamo" => ("PUT", format!("/key/{text}"), json!({ "value": text })),
        "bank" => ("DELETE", format!("/payments/{text}"), json!({})),
        _ => ("POST", "/animals".to_owned(), json!({ "species": "cat", "name": text, "price": 1 })),
    };
    let reply =
        cluster.send(&Request { method, path: &path, body: &body.to_string() }).await.ok()?;
    let body = reply.error_for_status().ok()?.body;
    Some(match system {
        "kv" => format!("/kv/{text}"),
        "queue" => format!("/task/{}", body["taskId"].as_str()?),
        "redis" | "dynamo" => path,
        "bank" => format!("/payments?limit=1&after={}", text.trim_end_matches('x')),
        _ => format!("/animals?limit=1&after={}", body["id"].as_u64()? - 1),
    })
}
