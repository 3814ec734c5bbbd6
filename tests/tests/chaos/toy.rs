//! Verdicts, stories and errors, with a server that has one node and no disk.

use std::{fs, io::ErrorKind, net::TcpListener};

use harness::{Process, Signal, archipel, is_running, wait_for, wait_until};

use super::{PATIENT, Setup, assert_says, findings};

const TOY: &str = "command = 'python3 toy_server.py {port} {folder}'
nodes = 1
[client]
write = 'PUT /{key} {value}'
read = 'GET /{key}'
";

fn toy(old: &str, new: &str) -> Setup {
    Setup::new(&format!("{PATIENT}{}", TOY.replace(old, new)))
}

fn payments() -> Setup {
    Setup::new(&format!(
        "{PATIENT}command = 'python3 toy_server.py {{port}} {{folder}}'\nnodes = 1\nworkload = 'payments'\n\
         faults = ['lose-response']\nrate = 200\n[client]\npay = 'PUT /{{payment}} {{amount}}'\nread = 'GET /balance'"
    ))
}

#[test]
fn a_lost_write_is_reported_with_its_requests_its_fault_and_the_log() {
    let setup = toy("PUT /", "PUT /moved/");
    let result = setup.run(&[
        "--scenario",
        "no-fault,leader-cut-off,restart-all,random",
        "--junit",
        "report.xml",
    ]);
    assert_eq!(result.code, Some(1), "{result:?}");
    let mut rest = result.stdout.as_str();
    for text in [
        "✓ no-fault",
        "skipped, it needs more nodes",
        "✗ restart-all",
        "skipped, an earlier scenario did not pass",
        ": acknowledged  [200 stored",
        "n1 is killed",
        "n1 is started again",
        ": got nothing  [404 <b>no such key",
        "the process is",
        "--scenario restart-all",
    ] {
        rest = rest.split_once(text).unwrap_or_else(|| panic!("{text}: {}", result.stdout)).1;
    }
    assert!(!result.stdout.contains('\x1b'));
    let list_cases = "import xml.etree.ElementTree as xml\n\
                      for case in xml.parse('report.xml').iter('testcase'): print(case.get('name'), case[0].tag)";
    let cases = harness::run(
        harness::command("python3").args(["-c", list_cases]).current_dir(setup.0.path()),
    );
    assert_says(&cases, 0, "no-fault system-out\nleader-cut-off skipped\nrestart-all failure");
    let saved = setup.0.join("cluster-results/restart-all");
    let page = fs::read_to_string(saved.join("timeline.html")).unwrap();
    assert!(
        page.contains("&lt;b&gt;no such key")
            && !page.contains("<b>no")
            && saved.join("history.html").exists()
    );
    let key = result.stdout.split_once(", read ").unwrap().1.split_once(':').unwrap().0;
    let history_page = fs::read_to_string(saved.join("history.html")).unwrap();
    assert!(history_page.contains(&format!("Key {key} of history.jsonl is not linearizable")));
    let checked = harness::run(archipel().arg("check").arg(saved.join("history.jsonl")));
    assert_says(&checked, 1, "is not linearizable");
}

#[test]
fn a_run_that_injects_none_of_the_listed_faults_does_not_pass() {
    let result = toy("nodes = 1", "nodes = 1\nfaults = ['partition']").run(&[]);
    assert_says(&result, 4, "The fault `partition` was not injected: it needs more nodes.");
    assert_says(&result, 4, "None of the faults that the file lists was injected.");
}

#[test]
fn a_payment_that_counts_twice_is_found() {
    let setup = payments();
    assert_eq!(
        findings(&setup.run(&["--scenario", "random", "--time", "20s", "--json"])),
        ["charged-twice"]
    );
}

#[test]
fn a_node_that_does_not_start_or_restart_shows_its_own_error() {
    assert_says(&toy("{port} {folder}", "{port}").run(&[]), 2, "IndexError");
    assert_says(&toy("python3", "pyton3").run(&[]), 2, "There is no program pyton3");
    let result = toy("[client]", "env.CRASHES = 1\n[client]").run(&["--scenario", "failover"]);
    assert_says(&result, 1, "ValueError: the log is damaged");
}

#[test]
fn a_mistake_in_the_cluster_file_is_not_reported_as_a_violation() {
    assert_says(
        &toy("{value}", "{valeu}").run(&[]),
        2,
        "cluster.toml, line 6: There is no placeholder {valeu}",
    );
    assert_says(
        &toy("GET /", "GET /other/").run(&[]),
        4,
        "No `read` has returned anything that was written",
    );
    let setup = Setup::new("");
    assert_says(&setup.run(&["--init"]), 2, "cluster.toml was not written");
    assert_says(&setup.run(&["--junit", "cluster.toml"]), 2, "would replace cluster.toml");
    setup.run(&["--init", "new.toml"]).success();
    assert_says(&setup.run(&["new.toml"]), 2, "server.py");
}

#[test]
fn a_cluster_that_serves_nothing_does_not_pass_and_redirects_out_of_it_are_not_followed() {
    let outside = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("env.ELSEWHERE = 'http://{}/'\n", outside.local_addr().unwrap());
    let result = Setup::new(&(address + &TOY.replace("PUT /", "PUT /elsewhere/")))
        .run(&["--time", "5s", "--json"]);
    assert_eq!((findings(&result), result.code), (vec!["undecided".to_owned()], Some(4)));
    outside.set_nonblocking(true).unwrap();
    assert_eq!(outside.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn a_redirect_after_a_write_is_not_a_refusal() {
    let result = toy("PUT /", "PUT /then-redirect/").run(&["--scenario", "no-fault", "--json"]);
    assert_eq!(findings(&result), ["passed"], "{result:?}");
}

#[test]
#[ignore = "kills nodes under load: the full level runs it"]
fn a_forwarded_write_that_is_redirected_to_a_dead_node_is_not_a_refusal() {
    let cluster = "command = 'python3 redirecting_store.py {port} {n1.folder} {n1.port} {n2.port} {n3.port}'\n\
                   nodes = 3\nfailover = false\n[client]\nprotocol = 'http'\n\
                   write = 'PUT /{key} {value}'\nread = 'GET /{key}'\nmissing = 404\n";
    // The second file claims that a redirect proves that nothing was done, which is wrong for this server.
    for (claim, finding) in [("", "passed"), ("not-done = 307", "refused-write")] {
        let result =
            Setup::new(&format!("{cluster}{claim}")).run(&["--scenario", "kill", "--json"]);
        assert_eq!(findings(&result), [finding], "{result:?}");
    }
}

#[test]
fn a_write_is_retried_after_301_or_302_only_if_that_status_means_not_done() {
    for (status, path) in [(503, "then-refuse"), (302, "found")] {
        let setup = toy("write = 'PUT /", &format!("not-done = {status}\nwrite = 'PUT /{path}/"));
        let result = setup.run(&["--scenario", "no-fault", "--json"]);
        assert_eq!(findings(&result), ["passed"], "{result:?}");
    }
}

#[test]
fn ctrl_c_leaves_no_process() {
    let setup = payments();
    let mut chaos = Process::watch(&mut setup.command(&["--scenario", "random", "--time", "1h"]));
    let node: u32 = wait_for("the node", || {
        let log = fs::read_to_string(setup.0.join("cluster-results/random/n1.log")).ok()?;
        log.split_once("the process is ")?.1.lines().next()?.parse().ok()
    });
    chaos.signal(Signal::INT);
    chaos.wait();
    wait_until("the end of the node", || !is_running(node));
}

#[test]
fn a_node_is_set_up_with_its_files_and_commands_and_a_failed_command_shows_its_error() {
    let file =
        "command = 'python3 server.py {port} {folder}'\nworking-folder = '{n1.folder}'\nnodes = 1
        prepare = ['cp {here}/toy_server.py first.py']\ninit = 'python3 conf/init.py'
        files.'server.py' = 'import first'\nfiles.'conf/init.py' = 'open(\"ready-{name}\", \"x\")'
        ready = { command = 'ls', match = 'ready-{name}' }
        [client]\nwrite = 'PUT /{key} {value}'\nread = 'GET /{key}'\ncas = true";
    let result = Setup::new(&format!("{PATIENT}{file}")).run(&["--scenario", "no-fault"]);
    assert_says(&result, 0, "Warning: cluster.toml, line 14: `cas` has no effect");
    let result = Setup::new(&file.replace("toy_server", "absent")).run(&[]);
    assert_says(&result, 2, "A command of `prepare` for n1 ");
    assert_says(&result, 2, "absent.py");
}

#[test]
fn two_runs_with_one_seed_share_no_key() {
    let setup = toy("", "");
    let first_key = || {
        setup.run(&["--scenario", "no-fault", "--seed", "1"]).success();
        let requests =
            fs::read_to_string(setup.0.join("cluster-results/no-fault/requests.jsonl")).unwrap();
        requests.split_once("\"key\":\"").unwrap().1[..5].to_owned()
    };
    assert_ne!(first_key(), first_key());
}
