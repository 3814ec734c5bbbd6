//! Reads the tables `[scenario.NAME]`, whose steps are short sentences:
//!
//! ```text
//!   FAULT [NODES] [for DURATION]    restart [NODES]    resume [NODES]    heal    recover
//!   wait DURATION                   wait for takeover  wait for write
//! ```

use std::{sync::Arc, time::Duration};

use super::{
    Checked,
    file::{self, File, Text},
    mistake_at, node_name, number,
};
use crate::{
    FaultKind, Scenario,
    fault_kind::Repair,
    script::{Action, Script, ScriptStep, ScriptedFault, Target},
};

const ROUNDS_MAX: u16 = 1000;
const NAME_LENGTH_MAX: usize = 40;
const DURATION_MAX: Duration = Duration::from_hours(1);
/// The steps that inject no fault.
const OTHER_STEPS: [&str; 5] = ["restart", "resume", "heal", "recover", "wait"];

/// Returns the scenarios in the order in which the file has them.
pub(super) fn read(file: &File, node_count: usize, fails_over: bool) -> Checked<Vec<Arc<Script>>> {
    let mut tables: Vec<_> = file.scenario.iter().collect();
    tables.sort_by_key(|(name, _)| name.span().start);
    let read = |(name, table)| read_script(name, table, node_count, fails_over).map(Arc::new);
    tables.into_iter().map(read).collect()
}

/// True if a scenario of the file may have this name. The name is also that of a folder, and `--scenario` gives the
/// names of faults another meaning.
#[must_use]
pub fn is_script_name(name: &str) -> bool {
    let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
    let is_taken = Scenario::BUILT_IN.iter().any(|scenario| scenario.name() == name)
        || faults().any(|(fault, _)| fault == name)
        || OTHER_STEPS.contains(&name)
        || name == "one-way";
    name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.len() <= NAME_LENGTH_MAX
        && name.bytes().all(is_allowed)
        && !is_taken
}

fn read_script(
    name: &Text,
    table: &file::Script,
    node_count: usize,
    fails_over: bool,
) -> Checked<Script> {
    if !is_script_name(name.get_ref()) {
        let advice = format!(
            "A scenario cannot be called {:?}. Use up to {NAME_LENGTH_MAX} lowercase letters, digits and hyphens, \
             and not the name of a step or of a built-in scenario.",
            name.get_ref()
        );
        return Err(mistake_at(name, advice));
    }
    let expects_failover = fails_over && table.failover != Some(false);

    let mut steps = Vec::new();
    let mut has_hit_leader = false;
    let mut has_fault = false;
    for written in &table.steps {
        let text = written.get_ref().split_whitespace().collect::<Vec<_>>().join(" ");
        let refuse = |reason: &str| mistake_at(written, format!("In the step {text:?}: {reason}"));
        let action = read_step(&text, node_count).map_err(|reason| refuse(&reason))?;
        match &action {
            Action::Inject { fault, targets, duration } => {
                has_fault = true;
                has_hit_leader |= fault.deposes_leader(targets) && duration.is_none();
            }
            Action::Repair(Repair::Restart, targets) => has_fault |= !targets.is_empty(),
            Action::WaitForTakeover if !expects_failover || node_count == 1 => {
                return Err(refuse(
                    "no node can take over with failover = false, or with one node.",
                ));
            }
            Action::WaitForTakeover if !has_hit_leader => {
                return Err(refuse(
                    "an earlier step must hit the leader, as \"kill leader\" does.",
                ));
            }
            _ => {}
        }
        steps.push(ScriptStep { text, action });
    }
    if !has_fault {
        let advice =
            "This scenario injects no fault. Add a step such as \"isolate leader for 40s\".";
        return Err(mistake_at(name, advice));
    }

    let rounds = number(table.repeat.as_ref(), 1, 1..=ROUNDS_MAX)?.into();
    Ok(Script { name: name.get_ref().clone(), steps, rounds, expects_failover })
}

fn faults() -> impl Iterator<Item = (&'static str, ScriptedFault)> {
    let plain = FaultKind::ALL.map(|kind| (kind.name(), ScriptedFault::Plain(kind)));
    plain.into_iter().chain([("isolate", ScriptedFault::Isolate), ("cut", ScriptedFault::Cut)])
}

fn read_step(text: &str, node_count: usize) -> Result<Action, String> {
    let text = text.to_lowercase();
    let words: Vec<&str> =
        text.split(' ').filter(|word| !["", "the", "a"].contains(word)).collect();
    Ok(match words[..] {
        ["heal"] => Action::Repair(Repair::Heal, Vec::new()),
        ["recover"] => Action::Recover,
        [step @ ("heal" | "recover"), ..] => {
            return Err(format!(
                "`{step}` applies to the whole cluster, so nothing may follow it."
            ));
        }
        ["restart", ref nodes @ ..] => {
            Action::Repair(Repair::Restart, read_targets(nodes, node_count)?)
        }
        ["resume", ref nodes @ ..] => {
            Action::Repair(Repair::Resume, read_targets(nodes, node_count)?)
        }
        ["wait", "for", "takeover"] => Action::WaitForTakeover,
        ["wait", "for", "write"] => Action::WaitForWrite,
        ["wait", "for", ref time @ ..] | ["wait", ref time @ ..] => {
            let add_others = |reason| {
                format!("{reason} The other waits are `wait for takeover` and `wait for write`.")
            };
            Action::Wait(read_duration(time).map_err(add_others)?)
        }
        [name, ref rest @ ..] => read_fault(name, rest, node_count)?,
        [] => return Err("a step cannot be empty.".to_owned()),
    })
}

fn read_fault(name: &str, words: &[&str], node_count: usize) -> Result<Action, String> {
    let Some((_, fault)) = faults().find(|(known, _)| *known == name) else {
        let names: Vec<&str> = faults().map(|(name, _)| name).chain(OTHER_STEPS).collect();
        return Err(format!("there is no step `{name}`, only {}.", names.join(", ")));
    };
    let (nodes, duration) = match words.iter().position(|word| *word == "for") {
        Some(at) => (&words[..at], Some(read_duration(&words[at + 1..])?)),
        None => (words, None),
    };
    let mut targets = read_targets(nodes, node_count)?;

    let is_group = |target: &Target| matches!(target, Target::Followers | Target::All);
    let names_all_nodes = targets.contains(&Target::All)
        || (0..node_count).all(|node| targets.contains(&Target::Node(node)));
    if !fault.kind().definition().takes_nodes {
        if !targets.is_empty() {
            return Err(format!("`{name}` hits all nodes, so it names none."));
        }
        targets.push(Target::All);
    } else if fault == ScriptedFault::Cut {
        if targets.len() != 2 || targets.iter().any(is_group) {
            return Err("`cut` needs the two ends of a link, as in \"cut n1 n2\".".to_owned());
        }
    } else if targets.is_empty() {
        return Err(format!(
            "say which nodes it hits, as in \"{name} leader\" or \"{name} n1 n2\"."
        ));
    } else if fault == ScriptedFault::Plain(FaultKind::Partition) && names_all_nodes {
        return Err("name only the nodes on one side of the partition.".to_owned());
    }
    Ok(Action::Inject { fault, targets, duration })
}

fn read_targets(words: &[&str], node_count: usize) -> Result<Vec<Target>, String> {
    let mut targets = Vec::new();
    let words = words.iter().flat_map(|word| word.split(','));
    for word in words.filter(|word| !["", "and", "nodes"].contains(word)) {
        let target = match word {
            "leader" => Target::Leader,
            "follower" => Target::Follower,
            "followers" => Target::Followers,
            "all" => Target::All,
            _ => (0..node_count).find(|node| node_name(*node) == word).map(Target::Node).ok_or_else(|| {
                let names: Vec<String> = (0..node_count).map(node_name).collect();
                let is_name = word.strip_prefix('n').is_some_and(|rest| rest.parse::<u32>().is_ok());
                let advice = if is_name {
                    ""
                } else {
                    " A fault's length is written as in \"for 40s\", and `repeat` plays all steps several times."
                };
                format!("`{word}` is not one of {}, leader, follower, followers and all.{advice}", names.join(", "))
            })?,
        };
        if targets.contains(&target) {
            return Err(format!("`{word}` is named twice."));
        }
        targets.push(target);
    }
    Ok(targets)
}

fn read_duration(words: &[&str]) -> Result<Duration, String> {
    let duration = notation::duration::parse(&words.join(" "), None);
    let duration = duration.filter(|duration| *duration <= DURATION_MAX);
    duration.ok_or_else(|| {
        "write a duration of up to 1h with its unit, such as 500ms or 40s.".to_owned()
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{Action, Duration, FaultKind, Repair, ScriptedFault, Target, read_step};
    use crate::{Config, EXAMPLE};

    #[test]
    fn a_step_may_be_written_as_people_would_say_it() {
        let duration = Some(Duration::from_secs(40));
        let isolation = Action::Inject {
            fault: ScriptedFault::Isolate,
            targets: vec![Target::Leader],
            duration,
        };
        let kill = Action::Inject {
            fault: ScriptedFault::Plain(FaultKind::Kill),
            targets: vec![Target::Node(1), Target::Node(0)],
            duration: None,
        };
        let restart = Action::Repair(Repair::Restart, vec![Target::All]);
        let wait = Action::Wait(Duration::from_secs(90));
        for (expected, spellings) in [
            (isolation, &["isolate leader for 40s", "Isolate the leader for 40 s"][..]),
            (kill, &["kill n2 n1", "kill n2,n1", "kill N2, N1", "kill n2 and n1"]),
            (restart, &["restart all", "restart all nodes"]),
            (wait, &["wait 90s", "wait for 1m30s", "wait 1.5 min"]),
            (Action::WaitForTakeover, &["wait for takeover", "wait for a takeover"]),
        ] {
            for text in spellings {
                assert_eq!(read_step(text, 3).as_ref(), Ok(&expected), "{text}");
            }
        }
    }

    #[test]
    fn a_mistake_in_a_scenario_is_reported_with_its_line_and_advice() {
        let last_line = |table: &str| EXAMPLE.lines().count() + table.lines().count();
        let with_step = |step| format!("[scenario.mine]\nsteps = [\n'kill n1',\n'{step}']");
        for (table, advice) in [
            (with_step("crash n1"), "no step `crash`, only kill, kill-all"),
            (with_step("kill n4"), "`n4` is not one of n1, n2, n3, leader"),
            (with_step("kill"), "say which nodes"),
            (with_step("kill-all n1"), "names none"),
            (with_step("pause n1 n1"), "named twice"),
            (with_step("pause n1 for 40"), "with its unit"),
            (with_step("pause n1 40s"), "\"for 40s\""),
            (with_step("restart all 20 times"), "`repeat`"),
            (with_step("restart n2 before n1"), "`before` is not one of"),
            (with_step("cut n1"), "two ends"),
            (with_step("partition n1 n2 n3"), "one side"),
            (with_step("heal n1"), "whole cluster"),
            (with_step("wait for n1"), "`wait for write`"),
            (with_step("wait for takeover"), "must hit the leader"),
            (with_step(" "), "cannot be empty"),
            ("[scenario]\nmine.steps = ['wait 1s']".to_owned(), "injects no fault"),
            ("[scenario]\nrandom.steps = ['kill n1']".to_owned(), "cannot be called"),
            ("[scenario]\n'../up'.steps = ['kill n1']".to_owned(), "cannot be called"),
            ("[scenario.mine]\nsteps = ['kill n1']\nrepeat = 0".to_owned(), "from 1 to 1000"),
            ("[[scenario]]".to_owned(), "[scenario.NAME]"),
            ("[scenario]\nsteps = 'kill n1'".to_owned(), "[scenario.NAME]"),
        ] {
            let error = Config::parse(&format!("{EXAMPLE}{table}"), Path::new(".")).unwrap_err();
            let is_explained = error.line == last_line(&table) && error.message.contains(advice);
            assert!(is_explained, "{table}: {error:?}");
        }
    }
}
