//! [`Invariants`]: the safety properties of Raft (figure 3 of the paper), as far as messages show them.
//!
//! It sees a message when it is sent, not whether it arrives. So a vote counts even if it gets lost, and no correct
//! cluster is accused. A leader's log is known only where its `append` messages have shown it.

use std::collections::BTreeMap;

use tester::{
    explain::{format_body, format_time},
    language::Language,
    message::node_name,
    rulebook::Rule,
    translate,
    verdict::Fact,
};

use crate::shared::raft::{
    messages::{Append, Entry, LogEnd, Sent},
    rules,
};

/// A broken rule, sentences that say how, and the facts that contradict each other.
pub(super) type Checked = Result<(), (Rule, String, Vec<Fact>)>;

/// Who has sent a message, in which term, and when.
#[derive(Clone, Copy)]
struct Origin {
    node: usize,
    term: u64,
    at_ns: u64,
}

impl Origin {
    fn name_and_time(self) -> (String, String) {
        (node_name(self.node), format_time(self.at_ns))
    }

    /// A fact about the sender, whose name comes before the `predicate`.
    fn fact(self, predicate: &str) -> Fact {
        Fact { node: self.node, step: 0, text: format!("n{} {predicate}", self.node) }
    }

    fn votes(self, candidate: &str, language: Language) -> Fact {
        let term = self.term;
        self.fact(&translate!(
            language,
            "votes for {candidate} in term {term}.",
            "vote pour {candidate} au mandat {term}."
        ))
    }

    fn leads(self, language: Language) -> Fact {
        let term = self.term;
        self.fact(&translate!(
            language,
            "sends its first `append` as the leader of term {term}.",
            "envoie son premier `append` en tant que leader du mandat {term}."
        ))
    }

    fn commits(self, LogEnd { term, index }: LogEnd, language: Language) -> Fact {
        let own = self.term;
        self.fact(&translate!(
            language,
            "leads term {own}, and announces that entry {index}, of term {term}, is committed.",
            "est leader du mandat {own}, et annonce que l'entrée {index}, du mandat {term}, est validée."
        ))
    }

    fn sends(self, index: usize, entry: &Entry, previous_term: u64, language: Language) -> Fact {
        let term = entry.term;
        let op =
            entry.op.as_ref().map(|op| format!("{} ({})", format_body(&op.request), op.client));
        let op =
            op.as_deref().unwrap_or_else(|| language.choose(["no operation", "aucune opération"]));
        self.fact(&translate!(
            language,
            "sends entry {index} of term {term}, behind an entry of term {previous_term}, with {op}.",
            "envoie l'entrée {index} du mandat {term}, après une entrée du mandat {previous_term}, avec {op}."
        ))
    }
}

struct Leader {
    first_append: Origin,
    /// By index, the terms of the entries that it has shown and not committed yet.
    uncommitted: BTreeMap<usize, u64>,
}

/// What the nodes have promised and announced so far.
#[derive(Default)]
pub(crate) struct Invariants {
    node_count: usize,
    language: Language,
    /// By term and voter: the candidate. A node's vote for itself counts when it leads: a crash may erase it before.
    votes: BTreeMap<(u64, usize), (String, Origin)>,
    /// By term and candidate: the end of its log.
    campaigns: BTreeMap<(u64, usize), LogEnd>,
    leaders: BTreeMap<u64, Leader>,
    /// Every entry that was sent, with the term of the entry before it.
    entries: BTreeMap<LogEnd, (u64, Entry, Origin)>,
    /// By index: the term of the committed entry, and the first announcement.
    committed: BTreeMap<usize, (u64, Origin)>,
}

impl Invariants {
    pub(crate) fn new(node_count: usize, language: Language) -> Self {
        Self { node_count, language, ..Self::default() }
    }

    pub(crate) fn leader_of(&self, term: u64) -> Option<usize> {
        self.leaders.get(&term).map(|leader| leader.first_append.node)
    }

    /// # Errors
    /// If this message of a node to a peer breaks a rule.
    pub(crate) fn check(&mut self, node: usize, dest: &str, at_ns: u64, sent: &Sent) -> Checked {
        let Some(term) = sent.term() else { return Ok(()) };
        let origin = Origin { node, term, at_ns };
        match sent {
            Sent::RequestVote { end, .. } => {
                self.campaigns.insert((term, node), *end);
                Ok(())
            }
            Sent::Vote { is_granted: true, .. } => self.check_vote(origin, dest),
            Sent::Append(append) => {
                self.check_leader(origin)?;
                self.check_entries(origin, append)?;
                self.check_commit(origin, append)
            }
            _ => Ok(()),
        }
    }

    fn check_vote(&mut self, origin: Origin, candidate: &str) -> Checked {
        let term = origin.term;
        let (first, earlier) =
            self.votes.entry((term, origin.node)).or_insert_with(|| (candidate.to_owned(), origin));
        if first == candidate {
            return Ok(());
        }
        let ((name, time), before) = (origin.name_and_time(), format_time(earlier.at_ns));
        let summary = translate!(
            self.language,
            "At {before}, the vote of {name} in term {term} went to {first}. At {time}, it also went to {candidate}.",
            "À {before}, la voix de {name} pour le mandat {term} est allée à {first}. À {time}, elle est aussi allée \
             à {candidate}."
        );
        let facts =
            vec![earlier.votes(first, self.language), origin.votes(candidate, self.language)];
        Err((rules::ONE_VOTE, summary, facts))
    }

    fn check_leader(&mut self, origin: Origin) -> Checked {
        let term = origin.term;
        if self.leader_of(term) == Some(origin.node) {
            return Ok(());
        }
        let (name, time) = origin.name_and_time();
        if let Some(leader) = self.leaders.get(&term) {
            let (other, before) = leader.first_append.name_and_time();
            let summary = translate!(
                self.language,
                "{other} led term {term} from {before} on. At {time}, {name} sent `append` in the same term.",
                "{other} était leader du mandat {term} depuis {before}. À {time}, {name} a envoyé `append` dans ce \
                 même mandat."
            );
            let facts = [leader.first_append, origin].map(|origin| origin.leads(self.language));
            return Err((rules::ONE_LEADER, summary, facts.into()));
        }
        self.check_vote(origin, &name)?;
        let of_term = self.votes.range((term, 0)..(term + 1, 0));
        let voters: Vec<Origin> = of_term
            .filter(|(_, (candidate, _))| *candidate == name)
            .map(|(_, (_, voter))| *voter)
            .collect();
        let votes = voters.len();
        let node_count = self.node_count;
        if votes <= node_count / 2 {
            let summary = translate!(
                self.language,
                "At {time}, {name} sent `append` as the leader of term {term}, although only {votes} of the \
                 {node_count} nodes, counting itself, had voted for it in that term.",
                "À {time}, {name} a envoyé `append` en tant que leader du mandat {term}, alors qu'il n'avait dans ce \
                 mandat que {votes} voix sur {node_count}, la sienne comprise."
            );
            let peers = voters.iter().filter(|voter| voter.node != origin.node);
            let facts = peers.map(|voter| voter.votes(&name, self.language));
            return Err((
                rules::MAJORITY,
                summary,
                facts.chain([origin.leads(self.language)]).collect(),
            ));
        }
        self.leaders.insert(term, Leader { first_append: origin, uncommitted: BTreeMap::new() });
        self.check_completeness(origin)
    }

    /// A log that has a committed entry ends with that entry, or later (§5.4.1).
    fn check_completeness(&self, origin: Origin) -> Checked {
        let term = origin.term;
        let last = self.committed.iter().rfind(|(_, (_, announced))| announced.term < term);
        let (Some(end), Some((index, (entry_term, announced)))) =
            (self.campaigns.get(&(term, origin.node)), last)
        else {
            return Ok(());
        };
        let entry = LogEnd { term: *entry_term, index: *index };
        if *end >= entry {
            return Ok(());
        }
        let (commit, (name, time)) =
            (self.describe_commit(entry, *announced), origin.name_and_time());
        let LogEnd { term: last_term, index: last_index } = end;
        let summary = translate!(
            self.language,
            "{commit} At {time}, {name} became the leader of term {term} without that entry: it had campaigned with \
             `last_index` {last_index} and `last_term` {last_term}.",
            "{commit} À {time}, {name} est devenu leader du mandat {term} sans cette entrée : il s'était présenté \
             avec `last_index` {last_index} et `last_term` {last_term}."
        );
        let leads = translate!(
            self.language,
            "leads term {term} with a log that ends at entry {last_index}, of term {last_term}.",
            "est leader du mandat {term} avec un journal qui finit à l'entrée {last_index}, du mandat {last_term}."
        );
        Err((
            rules::KEEP_COMMITTED,
            summary,
            vec![announced.commits(entry, self.language), origin.fact(&leads)],
        ))
    }

    fn describe_commit(&self, LogEnd { term, index }: LogEnd, announced: Origin) -> String {
        let (name, time) = announced.name_and_time();
        translate!(
            self.language,
            "At {time}, {name} announced that entry {index}, of term {term}, was committed.",
            "À {time}, {name} a annoncé que l'entrée {index}, du mandat {term}, était validée."
        )
    }

    /// If each entry always has the same operation and the same predecessor, logs match by induction (§5.3).
    fn check_entries(&mut self, origin: Origin, append: &Append) -> Checked {
        let mut previous = append.previous;
        for entry in &append.entries {
            let id @ LogEnd { term, index } =
                LogEnd { term: entry.term, index: previous.index + 1 };
            let (previous_term, known, first) =
                self.entries.entry(id).or_insert_with(|| (previous.term, entry.clone(), origin));
            if *previous_term != previous.term || !has_same_request(known, entry) {
                let ((name, time), (other, before)) =
                    (origin.name_and_time(), first.name_and_time());
                let difference = self.language.choose(if *previous_term == previous.term {
                    ["with another operation", "avec une autre opération"]
                } else {
                    ["behind an entry of another term", "à la suite d'une entrée d'un autre mandat"]
                });
                let summary = translate!(
                    self.language,
                    "At {before}, {other} sent entry {index} of term {term}. At {time}, {name} sent it {difference}.",
                    "À {before}, {other} a envoyé l'entrée {index} du mandat {term}. À {time}, {name} l'a envoyée \
                     {difference}."
                );
                let facts = vec![
                    first.sends(index, known, *previous_term, self.language),
                    origin.sends(index, entry, previous.term, self.language),
                ];
                return Err((rules::LOG_MATCHING, summary, facts));
            }
            previous = id;
        }
        Ok(())
    }

    fn check_commit(&mut self, origin: Origin, append: &Append) -> Checked {
        let terms = append.entries.iter().map(|entry| entry.term);
        let shown = (append.previous.index..).zip([append.previous.term].into_iter().chain(terms));
        let shown: BTreeMap<usize, u64> = shown.filter(|(index, _)| *index > 0).collect();
        // A leader that has been replaced may still send entries that lost against committed ones.
        for (index, term) in &shown {
            if self.committed.get(index).is_some_and(|(_, first)| first.term <= origin.term) {
                self.compare_with_committed(origin, *index, *term)?;
            }
        }
        let leader = self.leaders.get_mut(&origin.term).expect("the sender was recorded as leader");
        leader.uncommitted.extend(shown);
        let rest = leader.uncommitted.split_off(&(append.commit + 1));
        for (index, term) in std::mem::replace(&mut leader.uncommitted, rest) {
            self.committed.entry(index).or_insert((term, origin));
            self.compare_with_committed(origin, index, term)?;
        }
        Ok(())
    }

    fn compare_with_committed(&self, origin: Origin, index: usize, term: u64) -> Checked {
        let (committed_term, announced) = self.committed[&index];
        if committed_term == term {
            return Ok(());
        }
        let commit = self.describe_commit(LogEnd { term: committed_term, index }, announced);
        let (name, time) = origin.name_and_time();
        let summary = translate!(
            self.language,
            "{commit} At {time}, the leader {name} had an entry of term {term} at that index.",
            "{commit} À {time}, le leader {name} avait à cet index une entrée du mandat {term}."
        );
        let own = origin.term;
        let has = translate!(
            self.language,
            "leads term {own}, and its entry {index} is of term {term}.",
            "est leader du mandat {own}, et son entrée {index} est du mandat {term}."
        );
        let commits = announced.commits(LogEnd { term: committed_term, index }, self.language);
        Err((rules::KEEP_COMMITTED, summary, vec![commits, origin.fact(&has)]))
    }
}

/// Fields that a program has added to an `op` may get lost in another program, so they are not compared.
fn has_same_request(one: &Entry, other: &Entry) -> bool {
    let [one, other] =
        [one, other].map(|entry| entry.op.as_ref().map(|op| (&op.client, &op.request)));
    one == other
}
