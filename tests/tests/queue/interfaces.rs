//! The same tasks over HTTP and the beanstalkd protocol, on any node.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::{Shutdown, TcpStream},
    time::{Duration, Instant},
};

use harness::{
    Cluster, TIMEOUT,
    http::{open, read_response, text_of},
    wait_until,
};
use serde_json::json;

use super::{SYSTEM, dequeue, email, end, get, put, take, waiting_consumers};

/// Starts a cluster of three nodes with a steady leader, and returns each node's beanstalkd port.
fn start_with_beanstalkd(test: &str) -> (Cluster, Vec<u16>) {
    let mut cluster = Cluster::new(test, 3);
    let ports = cluster.add_ports("--beanstalkd-address");
    cluster.start_all_steady(&SYSTEM);
    (cluster, ports)
}

/// Like [`start_with_beanstalkd`], with the default timeouts.
fn start_for_failovers(test: &str) -> (Cluster, Vec<u16>) {
    let mut cluster = Cluster::new(test, 3);
    let ports = cluster.add_ports("--beanstalkd-address");
    cluster.add_options(&SYSTEM);
    cluster.start_all();
    (cluster, ports)
}

/// A beanstalkd client.
struct Beanstalk(BufReader<TcpStream>);

impl Beanstalk {
    fn connect(port: u16) -> Self {
        let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        Self(BufReader::new(stream))
    }

    fn send(&mut self, text: &str) {
        self.0.get_mut().write_all(format!("{text}\r\n").as_bytes()).unwrap();
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        self.0.read_line(&mut line).unwrap();
        line.trim_end().to_owned()
    }

    fn request(&mut self, text: &str) -> String {
        self.send(text);
        self.line()
    }

    /// Closes the sending side, as `nc -N` does, and returns all further replies.
    fn half_close(mut self) -> String {
        self.0.get_ref().shutdown(Shutdown::Write).unwrap();
        let mut replies = String::new();
        self.0.read_to_string(&mut replies).unwrap();
        replies
    }

    /// Reads the body that follows this reply line.
    fn body(&mut self, line: &str) -> String {
        let length: usize = line.rsplit(' ').next().unwrap().parse().unwrap();
        let mut body = vec![0; length + 2];
        self.0.read_exact(&mut body).unwrap();
        String::from_utf8(body[..length].to_vec()).unwrap()
    }
}

#[test]
fn both_interfaces_show_the_same_tasks() {
    let (cluster, ports) = start_with_beanstalkd("queue-both");
    let mut http = cluster.client(0);
    let mut jobs = Beanstalk::connect(ports[1]);
    let id = put(&mut http, &email(json!({ "to": "ada" })));
    let line = jobs.request("reserve");
    assert_eq!(line, format!("RESERVED {id} 12"));
    assert_eq!(jobs.body(&line), r#"{"to":"ada"}"#);
    assert_eq!(get(&mut http, &id)["status"], "processing");
    assert_eq!(jobs.request(&format!("bury {id} 7")), "BURIED");
    assert_eq!(http.get("/dead").unwrap().json()["tasks"][0]["priority"], 7);
    assert_eq!(http.post(&format!("/dead/{id}/retry"), &json!({})).unwrap().status, 200);
    let task = take(&mut http, "");
    assert_eq!(task["id"], id.as_str());
    assert_eq!(
        jobs.request(&format!("delete {id}")),
        "NOT_FOUND",
        "another client has reserved it"
    );
    assert_eq!(end(&mut http, "complete", &task, json!({})), 200);
    assert_eq!(jobs.request(&format!("peek {id}")), "NOT_FOUND", "what is done is no job");

    assert_eq!(jobs.request("put 5 0 60 5\r\nhello"), "INSERTED 2");
    let task = take(&mut http, "");
    assert_eq!((&task["payload"], &task["type"]), (&json!("hello"), &json!(null)));
    assert_eq!(task["maxRetries"], json!(null), "without end, as in beanstalkd");
}

#[test]
fn requests_sent_together_are_replied_to_in_order() {
    let (_cluster, ports) = start_with_beanstalkd("queue-pipeline");
    let mut jobs = Beanstalk::connect(ports[2]);
    const COUNT: usize = 2000;
    let puts: String = (0..COUNT).map(|number| format!("put {number} 0 60 1\r\nx\r\n")).collect();
    let mut sender = jobs.0.get_ref().try_clone().unwrap();
    let sending = std::thread::spawn(move || {
        sender.write_all(b"use p\r\nwatch p\r\nignore default\r\n").unwrap();
        sender.write_all(puts.as_bytes()).unwrap();
        sender.write_all(b"reserve\r\nstats-tube p\r\n").unwrap();
    });
    assert_eq!([jobs.line(), jobs.line(), jobs.line()], ["USING p", "WATCHING 2", "WATCHING 1"]);
    let ids: Vec<u64> = (0..COUNT)
        .map(|_| jobs.line().strip_prefix("INSERTED ").unwrap().parse().unwrap())
        .collect();
    assert!(ids.is_sorted());
    let line = jobs.line();
    assert_eq!(line, format!("RESERVED {} 1", ids[0]));
    jobs.body(&line);
    let line = jobs.line();
    let page = jobs.body(&line);
    assert!(page.contains(&format!("\ncurrent-jobs-ready: {}\n", COUNT - 1)), "{page}");
    sending.join().unwrap();
    // The job is released and then deleted, although both commands are sent at once.
    let first = ids[0];
    jobs.send(&format!("release {first} 0 0\r\ntouch {first}\r\ndelete {first}\r\npeek {first}"));
    let replies: Vec<String> = (0..4).map(|_| jobs.line()).collect();
    assert_eq!(replies, ["RELEASED", "NOT_FOUND", "DELETED", "NOT_FOUND"]);
}

#[test]
fn a_lost_connection_releases_its_tasks() {
    let (cluster, ports) = start_with_beanstalkd("queue-lost");
    let mut holder = Beanstalk::connect(ports[0]);
    holder.request("put 1 0 1000 1\r\nx");
    let line = holder.request("reserve");
    holder.body(&line);
    let mut http = cluster.client(2);
    assert!(dequeue(&mut http, "").is_none());
    drop(holder);
    let task = take(&mut http, "?wait=20");
    assert_eq!(end(&mut http, "complete", &task, json!({})), 200);
}

#[test]
fn a_reserve_on_a_half_closed_connection_gets_a_job_or_times_out() {
    let mut cluster = Cluster::new("queue-half-closed", 1);
    let ports = cluster.add_ports("--beanstalkd-address");
    cluster.start_all_steady(&SYSTEM);
    let replies_to = |requests: &str| {
        let mut client = Beanstalk::connect(ports[0]);
        client.send(requests);
        client.half_close()
    };
    assert_eq!(replies_to("reserve\r\nreserve-with-timeout 3600"), "TIMED_OUT\r\n".repeat(2));
    assert_eq!(
        replies_to("put 0 0 3600 1\r\nx\r\nreserve\r\nreserve\r\nuse next"),
        "INSERTED 1\r\nRESERVED 1 1\r\nx\r\nTIMED_OUT\r\nUSING next\r\n"
    );
    let mut worker = Beanstalk::connect(ports[0]);
    assert_eq!(worker.request("reserve"), "RESERVED 1 1", "the closed connection released the job");
    assert_eq!(worker.line(), "x");
    assert_eq!(worker.request("delete 1"), "DELETED");

    enter_event_loop(&mut worker);
    worker.send("reserve");
    wait_until("the worker waits", || waiting_consumers(&cluster, 0) == 1);
    assert_eq!(worker.half_close(), "TIMED_OUT\r\n");

    // The node buffers only 64 KiB from a waiting client, so the EOF comes after bytes that it has not read.
    let long_put = format!("put 0 0 3600 90000\r\n{}", "y".repeat(90_000));
    let replies = replies_to(&format!("reserve\r\n{long_put}"));
    assert!(replies.starts_with("TIMED_OUT\r\nINSERTED "), "{replies}");
}

#[test]
fn a_half_closed_http_client_gets_its_response_unless_it_waits_for_a_task() {
    let cluster = Cluster::start_steady("queue-half-closed-http", 1, &SYSTEM);
    let node = &cluster.nodes[0];
    let send_and_half_close = |request: String| {
        // The pause makes the node see the request and the EOF at the same time.
        node.pause();
        let socket = open(node.address(), request.as_bytes(), TIMEOUT).unwrap();
        socket.shutdown(Shutdown::Write).unwrap();
        node.resume();
        read_response(socket)
    };
    let response = send_and_half_close(text_of("POST", "/task", "", &email("x").to_string()));
    assert_eq!(response.unwrap().status, 202);
    assert!(send_and_half_close(text_of("GET", "/dequeue?queue=empty&wait=60", "", "")).is_none());

    let request = text_of("GET", "/dequeue?queue=empty&wait=60", "", "");
    let waiting = open(node.address(), request.as_bytes(), TIMEOUT).unwrap();
    wait_until("the consumer waits", || waiting_consumers(&cluster, 0) == 1);
    waiting.shutdown(Shutdown::Write).unwrap();
    assert!(read_response(waiting).is_none());
    wait_until("the consumer has left", || waiting_consumers(&cluster, 0) == 0);
}

#[test]
fn the_reservations_of_a_lost_node_are_released() {
    let (mut cluster, ports) = start_with_beanstalkd("queue-lost-node");
    let leader = cluster.wait_for_leader();
    let victim = (leader + 1) % 3;
    let mut holder = Beanstalk::connect(ports[victim]);
    for job in ["put 1 0 1000 1\r\ny", "put 1 0 2 1\r\nx"] {
        holder.request(job);
        let line = holder.request("reserve");
        holder.body(&line);
    }
    cluster.nodes[victim].kill();
    let mut http = cluster.client(leader);
    let task = take(&mut http, "?wait=20");
    assert_eq!(task["payload"], "x", "its lease has ended");
    assert_eq!(end(&mut http, "complete", &task, json!({})), 200);
    // When the node restarts, it releases the tasks that its last process had reserved.
    cluster.start_all();
    let task = take(&mut http, "?wait=20");
    assert_eq!(task["payload"], "y");
}

#[test]
fn waiting_clients_do_not_notice_a_failover() {
    let (mut cluster, ports) = start_for_failovers("queue-failover");
    let leader = cluster.wait_for_leader();
    let (mut waiting, mut producer) = {
        let others: Vec<u16> =
            (0..3).filter(|index| *index != leader).map(|index| ports[index]).collect();
        (Beanstalk::connect(others[0]), Beanstalk::connect(others[1]))
    };
    waiting.send("reserve-with-timeout 3600");
    let other = (0..3).find(|index| *index != leader).unwrap();
    wait_until("a client waits", || waiting_consumers(&cluster, other) == 1);
    cluster.nodes[leader].kill();
    let reply = producer.request("put 1 0 60 1\r\nx");
    let job = reply.strip_prefix("INSERTED ").expect(&reply);
    let line = waiting.line();
    assert!(line.starts_with("RESERVED "), "{line}");
    waiting.body(&line);
    assert_eq!(producer.request(&format!("stats-job {job}")).split(' ').next(), Some("OK"));
    let reserved = line.split(' ').nth(1).unwrap();
    assert_eq!(waiting.request(&format!("delete {reserved}")), "DELETED");
}

#[test]
fn requests_in_flight_during_a_failover_take_effect_once() {
    put_during_failovers(TIMEOUT);
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_requests_in_flight_during_a_failover_are_retried_together() {
    put_during_failovers(Duration::from_secs(4));
}

/// Kills three leaders while requests are in flight, all of which must be answered within `limit`.
fn put_during_failovers(limit: Duration) {
    const AT_ONCE: usize = 100;
    let (mut cluster, ports) = start_for_failovers("queue-repeated");
    let puts = "put 1 0 60 1\r\nx\r\n".repeat(AT_ONCE - 1) + "put 1 0 60 1\r\nx";
    let mut put = 0;
    for _ in 0..3 {
        let leader = cluster.wait_for_leader();
        let mut producer = Beanstalk::connect(ports[(leader + 1) % 3]);
        producer.send(&puts);
        producer.line();
        producer.send(&puts);
        cluster.nodes[leader].kill();
        let killed = Instant::now();
        for _ in 1..2 * AT_ONCE {
            let reply = producer.line();
            assert!(reply.starts_with("INSERTED "), "{reply}");
        }
        assert!(killed.elapsed() < limit, "they waited one after another");
        put += 2 * AT_ONCE;
        cluster.start_all();
    }
    assert_eq!(cluster.client(0).get("/stats").unwrap().json()["pending"], put);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn without_a_majority_all_requests_fail() {
    put_without_a_majority(TIMEOUT);
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_without_a_majority_all_requests_fail_in_time() {
    put_without_a_majority(Duration::from_secs(25));
}

/// Sends many requests at once, all of which must fail within `limit`.
fn put_without_a_majority(limit: Duration) {
    const AT_ONCE: usize = 50;
    let (mut cluster, ports) = start_for_failovers("queue-refused");
    let mut producer = Beanstalk::connect(ports[0]);
    assert!(producer.request("put 1 0 60 1\r\nx").starts_with("INSERTED "));
    cluster.nodes[1].kill();
    cluster.nodes[2].kill();
    let start = Instant::now();
    producer.send(&("put 1 0 60 1\r\nx\r\n".repeat(AT_ONCE - 1) + "put 1 0 60 1\r\nx"));
    for _ in 0..AT_ONCE {
        assert_eq!(producer.line(), "INTERNAL_ERROR");
        assert!(start.elapsed() < limit, "they waited one after another");
    }
}

/// Puts, reserves and deletes jobs until an event loop serves the client.
fn enter_event_loop(client: &mut Beanstalk) {
    for _ in 0..4 {
        let job = client.request("put 0 0 3600 1\r\nx").replace("INSERTED ", "");
        assert_eq!(client.request("reserve"), format!("RESERVED {job} 1"));
        assert_eq!(client.line(), "x");
        assert_eq!(client.request(&format!("delete {job}")), "DELETED");
    }
}

#[test]
fn blocking_reserves_and_long_replies_and_disconnects_work_on_the_event_loop() {
    let mut cluster = Cluster::new("queue-event-loop", 1);
    let ports = cluster.add_ports("--beanstalkd-address");
    cluster.start_all_steady(&SYSTEM);
    let [mut worker, mut producer] = [ports[0]; 2].map(Beanstalk::connect);
    enter_event_loop(&mut worker);
    enter_event_loop(&mut producer);
    assert_eq!(worker.request("reserve-with-timeout 0"), "TIMED_OUT");
    worker.send("reserve-with-timeout 4000000000");
    let long = "y".repeat(200_000);
    let job = producer.request(&format!("put 0 0 3600 200000\r\n{long}")).replace("INSERTED ", "");
    let reserved = format!("RESERVED {job} 200000");
    assert_eq!(worker.line(), reserved);
    assert!(worker.body(&reserved) == long);

    // Watches more tubes than a client may have on an event loop, and more than are listed in one step.
    enter_event_loop(&mut producer);
    let watches: Vec<_> = (0..1100).map(|tube| format!("watch t{tube}")).collect();
    producer.send(&watches.join("\r\n"));
    (2..1102).for_each(|count| assert_eq!(producer.line(), format!("WATCHING {count}")));
    enter_event_loop(&mut worker);
    let head = worker.request("list-tubes");
    assert_eq!(worker.body(&head).matches("\n- ").count(), 1101);
    assert_eq!(producer.request("reserve"), "OUT_OF_MEMORY", "a take has at most 1,024 tubes");

    enter_event_loop(&mut worker);
    worker.send("reserve");
    drop(worker);
    let mut next = Beanstalk::connect(ports[0]);
    assert_eq!(next.request("reserve"), reserved, "the job of a closed connection is released");
}
