//! What counts towards `maxmemory`.

use crate::redis::{
    resp::{Reply, ok},
    servers::Server,
};

#[test]
fn published_messages_evict_no_key() {
    let server = Server::archipel(1);
    let mut client = server.open(0);
    for setting in [["maxmemory", "1mb"], ["maxmemory-policy", "allkeys-lru"]] {
        assert_eq!(client.execute(&[["config", "set"], setting].concat()).unwrap(), ok());
    }
    let fill = "for key = 1, 1000 do redis.call('set', key, key) end";
    client.execute(&["eval", fill, "0"]).unwrap();
    // The last message is large enough to be sent in chunks.
    for bytes in [100_000; 20].into_iter().chain([3_000_000]) {
        let reply = client.execute(&["publish", "nobody", &"x".repeat(bytes)]).unwrap();
        assert_eq!(reply, Reply::Integer(0));
    }
    assert_eq!(client.execute(&["set", "new", "1"]).unwrap(), ok());
    assert_eq!(client.execute(&["dbsize"]).unwrap(), Reply::Integer(1001));
}
