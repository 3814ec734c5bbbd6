//! `archipel-compare chat`: compares the chat with ngircd, which stores nothing, and with Redis Pub/Sub.
//! `archipel bench chat` measures each server in turn.

use std::{
    fs,
    path::Path,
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
    options::{ListOption, SharedOptions, count, one_of, parse, split},
    process,
    speed::{Sample, Speed},
    table::{Table, number},
};

/// The CPU time per delivered message over the whole run, including the logins.
const CPU_TIME: &str = "/cpuMicrosecondsPerMessage";

/// Longer than an election takes.
const ELECTION: Duration = Duration::from_secs(2);

/// Longer than a single server takes to start.
const START: Duration = Duration::from_millis(300);

/// The names of the contestants in tables and on the command line.
const CONTESTANTS: [&str; 4] = ["ngircd", "redis", "one", "three"];

/// What to measure.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  archipel-compare chat --contestants one,ngircd --people 200 --room 100")]
pub(crate) struct Plan {
    /// The servers; one and three are ours, with that many nodes
    #[arg(long, list(), default_values = CONTESTANTS, value_parser = one_of(&CONTESTANTS, |name| name))]
    contestants: Vec<&'static str>,
    /// Connected users
    #[arg(long, value_name = "N", default_value_t = 10_000)]
    people: u32,
    /// Users in the room
    #[arg(long, value_name = "N", default_value_t = 1000)]
    room: u32,
    /// Users who post messages there
    #[arg(long, value_name = "N", default_value_t = 50)]
    speakers: usize,
    /// How long each step takes
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = count::<u64>)]
    seconds: u64,
    /// Rounds of measurements
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = count::<u32>)]
    rounds: u32,
    #[command(flatten)]
    shared: SharedOptions,
}

impl Plan {
    /// The options for `archipel bench chat`.
    fn load(&self) -> Vec<String> {
        let Self { people, room, speakers, seconds, .. } = self;
        split(&format!("--people {people} --room {room} --speakers {speakers} --seconds {seconds}"))
    }
}

/// Measures what the plan asks for.
///
/// # Errors
/// If a contestant cannot be measured.
pub(crate) fn run(plan: &Plan) -> Result<(), String> {
    let results = measure_all(plan)?;
    if plan.shared.json {
        let entries =
            results.iter().map(|(name, result)| json!({"server": name, "measured": result}));
        println!("{}", entries.collect::<Value>());
    } else {
        print!("{}", table(&results));
    }
    Ok(())
}

fn measure_all(plan: &Plan) -> Result<Vec<(&'static str, Value)>, String> {
    let mut results = Vec::new();
    for round in 1..=plan.rounds {
        for name in &plan.contestants {
            crate::report_round(round, plan.rounds, name);
            results.push((*name, measure(plan, name, &plan.shared.archipel)?));
        }
    }
    Ok(results)
}

/// Measures the server named in `args`, for the table of all systems. The archipel executable at `clients` generates
/// the load, so that two builds get the same load.
///
/// # Errors
/// As for [`run`].
pub(crate) fn samples(args: &[String], clients: &Path) -> Result<Vec<Sample>, String> {
    let plan: Plan = parse(args)?;
    let result = measure(&plan, plan.contestants[0], clients)?;
    let figure = |path: &str| result.pointer(path).and_then(Value::as_f64).unwrap_or(f64::NAN);
    let speed = |step: usize| Speed {
        per_second: figure(&format!("/steps/{step}/heardPerSecond")),
        p50_ms: figure(&format!("/steps/{step}/microseconds/p50")) / 1000.0,
        p99_ms: figure(&format!("/steps/{step}/microseconds/p99")) / 1000.0,
        cpu_us: figure(CPU_TIME),
    };
    let steps = [(0, "messages, full load"), (1, "messages, half load")];
    Ok(steps.map(|(step, what)| Sample::new(what, plan.speakers, speed(step))).to_vec())
}

fn measure(plan: &Plan, name: &str, clients: &Path) -> Result<Value, String> {
    let folder = create_empty_folder(&plan.shared.folder, &format!("chat-{name}"))?;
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
        _ => archipel_commands(&plan.shared.archipel, &members, ["chat", "--irc-address"])?,
    };
    let result = start_members(&mut members, commands, name).and_then(|()| {
        thread::sleep(if count > 1 { ELECTION } else { START });
        let mut result = run_benchmark(plan, clients, name, &members)?;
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

fn run_benchmark(
    plan: &Plan,
    program: &Path,
    name: &str,
    members: &[Member],
) -> Result<Value, String> {
    let addresses: Vec<String> =
        members.iter().map(|member| format!("127.0.0.1:{}", member.client_port)).collect();
    let option = if name == "redis" { "--redis" } else { "--irc" };
    let mut bench = Command::new(program);
    bench.args(["bench", "chat", "--json", option, &addresses.join(",")]).args(plan.load());
    let output = bench.stderr(Stdio::inherit()).output();
    let output = output.map_err(|error| format!("{} did not start: {error}", program.display()))?;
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
    // ngircd is bound by its open-file limit, so that limit is set explicitly.
    let mut command = killed_with_parent("prlimit");
    command.args(["--nofile=20000", "ngircd", "--nodaemon", "--config"]).arg(config);
    Ok(command)
}

/// One row for each contestant and round.
fn table(measured: &[(&str, Value)]) -> Table {
    let columns = [
        ("KB per user", "/bytesPerConnection", 1000.0),
        ("messages /s", "/steps/0/heardPerSecond", 1.0),
        ("half: p50", "/steps/1/microseconds/p50", 1000.0),
        ("p99 ms", "/steps/1/microseconds/p99", 1000.0),
        ("p99 ms, returning", "/steps/2/microseconds/p99", 1000.0),
        ("all back, s", "/returnedSeconds", 1.0),
    ];
    let mut table = Table::new(["server"].into_iter().chain(columns.map(|(heading, ..)| heading)));
    for (name, result) in measured {
        let cell = |(_, path, unit): (_, _, f64)| {
            number(result.pointer(path).and_then(Value::as_f64).map(|value| value / unit))
        };
        table.add([(*name).to_owned()].into_iter().chain(columns.map(cell)));
    }
    table
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::table;

    #[test]
    fn a_missing_number_is_shown_as_a_dash() {
        let result = json!({"steps": [{"heardPerSecond": 1234.0}], "bytesPerConnection": null});
        let text = table(&[("one", result)]).to_string();
        assert!(text.contains("1,230") && text.contains(" - "), "{text}");
    }
}
