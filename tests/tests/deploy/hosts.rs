//! Simulated hosts on one machine: 127.0.0.N stands for 192.0.2.N, and each host has its own folders. `host.sh`
//! replaces systemd and follows the unit file in `deploy/`.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use harness::{Folder, Process, TIMEOUT, command, free_ports, program};

/// Message of `expect` for file operations.
const CAN_WRITE: &str = "there is room for temporary files";

/// The hosts of one page. Their processes are killed when this value is dropped.
pub(crate) struct Hosts {
    /// The shells of all blocks so far. A service belongs to the shell that started it.
    shells: Vec<Process>,
    root: Folder,
    port: u16,
    names: BTreeSet<String>,
}

impl Hosts {
    pub(crate) fn new(page: &str) -> Self {
        let root = Folder::new(page);
        fs::create_dir_all(root.join("share")).expect(CAN_WRITE);
        Self { shells: Vec::new(), root, port: free_ports(1), names: BTreeSet::new() }
    }

    /// Runs a block of commands on a host. All of them must succeed.
    pub(crate) fn run(&mut self, host: &str, commands: &str) {
        let folder = self.root.join(host);
        if self.names.insert(host.to_owned()) {
            for part in ["etc", "var/lib/archipel", "usr/local/bin"] {
                fs::create_dir_all(folder.join(part)).expect(CAN_WRITE);
            }
            symlink(program(), self.program_on(host)).expect(CAN_WRITE);
        }
        let mut bash = command("bash");
        bash.args([
            "-eu",
            "-c",
            &format!("{}\n{}", self.script(host), self.localize(host, commands)),
        ])
        .current_dir(&folder)
        .env("HOST", host)
        .env("HOST_FOLDER", &folder)
        .env("EXEC_START", self.exec_start(host));
        let output = self.root.join("output");
        let file = fs::File::create(&output).expect(CAN_WRITE);
        let mut shell =
            Process::start(bash.stdout(file.try_clone().expect(CAN_WRITE)).stderr(file));
        let status = shell.wait_within(2 * TIMEOUT);
        self.shells.push(shell);
        let output = fs::read_to_string(&output).expect("it was made above");
        assert!(status.success(), "on {host}: {commands}\n{status}\n{output}");
    }

    /// Installs a program on all hosts, under the name that the pages use.
    pub(crate) fn install(&self, program: &Path, name: &str) {
        for host in &self.names {
            let index =
                self.program_on(host).with_file_name(Path::new(name).file_name().expect(CAN_WRITE));
            let _ = fs::remove_file(&index);
            symlink(program, index).expect(CAN_WRITE);
        }
    }

    /// The client addresses of the first `count` hosts.
    pub(crate) fn client_addresses(&self, count: usize) -> Vec<String> {
        (1..=count).map(|host| format!("127.0.0.{host}:{}", self.port)).collect()
    }

    fn program_on(&self, host: &str) -> PathBuf {
        self.root.join(host).join("usr/local/bin/archipel")
    }

    /// Kills the process on a host without any notice.
    pub(crate) fn kill(&mut self, host: &str) {
        self.run(host, "service_kill");
    }

    fn script(&self, host: &str) -> String {
        let program = self.program_on(host);
        let folder = program.parent().expect("it is in a folder").display();
        format!("PATH={folder}:$PATH\n{}", include_str!("host.sh"))
    }

    /// Replaces the addresses and folders in the commands by those of this machine.
    fn localize(&self, host: &str, commands: &str) -> String {
        let path_text = |folder: &Path| folder.display().to_string();
        // The port is replaced first, because the folder names contain numbers that could match it.
        commands
            .replace("3000", &self.port.to_string())
            .replace("/etc/archipel", &path_text(&self.root.join(host).join("etc/archipel")))
            .replace(
                "/var/lib/archipel",
                &path_text(&self.root.join(host).join("var/lib/archipel")),
            )
            .replace("/mnt/backup", &path_text(&self.root.join("share")))
            .replace("/usr/local/bin/archipel", &path_text(&self.program_on(host)))
            .replace("192.0.2.", "127.0.0.")
    }

    /// The command that the unit file starts.
    fn exec_start(&self, host: &str) -> String {
        let unit = include_str!("../../../deploy/archipel.service");
        let line = unit.lines().find_map(|line| line.strip_prefix("ExecStart="));
        self.localize(host, line.expect("the unit starts something"))
    }
}
