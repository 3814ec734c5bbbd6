//! The faults that a stage can inject. Each goes into the transcript. None affects the links to the stage's clients.

use std::{fs, time::Duration};

use chaos::{FaultKind, node_name, sentences};
use fault_proxy::Network;

use super::{StageRun, Step, broken};

impl StageRun<'_> {
    /// Kills these nodes at the same moment, without a warning.
    pub fn kill(&self, nodes: &[usize]) {
        // The kill must not hide an earlier crash.
        self.observe();
        self.state().cluster().kill(nodes);
        self.say(sentences::killed(nodes));
    }

    /// Makes power cuts possible for the nodes that start from now on.
    pub fn observe_disks(&self) -> Step {
        let began = self.state().began;
        self.state().cluster().observe_disks(began).map_err(broken)
    }

    /// Kills a node after `last_moment`, in which none of its flushes returns, and undoes its unflushed writes.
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
        fs::remove_dir_all(&folder).and_then(|()| fs::create_dir(&folder)).map_err(broken)
    }

    /// Separates these nodes from the others, in place of any earlier partition.
    pub fn cut_off(&self, nodes: &[usize]) {
        let count = self.state().members.len();
        let others: Vec<usize> = (0..count).filter(|node| !nodes.contains(node)).collect();
        self.with_network(|network| network.partition(nodes));
        self.say(sentences::cut_off(nodes, &others, false));
    }

    /// Delays everything between a node and the others.
    pub fn slow_down(&self, node: usize, delay: Duration) {
        self.with_network(|network| network.slow_down(node, delay));
        self.say(sentences::slowed_down(node, delay.as_millis()));
    }

    /// Repairs all links.
    pub fn heal(&self) {
        self.with_network(Network::heal);
        self.say(sentences::repaired(FaultKind::Partition, &[]));
    }

    /// Gives access to the proxies. The function must not use this run.
    pub fn with_network<T>(&self, act: impl FnOnce(&Network) -> T) -> T {
        act(&self.state().cluster().network)
    }
}
