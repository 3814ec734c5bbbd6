//! Short requests whose results would fill the memory never crash a node, either immediately or after a restart.

use crate::redis::{
    resp::{Connection, Reply, ok},
    servers::Server,
};

fn peak_mib(client: &mut Connection) -> u64 {
    client.info("memory", "used_memory_peak").unwrap().parse::<u64>().unwrap() >> 20
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn a_node_refuses_excessive_results_and_starts_again() {
    let mut server = Server::archipel_with(1, &["--memory-mib", "256"]);
    let mut client = server.open(0);
    for script in [
        "local t = {} for i = 1, 250 do t[i] = string.rep('x', 1e6) .. i end return #t",
        "return #string.gsub(string.rep('x', 1e6), '.+', string.rep('%0', 4000))",
        "for i = 1, 100 do redis.call('setrange', i, 6e7, 'x') end",
        "redis.call('sadd', 'set', string.rep('x', 1e4)) return #redis.call('srandmember', 'set', -1e6)",
    ] {
        let reply = client.execute(&["eval", script, "0"]).unwrap();
        assert!(
            matches!(&reply, Reply::Error(text) if text.contains("too much memory")),
            "{reply:?}"
        );
    }
    assert_eq!(client.execute(&["set", "key", "1"]).unwrap(), ok());
    let before_mib = peak_mib(&mut client);
    server.restart_with(0, harness::program());
    assert_eq!(server.open(0).execute(&["dbsize"]).unwrap(), Reply::Integer(1));
    let after_mib = peak_mib(&mut server.open(0));
    assert!(
        before_mib.max(after_mib) <= 256,
        "{before_mib} MiB, and {after_mib} MiB after the restart"
    );
}
