//! Session 2: which worker holds a task, and whose token is accepted, in a timeline of leases.
//!
//! A test sends the same requests to `systems/queue`, which this crate does not include, to keep its module
//! small.

use node_tester::{language::Language, translate};

use super::Variant;
use crate::{Answer, Figure, Problem, Question, dice::Dice, wording::PEOPLE};

const REQUESTS: usize = 8;
/// After three leases, the queue of the course would make the task a dead letter.
const TOKENS_MAX: usize = 3;

/// The requests of three workers about one task.
#[derive(Debug)]
pub(super) struct Leases {
    lease_s: usize,
    requests: Vec<Request>,
    /// The moment of the first question. No request arrives and no lease ends then.
    asked_at_s: usize,
}

#[derive(Clone, Copy, Debug)]
struct Request {
    at_s: usize,
    worker: usize,
    call: Call,
}

/// What a worker asks for, with its token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Call {
    Take,
    Extend(usize),
    Complete(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Accepted,
    StillLeased,
    OldToken,
    Expired,
    AlreadyDone,
}

/// What the queue stores about the task.
#[derive(Clone, Copy, Debug, Default)]
struct Task {
    /// The latest token, or 0.
    token: usize,
    /// The worker that has the latest token.
    worker: usize,
    leased_until_s: usize,
    is_done: bool,
}

impl Task {
    fn holder(&self, now_s: usize) -> Option<usize> {
        (!self.is_done && now_s < self.leased_until_s).then_some(self.worker)
    }

    fn handle(&mut self, request: Request, lease_s: usize) -> Outcome {
        let is_leased = self.holder(request.at_s).is_some();
        match request.call {
            _ if self.is_done => return Outcome::AlreadyDone,
            Call::Take if is_leased => return Outcome::StillLeased,
            Call::Take => {
                self.token += 1;
                self.worker = request.worker;
                self.leased_until_s = request.at_s + lease_s;
            }
            Call::Extend(token) | Call::Complete(token) if token != self.token => {
                return Outcome::OldToken;
            }
            _ if !is_leased => return Outcome::Expired,
            Call::Extend(_) => self.leased_until_s = request.at_s + lease_s,
            Call::Complete(_) => self.is_done = true,
        }
        Outcome::Accepted
    }
}

impl Variant for Leases {
    fn draw(dice: &mut Dice) -> Self {
        let is_held = !dice.one_in(4);
        dice.until(|dice| {
            let leases = Self::play(dice)?;
            let task = leases.task_at(leases.asked_at_s);
            let outcomes: Vec<Outcome> =
                leases.requests_with_token().map(|(_, outcome, _)| outcome).collect();
            let is_instructive = (4..=5).contains(&outcomes.len())
                && (0..PEOPLE.len())
                    .all(|worker| leases.requests.iter().any(|request| request.worker == worker))
                && outcomes.contains(&Outcome::Accepted)
                && outcomes.contains(&Outcome::OldToken)
                && task.holder(leases.asked_at_s).is_some() == is_held
                && task.leased_until_s != leases.asked_at_s
                && !task.is_done;
            is_instructive.then_some(leases)
        })
    }

    fn describe(&self, language: Language) -> Problem {
        let lease_s = self.lease_s;
        let statement = vec![
            translate!(
                language,
                "A queue has one task. If the task is neither leased nor done, take gives it to the worker for \
                 {lease_s} seconds, with the next token: 1, then 2, and so on. With its token, a worker can complete \
                 the task, or extend its lease to {lease_s} seconds from that moment. The queue accepts only the \
                 token of a lease that is still running. A refused request changes nothing.",
                "Une file contient une seule tâche. Si elle n'est ni sous bail ni terminée, take la confie au worker \
                 pour {lease_s} secondes, avec le jeton suivant : 1, puis 2, etc. Avec son jeton, un worker peut \
                 terminer la tâche (complete), ou prolonger son bail (extend) de sorte qu'il expire {lease_s} \
                 secondes après cette requête. La file n'accepte que le jeton d'un bail encore en cours. Une requête \
                 refusée ne change rien."
            ),
            translate!(
                language,
                "The figure shows the workers' requests, each with the moment at which it reaches the queue, and with \
                 its token in brackets. The responses are left out.",
                "La figure montre les requêtes des workers, chacune avec l'instant où elle arrive à la file, et son \
                 jeton entre parenthèses. Les réponses sont omises."
            ),
        ];
        let questions = vec![self.ask_for_holder(language), self.ask_for_accepted(language)];
        Problem { statement, figure: self.figure(), questions }
    }
}

impl Leases {
    /// A run in which a worker keeps its token until the queue refuses it. `None` if the run has a doubtful moment.
    fn play(dice: &mut Dice) -> Option<Self> {
        let lease_s = dice.roll(5..=8);
        let mut task = Task::default();
        let mut tokens = [None; PEOPLE.len()];
        let mut requests = Vec::new();
        let mut at_s = 0;
        while requests.len() < REQUESTS {
            let worker = dice.roll(0..=PEOPLE.len() - 1);
            let call = match tokens[worker] {
                None => Call::Take,
                Some(token) if dice.one_in(2) => Call::Complete(token),
                Some(token) => Call::Extend(token),
            };
            let request = Request { at_s, worker, call };
            let is_at_end_of_lease = task.token > 0 && at_s == task.leased_until_s;
            let outcome = task.handle(request, lease_s);
            // The lab lets a queue accept a late `complete` if nobody else has taken the task.
            let is_optional = outcome == Outcome::Expired && matches!(call, Call::Complete(_));
            let ends_early = task.is_done && requests.len() < REQUESTS - 2;
            if is_at_end_of_lease || is_optional || ends_early || task.token > TOKENS_MAX {
                return None;
            }
            let has_lease = outcome == Outcome::Accepted && !task.is_done;
            tokens[worker] = has_lease.then_some(task.token);
            requests.push(request);
            at_s += dice.roll(1..=5);
        }
        let asked_at_s = dice.roll(requests[3].at_s..=requests[REQUESTS - 1].at_s);
        let is_quiet = requests.iter().all(|request| request.at_s != asked_at_s);
        is_quiet.then_some(Self { lease_s, requests, asked_at_s })
    }

    /// Each request with its outcome, and the task afterwards.
    fn steps(&self) -> impl Iterator<Item = (Request, Outcome, Task)> {
        self.requests.iter().scan(Task::default(), |task, request| {
            let outcome = task.handle(*request, self.lease_s);
            Some((*request, outcome, *task))
        })
    }

    fn requests_with_token(&self) -> impl Iterator<Item = (Request, Outcome, Task)> {
        self.steps().filter(|(request, ..)| request.call != Call::Take)
    }

    fn task_at(&self, now_s: usize) -> Task {
        let past = self.steps().take_while(|(request, ..)| request.at_s < now_s);
        past.last().map(|(.., task)| task).unwrap_or_default()
    }

    fn figure(&self) -> Figure {
        let remark = |request: &Request| {
            let Request { at_s, worker, call } = request;
            format!("{}: {at_s} s, {}", PEOPLE[*worker], call.label())
        };
        Figure::Diagram {
            kind: "sequence",
            parts: PEOPLE.map(|name| format!("{name}: {name}")).into(),
            lines: self.requests.iter().map(remark).collect(),
            description: self.requests.iter().map(Request::label).collect(),
        }
    }

    fn ask_for_holder(&self, language: Language) -> Question {
        let now_s = self.asked_at_s;
        let task = self.task_at(now_s);
        let past = self.steps().take_while(|(request, ..)| request.at_s < now_s);
        let mut why: Vec<String> = past
            .map(|(request, outcome, task)| explain(request, outcome, task, language))
            .collect();
        let name = PEOPLE[task.worker];
        why.push(if task.holder(now_s).is_some() {
            translate!(
                language,
                "At {now_s} s, {name}'s lease is still running.",
                "À {now_s} s, {name} a donc un bail en cours."
            )
        } else {
            translate!(
                language,
                "At {now_s} s, the last lease has ended, and nobody has taken the task since.",
                "À {now_s} s, le dernier bail a expiré, et personne n'a repris la tâche."
            )
        });
        let choices = PEOPLE.into_iter().chain([language.choose(["nobody", "personne"])]);
        Question {
            asks: translate!(
                language,
                "Who holds a running lease at {now_s} s?",
                "Qui détient un bail en cours à {now_s} s ?"
            ),
            answer: Answer::One {
                choices: choices.map(str::to_owned).collect(),
                right: task.holder(now_s).unwrap_or(PEOPLE.len()),
            },
            why,
        }
    }

    fn ask_for_accepted(&self, language: Language) -> Question {
        let choices = self.requests_with_token().map(|(request, ..)| request.label()).collect();
        let positions = self.requests_with_token().enumerate();
        let accepted = positions.filter(|(_, (_, outcome, _))| *outcome == Outcome::Accepted);
        let steps = self.steps();
        Question {
            asks: translate!(
                language,
                "Which of these requests does the queue accept?",
                "Lesquelles de ces requêtes la file accepte-t-elle ?"
            ),
            answer: Answer::Several {
                choices,
                right: accepted.map(|(position, _)| position).collect(),
            },
            why: steps
                .map(|(request, outcome, task)| explain(request, outcome, task, language))
                .collect(),
        }
    }
}

impl Call {
    fn label(self) -> String {
        match self {
            Self::Take => "take".to_owned(),
            Self::Extend(token) => format!("extend({token})"),
            Self::Complete(token) => format!("complete({token})"),
        }
    }
}

impl Request {
    fn label(&self) -> String {
        format!("{} s, {}, {}", self.at_s, PEOPLE[self.worker], self.call.label())
    }
}

/// What the queue does with a request. `task` is the state afterwards.
fn explain(request: Request, outcome: Outcome, task: Task, language: Language) -> String {
    let Task { token, leased_until_s, .. } = task;
    let holder = PEOPLE[task.worker];
    let effect = match (outcome, request.call) {
        (Outcome::Accepted, Call::Take) => translate!(
            language,
            "gets token {token}, and a lease until {leased_until_s} s",
            "obtient le jeton {token}, et un bail jusqu'à {leased_until_s} s"
        ),
        (Outcome::Accepted, Call::Extend(_)) => translate!(
            language,
            "accepted, so the lease now ends at {leased_until_s} s",
            "acceptée, le bail court désormais jusqu'à {leased_until_s} s"
        ),
        (Outcome::Accepted, Call::Complete(_)) => translate!(
            language,
            "accepted, since this lease runs until {leased_until_s} s",
            "acceptée, car ce bail court jusqu'à {leased_until_s} s"
        ),
        (Outcome::StillLeased, _) => translate!(
            language,
            "gets nothing, since {holder} has the task until {leased_until_s} s",
            "n'obtient rien, car {holder} a la tâche jusqu'à {leased_until_s} s"
        ),
        (Outcome::OldToken, _) => translate!(
            language,
            "refused, since the latest token is {token}",
            "refusée, car le dernier jeton est le {token}"
        ),
        (Outcome::Expired, _) => translate!(
            language,
            "refused, since this lease ended at {leased_until_s} s",
            "refusée, car ce bail a expiré à {leased_until_s} s"
        ),
        (Outcome::AlreadyDone, _) => translate!(
            language,
            "refused, since the task is done",
            "refusée, car la tâche est terminée"
        ),
    };
    let request = request.label();
    translate!(language, "{request}: {effect}.", "{request} : {effect}.")
}

#[cfg(test)]
mod tests {
    use kernel::{Bytes, ClusterTime, Wire};
    use queue::{
        Command, LeaseOwner, Put, QueueMachine, Response, Retry, Schedule, Take, TaskAttributes,
    };
    use standalone::SingleReplica;

    use super::{Call, Leases, Outcome, PEOPLE};
    use crate::sample::{Keys, Sample};

    /// Goes through the run second by second, with a countdown for the lease.
    fn solve(leases: &Leases, are_extensions_ignored: bool) -> Keys {
        let mut owners = Vec::new();
        let mut remaining_s: usize = 0;
        let mut is_done = false;
        let mut holder = PEOPLE.len();
        let mut verdicts = Vec::new();
        for second in 0..=leases.requests.last().unwrap().at_s {
            remaining_s = remaining_s.saturating_sub(1);
            if second == leases.asked_at_s && remaining_s > 0 {
                holder = *owners.last().unwrap();
            }
            let Some(request) = leases.requests.iter().find(|request| request.at_s == second)
            else {
                continue;
            };
            let (Call::Extend(token) | Call::Complete(token)) = request.call else {
                if remaining_s == 0 && !is_done {
                    owners.push(request.worker);
                    remaining_s = leases.lease_s;
                }
                continue;
            };
            assert!(are_extensions_ignored || owners[token - 1] == request.worker);
            let is_valid = remaining_s > 0 && token == owners.len();
            verdicts.push(is_valid);
            if is_valid && request.call == Call::Complete(token) {
                is_done = true;
                remaining_s = 0;
            } else if is_valid && !are_extensions_ignored {
                remaining_s = leases.lease_s;
            }
        }
        vec![vec![holder], (0..verdicts.len()).filter(|position| verdicts[*position]).collect()]
    }

    /// Sends the requests to the servers' queue, and returns for each whether it has had an effect.
    fn ask_real_queue(leases: &Leases) -> Vec<bool> {
        let mut replica = SingleReplica::<QueueMachine>::default();
        let mut send = |at_s: usize, command: Command| {
            replica.now = ClusterTime(at_s as u64 * 1_000_000_000);
            replica.run_ticks();
            Response::from_bytes(replica.apply_command(&command.to_bytes()).unwrap()).unwrap()
        };
        let queue = Bytes::from("kitchen");
        let put = Put {
            queue: queue.clone(),
            attributes: TaskAttributes::default(),
            payload: Bytes::new(),
            priority: 0,
            schedule: Schedule::AtOnce,
            lease_ms: Some(leases.lease_s as u64 * 1000),
            retry: Some(Retry::UNLIMITED),
            ttl_ms: None,
        };
        let Response::Put { task, .. } = send(0, Command::Put(put)) else {
            panic!("the put failed")
        };
        let take =
            Take { queues: vec![queue], kinds: Vec::new(), count: 1, lease_ms: None, holder: None };
        let claim = |token: usize| LeaseOwner::Token(token as u64);
        let responses = leases.requests.iter().map(|request| {
            let command = match request.call {
                Call::Take => Command::Take(take.clone()),
                Call::Extend(token) => {
                    Command::Extend { task, claim: claim(token), lease_ms: None }
                }
                Call::Complete(token) => {
                    Command::Complete { task, claim: claim(token), result: Bytes::new() }
                }
            };
            send(request.at_s, command)
        });
        let has_effect = |response: Response| match response {
            Response::Delivered { tasks, .. } => !tasks.is_empty(),
            other => !matches!(other, Response::Failed(_)),
        };
        responses.map(has_effect).collect()
    }

    #[test]
    fn the_holder_and_the_accepted_tokens_match_brute_force_and_cannot_be_guessed() {
        let sample = Sample::<Leases>::draw();
        sample.assert_agrees_with(|leases| solve(leases, false));
        for leases in &sample.variants {
            let accepted: Vec<bool> =
                leases.steps().map(|(_, outcome, _)| outcome == Outcome::Accepted).collect();
            assert_eq!(accepted, ask_real_queue(leases), "{leases:?}");
        }
        sample.assert_best_guess_at_most(30);
        sample.assert_rule_fails("the last worker to ask holds the task", 0, 40, |leases| {
            let mut past =
                leases.requests.iter().filter(|request| request.at_s < leases.asked_at_s);
            vec![past.rfind(|request| request.call == Call::Take).unwrap().worker]
        });
        sample.assert_rule_fails("a lease cannot be extended", 1, 25, |leases| {
            solve(leases, true).remove(1)
        });
    }
}
