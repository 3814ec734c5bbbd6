//! `archipel lab serve` and `archipel lab compose`. The tests of `course/serve` cover the protocols.

use std::{fs, path::Path};

use harness::{
    Folder, Process, archipel, free_ports,
    http::{post, retry},
    is_running, run, wait_until,
};
use serde_json::json;

const PROBE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../course/serve/tests/served/probe.py");

/// Writes our Raft below the folder, and returns the path of the program.
fn write_raft(folder: &Folder) -> String {
    let path = folder.join("our-raft");
    run(archipel().args(["lab", "solution", "raft-clients", "--write"]).arg(&path)).success();
    path.join("main.py").display().to_string()
}

fn serve(folder: &Path, options: &[&str], program: &str) -> Process {
    let mut command = archipel();
    command.args(["lab", "serve", "--dir"]).arg(folder).args(options);
    let process = Process::watch(command.args(["--", "python3", "-B", program]));
    process.wait_for_line("is ready at");
    process
}

/// Serves a program that answers every request, and returns its port.
pub(crate) fn serve_probe(options: &[&str]) -> ((Process, Folder), u16) {
    let port = free_ports(1);
    let folder = Folder::new(&format!("lab-serve-{port}"));
    let process = serve(
        folder.path(),
        &[&["--port", &port.to_string(), "--request-timeout-ms", "600000"], options].concat(),
        PROBE,
    );
    ((process, folder), port)
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn three_nodes_of_raft_survive_the_loss_of_one_and_keep_their_data_when_all_are_killed() {
    let folder = Folder::new("lab-serve-raft");
    let first = free_ports(3);
    let peers = [0, 1, 2].map(|node| format!("n{node}=127.0.0.1:{}", first + node)).join(",");
    let raft = write_raft(&folder);
    let start = |name: &str| {
        let options = ["--node", name, "--peers", &peers, "--request-timeout-ms", "2000"];
        serve(&folder.path().join(name), &options, &raft)
    };
    let read = |node, key: &str| retry(first + node, "GET", &format!("/key/{key}"), "", "");
    let mut nodes = ["n0", "n1", "n2"].map(start);
    assert_eq!(retry(first, "PUT", "/key/a", "", "1").status, 200);
    assert_eq!(read(1, "a").body["value"], 1);
    assert_eq!(read(2, "b").status, 404);
    assert_eq!(
        retry(first + 2, "POST", "/cas", "", r#"{"key": "a", "from": 0, "to": 2}"#).status,
        409
    );

    nodes[0].kill();
    assert_eq!(retry(first + 1, "POST", "/write", "", r#"{"key": "b", "value": [2]}"#).status, 200);
    nodes.iter_mut().for_each(Process::kill);
    drop(nodes);

    let _nodes = ["n0", "n2"].map(start);
    assert_eq!(
        [read(0, "a").body["value"].take(), read(0, "b").body["value"].take()],
        [json!(1), json!([2])]
    );
}

#[test]
fn the_program_ends_with_the_server_no_matter_how_the_server_ends() {
    for is_killed in [false, true] {
        let ((mut server, _folder), port) = serve_probe(&[]);
        let program = post(port, "/echo", "").body["pid"].as_u64().unwrap().try_into().unwrap();
        if is_killed {
            server.kill();
        } else {
            assert!(server.stop().success());
        }
        wait_until("the program has ended", || !is_running(program));
    }
}

#[test]
fn a_program_that_exits_stops_the_server_and_its_log_is_escaped() {
    let ((mut server, _folder), port) = serve_probe(&[]);
    assert_eq!(post(port, "/misbehave", r#"{"how": "exit"}"#).status, 504);
    assert_eq!(server.wait().code(), Some(70));
    let output = server.wait_for_output();
    assert!(output.contains("archipel: n0 has exited with the code 3."), "{output}");
    assert!(output.contains(r"about to \u{1b}[2J") && !output.contains('\x1b'), "{output}");
}

#[test]
fn the_error_for_a_damaged_disk_says_what_removing_it_would_lose() {
    let folder = Folder::new("lab-serve-damage");
    let port = free_ports(1);
    let options = ["--port", &port.to_string()];
    let raft = write_raft(&folder);
    let mut node = serve(&folder, &options, &raft);
    assert_eq!(retry(port, "PUT", "/key/a", "", "1234567").status, 200);
    node.kill();
    let mut bytes = fs::read(folder.join("disk")).unwrap();
    let offset = bytes.windows(7).position(|window| window == b"1234567").unwrap();
    bytes[offset] ^= 1;
    fs::write(folder.join("disk"), bytes).unwrap();
    let mut command = archipel();
    command.args(["lab", "serve", "--dir"]).arg(folder.path()).args(options);
    run(command.args(["--", "python3", "-B", &raft]))
        .expect(6, "the cluster could lose these writes");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the program for Linux")]
fn compose_writes_its_files_once_and_quotes_the_command() {
    let folder = Folder::new("lab-compose");
    let program = folder.path().join("my \"$1\" node.py");
    fs::write(&program, "").unwrap();
    let compose =
        |options: &[&str]| run(archipel().args(["lab", "compose"]).arg(&program).args(options));
    let read = |name| fs::read_to_string(folder.path().join(name)).unwrap();
    compose(&["--base-image", "a\nRUN b"]).expect(2, "not a valid image name");

    compose(&["--node-count", "2", "--archipel-image", "archipel", "--", "a b"]).success();
    let dockerfile = read("Dockerfile");
    let cluster = read("compose.yaml");
    assert!(
        dockerfile.ends_with("CMD [\"python3\",\"/app/my \\\"$1\\\" node.py\",\"a b\"]\n"),
        "{dockerfile}"
    );
    assert!(
        cluster.contains("ARCHIPEL_PEERS: n0:3000,n1:3000\n")
            && cluster.contains("127.0.0.1:3002:3000"),
        "{cluster}"
    );

    fs::remove_file(folder.path().join("Dockerfile")).unwrap();
    compose(&[]).expect(2, "already contains compose.yaml");
    assert_eq!(read("compose.yaml"), cluster);
    assert!(!folder.path().join("Dockerfile").exists());

    fs::remove_file(folder.path().join("compose.yaml")).unwrap();
    compose(&[]).success();
    assert!(read("Dockerfile").contains("COPY .archipel/archipel "));
    run(harness::command(folder.path().join(".archipel/archipel")).arg("--version")).success();
}

#[test]
fn a_queue_gets_a_producer_and_workers_in_the_languages_of_the_learner() {
    let folder = Folder::new("lab-compose-queue");
    let lab =
        |line: &str| run(archipel().current_dir(folder.path()).args(line.split(' '))).success();
    let read = |name| fs::read_to_string(folder.join("queue").join(name)).unwrap();
    lab("lab solution work-queue --typescript --write queue");
    lab("lab solution work-queue --python --write plain");
    lab("lab compose plain --archipel-image archipel");
    let plain = fs::read_to_string(folder.join("plain/compose.yaml")).unwrap();
    assert!(plain.contains("n2:") && !plain.contains("worker"), "{plain}");
    fs::create_dir(folder.join("queue/clients")).unwrap();
    fs::write(folder.join("queue/clients/producer.ts"), "mine").unwrap();
    assert!(
        lab("lab compose queue --workers 3 --lang fr --archipel-image archipel").contains("Lancez")
    );
    let cluster = read("compose.yaml");
    assert!(cluster.starts_with("# Un cluster") && !cluster.contains("n1:"), "{cluster}");
    assert_eq!(cluster.matches("command: [node, worker.ts]").count(), 3, "{cluster}");
    assert!(read("clients/worker.ts").starts_with("// Un worker"));
    assert!(read("Dockerfile").contains(r#""--lang", "fr""#));
    assert_eq!(read("clients/producer.ts"), "mine");
}

#[test]
fn a_node_set_to_french_writes_its_log_and_errors_in_french() {
    let folder = Folder::new("lab-serve-french");
    let port = free_ports(1);
    let mut command = archipel();
    command.args(["lab", "serve", "--lang=fr", "--request-timeout=600s", "--dir"]);
    command.arg(folder.path()).args(["--port", &port.to_string(), "--", "python3", "-B", PROBE]);
    let node = Process::watch(&mut command);
    node.wait_for_line("n0 est prêt");
    let error = post(port, "/fail", r#"{"code": 20}"#).body["error"].to_string();
    assert!(error.contains("La clé n'existe pas"), "{error}");
    post(port, "/misbehave", r#"{"how": "print"}"#);
    node.wait_for_line("n0 a écrit `hello, world` sur la sortie standard");
}
