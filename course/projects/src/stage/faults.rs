//! The faults that a stage can inject. Each fault is noted in the transcript. Network faults affect only the links
//! between nodes, never the connections of clients.

use std::{fs, time::Duration};

use chaos::{FaultKind, node_name, sentences};
use fault_proxy::Network;

use super::{StageRun, Step, broken};

impl StageRun<'_> {
    /// Kills these nodes simultaneously, without letting them shut down.
    pub fn kill(&self, nodes: &[usize]) {
        // Check for crashes first, because a crash could not be detected after the kill.
        self.observe();
        self.state().cluster().kill(nodes);
        self.say(sentences::killed(nodes));
    }

    /// Tracks the disk writes of all nodes that start from now on, which [`Self::cut_power`] requires.
    pub fn observe_disks(&self) -> Step {
        let began = self.state().began;
        self.state().cluster().observe_disks(began).map_err(broken)
    }

    /// Simulates a power cut: stalls the node's flushes, runs `last_moment`, kills the node and discards its unflushed
    /// writes.
    pub fn cut_power(&self, node: usize, last_moment: impl FnOnce() -> Step) -> Step {
        self.state().cluster().stall_flushes(node);
        last_moment()?;
        self.state().cluster().kill(&[node]);
        self.say(sentences::power_cut(&[node]));

        let unflushed = self.state().cluster().drop_unflushed(&[node]).map_err(broken)?;
        for line in sentences::losses(&unflushed.losses, self.check.language) {
            self.state().add(line, false);
        }
        for note in unflushed.notes {
            self.say(text!("{note}", "La coupure a laissé certains fichiers inchangés."));
        }
        Ok(())
    }

    /// Empties the data folder of a node that is down.
    pub fn wipe(&self, node: usize) -> Step {
        let name = node_name(node);
        let folder = self.data(node);
        self.say(text!("the files of {name} are erased", "les fichiers de {name} sont effacés"));
        fs::remove_dir_all(&folder).map_err(broken)?;
        fs::create_dir(&folder).map_err(broken)
    }

    /// Partitions these nodes from the others, replacing any earlier partition.
    pub fn cut_off(&self, nodes: &[usize]) {
        let count = self.state().members.len();
        let others: Vec<usize> = (0..count).filter(|node| !nodes.contains(node)).collect();
        self.with_network(|network| network.partition(nodes));
        self.say(sentences::cut_off(nodes, &others, false));
    }

    /// Delays all traffic between `node` and the other nodes.
    pub fn slow_down(&self, node: usize, delay: Duration) {
        self.with_network(|network| network.slow_down(node, delay));
        self.say(sentences::slowed_down(node, delay.as_millis()));
    }

    /// Repairs all links.
    pub fn heal(&self) {
        self.with_network(Network::heal);
        self.say(sentences::repaired(FaultKind::Partition, &[]));
    }

    /// Calls `act` with the network of proxies. `act` must not call back into this run, whose state is locked.
    pub fn with_network<T>(&self, act: impl FnOnce(&Network) -> T) -> T {
        act(&self.state().cluster().network)
    }
}
