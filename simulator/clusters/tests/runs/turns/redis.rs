//! The commands of the store, as entries and as reads.

use kernel::{Bytes, EntryKind, Incarnation, MemoryCeiling, NodeId, Wire};
use store::{
    Batch, Command, CommandArgs, NodeReport, ReadConditions, Reply, ReplyLimits, Setting,
    StoreMachine, SubscriptionKind,
    commands::{COMMAND_TABLE, CommandSpec, lookup_command},
    run_read_only_within,
};

use super::{Replica, filler};

/// Commands are separated by `;`. Within a command, `a,b*3` repeats `a b` three times and replaces each `#` with a
/// number, `@9` stands for nine bytes, and `~` for a space.
const DATA: &str = "mset key#,1*45000; set mib @1048576; setrange big 16000000 x; set text @10000; rpush list #*45000;
    hset hash #,#*45000; sadd set #*45000; zadd zset #,#*45000; geoadd geo 1.#,2.#,#*45000; pfadd hll #*1500;
    hset wide field @1048576; sadd few a b; xgroup create stream group 0 mkstream;
    eval for~i=1,45000~do~redis.call('xadd','stream',i,'a','b')~end 0; xreadgroup group group ann streams stream >;
    function load #!lua~name=lib\\nredis.register_function{function_name='spin',flags={'no-writes'},\
callback=function()~while~1~do~end~end}";

/// Each of these alone is too long for a turn.
const LONG: &str = "bitcount big; bitop or to mib key#*100; bitop not to big; bitpos big 1;
    eval return~#string.rep('x',9999):gsub('.+',string.rep('%0',9999)) 0;
    eval local~t={string.rep('x',9999)}~for~i=1,12~do~t={t,t}~end~return~#cjson.encode(t) 0;
    bitfield big set,u8,#000,1*5000; bitfield_ro big get,u8,#000*5000; blmpop 0 1 list left count 45000;
    blpop none#*20000 0; brpop none#*20000 0; bzmpop 0 1 zset min count 45000; bzpopmax none#*20000 0;
    bzpopmin none#*20000 0; copy big to; copy hash to; del key#*20000; unlink key#*20000; dump big; dump zset;
    eval while~1~do~end 0; eval_ro while~1~do~pcall(function()~while~1~do~end~end)~end 0;
    eval return~#string.rep('x',1e8) 0; eval return~string.rep('a',9999):find('.-.-.-b') 0;
    eval local~s=string.rep('x',6e4)~for~i=1,1e4~do~redis.sha1hex(s)~end 0;
    eval local~t={}~for~i=1,20~do~t={t,t}~end~return~t 0; eval --@200000 0; script load --@200000;
    eval local~s=string.rep('x',6e4)~for~i=1,1e3~do~redis.call('exists',s)~end 0; fcall spin 0; fcall_ro spin 0;
    function load #!lua~name=other\\nwhile~1~do~end; exists key#*20000; touch key#*20000; geoadd to 1.#,2.#,#*20000;
    geohash geo #*20000; geopos geo #*20000; georadius geo 1 2 999 km; georadius_ro geo 1 2 999 km;
    georadiusbymember geo 1 999 km; georadiusbymember_ro geo 1 999 km; geosearch geo frommember 1 byradius 999 km;
    geosearchstore to geo frommember 1 byradius 999 km; get big; getdel big; getex big; getrange big 0 -1;
    substr big 0 -1; getset big x; hdel hash #*20000; hgetall hash; hkeys hash; hvals hash; hmget hash #*20000;
    hmget wide field*100; hmset to #,#*20000; hset to #,#*20000; hrandfield hash -16000000; hrandfield wide -1000;
    hscan hash 0 count 1000000; keys *; lcs text text; linsert list before none x; lmpop 1 list left count 45000;
    lpop list 45000; rpop list 45000; lpos list none; lpush list #*45000; lpushx list #*45000; rpush list #*45000;
    rpushx list #*45000; lrange list 0 -1; lrem list 0 none; mget mib*100; mget key#*20000; mset to#,1*20000;
    msetnx to#,1*20000; pfadd hll #*1500; pfcount hll*1000; pfmerge to hll*1000; pfmerge to hll; pfselftest;
    sadd to #*20000; scan 0 count 1000000; sdiff set few; sdiffstore to set few; sinter set set; sintercard 2 set set;
    sinterstore to set set; sunion set few; sunionstore to set few; set big x get; setbit to 500000000 1;
    setrange to 60000000 x; smembers set; smismember set #*20000; sort list; sort_ro list by key* get key*;
    spop set 44000; srandmember set -16000000; srem set #*20000; sscan set 0 count 1000000;
    xack stream group #*20000; xautoclaim stream group bo 0 0 count 45000; xclaim stream group bo 0 #*20000;
    xdel stream #*20000; xgroup delconsumer stream group ann; xinfo stream stream full count 0;
    xpending stream group - + 45000; xrange stream - +; xrevrange stream + -; xread streams stream 0;
    xreadgroup group group ann streams stream 0; zadd to #,#*20000; zdiff 2 zset few; zdiffstore to 2 zset few;
    zinter 2 zset set; zintercard 2 zset set; zinterstore to 2 zset set; zunion 2 zset set;
    zunionstore to 2 zset set; zmpop 1 zset min count 45000; zmscore zset #*20000; zpopmax zset 45000;
    zpopmin zset 45000; zrandmember zset -16000000; zrange zset 0 -1; zrangebylex zset - +;
    zrangebyscore zset -inf inf; zrangestore to zset 0 -1; zrem zset #*20000; zremrangebyrank zset 1 -1;
    zremrangebyscore zset 1 inf; zrevrange zset 0 -1; zrevrangebylex zset + -; zrevrangebyscore zset inf -inf;
    zscan zset 0 count 1000000; digest big; delex big ifdeq 0000000000000000; set big x ifeq y;
    msetex 20000 to#,1*20000 ex 9; hexpire hash 9 fields 9000 #*9000; hpexpire hash 9 fields 9000 #*9000;
    hexpireat hash 9 fields 9000 #*9000; hpexpireat hash 9 fields 9000 #*9000; httl hash fields 9000 #*9000;
    hpttl hash fields 9000 #*9000; hexpiretime hash fields 9000 #*9000; hpexpiretime hash fields 9000 #*9000;
    hpersist hash fields 9000 #*9000; hgetex wide fields 100 field*100; hgetdel hash fields 9000 #*9000;
    hsetex to ex 9 fields 9000 #,#*9000; xdelex stream delref ids 9000 #*9000; xackdel stream group ids 9000 #*9000;
    xtrim stream maxlen 0 acked; xreadgroup group group bo count 1 claim 0 streams stream >";

/// These may fit into a turn.
const OTHERS: &str = "append big @100000; blmove list to left left 0; brpoplpush list to 0; dbsize; decr key1;
    bitcount mib 0 -1 bit;
    decrby key1 2; echo @100000; evalsha 0000000000000000000000000000000000000000 0;
    evalsha_ro 0000000000000000000000000000000000000000 0; eval return~{1,'a',{2}} 0; expire big 1; expireat big 1;
    expiretime big; flushall; flushdb; function list; function dump; geodist geo 1 2; get mib; getbit big 9;
    hexists wide field; hget wide field; hincrby hash 1 1; hincrbyfloat hash 1 0.5; hlen hash; hset wide a b;
    hsetnx hash to @100000; hstrlen wide field; importing 9 @1000; incr key1; incrby key1 2; incrbyfloat key1 0.5;
    lindex list 30000; llen list; lmove list to left left; lset list 30000 @100000; ltrim list 1 1;
    memory usage zset samples 0; move zset 1; object encoding hash; object encoding set; object encoding zset;
    persist big; pexpire big 1; pexpireat big 1; pexpiretime big; pfcount hll; pfdebug getreg hll; ping @100000;
    psetex to 1 @100000; pttl big; publish @10000 @100000; spublish @10000 @100000; randomkey; rename zset to;
    renamenx zset to; restore to 0 @100000; restore-asking to 0 @100000; revision big; rpoplpush list to; scard set;
    script flush; select 1; set @100000 @100000; setex to 1 @100000; setnx to @100000; sismember set 1;
    smove set few 1; strlen big; swapdb 0 1; time; ttl big; type big; unwatch; xadd stream maxlen 1 * a,b*1000;
    xgroup destroy stream group; xlen stream; xpending stream group; xsetid stream 99999; xtrim stream maxlen 1;
    zcard zset; zcount zset -inf inf; zincrby zset 1 1; zlexcount zset - +; zrank zset 9; zrevrank zset 9;
    zremrangebylex zset - +; zscore zset 9";

fn parse(line: &str) -> CommandArgs {
    let expand = |word: &str| match word.split_once('@') {
        Some((start, bytes)) => {
            Bytes::from([start.as_bytes(), &filler(bytes.parse().unwrap())].concat())
        }
        None => Bytes::from(word.replace('~', " ").replace("\\n", "\n")),
    };
    let mut args = Vec::new();
    for word in line.split_whitespace() {
        let repeated =
            word.rsplit_once('*').and_then(|(words, count)| Some((words, count.parse().ok()?)));
        let Some((words, count)) = repeated else {
            args.push(expand(word));
            continue;
        };
        for number in 1..=count {
            let number = u32::to_string(&number);
            args.extend(words.split(',').map(|word| expand(&word.replace('#', &number))));
        }
    }
    CommandArgs(args)
}

fn batch(calls: Vec<CommandArgs>) -> Command {
    Command::Batch(Batch { commands: calls, ..Batch::default() })
}

fn filled(data: &str) -> Replica<StoreMachine> {
    let mut replica = Replica::new();
    for line in data.split(';') {
        let reply = replica.run(&batch(vec![parse(line)]));
        assert!(!reply.starts_with(b"-"), "{line}: {reply:?}");
    }
    replica
}

/// Reads as an event loop does. True if the reads fit into the turn.
fn read(replica: &mut Replica<StoreMachine>, what: &str, calls: &[CommandArgs]) -> bool {
    replica.in_turn(&format!("{what}, as a read"), |applier, budget| {
        let view = applier.read_view().unwrap().with_budget(budget);
        let limits = ReplyLimits::NONE;
        let mut reply = Reply::default();
        let result =
            run_read_only_within(&view, 0, calls, ReadConditions::default(), &mut reply, limits);
        assert_eq!(result.is_err(), budget.is_exhausted(), "{what}: {result:?}");
        result.is_ok()
    })
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn every_command_of_the_store_stays_within_a_turn() {
    let mut replica = filled(DATA);
    replica.flush();
    let mut names = Vec::new();
    let mut too_long = Vec::new();
    for (lines, is_long) in [(LONG, true), (OTHERS, false)] {
        for line in lines.split(';').map(str::trim) {
            let call = parse(line);
            let spec = lookup_command(&call.0[0]).unwrap();
            names.push(spec.name);
            let data = batch(vec![call.clone()]).to_bytes();
            let mut fits = !replica.check_entry(line, EntryKind::Command, &data).is_empty();
            if !spec.has(CommandSpec::WRITE) {
                fits |= read(&mut replica, line, std::slice::from_ref(&call));
                if !is_long {
                    read(&mut replica, line, &vec![call; 1024]);
                }
            }
            too_long.extend((is_long && fits).then_some(line));
        }
    }
    assert!(too_long.is_empty(), "these have work that is not counted: {too_long:?}");
    let all = COMMAND_TABLE.iter().filter(|spec| spec.runs_in_store()).map(|spec| spec.name);
    let missing: Vec<_> = all.filter(|name| !names.contains(name)).collect();
    assert!(missing.is_empty(), "add the largest form of {missing:?}");

    let pattern = |number| (SubscriptionKind::Pattern, Bytes::from(format!("{number}*")), 1);
    let node = NodeId(1);
    let incarnation = Incarnation(1);
    let changes = (0..10_000).map(pattern).collect();
    let increment = Batch { commands: vec![parse("incr key1"); 100], ..Batch::default() };
    replica.run(&Command::Track);
    replica.check_all(&[
        batch(vec![parse("set to 1 px 1"); 1024]),
        Command::Batches(vec![increment; 100]),
        Command::Configure(Setting::MemoryBytesMax(1)),
        Command::Clock { wall_ms: u64::MAX },
        Command::Chunk { object: 0, number: 0, bytes: filler(1 << 20) },
        Command::Track,
        Command::Report(NodeReport { node, incarnation, address: String::new(), changes }),
        Command::Ceiling(MemoryCeiling { node, bytes: Some(1) }),
    ]);
}

#[test]
fn deleted_rows_that_a_scan_passes_cost_budget_but_no_work() {
    let mut replica = filled("mset key#,1*50000; del key#*50000");
    let command = batch(vec![parse("set a 1"), parse("del a"), parse("scan 0")]);
    let entries = replica.entries(EntryKind::Command, &command.to_bytes(), 1);
    assert_eq!(replica.turn("a scan in a write", &entries).1.applied, 0);
    assert_eq!(replica.run(&command), "+OK\r\n:1\r\n*2\r\n$1\r\n0\r\n*0\r\n");
    assert!(read(&mut replica, "randomkey", &vec![parse("randomkey"); 100]));
}

#[test]
fn the_cost_of_iterating_over_keys_depends_on_the_number_of_live_keys() {
    for is_flushed in [false, true] {
        let mut replica = filled("set kept 1; msetex 20000 key#,1*20000 ex 100");
        if is_flushed {
            replica.flush();
        }
        replica.run(&batch(vec![parse("del key#*20000")]));
        for line in ["scan 0", "randomkey", "keys *"] {
            let command = batch(vec![parse(line)]);
            assert!(replica.run(&command).ends_with(b"$4\r\nkept\r\n"), "{line}");
            let cost = replica.repeated_cost(&command);
            // Allow more for `KEYS`, because the first page that it reads from storage is large.
            let cost_max = if is_flushed && line == "keys *" { 2000 } else { 400 };
            assert!(cost < cost_max, "{line}: {cost} units");
        }
        // `INFO` counts the keys that expire.
        let view = replica.applier.read_view().unwrap();
        let budget = kernel::Budget::new(2000);
        store::expiring_keys(&view).unwrap();
        assert_eq!(store::expiring_keys(&view.with_budget(&budget)).unwrap()[0].count, 0);
    }
}

/// A script that runs out of steps because of the budget must not fail with an error that other replicas do not
/// produce.
#[test]
fn a_script_has_the_same_result_with_any_budget() {
    let mut replica = filled("set a 1");
    replica.flush();
    let script = "eval local~t={}~for~i=1,9~do~t[i]={ok=('ab'):rep(i*9):match('.*b')..redis.call('incr','a')}~end~\
                  pcall(coroutine.wrap(function()~for~i=1,999~do~end~end))~return~t 0";
    let command = batch(vec![parse(script)]);
    let entries = replica.entries(EntryKind::Command, &command.to_bytes(), 1);
    let expected = replica.copy().run(&command);
    assert!(expected.starts_with(b"*9"), "{expected:?}");
    let fits = |limit: &u64| {
        let budget = &kernel::Budget::new(*limit);
        let mut outputs = Vec::new();
        let limits = replica::ShortLimits { work_max: u64::MAX, budget };
        replica.applier.apply_short(&entries, limits, &mut outputs).unwrap();
        let responses = super::responses(&outputs);
        assert!(responses.iter().all(|response| *response == expected), "{limit}: {responses:?}");
        !responses.is_empty()
    };
    assert!((0..10_000).find(fits).is_some());
}
