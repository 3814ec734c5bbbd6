//! Runs the same commands on etcd and on archipel: the output and the exit code must be the same.
//!
//! The commands are in `side_by_side/`, one on each line. The text after `<<` is the command's input, in which `\n`
//! ends a line; `''` is an empty argument. A line that begins with `~` must differ: the comment above it explains why
//! ours differs on purpose. `raise ALARM` is a command that etcdctl lacks.

use etcd_messages::etcdserverpb::{
    AlarmRequest, AlarmType, alarm_request::AlarmAction, maintenance_client::MaintenanceClient,
};
use tonic::transport::Endpoint;

use super::Etcdctl;
use crate::etcd::servers::{Program, block_on};

/// The output that a user sees in a terminal.
#[derive(Debug, PartialEq, Eq)]
struct TerminalOutput {
    code: Option<i32>,
    stdout: String,
    stderr: String,
}

/// Runs the commands on a new etcd and on a new cluster of ours.
fn compare(script: &str) {
    let start = |program| Etcdctl::start_program(program, 1);
    let theirs = start(Program::Etcd);
    let ours = start(Program::Archipel);
    let mut wrong = Vec::new();
    for line in script.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (command, differs) = match line.strip_prefix("~ ") {
            Some(command) => (command, true),
            None => (line, false),
        };
        let their = theirs.see(command);
        let our = ours.see(command);
        if (their == our) == differs {
            wrong.push(format!("{line}\n  etcd: {their:?}\n  ours: {our:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

impl Etcdctl {
    fn see(&self, line: &str) -> TerminalOutput {
        if let Some(kind) = line.strip_prefix("raise ") {
            self.raise(AlarmType::from_str_name(kind).expect("a kind of alarm"));
            return TerminalOutput { code: None, stdout: String::new(), stderr: String::new() };
        }
        let (args, input) = line.split_once("<<").unwrap_or((line, ""));
        let args: Vec<&str> = args.split_whitespace().map(|word| word.trim_matches('\'')).collect();
        let output = self.run_with_input(&args, &input.trim_start().replace("\\n", "\n"));
        let member = &self.cluster.nodes[0];
        let ports = [member.client_port, member.peer_port].map(|port| format!(":{port}"));
        TerminalOutput {
            code: output.code,
            stdout: without_varying_parts(&output.stdout, &ports),
            stderr: without_varying_parts(&output.stderr, &ports),
        }
    }
}

impl Etcdctl {
    /// Raises an alarm for member 7, which need not exist.
    fn raise(&self, kind: AlarmType) {
        let request =
            AlarmRequest { action: AlarmAction::Activate.into(), member_id: 7, alarm: kind.into() };
        let endpoint = Endpoint::from_shared(self.cluster.url(0)).unwrap();
        let raised = block_on(async {
            let mut maintenance = MaintenanceClient::new(endpoint.connect().await.unwrap());
            maintenance.alarm(request).await
        });
        assert_eq!(raised.unwrap().into_inner().alarms.len(), 1);
    }
}

/// Removes what differs between runs: ports, log lines, ids of leases and members, durations.
fn without_varying_parts(text: &str, ports: &[String; 2]) -> String {
    let lines = text.lines().filter(|line| !line.contains("\"level\":\"warn\""));
    let mut plain = String::new();
    for line in lines {
        let line = ports.iter().fold(line.to_owned(), |line, port| line.replace(port, ":PORT"));
        let line = line.split("took = ").next().unwrap_or_default();
        let args = line.split(' ').map(|word| {
            let number = word.trim_matches(|character| "(),".contains(character));
            let is_drawn =
                number.len() >= 15 && number.bytes().all(|byte| byte.is_ascii_hexdigit());
            if is_drawn { "ID" } else { word }
        });
        plain += &args.collect::<Vec<_>>().join(" ");
        plain.push('\n');
    }
    plain
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only foreign` runs it"]
fn users_roles_and_permissions_are_as_in_etcd() {
    compare(include_str!("side_by_side/auth"));
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only foreign` runs it"]
fn an_alarm_blocks_the_same_requests_as_in_etcd() {
    compare(include_str!("side_by_side/alarms"));
}
