//! Configuration values that have both an old and a current form. `config_file` is fuzzed without them.

use std::{any::TypeId, time::Duration};

use clap::{Arg, ArgMatches};
use command::duration;

use crate::{SampleRate, system::System};

/// Refuses a value that is written in the unit implied by the option's old name.
pub fn check_unit(option: &Arg, value: &str) -> Result<(), String> {
    let is_rate = option.get_value_parser().type_id() == TypeId::of::<SampleRate>();
    if is_rate && matches!(value.parse::<u64>(), Ok(2..)) {
        return Err("write a fraction from 0 to 1, such as 0.01, or a percentage".to_owned());
    }
    duration::check_unit(option, value)
}

/// An option's value as TOML in its current form, if it may have been given in an old form that the current key does
/// not accept.
pub(crate) fn current_form(matches: &ArgMatches, id: &str) -> Option<String> {
    if let Ok(Some(length)) = matches.try_get_one::<Duration>(id) {
        return Some(format!("\"{}\"", duration::format(*length)));
    }
    if let Ok(Some(rate)) = matches.try_get_one::<SampleRate>(id) {
        return Some(rate.to_string());
    }
    matches.try_get_one::<System>(id).ok().flatten().map(|system| format!("\"{system}\""))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use crate::{
        config_file::{parse, print},
        node_command,
    };

    fn flags(text: &str) -> Result<Vec<String>, String> {
        let matches = node_command().get_matches_from(["node", "--check"]);
        let flags = parse(Path::new("a.toml"), text.into(), &node_command(), &matches);
        let flags = flags.map_err(|error| error.message)?;
        Ok(flags.into_iter().map(|flag| flag.into_string().unwrap()).collect())
    }

    #[test]
    fn an_unknown_key_is_reported_with_its_line_and_the_closest_key() {
        for (key, closest) in [
            ("prot", "port"),
            ("nmae", "name"),
            ("peer_port", "peer-port"),
            ("heartbeat", "heartbeat-interval"),
            ("election_min_ms", "min-election-timeout"),
            ("Cache-MB", "cache-mib"),
        ] {
            let error = flags(&format!("\u{feff}# {key}\r\nlog = \"json\"\r\n\r\n{key} = 1\r\n"))
                .unwrap_err();
            assert!(error.starts_with("a.toml:4: "), "{error}");
            assert!(error.contains(&format!("The closest one is {closest:?}")), "{error}");
        }
    }

    #[test]
    fn an_invalid_value_is_reported_with_its_line() {
        for (line, reason) in [
            ("port = 70000", "is not in 1..=65535"),
            ("port = [1, 2]", "one value"),
            ("max-connections = \"10k\"", "write a whole number in digits"),
            ("memory-mib = \"512KB\"", "a size such as 512MiB"),
            ("port = ", "is not TOML"),
            ("system = \"chess\"", "is not one of kv, queue, redis"),
            ("learner = 1", "true or false"),
            ("request-timeout = 50", "write 50ms"),
            ("heartbeat-ms = 9", "are the same option"),
            ("dir = \"~/data\"", "write the full path"),
            ("users = \"users \"", "ends with a space"),
            ("[node]", "without sections"),
            ("tls.cert = \"a\"", "without sections"),
        ] {
            let error = flags(&format!("heartbeat-interval = \"9ms\"\n{line}\n")).unwrap_err();
            assert!(error.starts_with("a.toml:2: ") && error.contains(reason), "{error}");
        }
    }

    #[test]
    fn a_file_with_old_keys_is_printed_with_current_ones() {
        let printed = |text: &str| {
            let args = ["node".to_owned()].into_iter().chain(flags(text).unwrap());
            print(&node_command(), &node_command().get_matches_from(args))
        };
        let current =
            printed("system = \"store\"\nheartbeat-ms = 20\ntoken-hours = 48\ntraces-one-in = 8\n");
        for line in [
            "system = \"redis\"",
            "heartbeat-interval = \"20ms\"",
            "token-ttl = \"2d\"",
            "trace-sample-rate = 0.125",
        ] {
            assert!(current.lines().any(|printed| printed == line), "{line} in {current}");
        }
        assert_eq!(printed(&current), current);
    }
}
