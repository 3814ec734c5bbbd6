//! Patroni manages a PostgreSQL server and its replica, and uses etcd to elect the primary. It reads the cluster's
//! addresses from the member list, so all of this uses TLS.

use std::{
    fs,
    path::PathBuf,
    sync::mpsc::{self, Receiver},
    thread::{self, JoinHandle},
    time::Duration,
};

use harness::{
    Process, Signal, TIMEOUT, command, foreign, free_port, is_running, run, signal, wait_until,
};
use rustix::process::getuid;

use crate::etcd::servers::{Cluster, block_on};

/// The pause between two inserts.
const PAUSE: Duration = Duration::from_millis(100);
/// The number of rows that are written while a member is down. They take longer than Patroni's `loop_wait`.
const ROWS_PER_FAULT: usize = 15;

#[test]
#[ignore = "needs Patroni and PostgreSQL: `cargo xtask ci --only foreign` runs it"]
fn a_database_survives_the_loss_of_cluster_members_and_of_its_own_primary() {
    let mut cluster = Cluster::start_inside_tls(&[]);
    let mut first = Database::start("pg1", &cluster);
    first.wait_until("it leads", |status| status.is_leading);
    sql(first.port, "create table written (number int)");
    let second = Database::start("pg2", &cluster);
    first.wait_until("the replica has all that is written", |status| status.has_replica);

    // The application does not notice that members of the cluster are killed, including the leader.
    let writer = Writer::start(first.port);
    for index in 0..cluster.nodes.len() {
        cluster.kill_member(index);
        writer.wait_for_rows(ROWS_PER_FAULT);
        cluster.start_member(index);
        cluster.wait_until_ready();
    }
    let written = writer.stop();

    first.wait_until("the replica may take over", |status| status.has_replica);
    first.patroni.stop();
    second.wait_until("the replica leads", |status| status.is_leading);
    let count = sql(second.port, "select count(*) from written");
    assert_eq!(count.trim(), written.to_string(), "nothing that was written is lost");
    sql(second.port, "insert into written values (0)");
}

/// Returns the folder of PostgreSQL's programs.
fn postgres() -> PathBuf {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let found = versions.map(|version| version.path().join("bin")).max();
    found.expect("this test needs PostgreSQL; `cargo xtask ci --only tools` installs it")
}

/// A PostgreSQL server managed by Patroni.
struct Database {
    patroni: Process,
    port: u16,
    control: u16,
    folder: PathBuf,
}

/// The status of the server, as reported by Patroni.
struct PatroniStatus {
    is_leading: bool,
    has_replica: bool,
}

impl Database {
    fn start(name: &str, cluster: &Cluster) -> Self {
        let patroni = foreign("python-patroni/bin/patroni");
        let folder = cluster.folder.join(name);
        fs::create_dir_all(&folder).unwrap();
        let port = free_port();
        let control = free_port();
        let settings = CONFIGURATION
            .replace("NAME", name)
            .replace("HOSTS", &cluster.addresses())
            .replace("AUTHORITY", &cluster.cert_file("ca.crt"))
            .replace("CONTROL", &control.to_string())
            .replace("PORT", &port.to_string())
            .replace("BIN", &postgres().display().to_string())
            .replace("FOLDER", &folder.display().to_string());
        let file = folder.join("patroni.yml");
        fs::write(&file, settings).unwrap();
        // PostgreSQL refuses to run as root, so it gets a user namespace in which it has another id.
        let mut start = command(if getuid().is_root() { "unshare" } else { "env" });
        if getuid().is_root() {
            start.args(["--map-user=1000", "--map-group=1000"]);
        }
        Self { patroni: Process::watch(start.arg(patroni).arg(file)), port, control, folder }
    }

    /// Waits until Patroni reports this status.
    #[track_caller]
    fn wait_until(&self, what: &str, condition: impl Fn(&PatroniStatus) -> bool) {
        wait_until(what, || self.status().is_some_and(|status| condition(&status)));
    }

    /// Reads the status from Patroni's REST API; nothing while it does not respond.
    fn status(&self) -> Option<PatroniStatus> {
        let own = self.ask("/patroni")?;
        let cluster = self.ask("/cluster")?;
        let members = cluster["members"].as_array()?;
        Some(PatroniStatus {
            is_leading: own["role"] == "primary" && own["state"] == "running",
            has_replica: members.iter().any(|member| member["role"] == "sync_standby"),
        })
    }

    fn ask(&self, path: &str) -> Option<client::Value> {
        let cluster = client::Cluster::new(vec![format!("127.0.0.1:{}", self.control)]);
        let address = &cluster.addresses()[0];
        let request = client::Request::get(path);
        block_on(cluster.ask_one(address, &request, TIMEOUT)).ok().map(|reply| reply.body)
    }
}

impl Drop for Database {
    /// Patroni starts PostgreSQL as a daemon, which keeps running after Patroni exits.
    fn drop(&mut self) {
        self.patroni.kill();
        let file = fs::read_to_string(self.folder.join("data/postmaster.pid")).unwrap_or_default();
        if let Some(server) = file.lines().next().and_then(|line| line.parse().ok()) {
            signal(server, Signal::QUIT);
            wait_until("PostgreSQL has ended", || !is_running(server));
        }
    }
}

/// Runs an SQL statement that must succeed, and returns its result.
#[track_caller]
fn sql(port: u16, statement: &str) -> String {
    let mut psql = command(postgres().join("psql"));
    psql.args(["-h", "127.0.0.1", "-p", &port.to_string(), "-U", "postgres", "-d", "postgres"]);
    run(psql.args(["-Atqc", statement]).env("PGPASSWORD", "secret")).success()
}

/// Inserts rows until it is stopped or dropped. Every insert must succeed.
struct Writer {
    /// Receives one message before each row is inserted.
    rows: Receiver<()>,
    thread: JoinHandle<u32>,
}

impl Writer {
    fn start(port: u16) -> Self {
        let (sender, rows) = mpsc::channel();
        let thread = thread::spawn(move || {
            let mut written = 0;
            while sender.send(()).is_ok() {
                sql(port, &format!("insert into written values ({written})"));
                written += 1;
                // Sleep: it paces the load.
                thread::sleep(PAUSE);
            }
            written
        });
        Self { rows, thread }
    }

    /// Waits until `count` more rows are inserted.
    fn wait_for_rows(&self, count: usize) {
        self.rows.try_iter().for_each(drop);
        assert!(self.rows.iter().nth(count).is_some(), "every row was taken");
    }

    /// Returns the number of inserted rows.
    fn stop(self) -> u32 {
        drop(self.rows);
        self.thread.join().expect("every row was taken")
    }
}

const CONFIGURATION: &str = "
scope: island
name: NAME
restapi: { listen: '127.0.0.1:CONTROL', connect_address: '127.0.0.1:CONTROL' }
etcd3: { hosts: 'HOSTS', protocol: https, cacert: AUTHORITY }
bootstrap:
  dcs:
    ttl: 60
    loop_wait: 1
    retry_timeout: 25
    synchronous_mode: true
  initdb: [{ encoding: UTF8 }, { locale: C }]
postgresql:
  listen: 127.0.0.1:PORT
  connect_address: 127.0.0.1:PORT
  data_dir: FOLDER/data
  bin_dir: BIN
  pgpass: FOLDER/pgpass
  authentication:
    superuser: { username: postgres, password: secret }
    replication: { username: replicator, password: secret }
  parameters: { unix_socket_directories: '', shared_buffers: 16MB }
  pg_hba:
    - host replication replicator 127.0.0.1/32 scram-sha-256
    - host all all 127.0.0.1/32 scram-sha-256
";
