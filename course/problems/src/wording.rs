//! Names and lists that the texts of several kinds share.

use node_tester::{language::Language, translate};

/// The clients and workers, as in the book's figures.
pub(crate) const PEOPLE: [&str; 3] = ["Ada", "Ben", "Cleo"];

/// `A` for position 0, `B` for position 1, and so on. `I` is left out, because it looks like a 1.
pub(crate) fn letter(position: usize) -> char {
    let mut letters = ('A'..='Z').filter(|letter| *letter != 'I');
    letters.nth(position).expect("a problem has at most 25 things of a sort")
}

pub(crate) fn joined(items: impl IntoIterator<Item = impl ToString>, separator: &str) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(separator)
}

/// An enumeration such as "1, 2 and 4".
pub(crate) fn list(items: impl IntoIterator<Item = impl ToString>, language: Language) -> String {
    let mut items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    let last = items.pop().unwrap_or_default();
    if items.is_empty() {
        return last;
    }
    let others = items.join(", ");
    translate!(language, "{others} and {last}", "{others} et {last}")
}

/// A label such as "node 1". The code counts nodes from 0, and the texts from 1.
pub(crate) fn node_label(node: usize, language: Language) -> String {
    let number = node + 1;
    translate!(language, "node {number}", "nœud {number}")
}

/// A phrase such as "node 1" or "nodes 1, 2 and 4", with its article in French.
pub(crate) fn node_list(nodes: &[usize], language: Language) -> String {
    let numbers = list(nodes.iter().map(|node| node + 1), language);
    if nodes.len() == 1 {
        translate!(language, "node {numbers}", "le nœud {numbers}")
    } else {
        translate!(language, "nodes {numbers}", "les nœuds {numbers}")
    }
}

/// A clause such as "node 1 is down".
pub(crate) fn are_down(nodes: &[usize], language: Language) -> String {
    let subject = node_list(nodes, language);
    if nodes.len() == 1 {
        translate!(language, "{subject} is down", "{subject} est en panne")
    } else {
        translate!(language, "{subject} are down", "{subject} sont en panne")
    }
}

pub(crate) fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}
