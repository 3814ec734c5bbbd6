//! Commands and results that begin with format 11.

use kernel::FormatVersion;

use crate::replica::{Replica, parse_command};

/// Requests, each with a part of its reply before format 11 and a part of its reply since then.
const CHANGES: [(&str, &str, &str); 13] = [
    ("hexpire h 9 fields 1 a", "unknown command", ":1"),
    ("hscan h 0 novalues", "syntax", "*1"),
    ("set s 1 ifne 2", "syntax", "OK"),
    ("xread streams x +", "Invalid", "1-0"),
    ("xreadgroup group g c claim 0 streams x >", "syntax", "*-1"),
    ("xinfo consumers x g", "*0", "inactive\r\n:-1"),
    ("xtrim x maxlen 0 acked", "syntax", ":1"),
    ("zrange z [b [c bylex", "*0", "b\r\n$1\r\nc"),
    ("fcall mIXED 0", "not found", ":7"),
    ("eval return(redis.REDIS_VERSION) 0", "7.0.15", "7.4.0"),
    ("eval return(os.clock()<1) 0", "nonexistent", ":1\r"),
    ("eval return(redis.call('blpop','none',0)) 0", "not allowed", "$-1"),
    ("bitcount none a b", ":0", "not an integer"),
];

#[test]
fn results_change_only_when_all_members_are_upgraded() {
    let mut replica = Replica::new(FormatVersion(10));
    for request in [
        "hset h a 1",
        "zadd z 1 a 2 b 3 c",
        "xadd x 1 a b",
        "xgroup create x g $",
        "xreadgroup group g c streams x >",
    ] {
        replica.run(request);
    }
    let mut load = parse_command("function load");
    load.0.push("#!lua name=a\nredis.register_function('Mixed', function() return 7 end)".into());
    replica.run_all(vec![load]);
    for (request, before, _) in CHANGES {
        let reply = replica.run(request);
        assert!(reply.contains(before), "{request}: {reply}");
    }
    replica.upgrade(FormatVersion(11));
    for (request, _, since) in CHANGES {
        let reply = replica.run(request);
        assert!(reply.contains(since), "{request}: {reply}");
    }
    replica.check();
}
