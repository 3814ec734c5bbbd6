//! Broken guarantees and refusals as sentences for readers. The simulator describes them for developers, in English.

mod queue;

use clusters::{BugKind, Caption, FoundBug};

use crate::{explanation::Language, timeline::clean_text};
pub(crate) use queue::describe_operation;

/// Lines of the simulator, with `{}` for names and numbers, and the same in English and French. An empty English text
/// is the line itself. The first one that fits is used.
type Texts = &'static [[&'static str; 3]];

const TEXTS: Texts = &[
    // Raft.
    [
        "both {} and {} lead term {}",
        "nodes {0} and {1} both lead term {2}, but a term has at most one leader",
        "les nœuds {0} et {1} sont tous les deux leaders du mandat {2}, alors qu'un mandat n'en a qu'un au plus",
    ],
    [
        "{} leads term {} with {} of {} votes on disks",
        "node {0} leads term {1}, but only {2} of {3} voters have a vote for it on their disks: that is no majority",
        "le nœud {0} est leader du mandat {1}, mais seuls {2} électeurs sur {3} ont une voix pour lui sur leur \
         disque : ce n'est pas une majorité",
    ],
    [
        "{} leads term {} without {}, which was committed in term {}",
        "node {0} leads term {1}, but its log lacks entry {2}, which was committed in term {3}",
        "le nœud {0} est leader du mandat {1}, mais il manque à son journal l'entrée {2}, validée pendant le mandat \
         {3}",
    ],
    [
        "{} relies on {}, which only {} of {} voters have on their disks",
        "node {0} treats entry {1} as committed, but only {2} of {3} voters have it on their disks: that is no \
         majority",
        "le nœud {0} considère l'entrée {1} comme validée, mais seuls {2} électeurs sur {3} l'ont sur leur disque : ce \
         n'est pas une majorité",
    ],
    [
        "{} applies {} where {} was applied",
        "node {0} applies entry {1}, but another node has applied entry {2} in this place",
        "le nœud {0} applique l'entrée {1}, mais un autre nœud a appliqué l'entrée {2} à cette place",
    ],
    [
        "{} reads at index {}, and {} was committed when the read was sent",
        "node {0} answers a read as of entry {1}, but entry {2} was already committed when the client asked: the \
         answer may be outdated",
        "le nœud {0} répond à une lecture dans l'état de l'entrée {1}, mais l'entrée {2} était déjà validée quand le \
         client a posé sa question : la réponse peut être périmée",
    ],
    [
        "{} writes {} after {}; elsewhere it follows {} or differs",
        "node {0} writes entry {1} after entry {2}, but in another log it follows entry {3}, or is a different one",
        "le nœud {0} écrit l'entrée {1} après l'entrée {2}, mais dans un autre journal, elle suit l'entrée {3}, ou \
         elle est différente",
    ],
    [
        "{} recovers a log that ends at {} and was never written like this; {} was durable",
        "after its start, the log of node {0} ends at entry {1} and was never like this; before, it was stored up to \
         entry {2}",
        "après son démarrage, le journal du nœud {0} se termine à l'entrée {1} et n'a jamais été ainsi ; auparavant, \
         il était enregistré jusqu'à l'entrée {2}",
    ],
    [
        "{} is committed, but its request {} was refused",
        "entry {0} is committed, but its client was told that the request had been refused",
        "l'entrée {0} est validée, mais son client a appris que sa requête avait été refusée",
    ],
    [
        "{} is the second entry of request {}",
        "entry {0} carries out a request a second time",
        "l'entrée {0} exécute une requête une deuxième fois",
    ],
    [
        "{} was executed and then refused: {}",
        "a request was carried out, but its client was told that it had been refused",
        "une requête a été exécutée, mais son client a appris qu'elle avait été refusée",
    ],
    [
        "{} makes {} a voter, whose log is empty",
        "node {0} gives node {1} a vote, although its log is empty",
        "le nœud {0} donne le droit de vote au nœud {1}, alors que le journal de celui-ci est vide",
    ],
    [
        "the tables of {} at {} differ from those of another replica",
        "after entry {1}, node {0} has different data from another node",
        "après l'entrée {1}, le nœud {0} n'a pas stocké la même chose qu'un autre nœud",
    ],
    [
        "{} goes on after a failed write",
        "node {0} goes on after a failed write, although nobody knows what is on its disk",
        "le nœud {0} continue après une écriture qui a échoué, alors que personne ne sait ce qu'il y a sur son disque",
    ],
    [
        "{} cannot start: {}",
        "node {0} cannot start again, because its tables do not fit its log: {1}",
        "le nœud {0} ne peut pas redémarrer, car ses tables ne vont pas avec son journal : {1}",
    ],
    [
        "the applier of {} stopped: {}",
        "node {0} cannot apply its log: {1}",
        "le nœud {0} ne peut pas appliquer son journal : {1}",
    ],
    // Why a node refuses a request.
    [
        "no leader is known; is a majority of the nodes up?",
        "it knows no leader",
        "il ne connaît aucun leader",
    ],
    [
        "the leader changed before the request was accepted",
        "",
        "le leader a changé avant de l'accepter",
    ],
    ["too many requests are waiting", "", "trop de requêtes attendent"],
    ["leadership is being transferred", "", "le leader est en train de céder son rôle"],
    ["the disk of the leader is full", "", "le disque du leader est plein"],
    ["the request exceeds the limit of {} bytes", "", "elle dépasse la limite de {0} octets"],
    [
        "another membership change is in progress",
        "",
        "un autre changement de composition est en cours",
    ],
    ["the node is stopping", "it is stopping", "il est en train de s'arrêter"],
    // No progress.
    [
        "a majority with working links does not serve clients",
        "a majority of the nodes works, but clients get no answers",
        "une majorité des nœuds fonctionne, mais les clients n'obtiennent pas de réponse",
    ],
    [
        "a majority with working links elects no leader",
        "a majority of the nodes works, but elects no leader",
        "une majorité des nœuds fonctionne, mais n'élit pas de leader",
    ],
    ["a leader without faults was replaced", "", "un leader en bon état a été remplacé"],
    [
        "leadership cannot be transferred",
        "a leader cannot hand over its role",
        "un leader n'arrive pas à céder son rôle",
    ],
    [
        "nobody leads, a member does not follow, a change does not end or a loss stays",
        "all faults are repaired, but the nodes do not agree on a leader and on the members",
        "toutes les pannes sont réparées, mais les nœuds ne s'accordent pas sur un leader et sur les membres",
    ],
    [
        "a member never catches up",
        "all faults are repaired, but a node never gets the entries that it has missed",
        "toutes les pannes sont réparées, mais un nœud ne reçoit jamais les entrées qu'il a manquées",
    ],
    [
        "some calls do not end",
        "all faults are repaired, but a client never gets an answer",
        "toutes les pannes sont réparées, mais un client n'obtient jamais de réponse",
    ],
    [
        "some calls do not end, or members do not agree",
        "all faults are repaired, but a client never gets an answer, or the nodes never agree",
        "toutes les pannes sont réparées, mais un client n'obtient jamais de réponse, ou les nœuds ne se mettent \
         jamais d'accord",
    ],
    [
        "messages multiply: more and more are in flight, without end",
        "the nodes send more and more messages, without end",
        "les nœuds envoient de plus en plus de messages, sans fin",
    ],
    // What clients of the stores saw.
    [
        "what clients saw of {} is not linearizable:",
        "no order explains what clients have seen of {0}:",
        "aucun ordre n'explique ce que les clients ont vu de {0} :",
    ],
    ["after {} operations", "after {0} other requests", "après {0} autres requêtes"],
    [
        "this operation fits nowhere:",
        "this request fits nowhere:",
        "cette requête n'a de place nulle part :",
    ],
    [
        "process {} at event {}: {}, outcome unknown",
        "process {0}: {2}: unknown",
        "processus {0} : {2} : issue inconnue",
    ],
    [
        "process {} at event {}: {}, refused at event {}",
        "process {0}: {2}: refused",
        "processus {0} : {2} : refusé",
    ],
    [
        "process {} at event {}: {}, at event {}: {}",
        "process {0}: {2}: {4}",
        "processus {0} : {2} : {4}",
    ],
    ["read", "", "lecture"],
    ["write {}", "write {0}", "écriture de {0}"],
    ["set {} if {}", "set {0} if {1}", "écriture de {0} si la valeur est {1}"],
    ["delete", "", "suppression"],
    ["found nothing", "", "rien trouvé"],
    ["found {}", "found {0}", "{0}"],
    ["written", "", "écrit"],
    ["not done, found something else", "", "pas fait, la valeur était une autre"],
    ["deleted", "", "supprimé"],
    ["nothing to delete", "", "rien à supprimer"],
    ["nothing", "", "rien"],
    // The work queue.
    ["{}: task {}:", "{0} (task {1}):", "{0} (tâche {1}) :"],
    [
        "it was delivered before anybody had tried to put it",
        "a task was delivered before anybody had tried to put it",
        "une tâche a été livrée avant que quelqu'un n'essaie de la déposer",
    ],
    [
        "two deliveries have the same token, or tokens and times disagree",
        "",
        "deux livraisons ont le même jeton, ou les jetons contredisent les heures",
    ],
    [
        "it was delivered while another client held it",
        "a task was delivered while another client held it",
        "une tâche a été livrée alors qu'un autre client la détenait",
    ],
    [
        "a request of a former holder was accepted",
        "",
        "la requête d'un ancien détenteur a été acceptée",
    ],
    [
        "a request was accepted after the lease had run out",
        "",
        "une requête a été acceptée après l'expiration du bail",
    ],
    [
        "it was delivered after it had been completed or deleted",
        "a task was delivered after it had been completed or deleted",
        "une tâche a été livrée alors qu'elle était terminée ou supprimée",
    ],
    [
        "it was delivered more often than allowed",
        "a task was delivered more often than allowed",
        "une tâche a été livrée plus souvent que permis",
    ],
    [
        "it became a dead letter before its attempts were used up",
        "a task became a dead letter before its attempts were used up",
        "une tâche est devenue une lettre morte avant d'avoir épuisé ses tentatives",
    ],
    [
        "its failed attempts are counted wrongly",
        "a task's failed attempts are counted wrongly",
        "les tentatives échouées d'une tâche sont mal comptées",
    ],
    [
        "its wait for the next attempt does not match its retry settings",
        "a task's wait for the next attempt does not match its retry settings",
        "la pause avant la tentative suivante ne correspond pas aux réglages de la tâche",
    ],
    [
        "it was delivered before its delay had passed",
        "a task was delivered before its delay had passed",
        "une tâche différée a été livrée trop tôt",
    ],
    [
        "it was delivered after its time to live",
        "a task was delivered after its time to live",
        "une tâche a été livrée après sa durée de vie",
    ],
    [
        "it was ready while a task was delivered that comes after it",
        "a task was ready while another was delivered that comes after it",
        "une tâche était prête, mais une autre, qui vient après elle, a été livrée",
    ],
    [
        "it was ready while a take got fewer tasks than it requested",
        "a task was ready while a take got fewer tasks than it requested",
        "une tâche était prête, mais un worker en a reçu moins qu'il n'en demandait",
    ],
    [
        "it was delivered while its queue was paused",
        "a task was delivered while its queue was paused",
        "une tâche a été livrée alors que sa file était en pause",
    ],
    [
        "it was accepted although another task blocked its deduplication key",
        "a task was accepted although another task blocked its deduplication key",
        "une tâche a été acceptée alors qu'une autre bloquait sa clé de déduplication",
    ],
    [
        "its put was reported as a duplicate of a task with another key",
        "a task's put was reported as a duplicate of a task with another key",
        "une tâche a été prise pour le doublon d'une autre, qui a une autre clé",
    ],
    [
        "it was a dead letter and disappeared",
        "a task was a dead letter and disappeared",
        "une lettre morte a disparu",
    ],
    [
        "it was accepted and never delivered",
        "a task was accepted and never delivered",
        "une tâche a été acceptée, et jamais livrée",
    ],
    [
        "it was accepted, and is neither completed nor a dead letter",
        "a task was accepted, and is neither completed nor a dead letter",
        "une tâche a été acceptée, et n'est ni terminée, ni une lettre morte",
    ],
    // The chat.
    [
        "a message was shown that nobody had tried to post",
        "",
        "un message s'est affiché que personne n'avait essayé d'envoyer",
    ],
    ["one message has two numbers", "", "un message a deux numéros"],
    ["two messages have the same number", "", "deux messages ont le même numéro"],
    ["a message is missing from a page", "", "il manque un message dans une page"],
    [
        "a message was lost that a response had reported",
        "",
        "un message confirmé par une réponse a été perdu",
    ],
    [
        "messages were dropped earlier than guaranteed",
        "",
        "des messages ont été supprimés plus tôt que garanti",
    ],
    [
        "a reply comes before the message that it replies to",
        "",
        "une réponse vient avant le message auquel elle répond",
    ],
    ["a later message has an earlier time", "", "un message plus récent a une heure plus ancienne"],
    [
        "the users shown as present are not those who are",
        "",
        "les utilisateurs affichés comme présents ne sont pas ceux qui le sont",
    ],
    ["a user was shown a message again", "", "un utilisateur a vu deux fois le même message"],
    [
        "messages were skipped, and the user was not told",
        "",
        "des messages ont été sautés sans que l'utilisateur l'apprenne",
    ],
    [
        "a user was shown nothing more although there are further messages",
        "",
        "un utilisateur ne voit plus rien de nouveau, alors qu'il y a d'autres messages",
    ],
];

/// Describes a broken guarantee. The first line is a summary, the others show what clients saw.
pub(crate) fn describe_violation(found: &FoundBug, language: Language) -> String {
    if found.kind == BugKind::Assertion {
        let beginning =
            ["an assertion in the code failed:", "une assertion du code n'est pas vérifiée :"];
        return format!("{} {}", language.choose(beginning), found.description);
    }
    let lines = found.description.lines().map(|line| translate_line(line, language));
    lines.collect::<Vec<_>>().join("\n")
}

/// The summary in both languages.
pub(crate) fn summarize_violation(found: &FoundBug) -> Caption {
    let summary = |language| {
        let text = describe_violation(found, language);
        text.lines().next().unwrap_or_default().trim_end_matches([' ', ':']).to_owned()
    };
    let [english, french] = [Language::English, Language::French].map(summary);
    Caption::new(["{0}", "{1}"], &[&english, &french])
}

fn translate_line(line: &str, language: Language) -> String {
    let text = line.trim_start();
    if let Some(operation) = describe_operation(text, language) {
        return format!("  {operation}");
    }
    let indentation = &line[..line.len() - text.len()];
    format!("{indentation}{}", translate(text, language))
}

/// Translates a text, and the parts of it that stand for the placeholders. Unknown texts stay as they are.
fn translate(text: &str, language: Language) -> String {
    fill(TEXTS, text, language).unwrap_or_else(|| readable_name(text, language))
}

/// A text of the simulator in both languages.
pub(crate) fn to_caption(text: &str) -> Caption {
    let [english, french] =
        [Language::English, Language::French].map(|language| translate(text, language));
    Caption::new(["{0}", "{1}"], &[&english, &french])
}

/// Translates a text by the first row that fits it; nothing if none does.
fn fill(texts: Texts, text: &str, language: Language) -> Option<String> {
    let ([_, english, french], parts) =
        texts.iter().find_map(|row| Some((row, match_pattern(row[0], text)?)))?;
    let translated = language.choose([english, french]);
    if translated.is_empty() {
        return Some(text.to_owned());
    }
    Some(parts.into_iter().enumerate().fold(translated.to_owned(), |translated, (index, part)| {
        let part = fill(texts, part, language).unwrap_or_else(|| readable_name(part, language));
        translated.replace(&format!("{{{index}}}"), &part)
    }))
}

/// The parts of `text` in the places of `{}`. `None` if the text does not fit the pattern.
fn match_pattern<'a>(pattern: &str, text: &'a str) -> Option<Vec<&'a str>> {
    let mut literals = pattern.split("{}");
    let mut rest = text.strip_prefix(literals.next()?)?;
    let mut parts = Vec::new();
    let mut literals = literals.peekable();
    while let Some(literal) = literals.next() {
        let is_last = literals.peek().is_none();
        let (part, after) =
            if is_last && literal.is_empty() { (rest, "") } else { rest.split_once(literal)? };
        parts.push(part);
        rest = after;
    }
    rest.is_empty().then_some(parts)
}

/// Names as readers know them: the entry `5@2` is 5 of term 2, and the process `3.1` belongs to node 3.
fn readable_name(text: &str, language: Language) -> String {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    match (text.split_once('@'), text.split_once('.')) {
        (Some((index, term)), _) if is_number(index) && is_number(term) => {
            let term_text = language.choose(["of term", "du mandat"]);
            format!("{index} {term_text} {term}")
        }
        (_, Some((node, incarnation))) if is_number(node) && is_number(incarnation) => {
            node.to_owned()
        }
        _ => clean_text(text),
    }
}

#[cfg(test)]
mod tests {
    use super::{TEXTS, describe_violation, summarize_violation};
    use crate::explanation::Language;
    use clusters::{BugKind, FoundBug};

    fn found(kind: BugKind, description: &str) -> FoundBug {
        FoundBug { kind, description: description.to_owned() }
    }

    #[test]
    fn nodes_and_entries_have_the_names_that_readers_know() {
        let found =
            found(BugKind::Safety, "3.2 leads term 4 without 7@2, which was committed in term 3");
        assert_eq!(
            describe_violation(&found, Language::English),
            "node 3 leads term 4, but its log lacks entry 7 of term 2, which was committed in term 3"
        );
        assert_eq!(
            summarize_violation(&found).texts()[1],
            "le nœud 3 est leader du mandat 4, mais il manque à son journal l'entrée 7 du mandat 2, validée pendant le \
             mandat 3"
        );
    }

    #[test]
    fn what_clients_saw_is_translated_line_by_line() {
        let description = "what clients saw of key0 is not linearizable:\n  process 0 at event 1: write 2., at event \
                           2: written\nthis operation fits nowhere:\n  process 1 at event 3: read, at event 4: \
                           found nothing";
        let found = found(BugKind::Safety, description);
        assert_eq!(
            describe_violation(&found, Language::French),
            "aucun ordre n'explique ce que les clients ont vu de key0 :\n  processus 0 : écriture de 2 : écrit\n\
             cette requête n'a de place nulle part :\n  processus 1 : lecture : rien trouvé"
        );
        assert_eq!(
            summarize_violation(&found).texts()[0],
            "no order explains what clients have seen of key0"
        );
    }

    #[test]
    fn a_text_uses_only_the_parts_of_its_line() {
        for [line, english, french] in TEXTS {
            let parts = line.matches("{}").count();
            for text in [english, french] {
                let mut numbers = text
                    .split('{')
                    .skip(1)
                    .filter_map(|rest| rest.split('}').next()?.parse::<usize>().ok());
                assert!(numbers.all(|number| number < parts), "{text}");
            }
            assert!(!french.is_empty(), "{line}");
        }
    }
}
