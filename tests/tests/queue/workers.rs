//! `archipel queue`: commands get exactly the tasks that were put.

use std::{
    fs,
    io::{Read, Write},
    net::TcpStream,
    process::Stdio,
};

use harness::{Process, archipel, http::get, is_running, wait_for, wait_until};

use crate::support::steady::{run, start_node};

/// Runs `archipel queue`, and returns the exit code and output.
fn queue(port: u16, args: &[&str]) -> (i32, String) {
    let port = port.to_string();
    let output = run(&[&["queue"], args, &["--cluster", &port]].concat());
    let printed = [output.stdout, output.stderr].concat();
    (output.code.expect("no signal ended it"), printed)
}

#[test]
fn a_command_gets_the_exact_payload() {
    let (node, port) = start_node("queue", &[]);
    let payloads: [&[u8]; 5] =
        [b"1.10", b"2626e41", b"[18446744073709551616,  1]", b"a text", b"\xff\x00\r\n"];
    for payload in &payloads[..4] {
        let (code, output) = queue(port, &["put", str::from_utf8(payload).unwrap()]);
        assert_eq!(code, 0, "{output}");
    }
    let mut jobs = TcpStream::connect(("127.0.0.1", port + 8299)).unwrap();
    jobs.write_all(b"put 65536 0 60 4\r\n\xff\x00\r\n\r\n").unwrap();
    jobs.read_exact(&mut [0; 12]).unwrap();
    assert!(queue(port, &["peek", "2", "--json"]).1.contains("\"payload\":2626e41,"));
    assert_eq!(get(port, "/task/5").body["payloadBase64"], "/wANCg==");

    let folder = node.folder.display();
    let save = format!("tee {folder}/$ARCHIPEL_TASK_ID");
    assert_eq!(queue(port, &["work", "--drain", "--exec", &save]).0, 0);
    for (number, payload) in (1..).zip(payloads) {
        assert_eq!(fs::read(format!("{folder}/{number}")).unwrap(), payload, "task {number}");
    }
    let (_, done) = queue(port, &["peek", "1"]);
    assert!(done.contains("result: 1.10\n"), "{done}");
}

#[test]
fn a_duplicate_put_is_reported_and_a_dead_letter_blocks_no_new_task() {
    let (_node, port) = start_node("queue", &[]);
    let put = || queue(port, &["put", "backup", "--key", "nightly", "--max-retries", "1"]);
    assert_eq!(put().0, 0);
    let (code, output) = put();
    assert!(code == 1 && output.contains("no new task"), "{code}: {output}");
    assert_eq!(queue(port, &["work", "--drain", "--exec", "false"]).0, 1);
    let (code, output) = put();
    assert_eq!(code, 0, "{output}");
    assert_eq!(queue(port, &["work", "--drain", "--exec", "true"]).0, 0);
    assert_eq!(put().0, 1, "what was done is remembered for a while");
}

#[test]
fn a_worker_with_closed_output_finishes_its_task() {
    let (_node, port) = start_node("queue", &[]);
    assert_eq!(queue(port, &["put", "1"]).0, 0);
    let mut worker = Process::start(
        archipel()
            .args(["queue", "work", "--exec", "cat", "--json", "--cluster", &port.to_string()])
            .stdout(Stdio::piped()),
    );
    let mut output = [0; 1];
    let mut out = worker.take_stdout();
    out.read_exact(&mut output).unwrap();
    drop(out);
    assert_eq!(queue(port, &["put", "2"]).0, 0);
    worker.wait();
    let stats = get(port, "/queues/default").body["stats"].clone();
    assert_eq!((&stats["completed"], &stats["processing"]), (&2.into(), &0.into()), "{stats}");
}

#[test]
fn killing_a_worker_kills_its_command() {
    let (node, port) = start_node("queue", &[]);
    assert_eq!(queue(port, &["put", "1"]).0, 0);
    let note = node.folder.join("processes");
    // The command starts another one and waits for it.
    let command = format!("sh -c 'echo $$ $PPID >{}; sleep 300; true'; true", note.display());
    let cluster = port.to_string();
    let mut worker = Process::start(
        archipel()
            .args(["queue", "work", "--exec", &command, "--cluster", &cluster])
            .stdout(Stdio::null()),
    );
    let read = || fs::read_to_string(&note).ok().filter(|text| text.ends_with('\n'));
    let processes = wait_for("the command runs", read);
    worker.kill();
    wait_until("its command has ended", || {
        let runs = |process: &str| is_running(process.parse().unwrap());
        !processes.split_whitespace().any(runs)
    });
}

#[test]
fn tasks_are_read_from_lines_with_any_line_ending() {
    let (node, port) = start_node("queue", &[]);
    let cluster = port.to_string();
    let put = |bytes: &[u8]| {
        let file = node.folder.join("jobs.txt");
        fs::write(&file, bytes).unwrap();
        let args = ["queue", "put", "--lines", file.to_str().unwrap(), "--cluster", &cluster];
        let output = run(&args);
        let printed = [output.stdout, output.stderr].concat();
        (output.code, printed)
    };
    let (code, printed) = put(b"\xef\xbb\xbfone\r\n\r\ntwo\r\n");
    assert_eq!((code, &*printed), (Some(0), "2 tasks are in the queue default, from 1 to 2.\n"));
    let task = get(port, "/task/1").body;
    assert_eq!(task["payload"], "one");
    let (code, printed) = put(b"three\nf\xfcnf\n");
    assert!(
        code == Some(2) && printed.contains("No task was added: line 2 is not UTF-8"),
        "{printed}"
    );
    assert_eq!(get(port, "/task/3").status, 404);
    let (code, printed) = put(b"three\rfour\rfive");
    assert_eq!((code, &*printed), (Some(0), "3 tasks are in the queue default, from 3 to 5.\n"));
}
