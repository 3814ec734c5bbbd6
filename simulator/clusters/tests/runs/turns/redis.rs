//! The commands of the store, as entries and as reads.

use kernel::{Bytes, EntryKind, Incarnation, MemoryCeiling, NodeId, Wire};
use store::{
    Batch, Command, CommandArgs, NodeReport, ReadConditions, Reply, ReplyLimits, Setting,
    StoreMachine, SubscriptionKind,
    commands::{CommandSpec, lookup_command},
    run_read_only_within,
};

use super::{Replica, filler};

/// Commands are separated by `;` here, and by lines in the files below. Within a command, `a,b*3` repeats
/// `a b` three times and replaces each `#` with a number, `@9` stands for nine bytes, and `~` for a space.
const DATA: &str = "mset key#,1*45000; set mib @1048576; setrange big 16000000 x; set text @10000; rpush list #*45000;
    hset hash #,#*45000; sadd set #*45000; zadd zset #,#*45000; geoadd geo 1.#,2.#,#*45000; pfadd hll #*1500;
    hset wide field @1048576; sadd few a b; xgroup create stream group 0 mkstream;
    eval for~i=1,45000~do~redis.call('xadd','stream',i,'a','b')~end 0; xreadgroup group group ann streams stream >;
    function load #!lua~name=lib\\nredis.register_function{function_name='spin',flags={'no-writes'},\
callback=function()~while~1~do~end~end}";

/// Each of these alone is too long for a turn.
const LONG: &str = include_str!("../../../../../systems/store/tests/largest_calls/long.txt");

/// These may fit into a turn.
const OTHERS: &str = include_str!("../../../../../systems/store/tests/largest_calls/others.txt");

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
    let mut too_long = Vec::new();
    for (lines, is_long) in [(LONG, true), (OTHERS, false)] {
        for line in lines.lines() {
            let call = parse(line);
            let spec = lookup_command(&call.0[0]).unwrap();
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
