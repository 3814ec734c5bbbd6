//! `archipel lab test` as a learner uses it.

use std::{fs, path::Path, process::Command};

use harness::{CommandResult, Folder, archipel, command, program, run};
use serde_json::Value;

fn example(name: &str) -> String {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../course/examples")
        .join(name)
        .display()
        .to_string()
}

/// `archipel lab test` with these options, which contain no spaces.
fn lab_test(options: &str) -> Command {
    let mut command = archipel();
    command.args(["lab", "test"]).args(options.split(' '));
    command
}

/// Tests a program with the workload `echo` on two nodes.
fn test_echo(source: &str, options: &[&str]) -> CommandResult {
    let folder = Folder::new("lab-echo");
    fs::write(folder.join("my node.py"), source).unwrap();
    let mut command = lab_test("-w echo --node-count 2 --time-limit 3 --seed 1");
    run(command.args(["--bin", "my node.py"]).args(options).current_dir(folder.path()))
}

/// The program in the manual.
pub(crate) fn echo_program() -> &'static str {
    let manual = include_str!("../../../docs/test/maelstrom.md");
    manual.split("```python\n").nth(1).unwrap().split("```").next().unwrap()
}

fn json(result: &CommandResult) -> Value {
    serde_json::from_str(&result.stdout).unwrap_or_else(|_| panic!("{result:?}"))
}

#[test]
fn the_program_of_the_manual_is_valid_with_every_seed_and_in_real_time() {
    let text = test_echo(echo_program(), &["--seeds", "3"]).success();
    assert!(
        text.contains("in virtual time") && text.contains("Valid, with all 3 seeds from 1."),
        "{text}"
    );
    let result = json(&test_echo(echo_program(), &["--json", "--real-time"]));
    assert_eq!((&result["valid"], &result["time"]), (&true.into(), &"real".into()), "{result}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn a_failure_is_explained_and_its_command_reproduces_it() {
    // `–-nemesis` begins with a typographic dash, as it does when copied from the challenge's web page.
    let mut test =
        lab_test("-w broadcast --node-count 3 --time-limit 4 –-nemesis partition --seed 1 --json");
    let result = run(test.args(["--bin", &example("broadcast_without_retries.py")]));
    let failure = json(&result)["failure"].clone();
    assert_eq!((result.code, &failure["repeats"]), (Some(1), &true.into()), "{result:?}");
    assert!(failure["story"].to_string().contains("but the link is cut"), "{failure}");
    let line = json(&result)["command"].as_str().unwrap().replacen("archipel", "\"$0\"", 1);
    let again =
        run(command("sh").args(["-c", &format!("{line} --json --no-shrink")]).arg(program()));
    assert_eq!(json(&again)["failure"], failure);
}

#[test]
fn arguments_reach_the_program_and_another_program_can_be_one_node() {
    let source = format!(
        "import sys\nassert sys.argv[1:] == ['--seed', 'a b'], 'no arguments'\n{}",
        echo_program()
    );
    test_echo(&source, &["--", "--seed", "a b"]).success();
    let mixed = test_echo(&source, &["--json", "--node", "n1='my node.py'", "--", "--seed", "a b"]);
    let failure = &json(&mixed)["failure"];
    assert_eq!((&failure["rule"], &failure["node"]), (&"exit".into(), &"n1".into()), "{failure}");
    assert!(failure["log"].to_string().contains("no arguments"), "{failure}");
}

#[test]
fn a_difference_between_two_runs_of_a_seed_is_reported() {
    let counts_its_runs =
        "(open(__file__ + '.runs', 'a').write('x'), len(open(__file__ + '.runs').read()))[1]";
    let result = test_echo(&echo_program().replace("body[\"echo\"]", counts_its_runs), &[]);
    assert_eq!(result.code, Some(1));
    assert!(result.stdout.contains("A second run of this seed was different"), "{}", result.stdout);
    assert!(result.stdout.contains("sends echo_ok {\"echo\":1}"), "{}", result.stdout);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn typical_mistakes_get_their_own_advice() {
    let edited = |old, new| echo_program().replace(old, new);
    let drops_requests = "print('KeyError', file=sys.stderr); continue";
    for (source, advice) in [
        (edited("json.dumps", "str"), "json.dumps(message)"),
        (edited("\"in_reply_to\"", "\"reply_to\""), "Its last message went to c0"),
        (edited("request[\"src\"]", "'lin_kv'"), "the services are: lin-kv"),
        (edited("reply[\"echo\"] = body[\"echo\"]", drops_requests), "waited:\n  KeyError"),
    ] {
        let result = test_echo(&source, &["--no-shrink"]);
        assert!(result.code == Some(1) && result.stdout.contains(advice), "{result:?}");
    }
}

#[test]
fn what_a_program_prints_cannot_control_the_terminal() {
    let source = "import sys\ninput()\nprint('\\x1b[2Jlog', file=sys.stderr)\n\
                  print('\\x1b]0;title\\x07', flush=True)\ninput()";
    for options in [&["--log-stderr"][..], &["--json"]] {
        let result = test_echo(source, options);
        assert_eq!(result.code, Some(1));
        assert!(
            result.stdout.contains("]0;title") && result.stdout.contains("[2Jlog"),
            "{result:?}"
        );
        assert!(!(result.stdout + &result.stderr).contains(['\x1b', '\x07']));
    }
}

#[test]
fn wrong_options_are_refused_with_advice() {
    for (options, advice) in [
        ("-w echo", "--bin FILE"),
        ("-w echo --bin missing.py", "missing.py"),
        ("-w ecko --bin true", "choose one of echo"),
        ("--bin true --nemesis fire", "partition"),
        ("--bin true --concurrency 2m", "such as 2n"),
        ("--bin true --node-count 1000", "between 1 and 100"),
        ("--bin true --node n5=true", "the nodes are n0 to n4"),
    ] {
        run(&mut lab_test(options)).expect(2, advice);
    }
}
