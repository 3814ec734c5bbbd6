//! `archipel-compare chat`: compares the chat with ngircd, which stores nothing, and with publish and subscribe of
//! Redis. `archipel bench chat` measures each in turn.

use std::{
    fs,
    path::PathBuf,
    process::{Command, Stdio},
    thread,
    time::Duration,
};

use serde_json::{Value, json};

use crate::{
    contestant::{
        Member, archipel_commands, create_empty_folder, killed_with_parent, new_member,
        redis_command, start_members,
    },
    plan::parse_number,
    process,
    summary::{Row, Speed},
};

const HELP: &str = "\
archipel-compare chat measures the chat beside ngircd and Redis, each in turn, by `archipel bench chat`.

  --contestants A,B    of ngircd, redis, one (ours, one node) and three (ours, three nodes); all by default
  --people N           connected users (10000)
  --room N             users in the room (1000)
  --speakers N         users who post messages there (50)
  --seconds N          how long each step takes (5)
  --rounds N           rounds of measurements (1)
  --archipel FILE      our program (archipel)
  --folder FOLDER      where the data goes (target/versus)
  --json               print the result as JSON";

/// The CPU time per message that somebody has received, over the whole run, which includes the logins.
const CPU_TIME: &str = "/cpuMicrosecondsPerMessage";

/// Longer than an election takes.
const ELECTION: Duration = Duration::from_secs(2);

/// The names of the contestants in tables and on the command line.
const CONTESTANTS: [&str; 4] = ["ngircd", "redis", "one", "three"];

/// What to measure.
struct Plan {
    contestants: Vec<String>,
    /// Options for `archipel bench chat`.
    load: Vec<String>,
    /// How long each step takes.
    seconds: u64,
    rounds: u32,
    archipel: PathBuf,
    folder: PathBuf,
    json: bool,
}

/// Parses the command line.
fn parse_args(args: &[String]) -> Result<Plan, String> {
    let mut plan = Plan {
        contestants: CONTESTANTS.map(str::to_owned).to_vec(),
        load: ["--people", "10000", "--room", "1000", "--speakers", "50"]
            .map(str::to_owned)
            .to_vec(),
        seconds: 5,
        rounds: 1,
        archipel: PathBuf::from("archipel"),
        folder: PathBuf::from("target/versus"),
        json: false,
    };
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        let mut value = || args.next().ok_or_else(|| format!("{arg} needs a value.\n\n{HELP}"));
        match arg.as_str() {
            "--contestants" => plan.contestants = value()?.split(',').map(str::to_owned).collect(),
            "--people" | "--room" | "--speakers" | "--seconds" => {
                let value = value()?.clone();
                if arg == "--seconds" {
                    plan.seconds = parse_number(&value)?;
                }
                match plan.load.iter().position(|other| other == arg) {
                    Some(index) => plan.load[index + 1] = value,
                    None => plan.load.extend([arg.clone(), value]),
                }
            }
            "--rounds" => plan.rounds = parse_number(value()?)?,
            "--archipel" => plan.archipel = PathBuf::from(value()?),
            "--folder" => plan.folder = PathBuf::from(value()?),
            "--json" => plan.json = true,
            "--help" => return Err(HELP.to_owned()),
            _ => return Err(format!("`{arg}` is not an option of versus chat.\n\n{HELP}")),
        }
    }
    match plan.contestants.iter().find(|name| !CONTESTANTS.contains(&name.as_str())) {
        Some(name) => Err(format!("`{name}` is not a contestant.\n\n{HELP}")),
        None => Ok(plan),
    }
}

/// Measures what the arguments ask for.
///
/// # Errors
/// If an argument is wrong or a contestant cannot be measured.
pub(crate) fn run(args: &[String]) -> Result<(), String> {
    let plan = parse_args(args)?;
    let results = measure_all(&plan)?;
    if plan.json {
        let entries =
            results.iter().map(|(name, result)| json!({"server": name, "measured": result}));
        println!("{}", entries.collect::<Value>());
    } else {
        print!("{}", table(&results));
    }
    Ok(())
}

fn measure_all(plan: &Plan) -> Result<Vec<(String, Value)>, String> {
    let mut results = Vec::new();
    for round in 1..=plan.rounds {
        for name in &plan.contestants {
            eprintln!("round {round} of {}: {name}", plan.rounds);
            results.push((name.clone(), measure(plan, name)?));
        }
    }
    Ok(results)
}

/// Measures ours and ngircd, as the arguments ask for, for the table of all systems.
///
/// # Errors
/// As for [`run`].
pub(crate) fn rows(args: &[String]) -> Result<Vec<Row>, String> {
    let results = measure_all(&parse_args(args)?)?;
    let median = |server: &str, path: &str| {
        let of_server = results.iter().filter(|(name, _)| name == server);
        let mut values: Vec<f64> =
            of_server.filter_map(|(_, result)| result.pointer(path)?.as_f64()).collect();
        values.sort_by(f64::total_cmp);
        values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
    };
    let speed = |server, step: usize| Speed {
        per_second: median(server, &format!("/steps/{step}/heardPerSecond")),
        p99_ms: median(server, &format!("/steps/{step}/microseconds/p99")) / 1000.0,
        cpu_us: median(server, CPU_TIME),
    };
    let row = |(step, load): (usize, &str)| Row {
        system: "chat",
        peer: "ngircd",
        load: load.to_owned(),
        ours: speed("one", step),
        theirs: speed("ngircd", step),
    };
    Ok([(0, "messages, full load"), (1, "messages, half load")].into_iter().map(row).collect())
}

fn measure(plan: &Plan, name: &str) -> Result<Value, String> {
    let folder = create_empty_folder(&plan.folder, &format!("chat-{name}"))?;
    let count = if name == "three" { 3 } else { 1 };
    let members = (1..=count).map(|number| new_member(&folder, number));
    let mut members = members.collect::<Result<Vec<Member>, _>>()?;
    let commands = match name {
        "ngircd" => vec![ngircd_command(&members[0])?],
        "redis" => {
            let mut command = redis_command(&members[0])?;
            command.args(["--maxclients", "15000"]);
            vec![command]
        }
        _ => archipel_commands(&plan.archipel, &members, ["chat", "--irc-address"])?,
    };
    let result = start_members(&mut members, commands, name).and_then(|()| {
        thread::sleep(ELECTION);
        let mut result = run_benchmark(plan, name, &members)?;
        let cpu_time: Duration = members.iter().map(|member| process::cpu_time(member.pid())).sum();
        let heard = |step: &Value| step.pointer("/heardPerSecond")?.as_f64();
        let steps = result.pointer("/steps").and_then(Value::as_array);
        let heard: f64 = steps.into_iter().flatten().filter_map(heard).sum();
        let seconds = plan.seconds as f64;
        result["cpuMicrosecondsPerMessage"] =
            json!(cpu_time.as_secs_f64() * 1e6 / (heard * seconds).max(1.0));
        Ok(result)
    });
    members.iter_mut().for_each(Member::kill);
    // A folder that is left over is removed before the next start.
    let _ = fs::remove_dir_all(&folder);
    result
}

fn run_benchmark(plan: &Plan, name: &str, members: &[Member]) -> Result<Value, String> {
    let addresses: Vec<String> =
        members.iter().map(|member| format!("127.0.0.1:{}", member.client_port)).collect();
    let option = if name == "redis" { "--redis" } else { "--irc" };
    let mut bench = Command::new(&plan.archipel);
    bench.args(["bench", "chat", "--json", option, &addresses.join(",")]).args(&plan.load);
    let output = bench.stderr(Stdio::inherit()).output();
    let output =
        output.map_err(|error| format!("{} did not start: {error}", plan.archipel.display()))?;
    let text = String::from_utf8_lossy(&output.stdout);
    if !output.status.success() {
        return Err(format!("{name} could not be measured: {text}"));
    }
    serde_json::from_str(&text).map_err(|error| format!("{name}: {error}: {text}"))
}

/// ngircd without the limits that would refuse many connections from one address.
fn ngircd_command(member: &Member) -> Result<Command, String> {
    let config = member.folder.with_extension("conf");
    let port = member.client_port;
    let text = format!(
        "[Global]\nName = irc.bench.test\nInfo = measured\nListen = 127.0.0.1\nPorts = {port}\n[Limits]\n\
         MaxConnections = 0\nMaxConnectionsIP = 0\nMaxPenaltyTime = 0\nMaxNickLength = 20\n[Options]\nDNS = no\n\
         Ident = no\nPAM = no\n"
    );
    fs::write(&config, text).map_err(|error| format!("{}: {error}", config.display()))?;
    // ngircd opens as many files as it may.
    let mut command = killed_with_parent("prlimit");
    command.args(["--nofile=20000", "ngircd", "--nodaemon", "--config"]).arg(config);
    Ok(command)
}

/// One line for each contestant and round.
fn table(measured: &[(String, Value)]) -> String {
    let mut text = format!(
        "{:<8}{:>14}{:>16}{:>10}{:>10}{:>18}{:>14}\n",
        "", "KB per user", "messages /s", "half: p50", "p99 ms", "p99 ms, returning", "all back, s"
    );
    for (name, result) in measured {
        let cell = |path: &str, unit: f64| {
            let value = result.pointer(path).and_then(Value::as_f64);
            value.map_or_else(|| "-".to_owned(), |value| format!("{:.1}", value / unit))
        };
        text.push_str(&format!(
            "{name:<8}{:>14}{:>16}{:>10}{:>10}{:>18}{:>14}\n",
            cell("/bytesPerConnection", 1000.0),
            cell("/steps/0/heardPerSecond", 1.0),
            cell("/steps/1/microseconds/p50", 1000.0),
            cell("/steps/1/microseconds/p99", 1000.0),
            cell("/steps/2/microseconds/p99", 1000.0),
            cell("/returnedSeconds", 1.0),
        ));
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{parse_args, table};

    #[test]
    fn a_plan_is_parsed_from_arguments() {
        let args = "--contestants one,ngircd --people 70 --seconds 2 --json".split(' ');
        let plan = parse_args(&args.map(String::from).collect::<Vec<_>>()).expect("it is a plan");
        assert_eq!((plan.contestants.len(), plan.json), (2, true));
        assert_eq!(plan.load.join(" "), "--people 70 --room 1000 --speakers 50 --seconds 2");
        for wrong in ["--fast", "--contestants=slack"] {
            let args: Vec<String> = wrong.split('=').map(String::from).collect();
            assert!(parse_args(&args).is_err(), "{wrong}");
        }
    }

    #[test]
    fn missing_numbers_are_dashes() {
        let result = json!({"steps": [{"heardPerSecond": 1234.0}], "bytesPerConnection": null});
        let text = table(&[("one".to_owned(), result)]);
        assert!(text.contains("1234.0") && text.contains(" - "), "{text}");
    }
}
