//! Tests interception with two real processes that communicate on ports chosen by the system.

use std::{
    io::{self, BufRead, BufReader, PipeReader, PipeWriter, Write},
    process::Command,
    sync::Arc,
};

use fault_proxy::{Impact, Network};
use process_runner::Process;

use super::{Router, Supervisor};

/// Executes each line in a new thread of a child process, and prints the variable `result` or the error.
const INTERPRETER: &str = "
import errno, os, select, sys, threading
from socket import *
def run(line):
    try: exec(line, globals()); print(globals().pop('result', ''), flush=True)
    except Exception as error: print(errno.errorcode.get(getattr(error, 'errno', 0), repr(error)), flush=True)
setdefaulttimeout(60)
if os.fork(): os.wait()
for line in sys.stdin: threading.Thread(target=run, args=[line]).start()
";

struct Node {
    input: PipeWriter,
    output: BufReader<PipeReader>,
    _process: Process,
}

impl Node {
    fn start(index: usize, router: &Arc<Router>) -> Self {
        let (stdin, input) = io::pipe().unwrap();
        let (output, stdout) = io::pipe().unwrap();
        let mut python = Command::new("python3");
        python.args(["-c", INTERPRETER]).stdin(stdin).stdout(stdout);
        let supervisor = Supervisor::new(index, Some(Arc::clone(router)), None).unwrap();
        Self { input, output: BufReader::new(output), _process: supervisor.start(python).unwrap() }
    }

    fn ask(&mut self, line: &str) -> String {
        writeln!(self.input, "{line}").unwrap();
        let mut result = String::new();
        self.output.read_line(&mut result).unwrap();
        result.trim_end().to_owned()
    }

    #[track_caller]
    fn run(&mut self, line: &str) {
        assert_eq!(self.ask(line), "", "{line}");
    }
}

fn start() -> (Network, Arc<Router>, [Node; 2]) {
    let network = Network::on_demand(&[0, 0]);
    let router = Arc::new(Router::new(&network).unwrap());
    let nodes = [0, 1].map(|index| Node::start(index, &router));
    (network, router, nodes)
}

#[test]
#[ignore = "needs seccomp and IPv6: `cargo xtask ci --only models` runs it"]
fn ipv4_and_ipv6_connections_are_transparently_redirected_through_a_proxy() {
    let (network, router, [mut server, mut client]) = start();
    for (listener, family, host) in [
        ("('127.0.0.1', 0)", "AF_INET", "localhost"),
        ("('127.0.0.2', 0)", "AF_INET", "127.0.0.2"),
        ("('127.0.0.1', 0)", "AF_INET6", "::ffff:127.0.0.1"),
        ("('::1', 0), family=AF_INET6", "AF_INET6", "::1"),
    ] {
        let port =
            server.ask(&format!("s = create_server({listener}); result = s.getsockname()[1]"));
        // With a timeout, Python's sockets are non-blocking.
        for timeout in ["None", "60"] {
            let before = network.passed_bytes(0);
            client.run(&format!(
                "c = socket({family}); c.settimeout({timeout}); c.connect(('{host}', {port}))"
            ));
            assert_eq!(client.ask("c.sendmsg([b'x']); result = c.getpeername()[1]"), port);
            assert_eq!(server.ask("result = s.accept()[0].recv(1)"), "b'x'");
            server.run("own = create_connection(s.getsockname()[:2]); own.send(b'y'); s.accept()[0].recv(1)");
            assert_eq!(network.passed_bytes(0), before + 1, "{host}");
        }
    }
    assert_eq!(router.bypass(), None);
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only models` runs it"]
fn connect_hangs_during_a_partition_without_holding_up_other_calls_and_is_refused_at_a_closed_port()
{
    let (network, _, [mut server, mut client]) = start();
    let port = server.ask("s = create_server(('127.0.0.1', 0)); result = s.getsockname()[1]");
    let connect = format!("create_connection(('127.0.0.1', {port})).close()");
    network.partition(&[0]);
    network.drop_packets();
    client.run(&format!("peer = ('127.0.0.1', {port}); c = socket(); c.settimeout(None)"));
    client.run("blocked = threading.Thread(target=c.connect, args=[peer]); blocked.start()");
    assert!(client.ask("create_connection(peer, 0.5)").contains("timed out"));
    assert_eq!(client.ask("result = blocked.is_alive()"), "True");

    network.heal();
    client.run("blocked.join(); c.send(b'x')");
    assert_eq!(server.ask("result = s.accept()[0].recv(1)"), "b'x'");
    assert!(network.passed_bytes(0) > 0);
    server.run("s.close()");
    assert_eq!(client.ask(&connect), "ECONNREFUSED");
    assert_eq!(client.ask(&format!("setdefaulttimeout(None); {connect}")), "ECONNREFUSED");

    network.partition(&[0]);
    network.drop_packets();
    assert!(client.ask("create_connection(peer, 0.5)").contains("timed out"));
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only models` runs it"]
fn a_kill_during_an_intercepted_call_is_not_reported_as_a_bypass() {
    let network = Network::on_demand(&[0, 0]);
    let router = Arc::new(Router::new(&network).unwrap());
    for _ in 0..100 {
        let mut node = Node::start(0, &router);
        node.run("s = socket(type=SOCK_DGRAM); s.bind(('127.0.0.1', 0)); own = s.getsockname()");
        node.run("send = lambda: [s.sendto(b'x', own) for _ in iter(int, 1)]");
        node.run("for _ in range(16): threading.Thread(target=send).start()");
    }
    assert_eq!(router.bypass(), None);
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only models` runs it"]
fn a_partition_drops_datagrams_but_a_connected_udp_socket_is_reported_as_a_bypass() {
    let (network, router, [mut server, mut client]) = start();
    let port = server
        .ask("s = socket(type=SOCK_DGRAM); s.bind(('127.0.0.1', 0)); result = s.getsockname()[1]");
    client.run("s = socket(type=SOCK_DGRAM); s.bind(('127.0.0.1', 0))");
    client.run(&format!("peer = ('127.0.0.1', {port}); s.sendto(b'before', peer)"));
    assert_eq!(server.ask("result, peer = s.recvfrom(9)"), "b'before'");
    network.partition(&[0]);
    for node in [&mut server, &mut client] {
        let send = "result = s.sendto(b'lost', peer), s.sendmsg([b'lost', b'too'], [], 0, peer)";
        assert_eq!(node.ask(send), "(4, 7)");
    }
    client.run("import ctypes as c, struct; buffer = c.create_string_buffer; data = buffer(5)");
    client.run("name = buffer(struct.pack('!BxH4s8x', AF_INET, peer[1], inet_aton(peer[0])))");
    client.run("iovec = (c.c_uint64 * 2)(c.addressof(data), 5)");
    client.run("batch = (c.c_uint64 * 8)(c.addressof(name), 16, c.addressof(iovec), 1)");
    assert_eq!(
        client.ask("result = c.CDLL(None).sendmmsg(s.fileno(), batch, 1, 0), batch[7]"),
        "(1, 5)"
    );
    network.heal();
    client.run("s.sendto(b'after', peer)");
    assert_eq!(server.ask("result = s.recv(9); s.sendto(result, peer)"), "b'after'");
    assert_eq!(client.ask("result = s.recv(9)"), "b'after'");
    assert_eq!(network.impact_count(Impact::Stopped), 5);
    assert_eq!(router.bypass(), None);
    client.run("s.connect(peer)");
    assert!(router.bypass().unwrap().starts_with("n2 uses a connected UDP socket"));
}
