//! `archipel lab scenes`: plays scripted scenes against one node, and tells the story of a failure.

use clap::{Args, builder::PossibleValuesParser};
use command::{
    exit::{CommandError, CommandResult, Exit},
    table::{Table, escape_line, escape_lines, print_json},
};
use labs::{SUITES, Suite};
use node_tester::{
    explain::format_time,
    language::Language,
    scenes::{Event, Outcome, Scene, Stop},
    turn::Nodes,
};
use process_runner::{Lockstep, Paced, TimeWish};
use serde_json::{Value, json};

use super::{
    program_options::{ProgramOptions, choose_time},
    terminal::command_error,
};

const DEFAULT_SEED: u64 = 1;

/// Test one node in scripted scenes, in which the lab plays all peers and clients.
///
/// Each scene leads your node into a situation that random faults seldom produce, and accepts every correct reaction. A
/// failure is explained as a short story. `archipel docs maelstrom-reference` describes the messages that your node
/// must understand.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab scenes raft --list
  archipel lab scenes raft --bin ./raft.py
  archipel lab scenes raft --bin ./raft.py --scene votes,log
  archipel lab scenes raft --bin ./raft.ts --scene figure-8 --verbose

Exit codes:
  0  all scenes have passed
  1  a scene has failed, or the program misbehaved
  2  the command is wrong
  4  the machine could not run the program")]
pub(crate) struct ScenesOptions {
    /// What your program implements.
    #[arg(value_name = "LAB", value_parser = PossibleValuesParser::new(SUITES.iter().map(|suite| suite.name)))]
    suite: String,
    #[command(flatten)]
    program: ProgramOptions,
    /// Play only these scenes, or groups of scenes.
    #[arg(long, value_name = "NAME,...", value_delimiter = ',')]
    scene: Vec<String>,
    /// List the scenes and their groups without playing them.
    #[arg(long)]
    list: bool,
    /// The seed of the program's random numbers.
    #[arg(long, value_name = "N", default_value_t = DEFAULT_SEED)]
    seed: u64,
    /// Run in real time. On a busy machine, a correct program can then miss a deadline.
    #[arg(long)]
    real_time: bool,
    /// Run in virtual time. The program must end each of its turns with `idle`: see
    /// `archipel docs maelstrom-reference`.
    #[arg(long, conflicts_with = "real_time")]
    takes_turns: bool,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
    /// Also print every message, and what the node wrote to standard error.
    #[arg(long, short)]
    verbose: bool,
}

/// Runs the command.
pub(super) fn run(options: &ScenesOptions) -> CommandResult {
    let suite = Suite::named(&options.suite).expect("clap accepts only the names of suites");
    let scenes = suite.select(&options.scene).map_err(|name| {
        let name = escape_line(name);
        let suite = suite.name;
        CommandError::usage(format!(
            "No scene is called `{name}`. See `archipel lab scenes {suite} --list`."
        ))
    })?;
    if options.list {
        list(suite, &scenes, options.json);
        return Ok(Exit::Success);
    }
    let mut nodes = options.nodes()?;
    let mut played = Vec::new();
    for scene in &scenes {
        let outcome = scene.play(nodes.as_mut(), options.seed, Language::English);
        let mut outcome =
            lab_check::check_scene(outcome, Language::English).map_err(command_error)?;
        if !options.json {
            print_scene(scene, &outcome, options.verbose);
        }
        if !options.verbose {
            outcome.transcript = Vec::new();
        }
        let is_final = outcome.stop.as_ref().is_some_and(Stop::affects_all_scenes);
        played.push((*scene, outcome));
        if is_final {
            break;
        }
    }
    let is_valid = played.iter().all(|(_, outcome)| outcome.stop.is_none());
    if options.json {
        let results: Vec<Value> =
            played.iter().map(|(scene, outcome)| options.to_json(scene, outcome)).collect();
        let not_played: Vec<&str> = scenes[played.len()..].iter().map(|scene| scene.name).collect();
        print_json(
            &json!({ "valid": is_valid, "seed": options.seed, "scenes": results, "notPlayed": not_played }),
        );
    } else {
        println!("\n{}", escape_lines(&options.conclusion(&played, scenes.len())));
    }
    Ok(if is_valid { Exit::Success } else { Exit::CHECK_FAILED })
}

impl ScenesOptions {
    fn nodes(&self) -> CommandResult<Box<dyn Nodes>> {
        let programs = vec![self.program.program()?];
        let wish = match (self.real_time, self.takes_turns) {
            (true, _) => TimeWish::RealTime,
            (_, true) => TimeWish::TakesTurns,
            _ => TimeWish::Automatic,
        };
        if !choose_time(&programs, wish) {
            return Ok(Box::new(Paced::new(programs[0].clone())));
        }
        let nodes = if self.takes_turns {
            Lockstep::taking_turns(programs)
        } else {
            Lockstep::new(programs)
        };
        Ok(Box::new(nodes.map_err(CommandError::usage)?))
    }

    /// The command that plays one scene again, with its transcript.
    fn repeat_command(&self, scene: &Scene) -> String {
        let seed = self.seed.to_string();
        let mut words = vec!["scenes", &self.suite, "--scene", scene.name, "--verbose"];
        words
            .extend((self.seed != DEFAULT_SEED).then_some(["--seed", &seed]).into_iter().flatten());
        words.extend(self.real_time.then_some("--real-time"));
        words.extend(self.takes_turns.then_some("--takes-turns"));
        self.program.command_line(&words.into_iter().map(str::to_owned).collect::<Vec<_>>())
    }

    /// The count, and the story of the first failure. Later failures often have the same cause.
    fn conclusion(&self, played: &[(&Scene, Outcome)], count: usize) -> String {
        let failures = played
            .iter()
            .filter_map(|(scene, outcome)| Some((scene, outcome, outcome.stop.as_ref()?)));
        let passed = played.len() - failures.clone().count();
        let noun = if count == 1 { "scene" } else { "scenes" };
        let mut text = format!("{passed} of {count} {noun} passed.");
        if played.len() < count {
            text += &format!(" The last {} were not played.", count - played.len());
        }
        let Some((scene, outcome, stop)) = failures.clone().next() else { return text };
        text += &format!("\n\nWhat happened in the scene `{}`:\n", scene.name);
        for sentence in &outcome.story {
            text += &format!("  {sentence}\n");
        }
        text += &match stop {
            Stop::Broken(rule) => format!("\nThe rule: {}", rule.text[0]),
            Stop::Misbehaviour(misbehaviour) => {
                format!("\n{}", misbehaviour.explain(Language::English))
            }
        };
        format!("{text}\n\nTo repeat it and see every message:\n  {}", self.repeat_command(scene))
    }

    fn to_json(&self, scene: &Scene, outcome: &Outcome) -> Value {
        let mut result = json!({ "name": scene.name, "passed": outcome.stop.is_none() });
        if let Some(stop) = &outcome.stop {
            let mut failure = match stop {
                Stop::Broken(rule) => json!({ "guarantee": rule.text[0] }),
                Stop::Misbehaviour(misbehaviour) => json!({
                    "summary": misbehaviour.sentence,
                    "lastInput": misbehaviour.last_input,
                    "log": misbehaviour.log_end,
                }),
            };
            failure["rule"] = stop.name().into();
            failure["story"] = json!(outcome.story);
            failure["command"] = self.repeat_command(scene).into();
            result["failure"] = failure;
        }
        if self.verbose {
            result["transcript"] = outcome
                .transcript
                .iter()
                .filter_map(|(at_ns, event)| event_to_json(*at_ns, event))
                .collect();
        }
        result
    }
}

fn event_to_json(at_ns: u64, event: &Event) -> Option<Value> {
    Some(match event {
        Event::Told(sentence) => json!({ "timeNs": at_ns, "story": sentence }),
        Event::Logged(line) => json!({ "timeNs": at_ns, "log": line }),
        Event::Received(message) | Event::Sent(message) => {
            json!({ "timeNs": at_ns, "src": message.src, "dest": message.dest, "body": message.body })
        }
        Event::Shown(_) | Event::Started(_) | Event::PowerCut(_) => return None,
    })
}

/// Prints every message of a scene, its story, and what the node wrote to standard error.
pub(super) fn print_transcript(outcome: &Outcome) {
    for (at_ns, event) in &outcome.transcript {
        let line = match event {
            Event::Told(sentence) => format!("-- {sentence}"),
            Event::Received(message) => format!("from {:<4} {}", message.src, message.body),
            Event::Sent(message) => format!("to   {:<4} {}", message.dest, message.body),
            Event::Logged(line) => format!("log       {line}"),
            Event::Shown(_) | Event::Started(_) | Event::PowerCut(_) => continue,
        };
        println!("{:>10}  {}", format_time(*at_ns), escape_line(&line));
    }
}

fn print_scene(scene: &Scene, outcome: &Outcome, is_verbose: bool) {
    if is_verbose {
        print_transcript(outcome);
    }
    let verdict = if outcome.stop.is_none() { "ok" } else { "FAILED" };
    println!("{verdict:<6}  {:<20}  {}", scene.name, scene.summary[0]);
}

fn list(suite: &Suite, scenes: &[&Scene], is_json: bool) {
    let all = suite.groups().flat_map(|part| part.scenes.iter().map(|scene| (part.group.1, scene)));
    let chosen = all.filter(|(_, scene)| scenes.iter().any(|chosen| chosen.name == scene.name));
    if is_json {
        let to_json = |(group, scene): (&str, &Scene)| {
            let Scene { name, node_count, summary, .. } = scene;
            json!({ "name": name, "group": group, "nodeCount": node_count, "summary": summary[0] })
        };
        return print_json(&json!({ "scenes": chosen.map(to_json).collect::<Vec<_>>() }));
    }
    let mut table = Table::new(&["GROUP", "SCENE", "WHAT HAPPENS"]);
    for (group, scene) in chosen {
        table.add_row([group, scene.name, scene.summary[0]].map(str::to_owned).into());
    }
    table.print();
}
