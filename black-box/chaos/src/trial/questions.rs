//! Asks the nodes whether they are ready, or whether they are the leader. The load keeps running meanwhile.

use std::{
    sync::Arc,
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use serde_json::json;

use super::{Step, Stop, Testbed};
use crate::{
    Outcome,
    clients::{Call, Response},
    cluster::Task,
    config::{Pattern, Question, Topic, node_name},
};

/// The extra time that a command gets beyond the request timeout, because its process has to start first.
const COMMAND_TIME: Duration = Duration::from_secs(8);
const SHOWN_CHARACTERS_MAX: usize = 300;

pub(super) struct Answer {
    pub(super) node: usize,
    pub(super) is_yes: bool,
    text: String,
}

/// A question that is waiting for its answer.
enum Asked {
    Request(JoinHandle<Response>),
    Command(Box<Task>),
}

impl Asked {
    fn has_ended(&mut self) -> bool {
        match self {
            Self::Request(thread) => thread.is_finished(),
            Self::Command(task) => task.exit_status().is_some(),
        }
    }

    /// Returns whether the question succeeded without a redirect to another node, and the text of the answer.
    fn result(self, node: usize) -> (bool, String) {
        match self {
            Self::Request(thread) => {
                let response = thread.join().expect("a client does not panic");
                let is_done = matches!(response.outcome, Outcome::Done(_));
                (is_done && response.node == node, response.text)
            }
            Self::Command(mut task) => {
                (task.exit_status().is_some_and(|status| status.success()), task.output())
            }
        }
    }
}

/// Asks these nodes concurrently. Returns no answers if the configuration has no question for the topic.
pub(super) fn ask(bed: &mut Testbed<'_>, topic: Topic, nodes: &[usize]) -> Step<Vec<Answer>> {
    let question = match topic {
        Topic::Ready => &bed.config.ready,
        Topic::Leader => &bed.config.leader,
    };
    let Some(question) = question else { return Ok(Vec::new()) };
    let begin =
        |node: &usize| begin_asking(bed, topic, question, *node).map_err(Stop::Misconfigured);
    let mut asked = nodes.iter().map(begin).collect::<Step<Vec<_>>>()?;
    let until = Instant::now() + bed.config.timeout + COMMAND_TIME;
    while !asked.iter_mut().all(Asked::has_ended) && Instant::now() < until {
        bed.wait(2)?;
    }

    let answer = |(&node, asked): (&usize, Asked)| {
        let (is_success, text) = asked.result(node);
        let matches = |pattern: &Pattern| {
            pattern.status.is_none_or(|status| text.starts_with(&status.to_string()))
                && text.contains(&bed.cluster.fill(node, &pattern.text))
        };
        let is_yes =
            is_success && (question.patterns.is_empty() || question.patterns.iter().any(matches));
        Answer { node, is_yes, text }
    };
    Ok(nodes.iter().zip(asked).map(answer).collect())
}

fn begin_asking(
    bed: &mut Testbed<'_>,
    topic: Topic,
    question: &Question,
    node: usize,
) -> Result<Asked, String> {
    if let Some(words) = &question.command {
        let (command, line) = bed.cluster.command(node, words)?;
        let task =
            Task::start(command).map_err(|error| format!("{line} cannot be started: {error}."))?;
        return Ok(Asked::Command(Box::new(task)));
    }
    let number = bed.recorder.next_number();
    let deadline = Instant::now() + bed.config.timeout;
    let call = Call { node, number, request: json!({ "type": topic.name() }), deadline };
    let client = Arc::clone(&bed.recorder.client);
    let thread = thread::Builder::new().spawn(move || client.call(&call));
    thread.map(Asked::Request).map_err(|error| format!("A thread cannot be started: {error}."))
}

/// Waits until each node has said that it is ready.
pub(super) fn wait_until_ready(bed: &mut Testbed<'_>, limit: Duration) -> Step {
    let until = Instant::now() + limit;
    let mut nodes = bed.all_nodes();
    loop {
        let mut answers = ask(bed, Topic::Ready, &nodes)?;
        answers.retain(|answer| !answer.is_yes);
        if answers.is_empty() {
            return Ok(());
        }
        if Instant::now() > until {
            return Err(unanswered("Not all nodes became ready", Topic::Ready, limit, &answers));
        }
        bed.announce("waiting until the nodes are ready");
        nodes = answers.iter().map(|answer| answer.node).collect();
        bed.wait(200)?;
    }
}

/// Waits until a node reports that it is the leader, so that a mistake in `[leader]` is detected early.
pub(super) fn wait_for_leader(bed: &mut Testbed<'_>, limit: Duration) -> Step {
    let until = Instant::now() + limit;
    while bed.config.leader.as_ref().is_some_and(|question| !question.is_built_in) {
        let answers = ask(bed, Topic::Leader, &bed.all_nodes())?;
        if answers.iter().any(|answer| answer.is_yes) {
            break;
        }
        if Instant::now() > until {
            return Err(unanswered(
                "No node reported that it is the leader",
                Topic::Leader,
                limit,
                &answers,
            ));
        }
        bed.announce("waiting until a node reports that it is the leader");
        bed.wait(200)?;
    }
    Ok(())
}

fn unanswered(what: &str, topic: Topic, limit: Duration, answers: &[Answer]) -> Stop {
    let line = |answer: &Answer| {
        let text = answer.text.split_whitespace().collect::<Vec<_>>().join(" ");
        format!(
            "\n  {}: {}",
            node_name(answer.node),
            text.chars().take(SHOWN_CHARACTERS_MAX).collect::<String>()
        )
    };
    Stop::Undecided(format!(
        "{what} within {} s. Check the table [{}], or raise `recovery` if the cluster is just slow. The latest \
         answers:{}",
        limit.as_secs(),
        topic.name(),
        answers.iter().map(line).collect::<String>()
    ))
}
