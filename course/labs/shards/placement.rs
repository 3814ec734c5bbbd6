//! The invariants of the lab `shards`: all nodes name the same owners, the shares are even, and few keys move.

use std::collections::BTreeMap;

use node_tester::{
    message::Message,
    rulebook::{Model, Moment, RuleViolation},
    violation,
    workloads::replies::{items, show},
};
use serde_json::{Value, json};

use super::{BALANCE, FEW_MOVES, SAME_OWNER};
use crate::shared::requests::{Request, Requests};

/// With this many keys, a ring with 100 points per node is more than three standard deviations away from every bound.
pub(super) const KEY_COUNT: usize = 600;
/// With this many keys, chance alone cannot leave a node with less than a sixth of its share.
pub(super) const SAMPLE_COUNT: usize = 240;
const MOVED_PERCENT_MAX: usize = 35;

/// The first reply about a key.
struct Placed {
    owner: Value,
    by: String,
    events: [usize; 2],
}

/// Keys that differ only in their digits, and were placed on the same nodes.
type Series = BTreeMap<String, Placed>;

#[derive(Default)]
pub(super) struct Placement {
    questions: Requests,
    /// Indexed by the key without its digits, and by the list of nodes.
    series: BTreeMap<(String, String), Series>,
}

impl Placement {
    fn judge(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let key = request.text("key");
        let nodes = items(&request.body["nodes"]);
        let stem = key.replace(|letter: char| letter.is_ascii_digit(), "");
        let id = |nodes: &[Value]| (stem.clone(), json!(nodes).to_string());
        let series = self.series.entry(id(nodes)).or_default();
        if let Some(Placed { owner, by, events }) = series.get(&key) {
            if *owner == reply["node"] {
                return Ok(());
            }
            let owner = show(owner);
            let violation = violation!(
                at,
                SAME_OWNER,
                "But with the same list of nodes, {by} had placed this key on {owner}. Does your result depend on \
                 earlier requests, on the node's name, or on the process, as random numbers and Python's `hash` do?",
                "Or, avec la même liste de nœuds, {by} avait placé cette clé sur {owner}. Votre résultat dépend-il des \
                 requêtes précédentes, du nom du nœud, ou du processus, comme le hasard et le `hash` de Python ?"
            );
            return Err(request.blame(at, reply, violation.citing(*events)));
        }
        let events = [request.id, at.event];
        series.insert(key, Placed { owner: reply["node"].clone(), by: at.name.clone(), events });
        // A run chooses its keys at random, so these checks could fail by chance.
        if !at.is_scene() || nodes.len() < 3 {
            return Ok(());
        }
        check_shares(at, series, nodes)?;
        match self.series.get(&id(&nodes[..3])) {
            Some(before) if nodes.len() == 4 => {
                check_moves(at, before, &self.series[&id(nodes)], &nodes[3])
            }
            _ => Ok(()),
        }
    }
}

fn check_shares(at: &Moment, series: &Series, nodes: &[Value]) -> Result<(), RuleViolation> {
    let count = series.len();
    let fair = series.len() / nodes.len();
    let share_min = match count {
        KEY_COUNT => fair / 2,
        SAMPLE_COUNT => fair / 6,
        _ => return Ok(()),
    };
    let share_of = |node: &Value| series.values().filter(|placed| placed.owner == *node).count();
    let Some(node) = nodes.iter().find(|node| share_of(node) < share_min) else { return Ok(()) };
    let list = nodes.iter().map(|node| format!("{node} {}", share_of(node)));
    let list = list.collect::<Vec<_>>().join(", ");
    let share = share_of(node);
    let example = series.keys().next_back().map_or("", String::as_str);
    Err(violation!(
        at,
        BALANCE,
        "You placed {count} keys such as {example}: {list}. A fair share is {fair} keys, but {node} got only {share}.",
        "Vous avez placé {count} clés comme {example} : {list}. La juste part est de {fair} clés, mais {node} n'en a \
         reçu que {share}."
    ))
}

fn check_moves(
    at: &Moment,
    before: &Series,
    after: &Series,
    new: &Value,
) -> Result<(), RuleViolation> {
    if after.len() != KEY_COUNT {
        return Ok(());
    }
    let moves = || {
        after
            .iter()
            .filter(|(key, placed)| before.get(*key).is_some_and(|old| old.owner != placed.owner))
    };
    let moved = moves().count();
    let needless = moves().filter(|(_, placed)| placed.owner != *new).count();
    let percent = (moved * 100).div_ceil(KEY_COUNT);
    match needless {
        _ if percent <= MOVED_PERCENT_MAX => Ok(()),
        0 => Err(violation!(
            at,
            FEW_MOVES,
            "With a fourth node, you moved {moved} keys to a different owner, which is {percent}%. All of them went \
             to {new}, which got much more than a quarter of the keys.",
            "Avec un quatrième nœud, {moved} clés ont changé de propriétaire, soit {percent} %. Toutes sont allées à \
             {new}, qui a reçu bien plus du quart des clés."
        )),
        _ => Err(violation!(
            at,
            FEW_MOVES,
            "With a fourth node, you moved {moved} keys to a different owner, which is {percent}%. {needless} of \
             them went from one old node to another, as happens with a remainder (modulo).",
            "Avec un quatrième nœud, {moved} clés ont changé de propriétaire, soit {percent} %. {needless} d'entre \
             elles sont passées d'un ancien nœud à un autre, comme avec un modulo."
        )),
    }
}

impl Model for Placement {
    fn receive(&mut self, at: &Moment, message: &Message) {
        if message.kind() == "owner" && !at.names.contains(&message.src) {
            self.questions.receive(at, message);
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        match self.questions.close(message) {
            Some(request) if message.kind() == "owner_ok" => {
                self.judge(at, &request, &message.body)
            }
            _ => Ok(()),
        }
    }
}
