//! The state of a cluster, as the page and commands see it.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use api::controls::{ClusterEvent, ControlledCluster, ControlledNode, CutLink, SteadyClient};

use crate::{links::Links, view::NodeRow};

/// How many of the last events are kept.
const EVENTS_MAX: usize = 50;

/// The state of the nodes and links, and the last events. The supervisor updates it.
#[derive(Debug)]
pub(crate) struct ClusterState {
    pub(super) system: String,
    pub(super) names: Vec<String>,
    pub(super) links: Arc<Links>,
    changing: Mutex<Changing>,
}

#[derive(Debug, Default)]
struct Changing {
    rows: Vec<NodeRow>,
    events: VecDeque<ClusterEvent>,
    /// The number of events so far.
    count: u64,
}

impl ClusterState {
    pub(crate) fn new(system: String, names: Vec<String>, links: Arc<Links>) -> Self {
        Self { system, names, links, changing: Mutex::default() }
    }

    /// Stores the current state of the nodes.
    pub(crate) fn set_rows(&self, rows: &[NodeRow]) {
        self.changing().rows = rows.to_vec();
    }

    /// Adds an event.
    pub(crate) fn add_event(&self, sentence: &str) {
        let mut changing = self.changing();
        if changing.events.len() == EVENTS_MAX {
            changing.events.pop_front();
        }
        changing.count += 1;
        let number = changing.count;
        let event = ClusterEvent { number, at_ms: host_io::wall_ms(), text: sentence.into() };
        changing.events.push_back(event);
    }

    /// The link directions that are cut, as pairs of node names: `("node1", "node2")`.
    pub(crate) fn cut_links(&self) -> Vec<(&str, &str)> {
        let named = |(from, to): (usize, usize)| (&*self.names[from], &*self.names[to]);
        self.links.cut().into_iter().map(named).collect()
    }

    /// Everything as JSON.
    pub(super) fn to_json(
        &self,
        done: Option<String>,
        clients: Option<Vec<SteadyClient>>,
    ) -> ControlledCluster {
        let cut = self
            .cut_links()
            .into_iter()
            .map(|(from, to)| CutLink { from: from.into(), to: to.into() });
        let changing = self.changing();
        let nodes = changing.rows.iter().map(|row| ControlledNode {
            name: row.name.clone(),
            address: row.address.clone(),
            state: row.state().into(),
            role: row.running().map(|health| health.role.clone()),
            term: row.running().map(|health| health.term),
            process_id: row.process_id,
        });
        ControlledCluster {
            system: self.system.clone(),
            nodes: nodes.collect(),
            forwards_links: (0..self.names.len()).all(|node| self.links.is_forwarding(node)),
            cut_links: cut.collect(),
            events: changing.events.clone().into(),
            done,
            clients,
        }
    }

    fn changing(&self) -> MutexGuard<'_, Changing> {
        self.changing.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
