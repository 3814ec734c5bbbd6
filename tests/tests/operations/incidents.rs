//! What operators run into when something is wrong: hung nodes, replaced disks, removed nodes, closed terminals.

use std::{
    fs,
    io::Write,
    path::Path,
    process::Stdio,
    time::{Duration, Instant},
};

use harness::{
    Cluster, Folder, Process, Signal, Up, archipel, free_ports, free_shop_ports,
    http::{get, post, put_key, read_key, send},
    is_ready, metric, pause, program, require_program, signal, wait_for, wait_until,
};
use serde_json::Value;

use crate::support::steady::{process_id, run, run_until_ok, start_cluster, start_node, status};

/// Runs commands while the first node hangs, and returns the longest time that one has taken.
fn run_commands_past_a_hanging_node() -> Duration {
    let folder = Folder::new("hangs");
    let port = free_ports(3);
    let mut up = Up::start(folder.path(), port, 3, &[]);
    let cluster = up.cluster();
    put_key(port, "a", "1");
    pause(process_id(port));
    wait_until("the other nodes serve", || is_ready(port + 1) && is_ready(port + 2));
    let times =
        [&["kv", "get", "a"][..], &["kv", "put", "a", "2"], &["member", "list"]].map(|args| {
            let start = Instant::now();
            run(&[args, &["--timeout", "3600", "--cluster", &cluster]].concat()).success();
            start.elapsed()
        });
    // When `archipel up` stops, it resumes paused nodes. Otherwise it would have to kill them.
    assert_eq!(up.process.stop().code(), Some(0));
    let log = fs::read_to_string(folder.join("node1.log")).unwrap();
    assert!(log.contains("Stopped; the data is on disk."), "{log}");
    times.into_iter().max().unwrap()
}

#[test]
fn commands_go_on_to_the_next_node_if_one_hangs() {
    run_commands_past_a_hanging_node();
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_clients_leave_a_hanging_node_within_seconds() {
    let command = run_commands_past_a_hanging_node();
    assert!(command < Duration::from_secs(4), "{command:?}");
    for waited in [work_past_a_hanging_node(), watch_past_a_hanging_node()] {
        assert!(waited < Duration::from_secs(9), "{waited:?}");
    }
}

#[test]
fn a_message_is_posted_although_the_node_of_its_author_hangs() {
    let folder = Folder::new("chat-hangs");
    let port = free_ports(3);
    let up = Up::start_with(&["--system", "chat"], folder.path(), port, 3, &[]);
    let mut ann = archipel();
    ann.args(["chat", "join", "den", "--name", "ann", "--cluster", &up.cluster()]);
    let mut ann = Process::watch(ann.stdin(Stdio::piped()));
    let mut input = ann.take_stdin();
    for text in ["one", "two"] {
        writeln!(input, "{text}").unwrap();
        assert_eq!(ann.wait_for_line("ann: "), format!("ann: {text}"));
        if text == "one" {
            pause(process_id(port));
        }
    }
    drop(input);
    assert!(ann.wait().success());
}

/// Pauses the node at which a client waits, and makes a change at another one. Returns how long the client takes to
/// print a line with `expected`.
fn change_past_a_hanging_node(
    cluster: &Cluster,
    hanging: usize,
    change: &[&str],
    client: &Process,
    expected: &str,
) -> Duration {
    cluster.nodes[hanging].pause();
    let next = cluster.nodes[(hanging + 1) % 3].address();
    run(&[change, &["--timeout", "80", "--cluster", &next]].concat()).success();
    let start = Instant::now();
    client.wait_for_line(expected);
    start.elapsed()
}

fn work_past_a_hanging_node() -> Duration {
    let cluster = Cluster::start("worker-waits", 3, &["--system", "queue"]);
    let work = ["queue", "work", "--exec", "echo", "--json", "--cluster", &cluster.addresses()];
    let worker = Process::watch(archipel().args(work));
    let hanging = wait_for("the worker waits at a node", || {
        let has_consumer = |port| metric(port, "archipel_queue_consumers_waiting") >= Some(1.0);
        cluster.client_ports().into_iter().position(has_consumer)
    });
    change_past_a_hanging_node(&cluster, hanging, &["queue", "put", "x"], &worker, "taskId")
}

fn watch_past_a_hanging_node() -> Duration {
    let cluster = Cluster::start("watch-waits", 3, &[]);
    let watch = ["kv", "watch", "a", "--after", "1", "--cluster", &cluster.addresses()];
    let watch = Process::watch(archipel().args(watch));
    put_key(cluster.nodes[0].client_port, "a", "before");
    watch.wait_for_line("put a before");
    change_past_a_hanging_node(&cluster, 0, &["kv", "put", "a", "after"], &watch, "put a after")
}

#[test]
fn a_waiting_worker_goes_on_to_the_next_node_if_one_hangs() {
    work_past_a_hanging_node();
}

#[test]
fn a_watch_goes_on_to_the_next_node_if_one_hangs() {
    watch_past_a_hanging_node();
}

#[test]
fn the_process_ids_of_the_nodes_are_in_files() {
    let folder = Folder::new("pids");
    let port = free_ports(3);
    let mut up = Up::start(folder.path(), port, 1, &[]);
    let file = folder.join("node1.pid");
    let written = || fs::read_to_string(&file).ok().and_then(|text| text.trim().parse().ok());
    let first = process_id(port);
    assert_eq!(written(), Some(first));
    signal(first, Signal::KILL);
    wait_for("the next process is in the file", || {
        written().filter(|written: &u32| *written != first)
    });
    up.process.stop();
    assert!(!file.exists());
}

#[test]
fn all_ports_of_a_cluster_can_be_chosen() {
    let folder = Folder::new("ports");
    let port = free_ports(11);
    let peer = (port + 5).to_string();
    let native = (port + 8).to_string();
    let options = ["--system", "store", "--peer-port", &peer, "--native-port", &native];
    let _up = Up::start_with(&options, folder.path(), port, 3, &[]);
    let members = status(port)["members"].clone();
    let addresses: Vec<&str> = members
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|member| member["peerAddress"].as_str())
        .collect();
    for node in 5..8 {
        assert!(addresses.contains(&&*format!("127.0.0.1:{}", port + node)), "{addresses:?}");
    }
    assert!(std::net::TcpStream::connect(("127.0.0.1", port + 8)).is_ok());
}

#[test]
fn a_node_is_listed_once_although_it_has_several_addresses() {
    let (_node, port) = start_node("kv", &[]);
    let cluster = format!("localhost:{port},127.0.0.1:{port}");
    let output = run(&["status", "--json", "--cluster", &cluster]);
    let printed: Value = serde_json::from_str(&output.stdout).unwrap();
    let nodes = printed["nodes"].as_array().unwrap();
    assert_eq!(nodes.len(), 1, "{printed}");
    assert_eq!(nodes[0]["address"], format!("127.0.0.1:{port}"), "the one that it advertises");
}

#[test]
fn a_transfer_to_the_current_leader_succeeds() {
    let (_cluster, port) = start_cluster("kv", &[]);
    let leader = status(port);
    let name = leader["node"]["name"].as_str().unwrap();
    for port in port..port + 3 {
        let port = port.to_string();
        let output = run(&["leader", "transfer", "--to", name, "--cluster", &port]);
        assert!(output.status.success(), "{output:?}");
        assert!(output.stdout.contains(&format!("{name} is now the leader")));
    }
    assert_eq!(status(port)["term"], leader["term"], "there was no election");
}

#[test]
fn a_node_that_was_started_with_nohup_outlives_the_terminal() {
    let folder = Folder::new("nohup");
    let port = free_ports(3);
    let start = |ignored: &str, dir: &Path, port: u16| {
        let script = format!("trap {ignored} HUP; exec \"$0\" node --port {port} --dir \"$1\"");
        let node =
            Process::watch(harness::command("sh").args(["-c", &script]).args([program(), dir]));
        node.wait_for_line("is ready for clients");
        node.signal(Signal::HUP);
        node
    };
    let mut nohup = start("''", &folder.join("nohup"), port);
    let mut other = start("-", &folder.join("other"), port + 1);
    assert_eq!(other.wait().code(), Some(0), "SIGHUP stops a node");
    put_key(port, "a", "1");
    assert_eq!(nohup.exit_status(), None);
}

/// The kernel discards signals that PID 1 of a container does not handle.
#[test]
#[ignore = "needs unshare and the right to create namespaces: `cargo xtask ci --only real` runs it"]
fn every_command_can_be_stopped_in_a_container() {
    require_program("unshare");
    for (number, code) in [(Signal::INT, 130), (Signal::TERM, 143), (Signal::HUP, 129)] {
        let mut command = harness::command("unshare");
        command.args(["--user", "--map-root-user", "--pid", "--fork"]).arg(program());
        let mut container = Process::watch(command.args(["play", "--no-open", "--port", "0"]));
        container.wait_for_line("The cluster is at");
        let id = container.id();
        let children = fs::read_to_string(format!("/proc/{id}/task/{id}/children")).unwrap();
        // A separate thread installs the signal handlers, possibly after that line was printed, so the signal is
        // repeated.
        let status = wait_for("the command ends", || {
            signal(children.trim().parse().unwrap(), number);
            container.exit_status()
        });
        assert_eq!(status.code(), Some(code), "{number:?}");
    }
}

#[test]
fn an_address_that_this_machine_lacks_is_not_reported_as_a_port_in_use() {
    let folder = Folder::new("no-address");
    let dir = folder.join("data").display().to_string();
    let port = free_ports(1).to_string();
    let args = ["node", "--listen", "192.0.2.1", "--trust-network", "--port", &port, "--dir", &dir];
    let output = run(&args);
    let message = output.stderr;
    assert_eq!(output.code, Some(75), "{message}");
    assert!(message.contains("This machine does not have that address"), "{message}");
    assert!(!message.contains("Stop the program"), "{message}");
}

#[test]
fn every_command_says_what_to_do_about_a_port_in_use() {
    let folder = Folder::new("port-in-use");
    let port = free_shop_ports();
    let _taken = std::net::TcpListener::bind(("127.0.0.1", port)).unwrap();
    let port = port.to_string();
    let dir = folder.join("data").display().to_string();
    for args in [&["up", "--dir", &dir][..], &["shop", "--dir", &dir], &["play"], &["learn"]] {
        let output = run(&[args, &["--port", &port]].concat());
        let message = output.stderr;
        assert_eq!(output.code, Some(2), "{args:?}: {message}");
        assert!(message.contains("Stop the program that uses the port"), "{args:?}: {message}");
    }
}

#[test]
fn the_head_of_a_request_has_at_most_64_kib() {
    let (_node, port) = start_node("kv", &[]);
    let with_header =
        |bytes| send(port, "GET", "/status", &format!("x-a: {}\r\n", "x".repeat(bytes)), "");
    assert_eq!(with_header(60_000).status, 200);
    let refused = with_header(70_000);
    assert_eq!((refused.status, refused.code()), (431, "head_too_large"));
    assert_eq!(get(port, &format!("/kv/{}", "x".repeat(70_000))).status, 414);
}

#[test]
fn flushes_of_the_log_are_measured_in_seconds() {
    let start = Instant::now();
    let (_node, port) = start_node("kv", &[]);
    post(port, "/kv", r#"{"key":"a","value":"1"}"#);
    let metrics = get(port, "/metrics").text;
    let value = |name: &str| {
        metric(port, &format!("archipel_{name}")).unwrap_or_else(|| panic!("{name} is missing"))
    };
    let seconds = value("log_flush_seconds_sum");
    assert!(seconds > 0.0 && seconds <= start.elapsed().as_secs_f64(), "{seconds}");
    assert!(value("log_flush_seconds_count") >= 1.0);
    // The metric's old name still works, and has both a sum and quantiles.
    assert!(value("log_flush_microseconds_sum") >= seconds * 1e6 - 1.0);
    assert!(metrics.contains("archipel_log_flush_microseconds{quantile=\"0.99\"}"));
}

/// The findings of the doctor by code, with their texts.
fn doctor(args: &[&str]) -> Vec<(String, String)> {
    let output = run(&[&["doctor", "--json"], args].concat());
    let printed: Value = serde_json::from_str(&output.stdout).unwrap();
    let findings = printed["findings"].as_array().cloned().unwrap_or_default();
    let text = |finding: &Value, name: &str| finding[name].as_str().unwrap_or_default().to_owned();
    let finding = |finding: &Value| {
        (text(finding, "code"), text(finding, "says") + " " + &text(finding, "advice"))
    };
    findings.iter().map(finding).collect()
}

fn find<'a>(findings: &'a [(String, String)], code: &str) -> Option<&'a str> {
    findings.iter().find(|(found, _)| found == code).map(|(_, text)| text.as_str())
}

#[test]
fn the_doctor_names_a_replaced_disk_and_a_removed_node() {
    // The nodes run without `archipel up`, which would repair them.
    let mut cluster = Cluster::start("doctor-night", 3, &[]);
    let port = cluster.nodes[0].address();
    // The others recognise a disk only after they have been in contact with its node.
    put_key(cluster.nodes[0].client_port, "a", "1");
    let replaced = &mut cluster.nodes[1];
    assert_eq!(read_key(replaced.client_port, "a"), "1");
    // The disk of node2 is replaced by an empty one, and somebody starts the node as before.
    replaced.stop();
    fs::remove_dir_all(&replaced.folder).unwrap();
    replaced.start();
    let text = wait_for("the doctor has found the cause", || {
        find(&doctor(&["--cluster", &port]), "refused").map(str::to_owned)
    });
    assert!(text.contains("node2 has another disk than before"), "{text}");
    assert!(
        text.contains("archipel docs replace-disk") && !text.contains("Check the network"),
        "{text}"
    );
    replaced.kill();

    // An attempt with an unknown outcome may have removed the node, so the member list decides, not the exit code.
    wait_until("the other two go on", || {
        run(&["member", "remove", "node2", "--cluster", &port]);
        !run_until_ok(&["member", "list", "--cluster", &port]).contains("node2")
    });
    replaced.start();
    wait_until("it listens", || replaced.status().is_some());
    let all = format!("{port},{}", replaced.address());
    wait_for("the doctor misses it among the members", || {
        find(&doctor(&["--cluster", &all]), "not-a-member").map(drop)
    });
}

#[test]
fn the_doctor_checks_the_cluster_that_a_data_folder_belongs_to() {
    let folder = Folder::new("doctor-own");
    let port = free_ports(3);
    let mut up = Up::start(&folder.join("data"), port, 1, &[]);
    let dir = folder.join("data/node1");
    wait_until("the addresses are known", || dir.join("client-addresses").exists());
    let args = ["doctor", "--dir", dir.to_str().unwrap()];
    wait_until("the doctor reaches the node", || {
        let printed = run(&args).stdout;
        printed.contains("Responding nodes: 1") || printed.contains("slow-disk")
    });
    up.process.stop();
    let findings = doctor(&args[1..]);
    let text = find(&findings, "no-answer").expect("the node is stopped");
    assert!(text.contains(&format!("127.0.0.1:{port}")), "{text}");
    // Neither the whole cluster's folder nor a folder that has lost its data contains a node, and each gets its own
    // advice.
    let findings = doctor(&["--dir", folder.join("data").to_str().unwrap()]);
    assert!(find(&findings, "no-node").unwrap().contains("data/node1"), "{findings:?}");
    fs::remove_dir_all(&dir).unwrap();
    fs::create_dir(&dir).unwrap();
    let findings = doctor(&args[1..]);
    assert!(find(&findings, "no-node").unwrap().contains("replace-disk"), "{findings:?}");
}

#[test]
fn the_probes_in_kubernetes_work_with_certificates() {
    let manifest = include_str!("../../../deploy/kubernetes.yaml");
    assert!(!manifest.contains("httpGet"), "the kubelet presents no certificate");
    let probes = manifest.lines().filter_map(|line| line.trim().strip_prefix("exec: { command: ["));
    let probes: Vec<&str> = probes.map(|probe| probe.trim_end_matches("] }")).collect();
    assert_eq!(probes.len(), 6, "three for each StatefulSet");
    let folder = Folder::new("kubernetes");
    let port = free_ports(3);
    let certs = folder.join("certs");
    let file = |name: &str| certs.join(name).display().to_string();
    let created = run(&["certs", "node", "nodes", "127.0.0.1", "archipel", "--dir", &file("")]);
    assert!(created.status.success(), "{created:?}");
    let mut command = archipel();
    command.args(["node", "--port", &port.to_string(), "--require-client-certs"]);
    command.args(["--cacert", &file("ca.crt"), "--cert", &file("nodes.crt"), "--dir"]);
    let node = Process::watch(command.arg(folder.join("data")));
    node.wait_for_line("is now the leader");
    for probe in probes {
        let args = probe.split(", ").skip(1).map(|arg| arg.trim_matches('"'));
        let args = args.map(|arg| arg.replace("3000", &port.to_string()));
        let mut command = archipel();
        command.args(args).env("ARCHIPEL_CACERT", file("ca.crt"));
        command.env("ARCHIPEL_CERT", file("nodes.crt"));
        // Like the kubelet, this retries a probe that times out.
        wait_until(probe, || harness::run(&mut command).status.success());
    }
}
