//! Follows "A lost volume" in `docs/deploy/kubernetes.md`, with the arguments and the environment of the manifest. The
//! cluster was created by its first three nodes, grown from one node, or restored as under "Backups".

use std::fs;

use harness::{
    CommandResult, Folder, Process, free_ports,
    http::{put_key, read_key},
    wait_until,
};

use crate::{
    deploy::files::{Pods, stateful_sets},
    support::steady::{run, run_until_ok, status},
};

const PAGE: &str = include_str!("../../../docs/deploy/kubernetes.md");

/// The manifest on this machine.
struct Deployment {
    pods: Pods,
    /// The StatefulSet of the first three nodes.
    first_set: String,
    joiner_set: String,
}

impl Deployment {
    fn new() -> Self {
        let [first_set, joiner_set] = stateful_sets("kubernetes.yaml").try_into().unwrap();
        let pods = Pods {
            service: "archipel",
            folder: Folder::new("lost-volume"),
            first_port: free_ports(4),
        };
        Self { pods, first_set, joiner_set }
    }

    /// The name and the port of a pod of the first StatefulSet.
    fn pod(&self, number: u16) -> (String, u16) {
        (format!("archipel-{number}"), self.pods.first_port + number)
    }

    fn start_first_pods(&self, set: &str) -> Vec<Process> {
        self.pods.start(set, &[0, 1, 2].map(|number| self.pod(number)))
    }

    fn first_set_with(&self, argument: &str) -> String {
        let last = "            - --trust-network\n";
        assert!(self.first_set.contains(last));
        self.first_set.replace(last, &format!("{last}            - {argument}\n"))
    }

    fn delete_volume(&self, pod: &str) {
        fs::remove_dir_all(self.pods.folder.join(pod)).unwrap();
    }

    /// Runs the section's `kubectl exec` command that contains `text`, against the node of the pod that it names.
    fn exec(&self, text: &str) -> CommandResult {
        let section = PAGE.split_once("## A lost volume").unwrap().1;
        let mut commands =
            section.split('`').filter_map(|code| code.strip_prefix("kubectl exec archipel-"));
        let command = commands.find(|command| command.contains(text)).unwrap();
        let (number, arguments) = command.split_once(" -- archipel ").unwrap();
        let (_, port) = self.pod(number.parse().unwrap());
        run(&Vec::from_iter(arguments.replace("3000", &port.to_string()).split(' ')))
    }

    /// Restarts `archipel-0` on an empty volume, as a pod of `set`, and follows the steps of the page.
    fn replace_first_node(&self, mut processes: Vec<Process>, set: &str) {
        let (name, port) = self.pod(0);
        processes[0].kill();
        self.delete_volume(&name);
        processes[0] = self.pods.spawn(set, &name, port);
        wait_until("the node is fenced", || status(port)["isolation"] == "fenced");

        // An attempt with an unknown outcome may have removed the member, so the member list decides, not the exit
        // code.
        wait_until("the member is removed", || {
            self.exec("member remove");
            !self.exec("member list").success().contains(&name)
        });
        let joiner = [("archipel-joiner-0".to_owned(), self.pods.first_port + 3)];
        let wait_for_three_voters = || {
            wait_until("the new node is a voter", || {
                let list = self.exec("member list").success();
                let id = status(joiner[0].1)["node"]["id"].as_str().unwrap_or("none").to_owned();
                list.matches("voter").count() == 3
                    && list.contains(&id)
                    && !list.contains("learner")
            });
            assert_eq!(read_key(joiner[0].1, "a"), "kept");
        };
        let mut joined = self.pods.start(&self.joiner_set, &joiner);
        wait_for_three_voters();

        // The page's last sentence: a node that has joined replaces itself, even while the fenced node still runs.
        joined[0].kill();
        self.delete_volume(&joiner[0].0);
        joined = self.pods.start(&self.joiner_set, &joiner);
        wait_for_three_voters();

        processes[0].kill();
        wait_until("the doctor finds no problem", || self.exec("doctor").status.success());
        drop(joined);
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_lost_volume_is_replaced_in_a_bootstrapped_cluster() {
    let deployment = Deployment::new();
    let processes = deployment.start_first_pods(&deployment.first_set);
    put_key(deployment.pod(0).1, "a", "kept");
    deployment.replace_first_node(processes, &deployment.first_set);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_lost_volume_is_replaced_in_a_grown_cluster() {
    let deployment = Deployment::new();
    let is_other_peer = |line: &&str| line.contains("archipel-1=") || line.contains("archipel-2=");
    let lines: Vec<&str> =
        deployment.first_set.lines().filter(|line| !is_other_peer(line)).collect();
    let single_set = lines.join("\n").replace("nodes:3000,", "nodes:3000");
    let mut processes = deployment.pods.start(&single_set, &[deployment.pod(0)]);
    put_key(deployment.pod(0).1, "a", "kept");
    for number in [1, 2] {
        processes.extend(deployment.pods.start(&deployment.joiner_set, &[deployment.pod(number)]));
        processes[usize::from(number)].wait_for_line("is a voter now");
    }
    // The remaining nodes must have received the last change, or they could not elect a leader.
    put_key(deployment.pod(2).1, "b", "after the last change");
    read_key(deployment.pod(1).1, "b");
    deployment.replace_first_node(processes, &single_set);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_lost_volume_is_replaced_in_a_restored_cluster() {
    let deployment = Deployment::new();
    let original = deployment.start_first_pods(&deployment.first_set);
    let (_, port) = deployment.pod(0);
    put_key(port, "a", "kept");
    let backup = deployment.pods.folder.join("nightly").display().to_string();
    run_until_ok(&["backup", &backup, "--cluster", &port.to_string()]);
    drop(original);
    (0..3).for_each(|number| deployment.delete_volume(&deployment.pod(number).0));
    let restoring_set =
        deployment.first_set_with("--restore=/backups/nightly\n            - --keep-auth");
    drop(deployment.start_first_pods(&restoring_set));
    let processes = deployment.start_first_pods(&deployment.first_set);
    deployment.replace_first_node(processes, &deployment.first_set);
}
