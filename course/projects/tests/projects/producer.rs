//! Tests that the producer of `queue-server` drops no order while the queue fails.
#![expect(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use std::{
    io::{BufRead, BufReader, Write},
    net::{TcpListener, TcpStream},
};

use harness::{Folder, Process, TIMEOUT, wait_for};
use node_tester::language::CodeLanguage;

/// Accepts the next connection, and returns it with its request.
fn next_request(queue: &TcpListener) -> (TcpStream, String) {
    let (stream, _) = wait_for("the producer connects", || queue.accept().ok());
    stream.set_nonblocking(false).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let mut request = String::new();
    BufReader::new(&stream).read_line(&mut request).unwrap();
    (stream, request)
}

#[test]
#[ignore = "needs Node, and waits for retries: `cargo xtask ci --only projects` runs it"]
fn the_producer_repeats_an_order_until_the_queue_acknowledges_it() {
    for code in CodeLanguage::IN_BOOK {
        let queue = TcpListener::bind("127.0.0.1:0").unwrap();
        queue.set_nonblocking(true).unwrap();
        let folder = Folder::new("producer");
        let mut command = super::solution_command("queue-server", code, "producer", &folder);
        let port = queue.local_addr().unwrap().port().to_string();
        let _producer = Process::watch(command.env("QUEUE", "127.0.0.1").env("PORT", port));

        // The queue crashes before it answers, then in the middle of its answer, and then it reports an error.
        let order = next_request(&queue).1;
        assert!(order.starts_with("PUT "), "{order}");
        for answer in ["O", "ERROR the disk is full\n"] {
            let (mut stream, request) = next_request(&queue);
            assert_eq!(request, order);
            let _ = stream.write_all(answer.as_bytes());
        }

        // On a busy machine, the producer may time out before the answer arrives, and repeat the order once more.
        let next = wait_for("the producer goes on after OK", || {
            let (mut stream, request) = next_request(&queue);
            let _ = stream.write_all(b"OK 1\n");
            (request != order).then_some(request)
        });
        assert_eq!(next, "STATS\n");
    }
}
