//! [`Witness`]: judges the messages between one served node and its peers, which may be other people's programs.
//!
//! A node sees only its own connections, and only since its start. So the invariants of the lab report only what no
//! cluster of correct nodes could have sent, whatever else has happened. They judge no timing.

use std::fmt;

use node_tester::{
    language::Language,
    message::Message,
    rulebook::{Model, Moment, RuleViolation, Setting},
};

use crate::{Lab, rulebook_of};

/// What one node has seen of a lab's protocol.
pub struct Witness {
    invariants: Box<dyn Model>,
    at: Moment,
}

impl fmt::Debug for Witness {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Witness({} messages)", self.at.event)
    }
}

impl Witness {
    /// The witness in a cluster with these nodes; `None` if the lab fixes no protocol between different programs.
    #[must_use]
    pub fn of(lab: &Lab, names: &[String], language: Language) -> Option<Self> {
        let create =
            rulebook_of(&lab.name).filter(|rulebook| rulebook.mixes_programs)?.invariants()?;
        let at = Moment::new("", names, Setting::Served, language);
        let at = Moment { is_real_time: true, ..at };
        Some(Self { invariants: create(&at)?, at })
    }

    /// Checks a message that the node `from` has sent to a node.
    ///
    /// # Errors
    /// If it breaks a rule. The sentence may quote the message, and is not escaped.
    pub fn observe(&mut self, from: &str, message: &Message) -> Result<(), RuleViolation> {
        from.clone_into(&mut self.at.name);
        self.at.event += 1;
        self.invariants.send(&self.at, message)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{Lab, Language, Message, Witness};

    /// The rule that the last message breaks. The others must be legal.
    fn rule(lab: &str, messages: &[(&str, &str, Value)]) -> Option<&'static str> {
        let names = ["n0", "n1", "n2"].map(String::from);
        let mut witness = Witness::of(Lab::named(lab).unwrap(), &names, Language::English).unwrap();
        let observe = |(from, to, body): &(&str, &str, Value)| {
            witness.observe(from, &Message::new(from, to, body.clone()))
        };
        let mut results: Vec<_> = messages.iter().map(observe).collect();
        let last = results.pop().unwrap();
        assert!(results.iter().all(Result::is_ok), "{results:?}");
        last.err().map(|violation| violation.rule.name)
    }

    /// An `append` with one entry at index 1.
    fn append(term: u64, entry_term: u64, value: Value, commit: u64) -> Value {
        let op = json!({ "request": { "value": value }, "client": "c1", "node": "n1" });
        let entries = [json!({ "term": entry_term, "op": op })];
        json!({ "type": "append", "term": term, "prev_index": 0, "prev_term": 0, "entries": entries, "commit": commit })
    }

    #[test]
    fn a_raft_node_is_blamed_only_for_messages_that_no_correct_cluster_would_send() {
        let raft = |messages: &[_]| rule("raft-together", messages);
        let first = |commit| ("n1", "n0", append(1, 1, json!(1.0), commit));
        let vote = ("n1", "n0", json!({ "type": "vote", "term": 1, "granted": true }));
        let acknowledged = |index| {
            ("n0", "n1", json!({ "type": "appended", "term": 1, "success": true, "index": index }))
        };
        assert_eq!(raft(&[("n1", "n0", json!({ "type": "vote", "term": 1 }))]), Some("format"));
        assert_eq!(raft(&[vote, first(0)]), Some("one-vote"));
        assert_eq!(raft(&[first(0), ("n2", "n0", append(1, 1, json!(1), 0))]), Some("one-leader"));
        assert_eq!(raft(&[first(0), acknowledged(1), acknowledged(2)]), Some("acknowledge"));
        assert_eq!(
            raft(&[first(0), ("n2", "n0", append(2, 1, json!(2), 0))]),
            Some("log-matching")
        );
        assert_eq!(
            raft(&[first(1), ("n2", "n0", append(2, 2, json!(2), 0))]),
            Some("keep-committed")
        );
        // An entry that is not committed may be replaced, and an old leader may still send it.
        assert_eq!(raft(&[first(0), ("n2", "n0", append(2, 2, json!(2), 1)), first(0)]), None);
        assert_eq!(raft(&[first(1), ("n2", "n0", append(2, 1, json!(1), 1))]), None);
        // A crash that the witness has not seen may have erased a campaign.
        let campaign =
            json!({ "type": "request_vote", "term": 1, "last_index": 0, "last_term": 0 });
        let vote = json!({ "type": "vote", "term": 1, "granted": true });
        assert_eq!(raft(&[("n1", "n0", campaign), ("n1", "n0", vote)]), None);
    }

    #[test]
    fn a_bank_must_not_change_its_decision_nor_a_shop_its_price() {
        let pay = |id, order, amount| {
            (
                "n0",
                "n1",
                json!({ "type": "pay", "msg_id": id, "order": order, "card": "ada", "amount": amount }),
            )
        };
        let reply = |id, status| {
            ("n1", "n0", json!({ "type": "pay_ok", "in_reply_to": id, "status": status }))
        };
        let paid = [pay(1, "a", 10), reply(1, "paid")];
        let after = |more: &[_]| rule("shop", &[&paid[..], more].concat());
        assert_eq!(after(&[pay(2, "a", 10), reply(2, "declined")]), Some("decision-stands"));
        assert_eq!(after(&[pay(2, "a", 20)]), Some("bank-request"));
        assert_eq!(after(&[reply(1, "ok")]), Some("reply"));
        assert_eq!(after(&[pay(1, "b", 10), reply(1, "declined")]), None);
    }
}
