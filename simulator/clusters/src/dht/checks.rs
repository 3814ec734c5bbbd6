//! Checks the hash table: during faults, and after all faults have ended.

use dht::{contact::Contact, table::K};
use engine::Finding;

use super::{expected_values::Verdict, trial::Trial};

/// How many nodes look up each value at the end.
const GETS_PER_VALUE: usize = 3;

impl Trial {
    /// Checks the hash table some time after all faults have ended.
    pub(super) fn check_healed(&mut self) -> Result<(), Finding> {
        self.check_no_impostor()?;
        self.check_tables_name_only_online_nodes()?;
        self.check_neighbours()?;
        for index in 0..self.expected.values().len() {
            if self.expected.values()[index].sequence > 0 {
                self.check_copies(index)?;
            }
        }
        self.check_all_values()
    }

    /// The last value of each key can be found from any node.
    pub(super) fn check_all_values(&mut self) -> Result<(), Finding> {
        for index in 0..self.expected.values().len() {
            if self.expected.values()[index].sequence > 0 {
                (0..GETS_PER_VALUE).try_for_each(|_| self.check_last_value(index))?;
            }
        }
        Ok(())
    }

    /// No node accepts a spoofed address or an expired token.
    pub(super) fn check_no_impostor(&mut self) -> Result<(), Finding> {
        let what = if self.population.stale_tokens_accepted() > 0 {
            "a value was stored with an expired token"
        } else if self.population.names_spoofed_node() {
            "a routing table has a node that has never replied"
        } else {
            return Ok(());
        };
        Err(Finding::safety(what.to_owned()))
    }

    /// Routing tables contain only nodes that are online.
    fn check_tables_name_only_online_nodes(&mut self) -> Result<(), Finding> {
        let is_offline = |contact: &Contact| !self.population.is_online(*contact);
        let mut nodes = self.population.nodes();
        let found = nodes.find_map(|(node, dht)| {
            dht.contacts().into_iter().find(is_offline).map(|offline| (node, offline))
        });
        drop(nodes);
        let Some((node, offline)) = found else {
            return Ok(());
        };
        let node = self.reporter.number_of(node);
        let offline = self.reporter.number_of(offline);
        Err(Finding::liveness(format!("{node} still has {offline} in its table, which is offline")))
    }

    /// Each node knows at least half of the nodes nearest to it.
    fn check_neighbours(&mut self) -> Result<(), Finding> {
        let mut nodes = self.population.nodes();
        let found = nodes.find_map(|(node, dht)| {
            // Ask for one more, because the nearest node is the node itself.
            let nearest = self.population.nearest(node.id, K + 1);
            let contacts = dht.contacts();
            let missing = nearest[1..].iter().filter(|near| !contacts.contains(near)).count();
            (missing * 2 > nearest.len() - 1).then_some((node, missing))
        });
        drop(nodes);
        let Some((node, missing)) = found else {
            return Ok(());
        };
        let node = self.reporter.number_of(node);
        let what = format!("{node} does not know {missing} of the {K} nodes nearest to it");
        Err(Finding::liveness(what))
    }

    /// Checks that at least three quarters of the honest nodes nearest to a value store it.
    fn check_copies(&mut self, index: usize) -> Result<(), Finding> {
        let target = self.expected.values()[index].target;
        let nearest = self.population.nearest(target, K);
        let near_nodes = self.population.nodes().filter(|(contact, _)| nearest.contains(contact));
        let (near_count, holders) = near_nodes.fold((0, 0), |(near_count, holders), (_, dht)| {
            (near_count + 1, holders + u64::from(dht.has(target)))
        });
        if holders * 4 >= near_count * 3 {
            return Ok(());
        }
        let what = format!("{holders} of the {near_count} honest nodes nearest to a value have it");
        Err(Finding::safety(what))
    }

    /// The last value of a key can be found from any node.
    fn check_last_value(&mut self, index: usize) -> Result<(), Finding> {
        let node = self.population.any_honest_node();
        let ticket = self.get(self.free_client(), node, index);
        let end_ns = self.now_ns() + self.settings.progress_ns_max;
        while let Some(end) = self.population.run_until(end_ns) {
            let is_this = end.ticket == ticket;
            let Some(verdict) = self.check_result(end)? else { continue };
            if !is_this {
                continue;
            }
            let expected_sequence = self.expected.values()[index].sequence;
            return match verdict {
                Verdict::Earlier(0) => {
                    Err(Finding::safety("a value that is republished is lost".into()))
                }
                Verdict::Earlier(found_sequence) => Err(Finding::safety(format!(
                    "value {found_sequence} of a key was found, but {expected_sequence} was expected"
                ))),
                Verdict::Last | Verdict::NeverStored => Ok(()),
            };
        }
        Err(Finding::liveness("a get never completes, although there are no faults".to_owned()))
    }
}
