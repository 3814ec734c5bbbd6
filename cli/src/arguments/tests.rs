//! Rules for the whole command line.

use std::{any::TypeId, ffi::OsString, time::Duration};

use clap::{Arg, Command, CommandFactory};

use super::{Arguments, old_names, parse, suggest_group};

/// Each command that the help shows, with the words that call it.
fn visible_commands() -> Vec<(String, Command)> {
    let mut waiting = vec![("archipel".to_owned(), Arguments::command())];
    let mut all = Vec::new();
    while let Some((path, command)) = waiting.pop() {
        let below = command.get_subcommands().filter(|command| !command.is_hide_set());
        waiting.extend(
            below.map(|command| (format!("{path} {}", command.get_name()), command.clone())),
        );
        all.push((path, command));
    }
    all
}

/// Each option that the help shows, as `archipel kv put --ttl`.
fn visible_options() -> Vec<(String, Arg)> {
    let mut all = Vec::new();
    for (path, command) in visible_commands() {
        for option in command.get_arguments().filter(|option| !option.is_hide_set()) {
            all.extend(option.get_long().map(|long| (format!("{path} --{long}"), option.clone())));
        }
    }
    assert!(all.len() > 300, "{}", all.len());
    all
}

fn words(line: &str) -> Vec<OsString> {
    ["archipel"].into_iter().chain(line.split(' ')).map(Into::into).collect()
}

/// clap wraps longer lines at the width of the terminal, and a wrapped example cannot be copied.
#[test]
fn examples_and_tables_fit_into_a_terminal() {
    const COLUMNS: usize = 80;
    let mut lines = 0;
    for (path, command) in visible_commands() {
        let help = [command.get_after_help(), command.get_after_long_help()];
        for text in help.into_iter().flatten().map(ToString::to_string) {
            for line in text.lines().filter(|line| line.starts_with("  ")) {
                assert!(line.chars().count() <= COLUMNS, "{path}: {line}");
                lines += 1;
            }
        }
    }
    assert!(lines > 100, "{lines}");
}

#[test]
fn the_commands_in_the_help_can_be_pasted_into_bash_and_zsh() {
    let mut count = 0;
    let mut wrong = Vec::new();
    for (path, command) in visible_commands() {
        let help = command.term_width(0).render_long_help().to_string();
        let help = help.split("\\\n").map(str::trim_start).collect::<String>();
        let examples = help.lines().filter_map(|line| line.strip_prefix("  "));
        let texts = examples.chain(help.split('`').skip(1).step_by(2));
        for text in texts.filter(|text| harness::is_shell_command(text) || text.starts_with("# ")) {
            wrong.extend(harness::paste_problem(text).map(|why| format!("{path}: {text}: {why}")));
            count += 1;
        }
    }
    assert!(wrong.is_empty() && count > 200, "{count} commands: {wrong:#?}");
}

#[test]
fn a_subcommand_typed_without_its_group_gets_the_full_command_as_a_suggestion() {
    let suggest = |line: &str| {
        let error = Arguments::command().try_get_matches_from(words(line)).unwrap_err();
        suggest_group(error, &words(line)).to_string()
    };
    let message = suggest("get greeting");
    assert!(message.contains("`archipel kv get`"), "{message}");
    assert!(!suggest("remove node1").contains("dynamo"), "old names are not suggested");
    assert!(!suggest("frobnicate").contains("try `archipel"));
    assert!(!suggest("kv frobnicate").contains("try `archipel"));
}

#[test]
fn the_definition_of_the_command_line_is_valid() {
    super::command().debug_assert();
    old_names::listed(Arguments::command()).debug_assert();
}

#[test]
fn no_option_has_a_unit_of_time_in_its_name_or_ends_in_max() {
    const UNITS: [&str; 7] = ["ns", "us", "ms", "seconds", "minutes", "hours", "days"];
    let is_wrong = |(path, option): &(String, Arg)| {
        let values = option.get_value_names().unwrap_or_default();
        let mut words = path.rsplit(' ').take(1).flat_map(|name| name.split('-'));
        words.any(|word| UNITS.contains(&word))
            || values.iter().any(|name| UNITS.contains(&name.to_lowercase().as_str()))
            || path.ends_with("-max")
            || path.ends_with("-min")
    };
    let wrong: Vec<String> =
        visible_options().into_iter().filter(is_wrong).map(|(path, _)| path).collect();
    assert_eq!(wrong, [""; 0], "use `duration::parser`, and --max-x for a limit");
}

#[test]
fn every_duration_accepts_units() {
    let mut count = 0;
    for (path, option) in visible_options() {
        if option.get_value_parser().type_id() != TypeId::of::<Duration>() {
            continue;
        }
        let alone = Arg::new("value").value_parser(option.get_value_parser().clone());
        for value in ["500ms", "10m", "2h"] {
            let result = Command::new("test").arg(&alone).try_get_matches_from(["test", value]);
            let error = result.err().map(|error| error.to_string());
            assert!(
                error.as_ref().is_none_or(|error| error.contains("imum is")),
                "{path}: {error:?}"
            );
        }
        count += 1;
    }
    assert!(count > 50, "{count}");
}

#[test]
fn environment_variables_begin_with_archipel() {
    for (path, option) in visible_options() {
        let variable = option.get_env().map(|name| name.to_string_lossy());
        assert!(variable.is_none_or(|name| name.starts_with("ARCHIPEL_")), "{path}");
    }
}

#[test]
fn no_help_text_mentions_an_old_name_of_its_options() {
    for (path, mut command) in visible_commands() {
        let help = command.render_long_help().to_string();
        let words: Vec<&str> =
            help.split(|letter: char| !letter.is_alphanumeric() && letter != '-').collect();
        for old in
            command.get_arguments().flat_map(|option| option.get_aliases().unwrap_or_default())
        {
            assert!(!words.contains(&format!("--{old}").as_str()), "{path} mentions --{old}");
        }
    }
}

#[test]
fn old_spellings_mean_the_same_as_the_current_ones() {
    for (old, current) in [
        ("node --heartbeat-ms 20 --history 60", "node --heartbeat-interval 20ms --history 1m"),
        (
            "node --election-min-ms 200 --election-max-ms 2000",
            "node --min-election-timeout 200ms --max-election-timeout 2s",
        ),
        (
            "node --request-timeout-ms 5000 --client-timeout-ms 60000",
            "node --request-timeout 5s --client-timeout 1m",
        ),
        ("node --distance-ms 7 --token-hours 48", "node --simulated-latency 7ms --token-ttl 2d"),
        (
            "node --traces-one-in 50 --connections-max 99",
            "node --trace-sample-rate 0.02 --max-connections 99",
        ),
        ("up --system store --native-port 7000", "up --system redis --protocol-port 7000"),
        ("openapi market", "openapi shop+bank"),
        (
            "queue put x --delay-ms 1000 --lease-ms 2000 --ttl-ms 60000",
            "queue put x --delay 1s --lease 2s --ttl 1m",
        ),
        ("queue put x --max-retries 3 --timeout 2", "queue put x --max-attempts 3 --timeout 2s"),
        ("queue pause --for-ms 600000", "queue pause --for 10m"),
        ("queue peek --state failed", "queue peek --state dead"),
        ("shop --by letters", "shop --mode actors"),
        ("dynamo put a b --nodes 1 --strict", "dynamo put a b -w 1 --strict-quorum"),
        ("dynamo get a --nodes 1 --kind set", "dynamo get a -r 1 --type set"),
        ("dynamo change set a {}", "dynamo update set a {}"),
        ("dht node --bind 0.0.0.0 --on-the-public-network", "dht node --listen 0.0.0.0 --public"),
        (
            "bench chat --people 9 --speakers 2 --seconds 3",
            "bench chat --clients 9 --publishers 2 --duration 3s",
        ),
        ("certs user ann --days 2", "certs user ann --valid-for 48h"),
    ] {
        let options = |line| format!("{:?}", parse(words(line)).unwrap().command);
        assert_eq!(options(old), options(current));
    }
}

#[test]
fn chaos_accepts_a_fault_name_in_place_of_a_scenario_name() {
    let options = |names| {
        format!("{:?}", parse(words(&format!("chaos --scenario {names}"))).unwrap().command)
    };
    assert_eq!(
        options("kill,partition,isolate,kill-all"),
        options("failover,leader-cut-off,leader-cut-off,restart-all")
    );
    let args = words("chaos --scenario pause");
    let error = Arguments::command().try_get_matches_from(&args).unwrap_err();
    assert!(super::improve_error(error, &args).to_string().contains("The nearest is `random`"));
}

#[test]
fn nodes_and_node_count_are_interchangeable_in_every_command() {
    const NAMES: [&str; 2] = ["nodes", "node-count"];
    let mut count = 0;
    for (path, command) in visible_commands() {
        let longs: Vec<&str> = command.get_arguments().filter_map(Arg::get_long).collect();
        let aliases: Vec<&str> =
            command.get_arguments().filter_map(Arg::get_aliases).flatten().collect();
        if NAMES.iter().any(|name| longs.contains(name)) {
            assert!(
                NAMES.iter().all(|name| longs.contains(name) || aliases.contains(name)),
                "{path}"
            );
            count += 1;
        }
    }
    assert!(count >= 10, "{count}");
}

#[test]
fn every_size_accepts_units() {
    let mut sizes = visible_options();
    sizes.retain(|(path, _)| path.ends_with("-mib"));
    assert!(sizes.len() >= 7, "{}", sizes.len());
    for (path, option) in sizes {
        let alone = Arg::new("value").value_parser(option.get_value_parser().clone());
        let matches = Command::new("test").arg(alone).try_get_matches_from(["test", "512MB"]);
        assert_eq!(
            matches.ok().and_then(|matches| matches.get_one::<u64>("value").copied()),
            Some(512),
            "{path}"
        );
    }
}

#[test]
fn a_value_that_is_not_a_number_gets_advice() {
    for line in ["node --port 30o0", "kv list --limit 1,000", "dht up --nodes many"] {
        let error = Arguments::command().try_get_matches_from(words(line)).unwrap_err();
        let error = super::improve_error(error, &words(line));
        let text = error.to_string();
        assert!(
            error.exit_code() == 2 && text.contains(line.rsplit(' ').next().unwrap()),
            "{text}"
        );
        assert!(text.contains("write a whole number in digits"), "{text}");
    }
}

#[test]
fn the_help_begins_with_the_course_and_the_version_output_includes_the_format_version() {
    let mut root = super::command();
    let help = root.render_help().to_string();
    assert!(
        help.starts_with("A course")
            && help.find("\nLearn:").unwrap() < help.find("\nRun:").unwrap()
    );
    for help in [help, root.render_long_help().to_string()] {
        let first: Vec<&str> = help.lines().filter(|line| line.starts_with("  ")).take(3).collect();
        for (line, expected) in first.iter().zip(["learn", "lab new echo --python", "lab check"]) {
            assert!(line.starts_with(&format!("  archipel {expected}  ")), "{help}");
            assert!(parse(words(expected)).is_ok(), "{expected}");
        }
    }
    let format = kernel::FormatVersion::LATEST.0;
    assert!(root.render_version().ends_with(&format!(" (format {format})\n")));
}

#[test]
fn a_renamed_duration_needs_a_unit() {
    for line in ["queue put x --ttl 10", "queue put x --ttl=10", "node --heartbeat-interval 10"] {
        assert!(parse(words(line)).unwrap_err().message.contains("write 10ms, 10s"), "{line}");
    }
    assert!(parse(words("node --trace-sample-rate 50")).unwrap_err().message.contains("fraction"));
    for line in ["kv put a b --ttl 10", "queue put x --delay 0", "kv lock a -- sleep --timeout 1"] {
        assert!(parse(words(line)).is_ok(), "{line}");
    }
}
