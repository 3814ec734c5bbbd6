//! Servers for the etcd API: clusters of processes on this machine.

use std::{collections::BTreeMap, env, ops::Deref, path::PathBuf, process::Command};

use client::{Entry, Request};
use etcd_messages::etcdserverpb::{RangeRequest, kv_client::KvClient};
use harness::{Node, Process, TIMEOUT, archipel, command, require_program, run, wait_until};
use tokio::{runtime::Builder, time::timeout};
use tonic::transport::Endpoint;

/// The election timeouts of etcd, and a long request timeout. With our defaults, a busy machine causes elections and
/// failed requests, which etcd's clients do not retry.
const TIMING: [&str; 3] =
    ["--election-min-ms=1000", "--election-max-ms=2000", "--request-timeout-ms=30000"];

/// A program that implements the API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Program {
    /// The installed etcd.
    Etcd,
    /// Our program.
    Archipel,
}

impl Program {
    /// The program under test: `ARCHIPEL_UNDER_TEST` is `etcd` or `archipel`.
    pub(crate) fn under_test() -> Self {
        match env::var("ARCHIPEL_UNDER_TEST").as_deref() {
            Ok("archipel") | Err(_) => Self::Archipel,
            // Running against etcd itself validates the tests.
            Ok("etcd") => Self::Etcd,
            Ok(other) => panic!("ARCHIPEL_UNDER_TEST is etcd or archipel, not {other}"),
        }
    }
}

/// A cluster of either program. etcd members borrow the names, ports and folders of archipel nodes that are never
/// started.
#[derive(Debug)]
pub(crate) struct Cluster {
    program: Program,
    /// The running members of etcd, by index. They are dropped before their folder.
    etcd_processes: BTreeMap<usize, Process>,
    members: harness::Cluster,
    /// The folder of the certificates, if the cluster uses TLS.
    certs: Option<PathBuf>,
}

impl Deref for Cluster {
    type Target = harness::Cluster;

    fn deref(&self) -> &harness::Cluster {
        &self.members
    }
}

impl Cluster {
    /// Starts `count` members, and waits until they serve.
    pub(crate) fn start(program: Program, count: usize) -> Self {
        Self::new(program, count).start_with(&[])
    }

    /// Starts three archipel members with TLS, and creates certificates for these users.
    pub(crate) fn start_inside_tls(users: &[&str]) -> Self {
        let mut cluster = Self::new(Program::Archipel, 3);
        let certs = cluster.certs.insert(cluster.members.folder.join("certs"));
        let users = users.iter().map(|user| vec!["user", user]);
        for args in [vec!["node", "all", "127.0.0.1"]].into_iter().chain(users) {
            run(archipel().arg("certs").args(&args).arg("--dir").arg(&certs)).success();
        }
        let authority = cluster.cert_file("ca.crt");
        let cert = cluster.cert_file("all.crt");
        cluster.start_with(&["--cacert", &authority, "--cert", &cert])
    }

    /// Creates the members `member1`, `member2` and so on. None is running yet.
    pub(crate) fn new(program: Program, count: usize) -> Self {
        Self::with_names(program, (1..=count).map(|number| format!("member{number}")))
    }

    /// Creates members with these names. None is running yet.
    pub(crate) fn with_names(program: Program, names: impl Iterator<Item = String>) -> Self {
        let mut members = harness::Cluster::with_names("etcd", names);
        if program == Program::Archipel {
            members.connect();
            members.add_options(&TIMING);
        }
        Self { program, etcd_processes: BTreeMap::new(), members, certs: None }
    }

    /// Starts all members with these additional options, and waits until they serve.
    pub(crate) fn start_with(mut self, options: &[&str]) -> Self {
        let is_replaced = |old: &str| {
            let name = old.split_inclusive('=').next().filter(|name| name.ends_with('='));
            TIMING.contains(&old)
                && name.is_some_and(|name| options.iter().any(|new| new.starts_with(name)))
        };
        for node in &mut self.members.nodes {
            node.options.retain(|old| !is_replaced(old));
        }
        self.members.add_options(options);
        (0..self.nodes.len()).for_each(|index| self.start_member(index));
        self.wait_until_ready();
        if self.certs.is_none() {
            self.wait_for_latest_format();
        }
        self
    }

    /// Starts or restarts the member with this index.
    pub(crate) fn start_member(&mut self, index: usize) {
        match self.program {
            Program::Archipel => self.members.nodes[index].start(),
            Program::Etcd => {
                let process = Process::watch(&mut self.etcd_command(index));
                self.etcd_processes.insert(index, process);
            }
        }
    }

    /// Kills a member at once, like a power failure.
    pub(crate) fn kill_member(&mut self, index: usize) {
        self.etcd_processes.remove(&index);
        self.members.nodes[index].kill();
    }

    /// The URL for the clients of a member.
    pub(crate) fn url(&self, index: usize) -> String {
        let scheme = if self.certs.is_some() { "https" } else { "http" };
        format!("{scheme}://{}", self.nodes[index].address())
    }

    /// The URLs for the clients of all members.
    pub(crate) fn urls(&self) -> Vec<String> {
        (0..self.nodes.len()).map(|index| self.url(index)).collect()
    }

    /// The path of a certificate or a key.
    pub(crate) fn cert_file(&self, name: &str) -> String {
        self.certs.as_ref().expect("the cluster uses TLS").join(name).display().to_string()
    }

    /// Waits until each member has served a linearizable read. It has then applied all earlier writes.
    pub(crate) fn wait_until_ready(&self) {
        for (index, member) in self.nodes.iter().enumerate() {
            wait_until(&format!("{} is ready", member.name), || block_on(self.is_ready(index)));
        }
    }

    async fn is_ready(&self, index: usize) -> bool {
        if let Some(certs) = &self.certs {
            let address = self.nodes[index].address();
            let entry = Entry::default().inside_tls(&certs.join("ca.crt"), None).unwrap();
            let client = client::Cluster::new(vec![address.clone()]).with_entry(entry);
            let reply = client.ask_one(&address, &Request::get("/ready"), TIMEOUT).await;
            return reply.is_ok_and(|reply| reply.status == 200);
        }
        let channel = Endpoint::from_shared(self.url(index)).unwrap().connect_lazy();
        let read = RangeRequest { key: "any".into(), ..RangeRequest::default() };
        KvClient::new(channel).range(read).await.is_ok()
    }

    fn etcd_command(&self, index: usize) -> Command {
        require_program("etcd");
        let member = &self.nodes[index];
        let url = self.url(index);
        let peer = |member: &Node| format!("http://127.0.0.1:{}", member.peer_port);
        let cluster: Vec<String> =
            self.nodes.iter().map(|member| format!("{}={}", member.name, peer(member))).collect();
        let mut etcd = command("etcd");
        etcd.args(["--logger", "zap", "--log-level", "warn"])
            .args(["--name", &member.name, "--initial-cluster", &cluster.join(",")])
            .args(["--initial-cluster-state", "new", "--data-dir"])
            .arg(&member.folder)
            .args(["--listen-client-urls", &url, "--advertise-client-urls", &url])
            .args(["--listen-peer-urls", &peer(member)])
            .args(["--initial-advertise-peer-urls", &peer(member)])
            .args(&member.options);
        etcd
    }
}

/// Runs a future on this thread. It fails the test if it hangs.
pub(crate) fn block_on<T>(work: impl Future<Output = T>) -> T {
    block_on_long(unless_hanging(work))
}

/// Runs a future whose total time depends on the machine's load. It must limit each of its waits itself.
pub(crate) fn block_on_long<T>(work: impl Future<Output = T>) -> T {
    Builder::new_current_thread().enable_all().build().unwrap().block_on(work)
}

/// Awaits a future, and fails the test if it hangs.
pub(crate) async fn unless_hanging<T>(work: impl Future<Output = T>) -> T {
    timeout(TIMEOUT, work).await.expect("the servers respond")
}
