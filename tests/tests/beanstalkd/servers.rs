//! Servers for the beanstalkd protocol: processes that are killed when their value is dropped.

use std::{env, net::TcpStream};

use harness::{Cluster, Process, command, free_port, require_program, wait_until};

/// The largest job that our server accepts. beanstalkd is configured with the same limit.
const JOB_BYTES_MAX: u32 = 1 << 20;

/// A server: one beanstalkd process, or a cluster of ours.
#[derive(Debug)]
pub(crate) struct Server {
    /// The beanstalkd port of each node.
    pub(crate) ports: Vec<u16>,
    _beanstalkd: Option<Process>,
    _cluster: Option<Cluster>,
}

/// The number of nodes in our clusters: `ARCHIPEL_MEMBERS`, or one.
pub(crate) fn members() -> usize {
    env::var("ARCHIPEL_MEMBERS").map_or(1, |text| text.parse().expect("a number of members"))
}

impl Server {
    /// Debian's beanstalkd.
    pub(crate) fn beanstalkd() -> Self {
        require_program("beanstalkd");
        let port = free_port();
        let mut beanstalkd = command("beanstalkd");
        beanstalkd.args([
            "-l",
            "127.0.0.1",
            "-p",
            &port.to_string(),
            "-z",
            &JOB_BYTES_MAX.to_string(),
        ]);
        let process = Process::watch(&mut beanstalkd);
        wait_until_it_listens(port);
        Self { ports: vec![port], _beanstalkd: Some(process), _cluster: None }
    }

    /// Starts a cluster of `count` nodes.
    pub(crate) fn archipel(count: usize) -> Self {
        let mut cluster = Cluster::new("beanstalkd", count);
        cluster.add_options(&["--system", "queue", "--client-timeout-ms", "3600000"]);
        // With these timeouts a busy machine rarely causes an election, and requests wait until an election is over.
        cluster.add_options(&["--election-min-ms", "1000", "--election-max-ms", "2000"]);
        cluster.add_options(&["--request-timeout-ms", "60000"]);
        let ports = cluster.add_ports("--beanstalkd-address");
        cluster.start_all();
        cluster.wait_for_latest_format();
        ports.iter().copied().for_each(wait_until_it_listens);
        Self { ports, _beanstalkd: None, _cluster: Some(cluster) }
    }
}

/// Waits until the port accepts connections. It sends no request, because the statistics would count it.
fn wait_until_it_listens(port: u16) {
    wait_until("the server listens", || TcpStream::connect(("127.0.0.1", port)).is_ok());
}
