//! Public test suites that Redis passes. They run against a cluster of ours. Only the tests that are named here may
//! fail, and the number of tests that pass must not fall. `docs/store.md` lists the differences from Redis.

use std::{path::Path, process::Command, thread, time::Duration};

use harness::{command, foreign, free_port, run_within};

use crate::redis::servers::Server;

/// The timeout for one part of a suite, in case it hangs.
const PART_TIMEOUT: Duration = Duration::from_secs(480);

#[derive(Clone, Copy)]
struct Suite {
    parts: &'static [&'static [&'static str]],
    passed_min: usize,
}

/// The arguments that select the parts of redis-py's tests, and the minimum number of tests that must pass.
const REDIS_PY: Suite = Suite {
    parts: &[
        &["tests/test_commands.py", "-k", "test_b or test_g or test_x or test_z"],
        &["tests/test_commands.py", "-k", "not (test_b or test_g or test_x or test_z)"],
        &["tests/test_cache.py::TestCache", "--protocol", "3"],
        &["tests/test_monitor.py", "tests/test_pubsub.py"],
        &[
            "tests/test_cache.py",
            "tests/test_encoding.py",
            "tests/test_function.py",
            "tests/test_hash.py",
            "tests/test_lock.py",
            "tests/test_pipeline.py",
            "tests/test_scripting.py",
        ],
    ],
    passed_min: 623,
};

/// Tests of redis-py that would connect to other servers than the one that they are given.
const WITH_FIXED_ADDRESSES: [&str; 6] = [
    "tests/test_cache.py::TestSentinelCache",
    "tests/test_cache.py::TestSSLCache",
    "tests/test_commands.py::TestRedisCommands::test_client_setinfo",
    "tests/test_commands.py::TestRedisCommands::test_tf",
    "tests/test_commands.py::TestRedisCommands::test_module",
    "tests/test_pubsub.py::TestPubSubRedisDown",
];

/// These four tests deadlock unless one of the client's threads takes a lock within 10 ms. Their timeout then ends
/// pytest, and the results of the whole part are lost.
const WITH_RACES: &str = "tests/test_pubsub.py::TestPubSubAutoReconnect";

/// Tests of redis-py that fail whatever the timing, by the names of their functions.
const REDIS_PY_FAILURES: [&str; 19] = [
    // Users are not changed with `ACL` or `CONFIG SET`.
    "test_acl_deluser",
    "test_acl_dryrun",
    "test_acl_getuser_setuser",
    "test_acl_list",
    "test_acl_log",
    "test_acl_setuser_add_passwords_and_nopass_fails",
    "test_acl_setuser_categories_without_prefix_fails",
    "test_acl_setuser_commands_without_prefix_fails",
    "test_auth",
    "test_client_kill_filter_by_user",
    // The setting `timeout` is fixed.
    "test_config_set",
    "test_config_set_multi_params",
    // The fields of a hash are ordered by a hash.
    "test_hscan_iter_novalues",
    // `READONLY` is accepted.
    "test_readonly_invalid_cluster_state",
    // A group cannot have read more entries than were added, as in Redis 8.
    "test_xgroup_create_entriesread",
    "test_xgroup_setid",
    // `MAXLEN ~` is exact.
    "test_xtrim_minlen_and_length_args",
    // These tests use a fixture that the suite does not define.
    "test_cache_clears_on_disconnect",
    "test_cache_lru_eviction",
];

/// Tests of redis-py that fail against any server, Redis included, if the machine pauses for two seconds or less at the
/// wrong moment. Only these get a second try.
const WITH_TIME_LIMITS: [&str; 26] = [
    // A socket times out after a second.
    "test_commands.py::TestRedisCommands::test_client_reply",
    // A thread has 100 ms to reconnect and to write a key.
    "test_commands.py::TestRedisCommands::test_interrupted_command",
    // A key that lives for a second is read afterwards.
    "test_commands.py::TestRedisCommands::test_psetex",
    "test_commands.py::TestRedisCommands::test_psetex_timedelta",
    // `TTL` must round to the time that was set, so the request must arrive within half a second.
    "test_commands.py::TestRedisCommands::test_getex",
    "test_commands.py::TestRedisCommands::test_set_px_timedelta",
    // Entries must be idle for less than a second, three requests after their delivery.
    "test_commands.py::TestRedisCommands::test_xpending_range_idle",
    // Further requests must find a field that lives for 0.5 to 2 seconds.
    "test_hash.py::test_hexpire_conditions",
    "test_hash.py::test_hpexpire_conditions",
    // The client computes a time that is 0.4 to 2 seconds ahead, and it must not have passed at the server.
    "test_hash.py::test_hexpireat_basic",
    "test_hash.py::test_hexpireat_conditions",
    "test_hash.py::test_hexpireat_multiple_fields",
    "test_hash.py::test_hexpireat_with_datetime",
    "test_hash.py::test_hpexpireat_basic",
    "test_hash.py::test_hpexpireat_conditions",
    "test_hash.py::test_hpexpireat_multiple_fields",
    "test_hash.py::test_hpexpireat_with_datetime",
    // A wait of 400 ms for a lock must end within 450 ms.
    "test_lock.py::TestLock::test_blocking_timeout",
    "test_lock.py::TestLock::test_context_manager_blocking_timeout",
    // A request for a lock must end within a second.
    "test_lock.py::TestLock::test_high_sleep_small_blocking_timeout",
    // More than 8 of a lock's 10 seconds must be left.
    "test_lock.py::TestLock::test_extend_lock",
    "test_lock.py::TestLock::test_extend_lock_float",
    "test_lock.py::TestLock::test_extend_lock_replace_ttl",
    "test_lock.py::TestLock::test_reacquire_lock",
    "test_lock.py::TestLock::test_timeout",
    // A new thread must call a mock before the test removes it.
    "test_pubsub.py::TestPubSubWorkerThread::test_pubsub_worker_thread_exception_handler",
];

/// The files of Redis' own tests, grouped into parts, and the minimum number of tests that must pass. `unit/multi`
/// comes last in its part, because it leaves a memory limit set.
const REDIS: Suite = Suite {
    parts: &[&["unit/type/incr", "unit/keyspace"], &["unit/multi"], &["unit/pubsub", "unit/quit"]],
    passed_min: 127,
};

/// Tests of Redis that fail whatever the timing.
const REDIS_FAILURES: [&str; 16] = [
    // Small sets are listpacks, as from Redis 7.2 on, and the limits of encodings cannot be set.
    "COPY basic usage for hashtable set",
    "COPY basic usage for skiplist sorted set",
    "COPY basic usage for hashtable hash",
    // At the limit of the memory, `EXEC` is refused instead of each command.
    "EXEC fails if there are errors while queueing commands #2",
    "DISCARD should not fail during OOM",
    // The previous test leaves the memory limit set, and scripts never make our server reply `BUSY`.
    "MULTI and script timeout",
    "EXEC and script timeout",
    "MULTI-EXEC body and script timeout",
    "just EXEC and script timeout",
    // An earlier failure has left the suite's connection inside `MULTI`.
    "EXEC with only read commands should not be rejected when OOM",
    "EXEC with at least one use-memory command should fail",
    "Blocking commands ignores the timeout",
    "MULTI with SAVE",
    "MULTI with SHUTDOWN",
    "MULTI with config error",
    "Flushall while watching several keys by one client",
];

/// Tests of Redis that can fail against Redis too. They run once, and their results do not count.
const REDIS_UNRELIABLE: [&str; 4] = [
    // These tests publish on one connection without waiting for the unsubscription on another connection.
    "PUBLISH/SUBSCRIBE after UNSUBSCRIBE without arguments",
    "PUBLISH/PSUBSCRIBE after PUNSUBSCRIBE without arguments",
    // The next request must find a key that lives for a second.
    "WATCH will consider touched expired keys",
    "Keyspace notifications: general events test",
];

/// The results of a part of a suite.
#[derive(Debug)]
struct Results {
    passed: usize,
    /// The tests that have failed although they must pass.
    unexpected_failures: Vec<String>,
    output: String,
}

/// Runs the parts of a suite at the same time, because they mostly wait.
#[track_caller]
fn run_suite(suite: Suite, run_part: fn(&[&str]) -> Results) {
    let Suite { parts, passed_min } = suite;
    let results: Vec<Results> = thread::scope(|scope| {
        let threads: Vec<_> =
            parts.iter().map(|part| scope.spawn(move || run_part(part))).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    });
    for part in &results {
        let lines: Vec<&str> = part.output.lines().collect();
        println!("{}", lines[lines.len().saturating_sub(200)..].join("\n"));
    }
    let failures: Vec<_> = results.iter().flat_map(|part| &part.unexpected_failures).collect();
    assert!(failures.is_empty(), "these tests have failed: {failures:#?}");
    let by_part: Vec<usize> = results.iter().map(|part| part.passed).collect();
    let passed: usize = by_part.iter().sum();
    assert!(
        passed >= passed_min,
        "{passed} tests have passed, and {passed_min} did before: {by_part:?}"
    );
    println!("{passed} tests have passed.");
}

/// Runs a part of a suite in its folder, and returns what it has printed.
fn output(folder: &str, command: &mut Command) -> String {
    run_within(PART_TIMEOUT, command.current_dir(foreign(folder))).stdout
}

/// Runs tests of redis-py.
fn run_pytest(server: &Server, selection: &[&str]) -> Results {
    let mut pytest = command(foreign("python-redis-suite/bin/python"));
    let url = format!("redis://127.0.0.1:{}/0", server.ports[0]);
    let marks = "not redismod and not onlycluster and not ssl and not replica";
    pytest.args(["-m", "pytest", "-q", "--tb=line", "--color=no", "--disable-warnings"]);
    pytest.args(["-p", "no:cacheprovider", "--timeout", "20", "-m", marks]);
    let plugins = Path::new(env!("CARGO_MANIFEST_DIR")).join("foreign/python");
    pytest.env("PYTHONPATH", plugins).env("PYTHONDONTWRITEBYTECODE", "1");
    pytest.args(["-p", "redis_suite_plugin"]);
    pytest.args(["--redis-url", &url, "--redis-mod-url", &url, "--deselect", WITH_RACES]);
    pytest.args(WITH_FIXED_ADDRESSES.iter().flat_map(|test| ["--deselect", test]));
    let output = output("redis-5.2.1", pytest.args(selection));
    let words: Vec<&str> = output.split_whitespace().collect();
    let position = words.iter().rposition(|word| word.trim_end_matches(',') == "passed");
    let passed = position.and_then(|position| words[position - 1].parse().ok()).unwrap_or(0);
    let failures = output.lines().filter_map(|line| {
        let test =
            line.strip_prefix("FAILED tests/").or_else(|| line.strip_prefix("ERROR tests/"))?;
        let test = test.split(" - ").next()?;
        let function = test.split('[').next()?.rsplit("::").next()?;
        (!REDIS_PY_FAILURES.contains(&function)).then(|| format!("tests/{test}"))
    });
    let unexpected_failures = failures.collect();
    Results { passed, unexpected_failures, output }
}

#[test]
#[ignore = "needs the sources of redis-py: `cargo xtask ci --only foreign` runs it"]
fn the_test_suite_of_redis_py_passes() {
    run_suite(REDIS_PY, |part| {
        let server = Server::archipel(3);
        let first = run_pytest(&server, part);
        let failed: Vec<&str> = first.unexpected_failures.iter().map(String::as_str).collect();
        let has_time_limit =
            |test: &&str| WITH_TIME_LIMITS.contains(&test.trim_start_matches("tests/"));
        if failed.is_empty() || !failed.iter().all(has_time_limit) {
            return first;
        }
        let second = run_pytest(&server, &failed);
        Results {
            passed: first.passed + second.passed,
            unexpected_failures: second.unexpected_failures,
            output: first.output + &second.output,
        }
    });
}

#[test]
#[ignore = "needs the sources of Redis: `cargo xtask ci --only foreign` runs it"]
fn the_test_suite_of_redis_passes() {
    run_suite(REDIS, |files| {
        let mut runtest = command(foreign("redis/runtest"));
        let server = Server::archipel(1);
        let tags = "-slow -large-memory -needs:repl -needs:debug -needs:save";
        runtest.args(["--host", "127.0.0.1", "--port", &server.ports[0].to_string()]);
        // The suite itself listens 32 ports below the base. Its temporary folder is shared by all parts.
        runtest.args(["--baseport", &(free_port() + 32).to_string(), "--dont-clean"]);
        runtest.args(["--durable", "--tags", tags]);
        runtest.args(files.iter().flat_map(|file| ["--single", file]));
        let output = output("redis", &mut runtest);
        let tests = |result| output.lines().filter_map(move |line| tcl_test(line, result));
        let counts = |test: &&str| !REDIS_UNRELIABLE.contains(test);
        let passed = tests("ok").filter(counts).count();
        let failures = tests("err").filter(counts).filter(|test| !REDIS_FAILURES.contains(test));
        let unexpected_failures = failures.map(str::to_owned).collect();
        Results { passed, unexpected_failures, output }
    });
}

/// The name of the test, if this line of Redis' suite reports it with this result: `[ok]: NAME (3 ms)`, or
/// `[err]: NAME in tests/FILE`.
fn tcl_test<'a>(line: &'a str, result: &str) -> Option<&'a str> {
    let (label, rest) = line.strip_prefix('[')?.split_once("]: ")?;
    // The result is coloured, depending on the terminal.
    let is_reported = label.trim_end_matches("\u{1b}[0m").ends_with(result);
    let name = rest.rsplit_once(" in tests/").or_else(|| rest.rsplit_once(" ("));
    is_reported.then(|| name.map_or(rest, |(name, _)| name))
}
