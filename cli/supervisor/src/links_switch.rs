//! Reroutes the connections between the nodes through this process, once somebody wants to cut a link. This takes a
//! rolling restart, during which the cluster keeps serving clients.

use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

use api::node::Transfer;
use client::{Cluster, Request};
use framework::{Exclusion, doctor::LEADERLESS_ROLE};

use crate::{controls::ActionRequest, supervisor::Supervisor};

/// How long the original leader may take to regain leadership after the restarts.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);

/// How long the next restart waits for a node that does not serve clients, for example because all others are stopped.
const RESTART_TIMEOUT: Duration = Duration::from_secs(30);

/// A rolling restart of all nodes.
#[derive(Debug)]
pub(crate) struct LinksSwitch {
    /// The nodes that have not restarted yet. The leader is the last one.
    left: VecDeque<usize>,
    /// The node that is restarting, its old process id, and when the restart began.
    restarting: Option<(usize, Option<u32>, Instant)>,
    /// The name of the original leader. It gets its leadership back at the end, because users choose a link by the
    /// roles that they see.
    leader: Option<String>,
    /// The actions to carry out after the restart.
    action_requests: Vec<ActionRequest>,
}

impl Supervisor {
    /// Carries out an action, at once or after the nodes have restarted for it.
    pub(crate) fn handle_action_request(&mut self, request: ActionRequest) {
        let needs_forwarding = request.action.kind.needs_forwarding() && self.processes.len() > 1;
        if needs_forwarding && let Some(switch) = &mut self.links_switch {
            switch.action_requests.push(request);
            return;
        }
        let result = match self.processes.iter().find(|process| process.is_paused()) {
            _ if !needs_forwarding || self.forwards_links => self.carry_out(&request.action),
            Some(paused) => Err(format!(
                "{} is paused. Resume it first: the nodes must restart once before links can be cut.",
                paused.name
            )),
            None => return self.begin_links_switch(request),
        };
        self.show();
        // The sender may have gone.
        let _ = request.response.send(result);
    }

    fn begin_links_switch(&mut self, request: ActionRequest) {
        self.event("The nodes restart one after the other, so that their links can be cut.");
        self.forwards_links = true;
        let leader = self.leader.as_ref().map(|(name, _)| name.clone());
        let mut left: Vec<usize> = (0..self.processes.len()).collect();
        left.sort_by_key(|node| Some(&self.processes[*node].name) == leader.as_ref());
        let left = left.into();
        let action_requests = vec![request];
        self.links_switch = Some(LinksSwitch { left, restarting: None, leader, action_requests });
    }

    /// True if a node has exited because it is being restarted to reroute its links.
    pub(crate) fn is_restarting_for_links(&self, node: usize) -> bool {
        let restarting = self.links_switch.as_ref().and_then(|switch| switch.restarting);
        restarting.is_some_and(|(restarting, ..)| restarting == node)
            && !self.processes[node].is_held()
    }

    /// Restarts the next node once the last one serves clients again.
    pub(crate) async fn advance_links_switch(&mut self) {
        let Some(mut switch) = self.links_switch.take() else {
            return;
        };
        let is_awaited = |(node, old, since): (usize, Option<u32>, Instant)| {
            let has_ended = self.processes[node].process_id() != old;
            !self.is_back(node, old) && (!has_ended || since.elapsed() < RESTART_TIMEOUT)
        };
        if switch.restarting.is_some_and(is_awaited) {
            self.links_switch = Some(switch);
            return;
        }
        // Stopped nodes are skipped: they get the right ports when they are next started.
        let running = |node: &usize| self.processes[*node].process_id().is_some();
        while switch.left.front().is_some_and(|node| !running(node)) {
            switch.left.pop_front();
        }
        if let Some(node) = switch.left.pop_front() {
            switch.restarting = Some((node, self.processes[node].process_id(), Instant::now()));
            self.processes[node].request_stop();
            self.links_switch = Some(switch);
            return;
        }
        if let Some(leader) = switch.leader {
            self.transfer_leadership(&leader).await;
        }
        for request in switch.action_requests {
            self.handle_action_request(request);
        }
    }

    /// True if there is no need to wait for a node any longer: it serves clients in a new process, will never do so, or
    /// was stopped by somebody.
    fn is_back(&self, node: usize, old: Option<u32>) -> bool {
        let process = &self.processes[node];
        let health = if process.process_id() == old { None } else { self.healths[node].as_ref() };
        let serves = health.is_some_and(|health| match &*health.role {
            "leader" | LEADERLESS_ROLE => true,
            "follower" => self.leader.is_some(),
            "fenced" | "not a member" => true,
            role => Exclusion::of_role(role).is_some(),
        });
        serves || process.is_held()
    }

    /// Requests a leadership transfer. If the cluster has users, this process lacks the permission, and the leader
    /// stays the same.
    async fn transfer_leadership(&self, to: &str) {
        let addresses = (0..self.processes.len()).map(|node| self.address(node)).collect();
        let entry = self.certificates.as_ref().map(|tls| tls.entry.clone()).unwrap_or_default();
        let cluster =
            Cluster::new(addresses).with_connect_options(entry).with_timeout(TRANSFER_TIMEOUT);
        let body = api::to_json(&Transfer { to: Some(to.to_owned()) });
        let _ = cluster.send(&Request::post("/leader/transfer", &body)).await;
    }
}
