//! The files in `deploy/`, and the commands in the pages about them.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
    process::Command,
};

use harness::{Folder, Process, archipel, free_ports, run, wait_until};

/// What the kubelet sets for the Service `archipel`, unless a pod turns service links off.
const SERVICE_LINK: (&str, &str) = ("ARCHIPEL_PORT", "tcp://192.0.2.1:3000");

/// The names and texts of the files in a folder of the repository whose names begin with `prefix`.
fn files(folder: &str, prefix: &str) -> BTreeMap<String, String> {
    let entries =
        folder_listing::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(folder));
    let names = entries.unwrap().map(Result::unwrap).map(|entry| (entry.file_name(), entry.path()));
    let names = names.map(|(name, path)| (name.into_string().unwrap(), path));
    let names = names.filter(|(name, _)| name.starts_with(prefix));
    names.map(|(name, path)| (name, fs::read_to_string(path).unwrap())).collect()
}

/// The lines of YAML that are nested in the first line `key`, without comments.
fn nested<'a>(text: &'a str, key: &str) -> Vec<&'a str> {
    let depth = |line: &str| line.len() - line.trim_start().len();
    let lines = text.lines().filter(|line| !line.is_empty() && !line.trim().starts_with('#'));
    let mut lines = lines.skip_while(|line| line.trim() != key);
    let outer = lines.next().map_or(0, depth);
    lines.take_while(|line| depth(line) > outer).collect()
}

/// The items of the YAML list `[a, "b"]` in a line.
fn items(line: &str) -> impl Iterator<Item = &str> {
    line.split(['[', ']']).nth(1).unwrap().split(", ").map(|item| item.trim_matches('"'))
}

/// The pods of a manifest on this machine. Each has a folder in place of its volume, and a port in place of its host.
pub(super) struct Pods {
    pub(super) service: &'static str,
    pub(super) folder: Folder,
    pub(super) first_port: u16,
}

impl Pods {
    /// Changes the hosts and folders in an argument or a variable of the pod `name`.
    fn localize(&self, name: &str, text: &str) -> String {
        let service = self.service;
        let folder = self.folder.join(name);
        let mut text = text.replace("$(ARCHIPEL_NAME)", name).replace("0.0.0.0", "127.0.0.1");
        for number in 0..3 {
            let address = format!("127.0.0.1:{}", self.first_port + number);
            text = text.replace(&format!("{service}-{number}.{service}-nodes:3000"), &address);
        }
        let text = text.replace(&format!("{name}.{service}-nodes"), "127.0.0.1");
        text.replace("/data", folder.to_str().unwrap())
            .replace("/backups", self.folder.to_str().unwrap())
    }

    /// The command for the program, with the environment of the pod `name`. That includes the service link, as it would
    /// with users' own manifests.
    fn command(&self, document: &str, name: &str) -> Command {
        let mut command = archipel();
        command.envs([SERVICE_LINK]);
        let variables =
            nested(document, "env:").iter().map(|line| line.trim()).collect::<Vec<_>>().join(" ");
        for variable in variables.split("- name: ").skip(1) {
            let (key, value) = variable.trim().split_once(' ').unwrap();
            let value = match value.strip_prefix("value: ") {
                Some(value) => value.trim_start_matches(">- ").trim_matches('"'),
                None if value.contains("metadata.name") => name,
                None => panic!("the source of {key} is unknown"),
            };
            command.env(key, self.localize(name, value));
        }
        command
    }

    /// Starts one pod of a StatefulSet.
    pub(super) fn spawn(&self, set: &str, name: &str, port: u16) -> Process {
        let args = nested(set, "args:").into_iter();
        let args = args.map(|arg| self.localize(name, arg.trim().strip_prefix("- ").unwrap()));
        // With `--port`, the node would not read ARCHIPEL_PORT. So the port is passed in the old variable, which has
        // lower priority.
        Process::watch(self.command(set, name).args(args).env("PORT", port.to_string()))
    }

    /// Starts the pods of a StatefulSet, given by name and port, and waits until their probes succeed.
    pub(super) fn start(&self, set: &str, pods: &[(String, u16)]) -> Vec<Process> {
        let mut processes: Vec<Process> =
            pods.iter().map(|(name, port)| self.spawn(set, name, *port)).collect();
        for ((name, port), process) in pods.iter().zip(&mut processes) {
            process.wait_for_line("ARCHIPEL_PORT is ignored");
            for probe in set.lines().filter(|line| line.contains("exec: { command: [")) {
                let mut command = self.command(set, name);
                command
                    .args(items(probe).skip(1).map(|arg| arg.replace("3000", &port.to_string())));
                wait_until(probe, || {
                    assert_eq!(process.exit_status(), None, "{name} has ended");
                    run(&mut command).status.success()
                });
            }
        }
        processes
    }
}

/// The StatefulSets of a manifest: that of the first nodes, and that of the nodes that join.
pub(super) fn stateful_sets(file: &str) -> Vec<String> {
    let manifest = &files("deploy", file)[file];
    let documents = manifest.split("\n---\n");
    documents.filter(|document| document.contains("kind: StatefulSet")).map(str::to_owned).collect()
}

/// Starts the first three nodes of a manifest and one that joins them.
fn start_manifest(file: &str, service: &'static str) -> (Vec<Process>, Pods) {
    let sets = stateful_sets(file);
    let pods = Pods { service, folder: Folder::new("manifest"), first_port: free_ports(4) };
    let first = [0, 1, 2].map(|number| (format!("{service}-{number}"), pods.first_port + number));
    let mut processes = pods.start(&sets[0], &first);
    processes.extend(pods.start(&sets[1], &[(format!("{service}-joiner-0"), pods.first_port + 3)]));
    (processes, pods)
}

#[test]
fn nodes_and_backups_run_with_the_arguments_and_the_environment_of_the_manifests() {
    let (_nodes, pods) = start_manifest("kubernetes.yaml", "archipel");
    let job = include_str!("../../../deploy/kubernetes-backup.yaml");
    let args = items(job.lines().find(|line| line.contains("args: [")).unwrap());
    let mut backup = pods.command(job, "backup");
    backup.args(args.map(|arg| pods.localize("backup", arg)));
    // Kubernetes retries a job that fails.
    wait_until("the job succeeds", || run(&mut backup).status.success());
}

#[test]
fn leaderless_nodes_run_with_the_arguments_and_the_environment_of_their_manifest() {
    start_manifest("kubernetes-dynamo.yaml", "dynamo");
}

#[test]
fn all_pods_turn_service_links_off() {
    for (name, manifest) in files("deploy", "kubernetes") {
        let count = |line: &str| manifest.lines().filter(|other| other.trim() == line).count();
        assert_eq!(count("enableServiceLinks: false"), count("containers:"), "{name}");
    }
}

#[test]
fn a_port_variable_that_is_not_a_service_link_is_still_validated() {
    let result = run(archipel().args(["node", "--print-config"]).env("ARCHIPEL_PORT", "30o0"));
    assert_eq!(result.code, Some(2), "{result:?}");
    let config = run(archipel().args(["node", "--print-config"]).envs([SERVICE_LINK])).success();
    assert!(config.contains("port = 3000"), "{config}");
}

#[test]
fn no_step_for_kubernetes_is_undone_by_applying_the_manifest_again() {
    let page = include_str!("../../../docs/deploy/kubernetes.md");
    for command in ["scale statefulset", "set image statefulset", "edit ", "patch "] {
        assert!(!page.contains(&format!("kubectl {command}")), "{command}");
    }
}

#[test]
fn each_compose_file_builds_an_image_once_and_has_services_of_its_own() {
    let mut all_services = BTreeSet::new();
    for (name, text) in files("deploy", "compose-") {
        // A top-level `name` is not allowed: it sets the project name, after which volumes are named, and
        // docker-compose 1 refuses it.
        assert!(!text.contains("\nname:"), "{name}");
        let services = nested(&text, "services:");
        for service in services.iter().filter(|line| !line.starts_with("   ")) {
            assert!(all_services.insert(service.to_string()), "{name} repeats{service}");
        }
        assert!(!text.contains("\n  build:"), "{name} builds in a shared part");
        let builds = services.iter().filter(|line| line.trim().starts_with("build:")).count();
        assert_eq!(builds, text.matches("image: archipel").count(), "{name}");
    }
}

#[test]
fn documented_commands_that_read_the_systemd_units_folder_use_sudo() {
    for (name, page) in files("docs/deploy", "") {
        let commands = page.lines().flat_map(|line| line.split('`'));
        for command in commands.filter(|command| command.contains("--dir /var/lib/archipel")) {
            assert!(!command.starts_with("archipel "), "{name} lacks sudo: {command}");
        }
    }
}

#[test]
fn ports_are_published_on_loopback_unless_the_variable_says_otherwise() {
    let mut texts = files("deploy", "compose-");
    texts.extend(files("course/folder/src", "course-compose"));
    texts.extend(files("course/folder/src", "compose.rs"));
    for (name, text) in texts {
        let is_shipped = name.starts_with("compose-");
        let host = if is_shipped { "${ARCHIPEL_PUBLISH:-127.0.0.1}:" } else { "127.0.0.1:" };
        for port in text.lines().filter(|line| line.trim().starts_with("ports:")).flat_map(items) {
            assert!(port.starts_with(host), "{name} publishes {port}");
        }
        assert_eq!(text.contains("--system, chat"), text.contains("--require-root"), "{name}");
    }
    for (name, manifest) in files("deploy", "kubernetes") {
        let rules =
            nested(&manifest, "ingress:").into_iter().filter(|line| line.starts_with("    -"));
        rules.for_each(|rule| assert_eq!(rule.trim(), "- from:", "{name} admits every pod"));
    }
}
