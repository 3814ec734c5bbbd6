//! Servers for the Redis protocol: processes that are killed when their value is dropped.

use std::{
    env,
    path::{Path, PathBuf},
};

use harness::{
    Cluster, Folder, Node, Process, command, foreign, free_port, program, require_program,
    wait_until,
};

use crate::redis::resp::{Connection, Reply};

/// Default options, which a test may override. With them a busy machine rarely causes an election, and requests wait
/// until an election is over.
const DEFAULT_OPTIONS: [[&str; 2]; 4] = [
    ["--election-min-ms", "1000"],
    ["--election-max-ms", "2000"],
    ["--request-timeout-ms", "60000"],
    ["--client-timeout-ms", "3600000"],
];

/// A server: one Redis process, or a cluster of ours.
#[derive(Debug)]
pub(crate) struct Server {
    /// The Redis port of each node.
    pub(crate) ports: Vec<u16>,
    processes: Processes,
}

#[derive(Debug)]
enum Processes {
    Redis { _process: Box<Process>, _folder: Folder },
    Archipel(Cluster),
}

/// The releases with which the store is tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Release {
    /// Debian's Redis 7.0.
    Redis7,
    /// Redis 8.8.
    Redis8,
    /// Valkey 9.1, which also installs its programs under the Redis names.
    Valkey9,
}

impl Release {
    /// One of its programs, such as `redis-cli`.
    pub(crate) fn program(self, name: &str) -> PathBuf {
        match self {
            Self::Redis7 => {
                require_program(name);
                name.into()
            }
            Self::Redis8 => foreign(&format!("redis-8/bin/{name}")),
            Self::Valkey9 => foreign(&format!("valkey-9/bin/{name}")),
        }
    }
}

/// The number of nodes in our clusters: `ARCHIPEL_MEMBERS`, or one.
pub(crate) fn members() -> usize {
    env::var("ARCHIPEL_MEMBERS").map_or(1, |text| text.parse().expect("a number of members"))
}

impl Server {
    /// Debian's Redis, without persistence.
    pub(crate) fn redis() -> Self {
        Self::redis_with(&[])
    }

    /// Debian's Redis with additional options.
    pub(crate) fn redis_with(options: &[&str]) -> Self {
        Self::release(Release::Redis7, options)
    }

    /// A release of Redis or Valkey with additional options.
    pub(crate) fn release(release: Release, options: &[&str]) -> Self {
        let port = free_port();
        let folder = Folder::new("redis-server");
        let mut redis = command(release.program("redis-server"));
        redis.args(["--bind", "127.0.0.1", "--save", "", "--repl-diskless-sync-delay", "0"]);
        redis.args(["--port", &port.to_string(), "--dir"]).arg(folder.path());
        let process = Process::watch(redis.args(options));
        process.wait_for_line("Ready to accept connections");
        Self {
            ports: vec![port],
            processes: Processes::Redis { _process: Box::new(process), _folder: folder },
        }
    }

    /// Starts a cluster of `count` nodes, and waits until all features are enabled.
    pub(crate) fn archipel(count: usize) -> Self {
        let mut server = Self::archipel_with(count, &[]);
        server.cluster().wait_for_latest_format();
        server
    }

    /// Starts a cluster with additional options for `archipel node`.
    pub(crate) fn archipel_with(count: usize, options: &[&str]) -> Self {
        Self::archipel_programs(&vec![program(); count], options)
    }

    /// Starts a cluster with one node for each of these programs.
    pub(crate) fn archipel_programs(programs: &[&Path], options: &[&str]) -> Self {
        Self::start(Cluster::new("redis", programs.len()), programs, options)
    }

    /// Starts three nodes whose links can be cut.
    pub(crate) fn archipel_with_network(options: &[&str]) -> Self {
        Self::start(Cluster::with_network("redis", 3), &[program(); 3], options)
    }

    fn start(mut cluster: Cluster, programs: &[&Path], options: &[&str]) -> Self {
        cluster.add_options(&["--system", "store"]);
        cluster.add_options(options);
        for option in DEFAULT_OPTIONS.iter().filter(|[name, _]| !options.contains(name)) {
            cluster.add_options(option);
        }
        let prepare = |(node, program): (&mut Node, &&Path)| {
            let port = free_port();
            node.program = program.to_path_buf();
            node.add_options(&["--redis-address", &format!("127.0.0.1:{port}")]);
            port
        };
        let ports = cluster.nodes.iter_mut().zip(programs).map(prepare).collect();
        let mut server = Self { ports, processes: Processes::Archipel(cluster) };
        server.start_all();
        server
    }

    /// The underlying cluster of an archipel server.
    pub(crate) fn cluster(&mut self) -> &mut Cluster {
        let Processes::Archipel(cluster) = &mut self.processes else {
            panic!("Redis is no cluster")
        };
        cluster
    }

    /// Opens a connection to the node with this index.
    pub(crate) fn open(&self, index: usize) -> Connection {
        Connection::open(self.ports[index]).unwrap()
    }

    /// Sends `kill -9` to the node with this index.
    pub(crate) fn kill(&mut self, index: usize) {
        self.cluster().nodes[index].kill();
    }

    /// Kills the node with this index, and starts another program with its data.
    pub(crate) fn restart_with(&mut self, index: usize, program: &Path) {
        self.kill(index);
        program.clone_into(&mut self.cluster().nodes[index].program);
        self.start_all();
    }

    /// Starts the nodes that do not run, and waits until every port replies to a request that needs a leader.
    fn start_all(&mut self) {
        self.cluster().start_all();
        for port in &self.ports {
            wait_until("the node serves Redis clients", || {
                match Connection::open(*port)
                    .and_then(|mut connection| connection.execute(&["exists", "nothing"]))
                {
                    // With authentication, the reply only asks for a login, which the test does later.
                    Ok(Reply::Error(text)) => text.starts_with("NOAUTH"),
                    reply => matches!(reply, Ok(Reply::Integer(0))),
                }
            });
        }
    }
}
