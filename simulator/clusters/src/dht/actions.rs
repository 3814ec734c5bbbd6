//! Scripted actions on the hash table: on nodes, links and datagrams, and requests of clients.

use engine::{ClientAction, LinkAction, LinkSelection, MessageAction, NodeAction, ScriptedAction};
use kernel::NodeId;

use super::trial::Trial;
use crate::scenario::action_name;

/// The names of the actions that the hash table supports.
const SUPPORTED: [&str; 11] = [
    "power-cut",
    "restart",
    "cut",
    "slow",
    "lossy",
    "heal",
    "delay",
    "deliver",
    "drop",
    "write",
    "read",
];

/// Why the hash table does not support an action. `None` if it does.
pub(crate) fn rejection(action: ScriptedAction) -> Option<String> {
    let name = action_name(action);
    let names = SUPPORTED.join(" ");
    (!SUPPORTED.contains(&name)).then(|| {
        format!(
            "the DHT does not support `{name}`, because its nodes have no disk and no leader; choose from: {names}"
        )
    })
}

impl Trial {
    /// Performs an action when its time has come.
    pub(super) fn perform_action(&mut self, action: ScriptedAction) {
        match action {
            ScriptedAction::Node(NodeAction::Kill, node) => self.stop(node),
            ScriptedAction::Node(NodeAction::Start, node) => self.start(node),
            ScriptedAction::Links(action, selection) => self.do_to_links(action, selection),
            ScriptedAction::Message(action, message) => self.do_to_message(action, message),
            ScriptedAction::Client(action, client, node) => {
                self.perform_client_action(client, action, node);
            }
            // Such an action was rejected when the scenario was parsed.
            ScriptedAction::Node(..) => {}
        }
    }

    fn stop(&mut self, node: NodeId) {
        let Some(stopped) = self.honest_node(node) else {
            return;
        };
        self.reporter.report_action(self.now_ns(), ScriptedAction::Node(NodeAction::Kill, node));
        self.reporter.report_crash(self.now_ns(), stopped);
        self.drop_requests(|request| request.node == stopped);
        self.population.remove_node(stopped.endpoint);
    }

    /// Restarts a node that was stopped.
    fn start(&mut self, node: NodeId) {
        let Some(endpoint) = self.reporter.endpoint_of(node) else { return };
        if !self.is_stopped(node) {
            return;
        }
        self.reporter.report_action(self.now_ns(), ScriptedAction::Node(NodeAction::Start, node));
        let started = self.population.restart_node(endpoint);
        self.reporter.report_start(self.now_ns(), started);
    }

    fn do_to_links(&mut self, action: LinkAction, selection: LinkSelection) {
        let nodes: Vec<NodeId> = self.reporter.numbers().collect();
        let addresses = |(from, to)| {
            let address = |node| self.reporter.endpoint_of(node).map(kernel::Endpoint::node_id);
            address(from).zip(address(to))
        };
        let links: Vec<_> = selection.links(&nodes).into_iter().filter_map(addresses).collect();
        self.reporter.report_action(self.now_ns(), ScriptedAction::Links(action, selection));
        self.population.network_mut().act_on_links(action, &links);
    }

    fn do_to_message(&mut self, action: MessageAction, message: u64) {
        if self.population.network_mut().act_on_message(action, message) {
            self.reporter.report_action(self.now_ns(), ScriptedAction::Message(action, message));
        }
    }

    /// A client stores or gets a value on a node. It no longer waits for its last request, which may take seconds.
    fn perform_client_action(&mut self, client: usize, action: ClientAction, node: NodeId) {
        let has_client = (client as u64) < self.settings.clients.count;
        if !has_client {
            return;
        }
        let Some(node_contact) = self.honest_node(node) else {
            return;
        };
        self.drop_requests(|request| request.client == client);
        let values = self.expected.values();
        let is_candidate =
            |index: &usize| action == ClientAction::Write || values[*index].sequence > 0;
        let indexes: Vec<usize> = (0..values.len()).filter(is_candidate).collect();
        let index = self.action_rng.pick(&indexes).copied().unwrap_or_default();
        if action == ClientAction::Write {
            let item = self.expected.next_item(index, node_contact);
            self.put(client, node_contact, index, item);
        } else {
            self.get(client, node_contact, index);
        }
    }

    /// Ends all faults, and restarts nodes that an action has stopped. Values whose publisher is gone get a new one.
    pub(super) fn heal(&mut self) {
        self.population.network_mut().record_events(false);
        self.population.heal();
        self.reporter.report_healed(self.now_ns());
        if self.settings.actions.is_empty() {
            return;
        }
        let stopped: Vec<NodeId> =
            self.reporter.numbers().filter(|node| self.is_stopped(*node)).collect();
        for node in stopped {
            let endpoint = self.reporter.endpoint_of(node).expect("a stopped node has an address");
            let started = self.population.restart_node(endpoint);
            self.reporter.report_start(self.now_ns(), started);
        }
        let publishers = self.expected.values().iter().filter_map(|value| value.publisher);
        let is_offline = |publisher: &_| !self.population.honest_nodes().contains(publisher);
        let offline_publishers: Vec<_> = publishers.filter(is_offline).collect();
        offline_publishers.into_iter().for_each(|publisher| self.reassign_values(publisher));
    }

    /// The node with this number, if it is honest and online.
    fn honest_node(&self, node: NodeId) -> Option<dht::contact::Contact> {
        let endpoint = self.reporter.endpoint_of(node)?;
        self.population.honest_nodes().iter().find(|contact| contact.endpoint == endpoint).copied()
    }

    /// True if an action has stopped the node. Other nodes that have left are replaced by new ones.
    fn is_stopped(&self, node: NodeId) -> bool {
        self.reporter.is_stopped(node) && self.honest_node(node).is_none()
    }
}
