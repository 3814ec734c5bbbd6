//! `causal-order`: clients post questions, and answer the last post that they have read.

use std::collections::{BTreeMap, BTreeSet};

use kernel::Rng;
use serde_json::{Value, json};
use tester::{
    history::Operation,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        replies::{FieldType, ReplyFields, items, reply, show},
    },
};

use crate::shared::{chat::violation, store::check_final_requests};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "causal-order",
    create: |options| Ok(Box::new(CausalOrder::new(options))),
    invariants: None,
    reply_fields: ReplyFields::Only(&[("read", "messages", FieldType::List)]),
    has_refusals: false,
});

const CAUSAL: [&str; 2] = [
    "A node must show an answer only after its question.",
    "Un nœud ne doit afficher une réponse qu'après sa question.",
];
const ONCE: [&str; 2] = [
    "A read must contain only posts that clients have sent, unchanged and each once.",
    "Une lecture ne doit contenir que des messages envoyés par les clients, intacts et une fois chacun.",
];
const COMPLETE: [&str; 2] = [
    "In the end, every node must show every confirmed post.",
    "À la fin, chaque nœud doit afficher tous les messages confirmés.",
];

struct CausalOrder {
    options: Options,
    /// The number of the answer that each client posts after its read.
    planned_answers: BTreeMap<usize, u64>,
    finished_clients: BTreeSet<usize>,
}

fn post(number: u64, reply_to: Option<&str>) -> Value {
    let (id, text) = (format!("p{number}"), format!("text {number}"));
    json!({ "type": "post", "id": id, "text": text, "reply_to": reply_to })
}

impl CausalOrder {
    fn new(options: &Options) -> Self {
        let (planned_answers, finished_clients) = Default::default();
        Self { options: options.clone(), planned_answers, finished_clients }
    }

    /// `posts` has the index in the history of each post, by its id.
    fn check_read(
        &self,
        history: &[Operation],
        posts: &BTreeMap<&str, usize>,
        read: usize,
    ) -> Option<Violation> {
        let Options { language, workload, .. } = self.options;
        let (node, mut shown) = (history[read].node, BTreeSet::new());
        for item in items(&reply(workload, &history[read])?["messages"]) {
            let known = item["id"].as_str().and_then(|id| posts.get_key_value(id));
            let known = known.filter(|(_, post)| history[**post].request["text"] == item["text"]);
            let Some((&id, &post)) = known else {
                let item = show(item);
                let summary = translate!(
                    language,
                    "A read of n{node} contains {item}, which lacks the `id` and `text` of a post.",
                    "Une lecture de n{node} contient {item}, qui n'a pas l'`id` et le `text` d'un message publié."
                );
                return Some(violation("invented-value", language.choose(ONCE), summary, [read]));
            };
            let question = history[post].request["reply_to"].as_str();
            if let Some(question) = question.filter(|question| !shown.contains(question)) {
                let summary = translate!(
                    language,
                    "A read of n{node} shows the answer {id}, but its question {question} is not above it.",
                    "Une lecture de n{node} affiche la réponse {id}, sans sa question {question} au-dessus."
                );
                let cited = posts.get(question).copied().into_iter().chain([post, read]);
                let guarantee = language.choose(CAUSAL);
                return Some(violation("answer-before-question", guarantee, summary, cited));
            }
            if !shown.insert(id) {
                let summary = translate!(
                    language,
                    "A read of n{node} shows {id} twice.",
                    "Une lecture de n{node} affiche {id} deux fois."
                );
                return Some(violation("repeated-post", language.choose(ONCE), summary, [read]));
            }
        }
        let (id, post) = posts.iter().find(|(id, post)| {
            history[read].is_final
                && !shown.contains(*id)
                && reply(workload, &history[**post]).is_some()
        })?;
        let summary = translate!(
            language,
            "After ten seconds without faults, n{node} still does not show {id}.",
            "Après dix secondes sans panne, n{node} n'affiche toujours pas {id}."
        );
        let missing = violation("missing-post", language.choose(COMPLETE), summary, [*post, read]);
        Some(Violation { traced: Some(json!(id)), ..missing })
    }
}

impl Workload for CausalOrder {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        if rng.ratio(1, 5) {
            return post(number, None);
        }
        if rng.ratio(1, 2) {
            self.planned_answers.insert(client, number);
        }
        json!({ "type": "read" })
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let number = self.planned_answers.remove(&operation.client)?;
        let last = items(&reply(self.options.workload, operation)?["messages"]).last()?;
        Some(post(number, Some(last["id"].as_str()?)))
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.finished_clients.insert(client).then(|| json!({ "type": "read" }))
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let ids = history.iter().enumerate();
        let posts =
            ids.filter_map(|(index, it)| Some((it.request["id"].as_str()?, index))).collect();
        let violation = (0..history.len())
            .filter(|index| history[*index].kind() == "read")
            .find_map(|read| self.check_read(history, &posts, read))
            .or_else(|| check_final_requests(&self.options, history));
        Verdict { violation, ..Verdict::default() }
    }
}
