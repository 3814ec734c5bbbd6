//! The access table: each entry point of a node, its handling of web pages and of too many requests, and who may use
//! each route and command of each system. Tests fail if a node has something that is not listed here;
//! `docs/deploy/security.md` explains the same in words.
//!
//! ```text
//! callers, in this order:  nobody · a user without a role · a user with a role for some names · root
//! what each is told:       y  may do that    w  must say who it is    n  may not
//! ```

/// An entry point of a node: a crate in the folder `servers`.
pub(crate) struct EntryPoint {
    /// The crate's folder.
    pub(crate) server: &'static str,
    /// A system with this entry point, or `lab` for `archipel lab serve`, which has no users.
    pub(crate) system: &'static str,
    /// The offset of this entry point's port from the HTTP port in `archipel up`. A shared HTTP port refuses
    /// cross-origin pages, and a separate port refuses anything that looks like HTTP.
    pub(crate) offset: u16,
    /// A request: an HTTP method and path, or a line.
    pub(crate) request_line: &'static str,
    /// Text in the response.
    pub(crate) expected: &'static str,
    /// Whether `--requests-per-second` applies.
    pub(crate) is_rate_limited: bool,
}

const fn http(
    server: &'static str,
    system: &'static str,
    request_line: &'static str,
) -> EntryPoint {
    EntryPoint {
        server,
        system,
        offset: 0,
        request_line,
        expected: "HTTP/1.1 200",
        is_rate_limited: true,
    }
}

/// All entry points.
pub(crate) const ENTRY_POINTS: &[EntryPoint] = &[
    http("http-kv", "kv", "GET /keys"),
    http("etcd", "kv", "POST /v3/maintenance/status"),
    http("http-queue", "queue", "GET /queues"),
    http("http-store", "store", "GET /keys"),
    http("http-chat", "chat", "GET /rooms"),
    http("http-shop", "shop", "GET /animals"),
    http("http-bank", "bank", "GET /cards"),
    http("http-dynamo", "dynamo", "GET /ring"),
    http("cluster-page", "kv", "GET /cluster/"),
    http("lab", "lab", "POST /echo"),
    EntryPoint {
        server: "beanstalkd",
        system: "queue",
        offset: 8299,
        request_line: "list-tubes",
        expected: "OK 14",
        is_rate_limited: true,
    },
    EntryPoint {
        server: "redis",
        system: "store",
        offset: 3378,
        request_line: "ECHO heard",
        expected: "heard",
        is_rate_limited: true,
    },
    EntryPoint {
        server: "irc",
        system: "chat",
        offset: 3666,
        request_line: "PING heard",
        expected: "PONG",
        is_rate_limited: true,
    },
];

/// The routes of each system, in addition to those of every node.
pub(crate) const SYSTEMS: &[(&str, &[&[Row]])] = &[
    ("kv", &[OF_REPLICAS, OF_KV]),
    ("queue", &[OF_REPLICAS, OF_QUEUE]),
    ("store", &[OF_REPLICAS, OF_STORE]),
    ("chat", &[OF_REPLICAS, OF_CHAT]),
    ("shop", &[OF_REPLICAS, OF_SHOP]),
    ("bank", &[OF_REPLICAS, OF_BANK]),
    ("market", &[OF_REPLICAS, OF_SHOP, OF_BANK]),
    ("dynamo", &[OF_DYNAMO]),
];

/// A method, the documented path, the requested path, a body, and the outcome for each caller. `{id}` is a new task
/// each time, `{n}` the number of the caller.
pub(super) type Row = (&'static str, &'static str, &'static str, &'static str, &'static str);

/// The routes of every node.
pub(super) const OF_NODES: &[Row] = &[
    ("get", "/", "/", "", "yyyy"),
    ("get", "/openapi.json", "/openapi.json", "", "yyyy"),
    ("get", "/health", "/health", "", "yyyy"),
    ("get", "/ready", "/ready", "", "yyyy"),
    ("get", "/livez", "/livez", "", "yyyy"),
    ("get", "/readyz", "/readyz", "", "yyyy"),
    ("get", "/metrics", "/metrics", "", "yyyy"),
    ("get", "/metrics/history", "/metrics/history", "", "yyyy"),
    ("get", "/cluster/report", "/cluster/report", "", "yyyy"),
    ("get", "/cluster/metrics", "/cluster/metrics", "", "yyyy"),
    ("post", "/token", "/token", "", "wyyy"),
    ("get", "/access", "/access", "", "wyyy"),
    ("put", "/backups/{name}", "/backups/x", "", "wnny"),
    ("get", "/backups/{name}", "/backups/x", "", "wnny"),
    ("post", "/backups/{name}", "/backups/x", "", "wnny"),
    ("delete", "/backups/{name}", "/backups/x", "", "wnny"),
    ("post", "/last-backup", "/last-backup", "", "wnny"),
];

/// The routes of every node that replicates a log.
const OF_REPLICAS: &[Row] = &[
    ("get", "/status", "/status", "", "yyyy"),
    ("get", "/members", "/members", "", "yyyy"),
    ("post", "/members", "/members", "{}", "wnny"),
    ("post", "/members/{member}/promote", "/members/x/promote", "", "wnny"),
    ("delete", "/members/{member}", "/members/x", "", "wnny"),
    ("post", "/leader/transfer", "/leader/transfer", r#"{"to":"x"}"#, "wnny"),
    // A node's last inputs contain all users' data.
    ("get", "/recording", "/recording", "", "wnny"),
    (
        "post",
        "/cluster/replay/run/{viewer}",
        "/cluster/replay/run/x",
        r#"{"ask":"moment"}"#,
        "wnny",
    ),
    ("post", "/cluster/replay/run/{viewer}/close", "/cluster/replay/run/x/close", "", "wnny"),
];

const OF_DYNAMO: &[Row] = &[
    ("put", "/key/{key}", "/key/mail", r#"{"value":"1"}"#, "wnyy"),
    ("get", "/key/{key}", "/key/mail", "", "wnyy"),
    ("delete", "/key/{key}", "/key/mail", "", "wnyy"),
    ("post", "/counter/{key}", "/counter/mail", r#"{"add":1}"#, "wnyy"),
    ("get", "/counter/{key}", "/counter/mail", "", "wnyy"),
    ("delete", "/counter/{key}", "/counter/mail", "", "wnyy"),
    ("post", "/set/{key}", "/set/mail", r#"{"insert":["a"]}"#, "wnyy"),
    ("get", "/set/{key}", "/set/mail", "", "wnyy"),
    ("delete", "/set/{key}", "/set/mail", "", "wnyy"),
    ("post", "/map/{key}", "/map/mail", r#"{"fields":{"a":{"counter":{"add":1}}}}"#, "wnyy"),
    ("get", "/map/{key}", "/map/mail", "", "wnyy"),
    ("delete", "/map/{key}", "/map/mail", "", "wnyy"),
    ("get", "/status", "/status", "", "yyyy"),
    ("get", "/keys", "/keys?prefix=mail", "", "wnyy"),
    ("get", "/keys", "/keys?prefix=mai", "", "wnny"),
    ("get", "/ring", "/ring", "", "yyyy"),
    ("get", "/hashes", "/hashes", "", "wnny"),
    ("get", "/members", "/members", "", "yyyy"),
    ("post", "/members", "/members", "{}", "wnny"),
    ("delete", "/members/{member}", "/members/x", "", "wnny"),
    ("put", "/bucket/{bucket}", "/bucket/mail", r#"{"lastWriteWins":false}"#, "wnny"),
];

pub(super) const OF_KV: &[Row] = &[
    ("post", "/kv", "/kv", r#"{"key":"ann/1","value":"1"}"#, "wnyy"),
    ("get", "/kv/{key}", "/kv/ann%2F1", "", "wnyy"),
    ("get", "/kv", "/kv?prefix=ann", "", "wnyy"),
    ("get", "/keys", "/keys?prefix=ann", "", "wnyy"),
    ("get", "/history", "/history?key=ann", "", "wnyy"),
    ("get", "/watch", "/watch?prefix=ann", "", "wnyy"),
    ("delete", "/kv/{key}", "/kv/ann%2F1", "", "wnyy"),
    ("delete", "/kv", "/kv?prefix=ann%2F", "", "wnyy"),
    // These keys belong to the store itself, and ann may neither read nor write them.
    ("post", "/values", "/values", r#"{"value":"a receipt"}"#, "wnny"),
    ("get", "/values/{key}", "/values/0", "", "wnny"),
    ("get", "/debug", "/debug", "", "wnny"),
    ("get", "/version", "/version", "", "yyyy"),
];

/// The calls of the etcd API, which are the same over gRPC. Names are in base64: `ann` is `YW5u`.
pub(super) const OF_ETCD: &[(&str, &str, &str)] = &[
    ("/v3/kv/range", r#"{"key":"YW5u"}"#, "wnyy"),
    ("/v3/kv/put", r#"{"key":"YW5u","value":"MQ=="}"#, "wnyy"),
    ("/v3/kv/deleterange", r#"{"key":"YW5u"}"#, "wnyy"),
    ("/v3/kv/txn", r#"{"success":[{"requestPut":{"key":"YW5u"}}]}"#, "wnyy"),
    ("/v3/kv/compaction", r#"{"revision":"1"}"#, "wnny"),
    ("/v3/watch", r#"{"createRequest":{"key":"YW5u"}}"#, "wnyy"),
    ("/v3/lease/grant", r#"{"TTL":"60"}"#, "wyyy"),
    ("/v3/lease/revoke", r#"{"ID":"7"}"#, "wyyy"),
    ("/v3/lease/keepalive", r#"{"ID":"7"}"#, "wyyy"),
    ("/v3/lease/timetolive", r#"{"ID":"7"}"#, "wyyy"),
    ("/v3/lease/leases", "{}", "wyyy"),
    ("/v3/cluster/member/add", r#"{"peerURLs":["x"]}"#, "wnny"),
    ("/v3/cluster/member/remove", r#"{"ID":"7"}"#, "wnny"),
    ("/v3/cluster/member/update", r#"{"ID":"7","peerURLs":["x"]}"#, "wnny"),
    ("/v3/cluster/member/list", "{}", "yyyy"),
    ("/v3/cluster/member/promote", r#"{"ID":"7"}"#, "wnny"),
    ("/v3/maintenance/alarm", "{}", "wyyy"),
    ("/v3/maintenance/status", "{}", "wyyy"),
    ("/v3/maintenance/defragment", "{}", "wnny"),
    ("/v3/maintenance/hash", "{}", "wnny"),
    ("/v3/maintenance/hashkv", "{}", "wnny"),
    ("/v3/maintenance/snapshot", "{}", "wnny"),
    ("/v3/maintenance/transfer-leadership", r#"{"targetID":"7"}"#, "wnny"),
    ("/v3/maintenance/downgrade", "{}", "wnny"),
    ("/v3/kv/lease/revoke", r#"{"ID":"7"}"#, "wyyy"),
    ("/v3/kv/lease/timetolive", r#"{"ID":"7"}"#, "wyyy"),
    ("/v3/kv/lease/leases", "{}", "wyyy"),
    ("/v3/lock/lock", r#"{"name":"YW5uL{n}=="}"#, "wnyy"),
    ("/v3/lock/unlock", r#"{"key":"YW5u"}"#, "wnyy"),
    ("/v3/election/campaign", r#"{"name":"YW5uM{n}==","value":"MQ=="}"#, "wnyy"),
    ("/v3/election/proclaim", r#"{"leader":{"key":"YW5u","rev":"1"}}"#, "wnyy"),
    ("/v3/election/leader", r#"{"name":"YW5uM{n}=="}"#, "wnyy"),
    ("/v3/election/observe", r#"{"name":"YW5uM{n}=="}"#, "wnyy"),
    ("/v3/election/resign", r#"{"leader":{"key":"YW5u","rev":"1"}}"#, "wnyy"),
    ("/v3/auth/enable", "{}", "wnny"),
    ("/v3/auth/status", "{}", "wnny"),
    ("/v3/auth/authenticate", r#"{"name":"x","password":"x"}"#, "yyyy"),
    ("/v3/auth/user/add", r#"{"name":"ann","password":"x"}"#, "wnny"),
    ("/v3/auth/user/get", r#"{"name":"ann"}"#, "wnyy"),
    ("/v3/auth/user/list", "{}", "wnny"),
    ("/v3/auth/user/delete", r#"{"name":"x"}"#, "wnny"),
    ("/v3/auth/user/changepw", r#"{"name":"x","password":"x"}"#, "wnny"),
    ("/v3/auth/user/grant", r#"{"user":"x","role":"x"}"#, "wnny"),
    ("/v3/auth/user/revoke", r#"{"name":"x","role":"x"}"#, "wnny"),
    ("/v3/auth/role/add", r#"{"name":"ann"}"#, "wnny"),
    ("/v3/auth/role/get", r#"{"role":"ann"}"#, "wnyy"),
    ("/v3/auth/role/list", "{}", "wnny"),
    ("/v3/auth/role/delete", r#"{"role":"x"}"#, "wnny"),
    ("/v3/auth/role/grant", r#"{"name":"x","perm":{"key":"YQ=="}}"#, "wnny"),
    ("/v3/auth/role/revoke", r#"{"role":"x","key":"YQ=="}"#, "wnny"),
    // This is the last row, because it turns authentication off.
    ("/v3/auth/disable", "{}", "wnny"),
];

const TASK: &str = r#"{"lease":"1"}"#;

pub(super) const OF_QUEUE: &[Row] = &[
    ("post", "/task", "/task", r#"{"type":"a","payload":1,"queue":"mail"}"#, "wnyy"),
    ("get", "/task/{id}", "/task/{id}", "", "wnyy"),
    ("delete", "/task/{id}", "/task/{id}", "", "wnyy"),
    ("get", "/dequeue", "/dequeue?queue=mail", "", "wnyy"),
    ("post", "/dequeue", "/dequeue?queue=mail", "", "wnyy"),
    ("post", "/complete/{id}", "/complete/{id}", TASK, "wnyy"),
    ("post", "/fail/{id}", "/fail/{id}", TASK, "wnyy"),
    ("post", "/extend/{id}", "/extend/{id}", TASK, "wnyy"),
    ("post", "/release/{id}", "/release/{id}", TASK, "wnyy"),
    ("get", "/peek", "/peek?queue=mail", "", "wnyy"),
    ("get", "/stats", "/stats?queue=mail", "", "wnyy"),
    ("get", "/tasks", "/tasks?queue=mail", "", "wnyy"),
    ("get", "/dead", "/dead?queue=mail", "", "wnyy"),
    ("delete", "/dead", "/dead?queue=mail", "", "wnyy"),
    ("post", "/dead/retry", "/dead/retry?queue=mail", "", "wnyy"),
    ("post", "/dead/{id}/retry", "/dead/{id}/retry", "", "wnyy"),
    ("get", "/consumers", "/consumers", "", "wyyy"),
    ("get", "/queues", "/queues", "", "wyyy"),
    ("get", "/queues/{name}", "/queues/mail", "", "wnyy"),
    ("put", "/queues/{name}", "/queues/mail", "{}", "wnyy"),
    ("delete", "/queues/{name}", "/queues/mail", "", "wnyy"),
    ("post", "/queues/{name}/pause", "/queues/mail/pause", "", "wnyy"),
    ("post", "/queues/{name}/resume", "/queues/mail/resume", "", "wnyy"),
];

/// The beanstalkd commands. beanstalkd clients cannot log in, so only clients with root's certificate are accepted.
pub(super) const OF_BEANSTALKD: &[&str] = &[
    "put 0 0 60 1\r\na",
    "use mail",
    "reserve",
    "reserve-with-timeout 0",
    "reserve-job 1",
    "delete 1",
    "release 1 0 0",
    "bury 1 0",
    "touch 1",
    "watch mail",
    "ignore default",
    "peek 1",
    "peek-ready",
    "peek-delayed",
    "peek-buried",
    "kick 1",
    "kick-job 1",
    "stats",
    "stats-job 1",
    "stats-tube mail",
    "list-tubes",
    "list-tube-used",
    "list-tubes-watched",
    "pause-tube mail 1",
    "quit",
];

const OF_STORE: &[Row] = &[
    ("get", "/key/{key}", "/key/mail1", "", "wnyy"),
    ("put", "/key/{key}", "/key/mail1", "1", "wnyy"),
    ("delete", "/key/{key}", "/key/mail1", "", "wnyy"),
    ("get", "/keys", "/keys?pattern=mail*", "", "wnny"),
    ("get", "/entries", "/entries", "", "wyyy"),
    ("get", "/entry", "/entry?key=mail1", "", "wnyy"),
    ("put", "/entry", "/entry?key=mail1", r#"{"type":"string","value":"1"}"#, "wnyy"),
    ("delete", "/entry", "/entry?key=mail1", "", "wnyy"),
    ("post", "/entry/expire", "/entry/expire?key=mail1", r#"{"ttlSeconds":null}"#, "wnyy"),
];

/// The public rooms and their messages.
const OF_CHAT: &[Row] = &[
    ("get", "/rooms", "/rooms", "", "yyyy"),
    ("get", "/rooms/{room}/messages", "/rooms/hall/messages", "", "yyyy"),
    ("get", "/rooms/{room}/members", "/rooms/hall/members", "", "yyyy"),
];

/// Customers are users without a role.
const OF_SHOP: &[Row] = &[
    ("post", "/animals", "/animals", "{}", "wnny"),
    ("get", "/animals", "/animals", "", "yyyy"),
    ("post", "/customers", "/customers", "{}", "yyyy"),
    ("get", "/basket", "/basket", "", "wyyy"),
    ("put", "/basket/{animal}", "/basket/1", "", "wyyy"),
    ("delete", "/basket/{animal}", "/basket/1", "", "wyyy"),
    ("post", "/orders/{number}", "/orders/1", "{}", "wyyy"),
    ("get", "/orders/{number}", "/orders/1", "", "wyyy"),
    ("get", "/orders", "/orders", "", "wyyy"),
    ("put", "/bank", "/bank", "{}", "wnny"),
    ("delete", "/bank", "/bank", "", "wnny"),
    ("post", "/verdicts", "/verdicts", "{}", "yyyy"),
];

/// The bank has no users: every client that can reach it is a shop.
const OF_BANK: &[Row] = &[
    ("post", "/cards", "/cards", "{}", "yyyy"),
    ("post", "/tokens", "/tokens", "{}", "yyyy"),
    ("put", "/payments/{number}", "/payments/1", "{}", "yyyy"),
    ("delete", "/payments/{number}", "/payments/1", "", "yyyy"),
    ("get", "/payments", "/payments", "", "yyyy"),
    ("get", "/cards", "/cards", "", "yyyy"),
];

/// The chat's WebSocket messages, and their outcomes for a user without a password, an operator of the room and its
/// owner. `hall` is the room, and `zed` does not exist.
pub(super) const OF_SOCKET: &[(&str, &str)] = &[
    (r#"{"type":"login","user":"{own}"}"#, "yww"),
    (r#"{"type":"ack"}"#, "yyy"),
    (r#"{"type":"delete","room":"hall","sequence":99999}"#, "yyy"),
    (r#"{"type":"edit","room":"hall","sequence":99999,"content":"x"}"#, "yyy"),
    (r#"{"type":"get_history","room":"hall"}"#, "yyy"),
    (r#"{"type":"heartbeat"}"#, "yyy"),
    (r#"{"type":"history","room":"hall"}"#, "yyy"),
    (r#"{"type":"join","room":"hall"}"#, "yyy"),
    (r#"{"type":"leave","room":"elsewhere"}"#, "yyy"),
    (r#"{"type":"message","room":"hall","content":"x"}"#, "yyy"),
    (r#"{"type":"partners"}"#, "yyy"),
    (r#"{"type":"ping"}"#, "yyy"),
    (r#"{"type":"pong"}"#, "yyy"),
    (r#"{"type":"presence","room":"hall"}"#, "yyy"),
    (r#"{"type":"private","to":"ann","content":"x"}"#, "yyy"),
    (r#"{"type":"publish","room":"hall","content":"x"}"#, "yyy"),
    (r#"{"type":"register","password":"x"}"#, "yyy"),
    (r#"{"type":"rooms"}"#, "yyy"),
    (r#"{"type":"search","room":"hall","text":"x"}"#, "yyy"),
    (r#"{"type":"seen","room":"hall","sequence":1}"#, "yyy"),
    (r#"{"type":"subscribe","room":"hall"}"#, "yyy"),
    (r#"{"type":"typing","room":"hall"}"#, "yyy"),
    (r#"{"type":"unsubscribe","room":"elsewhere"}"#, "yyy"),
    (r#"{"type":"topic","room":"hall","topic":"x"}"#, "nyy"),
    (r#"{"type":"kick","room":"hall","user":"zed"}"#, "nyy"),
    (r#"{"type":"settings","room":"hall","private":false}"#, "nyy"),
    (r#"{"type":"role","room":"hall","user":"root","role":"operator"}"#, "nny"),
    (r#"{"type":"ban","room":"hall","user":"zed"}"#, "nyy"),
    (r#"{"type":"bans","room":"hall"}"#, "nyy"),
    (r#"{"type":"unban","room":"hall","user":"zed"}"#, "nyy"),
    (r#"{"type":"clear","room":"hall"}"#, "nyy"),
    // This is the last row, because the room has no owner afterwards.
    (r#"{"type":"give_up","room":"hall"}"#, "nny"),
];

/// The chat's IRC commands and their outcomes. The first caller is a client that has not registered; the others are as
/// for WebSocket.
pub(super) const OF_IRC: &[(&str, &str)] = &[
    ("AUTHENTICATE *", "yyyy"),
    ("CAP LS", "yyyy"),
    ("NICK {own}", "yyyy"),
    ("PASS x", "yyyy"),
    ("PING x", "yyyy"),
    ("PONG x", "yyyy"),
    ("REGISTER * * x", "yyyy"),
    ("USER x", "yyyy"),
    ("AWAY", "wyyy"),
    ("CHATHISTORY LATEST #hall * 1", "wyyy"),
    ("HELP", "wyyy"),
    ("INFO", "wyyy"),
    ("INVITE root #hall", "wyyy"),
    ("ISON ann", "wyyy"),
    ("JOIN #hall", "wyyy"),
    ("KICK #hall zed", "wnyy"),
    ("LIST", "wyyy"),
    ("LUSERS", "wyyy"),
    ("MODE #hall -i", "wnyy"),
    ("MODE #hall +o root", "wnny"),
    ("MOTD", "wyyy"),
    ("NAMES #hall", "wyyy"),
    ("NOTICE ann x", "wyyy"),
    ("OPER x x", "wyyy"),
    ("PART #elsewhere", "wyyy"),
    ("PRIVMSG ann x", "wyyy"),
    ("TAGMSG ann", "wyyy"),
    ("TIME", "wyyy"),
    ("TOPIC #hall x", "wnyy"),
    ("USERHOST ann", "wyyy"),
    ("VERSION", "wyyy"),
    ("WHO #hall", "wyyy"),
    ("WHOIS ann", "wyyy"),
    ("WHOWAS ann", "wyyy"),
    ("QUIT", "yyyy"),
];

/// The modes of a room, and what each allows an outsider: a user who has no role and has not joined the room. `{out}`
/// stands for the outsider's nickname. `/private` is not an IRC mode, but a room setting that is changed over
/// WebSocket. The three columns are HTTP, WebSocket and IRC. Each lists the allowed actions, one letter per action.
/// These letters are unrelated to the `y`, `w` and `n` of the other tables:
///
/// ```text
/// l  find it in the list    u  see its users    r  read its messages    w  write from outside    j  join it
/// o  read its topic, which only IRC has a request for, and no mode allows
/// then, after joining:      s  speak            t  set the topic
/// ```
pub(super) const OF_ROOM_MODES: &[(&str, [&str; 3])] = &[
    ("+n", ["lur", "lurwjs", "lurjs"]),
    ("-n", ["lur", "lurwjs", "lurwjs"]),
    ("+t", ["lur", "lurwjs", "lurjs"]),
    ("-t", ["lur", "lurwjst", "lurjst"]),
    ("+m", ["lur", "lurj", "lurj"]),
    ("+mv {out}", ["lur", "lurwjs", "lurjs"]),
    ("+mo {out}", ["lur", "lurwjst", "lurjst"]),
    ("+l 1", ["lur", "lurw", "lur"]),
    ("+k key", ["lu", "l", "lu"]),
    ("+b {out}", ["u", "", "u"]),
    ("+b ou*", ["lu", "l", "lu"]),
    ("+be ou* {out}", ["lur", "lurwjs", "lurjs"]),
    ("+i", ["u", "", "u"]),
    ("+iI {out}", ["ur", "urwjs", "urjs"]),
    ("/private", ["", "", ""]),
    ("+s", ["", "wjs", "js"]),
    ("+is", ["", "", ""]),
    ("+ks key", ["", "", ""]),
    ("+bs {out}", ["", "", ""]),
];

/// The Redis commands, and their outcomes for callers that use the keys of the role.
pub(super) const OF_REDIS: &[(&str, &str)] = &[
    // Login.
    ("yyyy", "auth quit reset"),
    // Commands for the connection and the node, without keys.
    (
        "wyyy",
        "asking client cluster command discard echo exec hello info lastsave level lolwut migrate multi ping \
         pubsub punsubscribe readonly readwrite restore-asking revision role select sunsubscribe time unsubscribe \
         unwatch wait waitaof",
    ),
    // Commands with keys or channels in their arguments.
    (
        "wnyy",
        "append bitcount bitfield bitfield_ro bitop bitpos blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax \
         bzpopmin copy decr decrby del delex digest dump eval eval_ro evalsha evalsha_ro exists expire expireat \
         expiretime fcall fcall_ro geoadd geodist geohash geopos georadius georadius_ro georadiusbymember \
         georadiusbymember_ro geosearch geosearchstore get getbit getdel getex getrange getset hdel hexists hexpire \
         hexpireat hexpiretime hget hgetall hgetdel hgetex hincrby hincrbyfloat hkeys hlen hmget hmset hpersist \
         hpexpire hpexpireat hpexpiretime hpttl hrandfield hscan hset hsetex hsetnx hstrlen httl hvals incr incrby \
         incrbyfloat lcs lindex linsert llen lmove lmpop lpop lpos lpush lpushx lrange lrem lset ltrim memory mget \
         move mset msetex msetnx object persist pexpire pexpireat pexpiretime pfadd pfcount pfmerge psetex \
         psubscribe pttl publish rename renamenx restore rpop rpoplpush rpush rpushx sadd scard sdiff sdiffstore \
         set setbit setex setnx setrange sinter sintercard sinterstore sismember smembers smismember smove sort \
         sort_ro spop spublish srandmember srem sscan ssubscribe strlen subscribe substr sunion sunionstore touch \
         ttl type unlink watch xack xackdel xadd xautoclaim xclaim xdel xdelex xgroup xinfo xlen xpending xrange \
         xread xreadgroup xrevrange xsetid xtrim zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard \
         zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex zrangebyscore \
         zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore zrevrange zrevrangebylex \
         zrevrangebyscore zrevrank zscan zscore zunion zunionstore",
    ),
    // Commands for all keys, or for operators.
    (
        "wnny",
        "acl bgrewriteaof bgsave config dbsize debug failover flushall flushdb function importing keys latency \
         module monitor pfdebug pfselftest psync randomkey replconf replicaof save scan script sentinel shutdown \
         slaveof slowlog swapdb sync",
    ),
];
