//! The rules for one node of the lab `room`: n0 announces only durable numbers, and each node answers in time and
//! reports its users. The invariants judge the numbers of posts and the pushes.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    message::Message,
    rulebook::{Model, Moment, RuleViolation},
    violation,
    workloads::replies::items,
};
use serde_json::Value;

use super::{ONE_NUMBER, PRESENCE, REPORT, invariants::SEQUENCER};
use crate::shared::{
    chat::{
        close_request,
        cluster::{FORMAT, SERVE},
        list_in,
    },
    fields,
    requests::{PROMPT_NS, Request, Requests, SLACK_NS},
};

/// A report stays valid for two to five seconds. The margins allow for a node that polls its clock.
const REPORT_NS_MIN: u64 = 1_900 * MILLISECOND_NS;
const REPORT_NS_MAX: u64 = 5_500 * MILLISECOND_NS;
/// A little more than the second between two reports.
const PERIOD_NS_MAX: u64 = 1_100 * MILLISECOND_NS;
/// Extra time for the first report, because the node may still be loading its disk.
const LOADING_NS: u64 = 500 * MILLISECOND_NS;
/// How long requests may fail after a reply from n0 is lost.
const RECOVERY_NS: u64 = 10 * SECOND_NS;

/// Names as JSON.
type Names = BTreeSet<String>;

#[derive(Default)]
pub(super) struct Node {
    /// On n0: the posts that it has received and cannot have lost, by their ids.
    posts: BTreeMap<String, Post>,
    /// On n0: the highest number that it has announced.
    announced: u64,
    /// This field and those below are used only in scenes, because in a run a node may be paused and reports can
    /// overtake each other.
    requests: Requests,
    /// The `msg_id` and the time of each `fetch` that awaits its reply.
    fetches: Vec<(Value, u64)>,
    /// The requests that have arrived before this time may fail, because n0 was not reachable.
    recovered_ns: u64,
    users: BTreeMap<String, Stay>,
    /// The peers' reports, the oldest first.
    reports: Vec<Report>,
    /// For each peer, the deadline for the node's next report. Deadlines apply only from the first `who` or `present`
    /// that arrives, so that a learner can pass the scenes about messages before those about presence.
    report_due_ns: BTreeMap<String, u64>,
    /// The violation for a deadline that had already passed when the turn began. Messages sent in that turn are too
    /// late to meet it.
    overdue: Option<RuleViolation>,
}

struct Post {
    text: Value,
    /// When the last copy of the post has arrived, if any has.
    repeated_ns: Option<u64>,
    /// The events of the post's first and last arrival.
    arrivals: [usize; 2],
    /// The number of records on disk when the post first arrived. Only a later record can contain the post.
    records_before: usize,
}

/// What is known about one of the node's own users.
#[derive(Clone, Copy, Default)]
struct Stay {
    /// The event of the last `join` or `leave`.
    event: usize,
    /// When the `join` was confirmed, unless a `leave` has arrived since.
    since_ns: Option<u64>,
    /// When the `leave` was confirmed, unless a `join` has arrived since.
    left_ns: Option<u64>,
}

struct Report {
    peer: String,
    users: Names,
    event: usize,
    arrived_ns: u64,
    /// When the next report of that peer arrived.
    replaced_ns: Option<u64>,
}

fn names(list: &[Value]) -> Names {
    list.iter().map(Value::to_string).collect()
}

impl Node {
    /// Judges a `number` that n0 announces, with or without its `text`.
    fn judge_number(&mut self, at: &Moment, numbered: &Value) -> Result<(), RuleViolation> {
        let Some(number) =
            numbered["number"].as_u64().filter(|number| !(1..=self.announced).contains(number))
        else {
            return Ok(());
        };
        // Several posts may have the same text, so a story cites every post that the number may stand for.
        let has_text = |post: &&Post| numbered.get("text").is_none_or(|text| *text == post.text);
        let was_just_repeated =
            |post: &&Post| post.repeated_ns.is_some_and(|ns| at.now_ns <= ns + SECOND_NS);
        let repeated = self.posts.values().filter(has_text).filter(was_just_repeated);
        let repetitions: Vec<usize> = repeated.flat_map(|post| post.arrivals).collect();

        let count = self.posts.len();
        if !(1..=count as u64).contains(&number) {
            let violation = violation!(
                at,
                ONE_NUMBER,
                "You announced the number {number}, but the posts so far need only the numbers 1 to {count}. Only \
                 the id decides whether a post is new.",
                "Vous avez annoncé le numéro {number}, alors que les messages reçus ne demandent que les numéros 1 à \
                 {count} : seul l'id indique si un message est nouveau."
            );
            let last = self.posts.values().filter(has_text).max_by_key(|post| post.arrivals[1]);
            return Err(violation
                .citing(repetitions)
                .citing(last.into_iter().flat_map(|post| post.arrivals)));
        }
        let unflushed: Vec<_> =
            self.posts.values().filter(|post| post.records_before >= at.durable).collect();
        let flushed_count = count - unflushed.len();
        if number > flushed_count as u64 && !repetitions.is_empty() {
            let violation = violation!(
                at,
                ONE_NUMBER,
                "You announced the number {number}, but at most {flushed_count} different posts were on your disk. \
                 Either you gave a repeated post a new number, or you announced message {number} before it was \
                 flushed.",
                "Vous avez annoncé le numéro {number}, alors que votre disque contenait au plus {flushed_count} \
                 messages différents. Soit vous avez donné un nouveau numéro à un message répété, soit vous avez \
                 annoncé le message {number} avant son `flush`."
            );
            let candidates = unflushed.into_iter().filter(has_text);
            return Err(violation
                .citing(repetitions)
                .citing(candidates.flat_map(|post| post.arrivals)));
        }
        if number > flushed_count as u64 {
            let violation = violation!(
                at,
                ONE_NUMBER,
                "You announced message {number} before it was flushed. After a power cut, another post would get \
                 that number.",
                "Vous avez annoncé le message {number} avant son `flush`. Après une coupure de courant, un autre \
                 message recevrait ce numéro."
            );
            return Err(violation.citing(unflushed.iter().flat_map(|post| post.arrivals)));
        }
        self.announced = number;
        Ok(())
    }

    /// Finds a local user who has been present since `ns` but is not listed.
    fn missing_user(&self, listed: &Names, ns: u64) -> Option<(&String, &Stay)> {
        let mut unlisted = self.users.iter().filter(|(user, _)| !listed.contains(*user));
        unlisted.find(|(_, stay)| stay.since_ns.is_some_and(|since_ns| since_ns <= ns))
    }

    /// True if `user` was a local user at some moment since `ns`.
    fn was_user(&self, user: &str, ns: u64) -> bool {
        self.users.get(user).is_some_and(|stay| stay.left_ns.is_none_or(|left_ns| left_ns > ns))
    }

    /// No reply confirms that a node has handled a report, so the node gets a short grace period.
    fn judge_who(&self, at: &Moment, asked_ns: u64, listed: &Names) -> Result<(), RuleViolation> {
        if let Some((user, stay)) = self.missing_user(listed, asked_ns) {
            let violation = violation!(
                at,
                PRESENCE,
                "Your reply is missing {user}, who had joined at your node.",
                "Il y manque {user}, qui avait rejoint le salon par votre nœud."
            );
            return Err(violation.citing([stay.event]));
        }
        for Report { peer, users, event, arrived_ns, replaced_ns } in &self.reports {
            let counts =
                arrived_ns + SLACK_NS <= asked_ns && at.now_ns < arrived_ns + REPORT_NS_MIN;
            if let Some(user) = users.difference(listed).next()
                && counts
                && replaced_ns.is_none()
            {
                let violation = violation!(
                    at,
                    PRESENCE,
                    "Your reply is missing {user}, who is in the last report of {peer}. That report was less than \
                     two seconds old.",
                    "Il y manque {user}, qui figure dans la dernière annonce de {peer}, vieille de moins de deux \
                     secondes."
                );
                return Err(violation.citing([*event]));
            }
        }
        let may_count = |report: &Report| {
            asked_ns < report.arrived_ns + REPORT_NS_MAX
                && report.replaced_ns.is_none_or(|ns| asked_ns < ns + SLACK_NS)
        };
        let reports_of = |user: &String| {
            Vec::from_iter(self.reports.iter().filter(|report| report.users.contains(user)))
        };
        let is_gone = |user: &&String| {
            !self.was_user(user, asked_ns) && !reports_of(user).into_iter().any(may_count)
        };
        let Some(user) = listed.iter().find(is_gone) else { return Ok(()) };
        let violation = violation!(
            at,
            PRESENCE,
            "Your reply still lists {user:.60}, who is not one of your own users. Nor is this user in the latest \
             report of any peer that has reported in the past five seconds.",
            "Votre réponse cite encore {user:.60}, qui n'est pas l'un de vos utilisateurs. Ce nom ne figure pas non \
             plus dans la dernière annonce d'un pair reçue depuis moins de cinq secondes."
        );
        let last = reports_of(user).pop();
        let newest =
            last.and_then(|last| self.reports.iter().rfind(|report| report.peer == last.peer));
        let reports = last.into_iter().chain(newest).map(|report| report.event);
        Err(violation.citing(reports).citing(self.users.get(user).map(|stay| stay.event)))
    }

    fn judge_reply(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        if reply["type"] == "error" && request.arrived_ns < self.recovered_ns {
            return Ok(());
        }
        request.expect_ok(at, reply, FORMAT)?;
        let stay = self.users.get_mut(&request.body["user"].to_string());
        match (request.kind(), stay) {
            ("post", _) => {
                _ = request.field(at, reply, "number", fields::COUNT.0, FORMAT, Value::as_u64)?;
            }
            ("who", _) => {
                let listed = names(list_in(at, request, reply, "users")?);
                self.judge_who(at, request.arrived_ns, &listed)?;
            }
            ("join", Some(stay)) => _ = stay.since_ns.get_or_insert(at.now_ns),
            ("leave", Some(stay)) => _ = stay.left_ns.get_or_insert(at.now_ns),
            _ => {}
        }
        Ok(())
    }

    /// Judges a `present` that the node sends. Its list of users may be up to a second out of date.
    fn judge_report(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        self.report_due_ns.entry(message.dest.clone()).and_modify(|ns| *ns = next_report_ns(at));
        let listed = names(items(&message.body["users"]));
        let since_ns = at.now_ns.saturating_sub(SECOND_NS);
        if let Some((user, stay)) = self.missing_user(&listed, since_ns) {
            let violation = violation!(
                at,
                REPORT,
                "You sent a `present` without {user}, who had joined at your node.",
                "Vous avez envoyé un `present` sans {user}, qui avait rejoint le salon par votre nœud."
            );
            return Err(violation.citing([stay.event]));
        }
        let Some(user) = listed.iter().find(|user| !self.was_user(user, since_ns)) else {
            return Ok(());
        };
        let violation = violation!(
            at,
            REPORT,
            "You sent a `present` with {user:.60}, who is not one of your own users.",
            "Vous avez envoyé un `present` avec {user:.60}, qui n'est pas l'un de vos propres utilisateurs."
        );
        let report = self
            .reports
            .iter()
            .rfind(|report| report.users.contains(user))
            .map(|report| report.event);
        Err(violation.citing(report).citing(self.users.get(user).map(|stay| stay.event)))
    }

    fn check_deadlines(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        if self.fetches.extract_if(.., |(_, sent_ns)| at.now_ns > *sent_ns + PROMPT_NS).count() > 0
        {
            self.recovered_ns = at.now_ns + RECOVERY_NS;
        }
        self.requests.check_delays(at, SERVE, |request| request.arrived_ns >= self.recovered_ns)?;
        let Some((peer, _)) = self.report_due_ns.iter().find(|(_, due_ns)| at.now_ns > **due_ns)
        else {
            return Ok(());
        };
        let own = self.users.iter().filter(|(_, stay)| stay.since_ns.is_some());
        let users = Vec::from_iter(own.map(|(user, _)| user.as_str())).join(",");
        Err(violation!(
            at,
            REPORT,
            "More than a second passed in which you sent {peer} no `present` with `users` [{users}].",
            "Plus d'une seconde a passé sans que vous envoyiez à {peer} un `present` avec `users` à [{users}]."
        ))
    }
}

/// The deadline for the next report, if a report is sent now.
const fn next_report_ns(at: &Moment) -> u64 {
    at.now_ns + PERIOD_NS_MAX + if at.is_real_time { SLACK_NS } else { 0 }
}

impl Model for Node {
    fn begin_turn(&mut self, at: &Moment) {
        self.overdue = self.check_deadlines(at).err().map(RuleViolation::caused_earlier);
    }

    fn receive(&mut self, at: &Moment, message: &Message) {
        let Message { src, body, .. } = message;
        let kind = message.kind();
        if kind == "post" && at.name == SEQUENCER {
            let post = Post {
                text: body["text"].clone(),
                repeated_ns: None,
                arrivals: [at.event; 2],
                records_before: at.appended,
            };
            let note_copy = |known: &mut Post| {
                known.arrivals[1] = at.event;
                known.repeated_ns = Some(at.now_ns);
            };
            self.posts.entry(body["id"].to_string()).and_modify(note_copy).or_insert(post);
        }
        if !at.is_scene() || *src == at.name {
            return;
        }
        if matches!(kind, "who" | "present") && self.report_due_ns.is_empty() {
            let peers = at.names.iter().filter(|name| **name != at.name);
            self.report_due_ns =
                peers.map(|peer| (peer.clone(), next_report_ns(at) + LOADING_NS)).collect();
        }
        let user = body["user"].to_string();
        let event = at.event;
        match kind {
            "join" => {
                let stay = self.users.entry(user).or_default();
                stay.event = event;
                stay.left_ns = None;
            }
            "leave" => {
                if let Some(stay) = self.users.get_mut(&user) {
                    stay.event = event;
                    stay.since_ns = None;
                }
            }
            "present" => {
                if let Some(last) = self.reports.iter_mut().rfind(|report| report.peer == *src) {
                    last.replaced_ns = Some(at.now_ns);
                }
                let peer = src.clone();
                let users = names(items(&body["users"]));
                self.reports.push(Report {
                    peer,
                    users,
                    event,
                    arrived_ns: at.now_ns,
                    replaced_ns: None,
                });
            }
            "fetch_ok" => self.fetches.retain(|(msg_id, _)| *msg_id != body["in_reply_to"]),
            _ => {}
        }
        if matches!(kind, "post" | "fetch" | "join" | "leave" | "who") {
            self.requests.receive(at, message);
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let body = &message.body;
        match message.kind() {
            _ if message.dest == at.name => return Ok(()),
            "message" | "post_ok" if at.name == SEQUENCER => {
                self.judge_number(at, body)?;
            }
            "publish" | "fetch_ok" if at.name == SEQUENCER => {
                items(&body["messages"]).iter().try_for_each(|item| self.judge_number(at, item))?;
            }
            "fetch" if at.is_scene() && message.dest == SEQUENCER => {
                self.fetches.push((body["msg_id"].clone(), at.now_ns));
            }
            "present" if at.is_scene() => self.judge_report(at, message)?,
            _ => {}
        }
        let Some(request) = close_request(&mut self.requests, at, message)? else { return Ok(()) };
        self.judge_reply(at, &request, body).map_err(|violation| request.blame(at, body, violation))
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.overdue.take().map_or_else(|| self.check_deadlines(at), Err)
    }

    fn restart(&mut self, at: &Moment) {
        let Self { mut posts, announced, recovered_ns, .. } = std::mem::take(self);
        posts.retain(|_, post| post.records_before < at.durable);
        *self = Self { posts, announced, recovered_ns, ..Self::default() };
    }
}
