//! A program that uses the whole API of the Rust client, as written against b6905e9. It must continue to compile: add
//! new API, but change no existing line.

use std::{
    io,
    path::Path,
    sync::Arc,
    time::{Duration, SystemTime},
};

use client::{
    Cluster, Connection, Entry, Error, Login, NewTask, NoAnswer, Queue, Reply, Request, Response,
    Stream, Task, Value, Wants, Worker, address, encode, json, said,
};
use harness::{Folder, TIMEOUT, Up, free_ports};

use crate::promises::requests::run;

const WAIT: Duration = TIMEOUT;

#[test]
fn a_program_written_against_b6905e9_works() {
    let folder = Folder::new("library");
    let port = free_ports(1);
    let words = ["--system", "queue", "--nodes", "1", "--port", &port.to_string()];
    let up = Up::start_on_fixed_ports(&folder.join("data"), port, 1, &words);
    run(async {
        let cluster = Cluster::at(&up.addresses()[0]).expect("it is an address");
        talk(&cluster).await.expect("the node answers");
        produce_and_take(&Queue::of(cluster.clone())).await.expect("the queue answers");
        work(&Queue::at(&up.addresses()[0]).expect("it is an address")).await.expect("all is done");
        enter(&up.addresses()[0]).await.expect("the node is there");
    });
}

async fn talk(cluster: &Cluster) -> Result<(), Error> {
    let known: &[String] = cluster.addresses();
    let same = Cluster::new(known.to_vec()).with_patience(WAIT).with_entry(Entry::default());
    let patience: Duration = same.patience();
    let entry: &Entry = same.entry();
    assert!(patience == WAIT && !entry.is_secure());
    let reply: Reply = same.ask(&Request { method: "GET", path: "/status", body: "" }).await?;
    let status: u16 = reply.status;
    let revision: Option<u64> = reply.revision;
    assert_eq!((status, revision), (200, None));
    let body: Value = reply.done()?.body;
    assert_eq!(body["system"], "queue");

    let wrong = Request::post("/task", "no JSON");
    let refused = same.ask_one(&known[0], &wrong, WAIT).await;
    let refused: Reply = refused.expect("the node answers");
    let sentence: &str = refused.error();
    assert!(sentence.ends_with('.'), "{sentence}");
    let Err(Error::Refused { status, code, message }) = refused.done() else {
        panic!("that was no JSON");
    };
    let (_, _, _): (u16, String, String) = (status, code, message);
    match same.ask_one("127.0.0.1:1", &Request::get("/"), WAIT).await {
        Err(NoAnswer::NotSent(why) | NoAnswer::Lost(why)) => assert!(!why.is_empty()),
        Ok(_) => panic!("nobody listens there"),
    }
    Ok(())
}

async fn produce_and_take(queue: &Queue) -> Result<(), Error> {
    let wants = Wants {
        queues: vec!["jobs".to_owned()],
        kinds: vec!["email".to_owned()],
        lease: Some(WAIT),
        wait: Duration::from_secs(1),
    };
    let task = NewTask::new("email", json!({ "to": "ada" }))
        .queue("jobs")
        .priority("high")
        .delay(Duration::ZERO)
        .lease(WAIT)
        .time_to_live(Duration::from_secs(3600))
        .attempts(Some(1))
        .backoff(Duration::from_millis(1), WAIT)
        .key("a b");
    let id: String = queue.put(&task).await?;
    let task: Task = queue.take(&wants).await?.expect("it was put");
    let kind: Option<String> = task.kind.clone();
    let payload: Value = task.payload.clone();
    let from: String = task.queue.clone();
    assert_eq!(
        (kind.as_deref(), &payload["to"], from.as_str()),
        (Some("email"), &json!("ada"), "jobs")
    );
    let retries: u64 = task.retries;
    let lease: Duration = task.lease;
    assert_eq!((&task.id, retries, lease), (&id, 0, WAIT));
    let () = queue.extend(&task).await?;
    let held: Option<i32> = queue.hold(&task, async { 7 }).await;
    assert_eq!(held, Some(7));
    let _: Value = queue.release(&task).await?;
    let again: Vec<Task> = queue.take_up_to(2, &wants).await?;
    let _: Value = queue.fail(&again[0], "it is bad").await?;
    let late: Error = queue.complete(&task, &Value::Null).await.expect_err("it was given back");
    assert!(late.is("not_held"), "{late}");
    let known: Value = queue.look_at(&id).await?;
    assert_eq!(known["status"], "failed");
    queue.put(&NewTask::new("late", 1).execute_at(SystemTime::now() + 1000 * WAIT)).await?;
    let left: u64 = queue.left("default").await?;
    assert_eq!(left, 1);
    Ok(())
}

async fn work(queue: &Queue) -> Result<(), Error> {
    let id = queue.put(&NewTask::new("sum", json!([1, 2])).queue("work")).await?;
    let worker: Worker =
        queue.worker().from_queue("work").of_type("sum").lease(WAIT).concurrency(2);
    let done = async {
        while queue.left("work").await != Ok(0) {
            // Sleep: this is the polling interval.
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    worker.run(done, async |task: Task| Ok::<Value, String>(task.payload[1].clone())).await?;
    assert_eq!(queue.look_at(&id).await?["result"], 2);
    Ok(())
}

async fn enter(node: &str) -> io::Result<()> {
    let entry = Entry::default().with_login("ann", "secret").expect("there is no colon");
    let login: &Login = entry.login().expect("it was said");
    assert_eq!((login.user.as_str(), login.password.as_str()), ("ann", "secret"));
    let stream: Stream = entry.connect(node, None).await?;
    drop(stream);

    let mut connection = Connection::open(node, &entry, WAIT).await?;
    let mut bytes = Vec::new();
    let mut response = Response::default();
    Request::get("/health").write("", &mut bytes);
    connection.exchange(&bytes, &mut response).await?;
    let status: u16 = response.status;
    let revision: Option<u64> = response.revision;
    let body: &Vec<u8> = &response.body;
    assert!(status == 200 && revision.is_none() && !body.is_empty());

    let _: fn(Entry, Arc<_>) -> Entry = Entry::with_config;
    let none = Entry::default().inside_tls(Path::new("none.crt"), None);
    assert!(matches!(none, Err(Error::Invalid(_))));
    let headers: &str = entry.headers();
    assert!(headers.starts_with("authorization: "));
    let read: Result<String, Error> = address("node1");
    assert_eq!((read.as_deref(), encode("a b").as_str()), (Ok("node1:3001"), "a%20b"));
    let words: String = said(&io::Error::other("no"));
    assert_eq!(words, "no");
    Ok(())
}
