//! Runs the PowerShell commands from the book's pages on deploying a lab. Where a page says to open a browser, the test
//! queries the nodes instead.

use harness::{TIMEOUT, command, run, wait_for, wait_until, wait_until_within};
use serde_json::Value;

use super::course::{Learner, blocks};

/// The chapter of each page, its lab, a language, and PowerShell's argument-passing mode. `Legacy` is the mode of
/// PowerShell 5.1.
pub(super) const DEPLOYMENTS: [[&str; 4]; 6] = [
    ["queue-labs", "durable-queue", "python", "Legacy"],
    ["queue-labs", "durable-queue", "typescript", "Standard"],
    ["store-labs", "failover", "python", "Standard"],
    ["chat-labs", "room", "typescript", "Standard"],
    ["consensus-labs", "raft-clients", "python", "Legacy"],
    ["consensus-labs", "raft-clients", "typescript", "Standard"],
];

/// Types the commands of a page in the folder of our solution, and looks for the replies that the page promises.
pub(super) fn follow(learner: &Learner, page: &str, [_, lab, language, mode]: [&str; 4]) {
    let folder = format!("{lab}-{language}");
    learner.run(".", &format!("archipel lab solution {lab} --{language} --write {folder}"));
    let type_in = |commands: &str| {
        learner.run(&folder, &format!("$PSNativeCommandArgumentPassing = '{mode}'\n{commands}"))
    };
    // The last section of the store's page is left out, because it is about another lab.
    let page = page.split("id=\"lose-one-node-then-two\"").next().unwrap_or(page);
    let transcripts = blocks(page, "shell");
    assert!(transcripts.len() > 3, "{page}");
    for (transcript, below) in transcripts.iter().zip(page.split("\"language-shell\"").skip(1)) {
        let as_in_bash: Vec<&str> =
            transcript.lines().filter_map(|line| line.strip_prefix("$ ")).collect();
        let commands = blocks(below, "powershell").pop().unwrap_or_else(|| as_in_bash.join("\n"));
        if commands.contains("kill worker-1") {
            kill_busy_worker(&commands, type_in);
            continue;
        }
        if commands.contains("kill n0") && commands.contains("/who_leads") {
            kill_leader_of_store(&commands, type_in);
            continue;
        }
        let output = type_in(&commands);
        let mut rest = output.as_str();
        let replies = transcript.lines().filter(|line| line.starts_with('{'));
        // The reply that names the leader is not compared, because the page says that another node may lead.
        let replies = replies.filter(|reply| !reply.contains("who_leads_ok"));
        for part in replies.flat_map(|reply| reply.split('…')) {
            rest = rest.split_once(part).unwrap_or_else(|| panic!("{part} is not in {output}")).1;
        }
        if commands.contains("/leader)") {
            expect_writes_without_one_node();
        }
    }
    println!("compose: {lab} in {language} is deployed with the book's commands for PowerShell");
}

/// The JSON that curl prints with these arguments, or null.
fn curl(arguments: &[&str]) -> Value {
    serde_json::from_str(&run(command("curl").arg("-s").args(arguments)).stdout).unwrap_or_default()
}

/// Kills worker-1, and waits until another worker has finished its task. If worker-1 had no task at that instant, it is
/// killed again.
fn kill_busy_worker(commands: &str, type_in: impl Fn(&str) -> String) {
    let has_its_task = |lists: &[&str]| {
        let board = curl(&["localhost:3001/tasks"]);
        let mut tasks = lists.iter().filter_map(|list| board[list]["tasks"].as_array()).flatten();
        tasks.any(|task| task["workers"][0] == "worker-1")
    };
    wait_until_within(10 * TIMEOUT, "another worker has finished the task", || {
        type_in("docker compose start worker-1");
        wait_until("worker-1 has a task", || has_its_task(&["leased"]));
        type_in(commands);
        wait_until("its task is done", || !has_its_task(&["waiting", "leased"]));
        has_its_task(&["rescued"])
    });
}

/// Types commands that kill n0 and write through n1, changed as the page says if another node leads.
fn kill_leader_of_store(commands: &str, type_in: impl Fn(&str) -> String) {
    let reply = curl(&["-X", "POST", "localhost:3002/who_leads"]);
    let leader = reply["leader"].as_str().unwrap_or_else(|| panic!("{reply} names no leader"));
    let port = if leader == "n0" { "3002" } else { "3001" };
    let output = type_in(&commands.replace("n0", leader).replace("3002", port));
    assert!(output.contains("write_ok") && output.contains("who_leads_ok"), "{output}");
    assert!(!output.contains(&format!("\"leader\":\"{leader}\"")), "{output}");
}

fn expect_writes_without_one_node() {
    let is_up = |port: &u16| curl(&[&format!("localhost:{port}/status")]).is_object();
    let port = wait_for("exactly one node is down", || {
        let ports: Vec<u16> = (3001..=3003).filter(is_up).collect();
        (ports.len() == 2).then(|| ports[0])
    });
    let write = [&format!("localhost:{port}/write"), "-d", r#"{"key": "counter", "value": "1"}"#];
    wait_until("a write succeeds", || curl(&write)["type"] == "write_ok");
}
