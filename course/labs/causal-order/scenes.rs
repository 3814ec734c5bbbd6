//! The scenes of the lab `causal-order`.

use node_tester::scenes::{Stage, Stop};

use super::thread::Thread;

scenes! {
    "answer-first", 3, answer_first:
        "An answer arrives before its question.", "Une réponse arrive avant sa question.";
    "thread-backwards", 4, thread_backwards:
        "A thread with two branches arrives in reverse order, and then a second time.",
        "Un fil à deux branches arrive à l'envers, puis une seconde fois.";
    "unrelated-post", 4, unrelated_post:
        "A new question arrives while an answer waits.", "Une nouvelle question arrive pendant qu'une réponse attend.";
}

fn answer_first(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let question = cluster.visit(1, &[])?.post("lunch?", None)?;
    let answer = cluster.visit(2, &[question])?.post("yes", Some(question))?;
    cluster.visit(0, &[answer, question]).map(drop)
}

fn thread_backwards(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let question = cluster.visit(1, &[])?.post("lunch?", None)?;
    let first = cluster.visit(2, &[question])?.post("where?", Some(question))?;
    let second = cluster.post("yes", Some(question))?;
    let last = cluster.visit(3, &[question, first, second])?.post("outside", Some(first))?;
    cluster.visit(0, &[last, first, second, question, first, second, question]).map(drop)
}

fn unrelated_post(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let question = cluster.visit(1, &[])?.post("lunch?", None)?;
    let answer = cluster.visit(2, &[question])?.post("yes", Some(question))?;
    let other = cluster.visit(3, &[])?.post("coffee?", None)?;
    cluster.visit(0, &[answer, other]).map(drop)
}

struct Cluster<'s, 'a> {
    stage: &'s mut Stage<'a>,
    thread: Thread,
}

impl<'s, 'a> Cluster<'s, 'a> {
    fn new(stage: &'s mut Stage<'a>) -> Self {
        Self { stage, thread: Thread::default() }
    }

    /// Restarts the program as a node that receives these posts. A client reads one second after each post.
    fn visit(&mut self, position: usize, posts: &[usize]) -> Result<&mut Self, Stop> {
        self.thread.move_to(self.stage, position)?;
        for post in posts {
            self.thread.deliver(self.stage, *post, None)?;
            self.thread.run(self.stage, 1_000, None)?;
            self.thread.check_read(self.stage, 0)?;
        }
        Ok(self)
    }

    fn post(&mut self, id: &str, question: Option<usize>) -> Result<usize, Stop> {
        self.thread.post(self.stage, id, id, question)
    }
}
