//! The English and French sentences that describe faults and requests in the story of a violation.

use std::collections::BTreeSet;

use node_tester::{
    language::{Language, Translated},
    translate,
};
use serde_json::Value;

use crate::{
    FaultKind, Loss, LossKind, Operation, Outcome, config::node_name, disk::Moment,
    fault_kind::Repair,
};

/// The maximum number of damaged files that a story describes for one node.
const LOSSES_MAX: usize = 3;

fn in_both(say: impl Fn(Language) -> String) -> Translated {
    Translated { english: say(Language::English), french: say(Language::French) }
}

/// Formats a list of nodes, such as "n1, n2 and n3".
pub(crate) fn list_nodes(nodes: &[usize], language: Language) -> String {
    let names: Vec<String> =
        nodes.iter().copied().collect::<BTreeSet<_>>().into_iter().map(node_name).collect();
    match names.split_last() {
        Some((last, others)) if !others.is_empty() => {
            format!("{} {} {last}", others.join(", "), language.choose(["and", "et"]))
        }
        _ => names.concat(),
    }
}

/// Builds a sentence with the nodes as its subject. `one` and `several` are the singular and plural predicates, in
/// English and French.
fn about(nodes: &[usize], one: [&'static str; 2], several: [&'static str; 2]) -> Translated {
    let verb = if nodes.len() == 1 { one } else { several };
    in_both(|language| format!("{} {}", list_nodes(nodes, language), language.choose(verb)))
}

/// Describes a kill, as in "n1 is killed".
#[must_use]
pub fn killed(nodes: &[usize]) -> Translated {
    about(nodes, ["is killed", "est tué"], ["are killed", "sont tués"])
}

/// Describes a power cut, as in "n1 loses power".
#[must_use]
pub fn power_cut(nodes: &[usize]) -> Translated {
    about(
        nodes,
        ["loses power", "subit une coupure de courant"],
        ["lose power", "subissent une coupure de courant"],
    )
}

/// Describes a power cut and its timing, as in "n1 loses power just before a rename".
pub(crate) fn power_cut_at(nodes: &[usize], moment: Option<Moment>) -> Translated {
    let when = match moment {
        None => ["", ""],
        Some(Moment::SlowFlush) => [" just after a slow flush", " juste après un fsync lent"],
        Some(Moment::NewFile) => [
            " just after the first write to a file",
            " juste après la première écriture dans un fichier",
        ],
        Some(Moment::BeforeRename) => [" just before a rename", " juste avant un renommage"],
        Some(Moment::AfterRename) => [" just after a rename", " juste après un renommage"],
    };
    in_both(|language| format!("{}{}", power_cut(nodes).get(language), language.choose(when)))
}

/// A line for each of the largest losses of a power cut, and one that names all files that it has emptied. A small file
/// that is left empty is a common reason why a node cannot restart.
#[must_use]
pub fn losses(all: &[(usize, Loss)], language: Language) -> Vec<String> {
    let mut lines = Vec::new();
    for losses in all.chunk_by(|one, other| one.0 == other.0) {
        let name = node_name(losses[0].0);
        let count = losses.len();
        lines.extend(
            losses.iter().take(LOSSES_MAX).map(|(_, loss)| describe_loss(&name, loss, language)),
        );
        if count > LOSSES_MAX {
            lines.push(translate!(
                language,
                "{name} loses data in {count} files in total",
                "{name} perd des données dans {count} fichiers au total"
            ));
        }

        let emptied = losses.iter().filter(|(_, loss)| loss.is_emptied);
        let files: Vec<String> = emptied.map(|(_, loss)| format!("{:?}", loss.file)).collect();
        if !files.is_empty() {
            let files = files.join(", ");
            lines.push(translate!(
                language,
                "{name} is left with these files empty or missing: {files}",
                "chez {name}, ces fichiers sont désormais vides ou absents : {files}"
            ));
        }
    }
    lines
}

fn describe_loss(name: &str, loss: &Loss, language: Language) -> String {
    let file = &loss.file;
    let bytes = loss.bytes;
    let s = if loss.bytes == 1 { "" } else { "s" };
    if loss.kind == LossKind::Name {
        return translate!(
            language,
            "{name} loses the new file {file:?}, because its folder was not flushed",
            "{name} perd le nouveau fichier {file:?}, faute de fsync sur son dossier"
        );
    }

    let mut text = translate!(
        language,
        "{name} loses {bytes} byte{s} of {file:?}, ",
        "{name} perd {bytes} octet{s} de {file:?}, "
    );
    text += &match loss.flushed.map(|time| time.as_secs_f64()) {
        Some(time) => translate!(
            language,
            "last flushed at {time:.3}",
            "dont le dernier fsync date de {time:.3}"
        ),
        None => translate!(
            language,
            "which was never flushed",
            "sur lequel fsync n'a jamais été appelé"
        ),
    };
    if loss.kind == LossKind::TornWrite {
        text +=
            language.choose(["; its last write is torn", " ; sa dernière écriture est incomplète"]);
    }
    if let Some(time) = loss.unfinished_flush.map(|time| time.as_secs_f64()) {
        text += &translate!(
            language,
            "; the flush that began at {time:.3} had not returned",
            " ; le fsync commencé à {time:.3} n'était pas terminé"
        );
    }
    text
}

pub(crate) fn paused(nodes: &[usize]) -> Translated {
    about(nodes, ["is paused", "est suspendu"], ["are paused", "sont suspendus"])
}

/// Describes a partition, as in "n1 is cut off from n2 and n3". `is_replacement` is true if it replaces an earlier
/// partition.
#[must_use]
pub fn cut_off(nodes: &[usize], others: &[usize], is_replacement: bool) -> Translated {
    let start =
        about(nodes, ["is cut off from", "est isolé de"], ["are cut off from", "sont isolés de"]);
    in_both(|language| {
        let instead =
            if is_replacement { language.choose(["instead, ", "à la place, "]) } else { "" };
        format!("{instead}{} {}", start.get(language), list_nodes(others, language))
    })
}

/// Describes a cut link, as in "the link between n1 and n2 is cut".
#[must_use]
pub fn link_cut(one: usize, other: usize) -> Translated {
    in_both(|language| {
        let names = list_nodes(&[one, other], language);
        translate!(language, "the link between {names} is cut", "le lien entre {names} est coupé")
    })
}

/// Describes a delay, as in "messages to and from n1 are delayed by 50 ms".
#[must_use]
pub fn slowed_down(node: usize, ms: u128) -> Translated {
    let name = node_name(node);
    Translated {
        english: format!("messages to and from {name} are delayed by {ms} ms"),
        french: format!("les messages de {name} mettent {ms} ms dans chaque sens"),
    }
}

pub(crate) fn responses_lost() -> Translated {
    in_both(|language| translate!(language, "some responses are lost", "des réponses se perdent"))
}

/// Describes the repair of a fault, as in "n1 is started again".
#[must_use]
pub fn repaired(kind: FaultKind, nodes: &[usize]) -> Translated {
    match kind.definition().repair {
        Repair::Restart => about(
            nodes,
            ["is started again", "est relancé"],
            ["are started again", "sont relancés"],
        ),
        Repair::Resume => about(nodes, ["continues", "reprend"], ["continue", "reprennent"]),
        Repair::Heal => in_both(|language| {
            translate!(language, "the network is repaired", "le réseau est réparé")
        }),
    }
}

fn show(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

impl Operation {
    /// Describes the request and its result in English, as in "read a: got 7". The text is not escaped.
    #[must_use]
    pub fn describe(&self) -> String {
        self.describe_in(Language::English)
    }

    /// Like [`Self::describe`], in the given language.
    #[must_use]
    pub fn describe_in(&self, language: Language) -> String {
        let request = self.describe_request(language);
        let result = self.describe_result(language);
        translate!(language, "{request}: {result}", "{request} : {result}")
    }

    fn describe_request(&self, language: Language) -> String {
        let [key, value, from, to, after, task, text, amount, payment] =
            ["key", "value", "from", "to", "after", "task", "text", "amount", "payment"]
                .map(|name| show(&self.request[name]));
        match self.kind() {
            "read" if self.request["key"].is_string() => {
                translate!(language, "read {key}", "lire {key}")
            }
            "read" if self.request["after"].is_number() => {
                translate!(
                    language,
                    "read the messages after {after}",
                    "lire les messages après le numéro {after}"
                )
            }
            "read" => translate!(language, "read the balance", "lire le solde"),
            "write" => translate!(language, "write {key} = {value}", "écrire {key} = {value}"),
            "cas" => translate!(
                language,
                "set {key} from {from} to {to}",
                "faire passer {key} de {from} à {to}"
            ),
            "put" => translate!(language, "put {task}", "déposer {task}"),
            "take" => translate!(language, "take", "prendre une tâche"),
            "complete" => translate!(language, "complete {task}", "terminer {task}"),
            "post" => translate!(language, "post {text}", "publier {text}"),
            "pay" => translate!(
                language,
                "pay {amount} as {payment}",
                "payer {amount} (paiement {payment})"
            ),
            other => other.to_owned(),
        }
    }

    fn describe_result(&self, language: Language) -> String {
        let result = match &self.outcome {
            Outcome::NotDone => return translate!(language, "not done", "non effectué"),
            Outcome::Unknown => return translate!(language, "outcome unknown", "résultat inconnu"),
            Outcome::Done(result) => result,
        };
        let is_refused = result["refused"] == true;
        match result.as_object().and_then(|fields| fields.iter().next()) {
            _ if is_refused && self.kind() == "pay" => translate!(language, "declined", "refusé"),
            _ if is_refused => {
                translate!(language, "found another value", "a trouvé une autre valeur")
            }
            None => translate!(language, "acknowledged", "confirmé"),
            Some((_, Value::Null)) => translate!(language, "got nothing", "n'a rien obtenu"),
            Some((_, Value::Array(messages))) => describe_messages(messages, language),
            Some((name, number)) if name == "number" => {
                translate!(
                    language,
                    "acknowledged as number {number}",
                    "confirmé sous le numéro {number}"
                )
            }
            Some((_, value)) => got(&show(value), language),
        }
    }
}

fn got(what: &str, language: Language) -> String {
    translate!(language, "got {what}", "a obtenu {what}")
}

fn describe_messages(messages: &[Value], language: Language) -> String {
    let show = |message: &Value| {
        format!("{} ({})", message["number"], message["text"].as_str().unwrap_or_default())
    };
    match messages {
        [] => translate!(language, "got no messages", "n'a obtenu aucun message"),
        [first, _, _, .., last] => {
            let count = messages.len();
            let first = show(first);
            let last = show(last);
            translate!(
                language,
                "got {count} messages, from {first} to {last}",
                "a obtenu {count} messages, de {first} à {last}"
            )
        }
        _ => got(&messages.iter().map(show).collect::<Vec<_>>().join(", "), language),
    }
}
