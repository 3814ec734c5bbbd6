//! Leases while the disks of all members stall for longer than a lease lasts. Each member has one holder.
//!
//! - A holder gets each response before the time from the previous one has run out, as etcd's clients demand.
//! - A lease lasts for the time in the last response, even if the stall ends with a crash that loses the renewals.
//! - Once the holders have stopped, their leases end.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use engine::{Finding, NodeAction, Settings, Simulation};
use kernel::{FormatVersion, Index, Wire};
use kv::{Command, LeaseId, leases::lease_seconds};
use kv_service::{RenewalOutcome, Renewals};
use raft::{READ_STALL_SINCE, Request};
use service::RetryBudget;

use super::{
    MILLISECOND, Services,
    client::{Client, REQUEST_TIMEOUT},
    lock,
};
use crate::{RaftCluster, System};

const LEASE_SECONDS: u64 = 7;

/// How long the lease of a holder that has stopped may last: its length, a grace period and some elections.
const END_MS_MAX: u64 = 15_000;

const CHECK_INTERVAL_MS: u64 = 100;

/// How a stall ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StallEnd {
    Recovery,
    Crash,
}

#[derive(Default)]
struct Holders {
    promises: BTreeMap<LeaseId, Promise>,
    have_stopped: bool,
}

/// The last response to a holder.
#[derive(Clone, Copy)]
struct Promise {
    /// Tables that have applied this index contain the lease grant.
    granted: Index,
    /// The lease lasts until this real time.
    until_ms: u64,
}

/// True for runs that end with a stall. A slow network is unsuitable: it can depose the leader, and no new leader can
/// be elected while disks are stalled.
pub(super) const fn suits(settings: &Settings) -> bool {
    let network = &settings.network;
    settings.seed.is_multiple_of(3)
        && network.far_ns == 0
        && network.delay_mean_ns <= 10 * MILLISECOND
}

impl Services {
    /// Stalls all disks of a stable key/value store.
    pub(super) fn check_leases_in_stall<S: System>(
        &mut self,
        simulation: &mut Simulation<RaftCluster<S>>,
        end: StallEnd,
    ) -> Result<(), Finding> {
        let view = self.nodes.first().and_then(|node| simulation.read_view(*node));
        // Skip the check if the group uses an older format. That happens if a member stopped for good before it
        // announced its format.
        if view.and_then(|view| FormatVersion::of_group(&view).ok()) < Some(READ_STALL_SINCE) {
            return Ok(());
        }
        let holders = Arc::<Mutex<Holders>>::default();
        for client in self.processes.values().map(|process| process.client()) {
            client.node.spawn(hold_lease(client.clone(), Arc::clone(&holders)));
        }
        let before_ms = self.rng.between(2_000, 4_000);
        self.watch_leases(simulation, &holders, before_ms)?;
        self.act_on_members(simulation, NodeAction::StallDisk)?;
        let stall_ms = self.rng.between(7_500, 9_900);
        self.watch_leases(simulation, &holders, stall_ms)?;
        if end == StallEnd::Crash {
            for action in [NodeAction::Kill, NodeAction::RepairDisk, NodeAction::Start] {
                self.act_on_members(simulation, action)?;
            }
        } else {
            self.act_on_members(simulation, NodeAction::RepairDisk)?;
            self.watch_leases(simulation, &holders, 3_000)?;
        }
        lock(&holders).have_stopped = true;
        self.watch_leases(simulation, &holders, END_MS_MAX)?;
        if lock(&holders).promises.is_empty() {
            return Ok(());
        }
        Err(Finding::liveness("the lease of a dead holder does not end after a stall".into()))
    }

    fn act_on_members<S: System>(
        &self,
        simulation: &mut Simulation<RaftCluster<S>>,
        action: NodeAction,
    ) -> Result<(), Finding> {
        self.nodes.iter().try_for_each(|node| simulation.act_on_node(action, *node))
    }

    /// Runs for a while, and removes the promises of leases that have ended.
    fn watch_leases<S: System>(
        &mut self,
        simulation: &mut Simulation<RaftCluster<S>>,
        holders: &Mutex<Holders>,
        duration_ms: u64,
    ) -> Result<(), Finding> {
        let end_ns = simulation.now_ns() + duration_ms * MILLISECOND;
        while simulation.now_ns() < end_ns {
            self.run_for(simulation, CHECK_INTERVAL_MS * MILLISECOND)?;
            let observed = self.nodes.iter().find_map(|node| {
                let now_ms = simulation.process_status(*node)?.true_time.now_ms;
                Some((now_ms, simulation.read_view(*node)?))
            });
            let Some((now_ms, view)) = observed else { continue };
            let mut holders = lock(holders);
            if holders.have_stopped && holders.promises.is_empty() {
                break;
            }
            for (lease, Promise { granted, until_ms }) in holders.promises.clone() {
                if now_ms > until_ms && !holders.have_stopped {
                    return Err(Finding::liveness("a holder gets no response in time".into()));
                }
                let is_missing = matches!(lease_seconds(&view, lease), Ok(None));
                if is_missing && view.meta().applied.index >= granted {
                    if now_ms < until_ms {
                        return Err(Finding::safety("a lease ends earlier than promised".into()));
                    }
                    holders.promises.remove(&lease);
                }
            }
        }
        Ok(())
    }
}

/// Takes a lease, and renews it whenever a third of its time has passed.
async fn hold_lease(client: Client, holders: Arc<Mutex<Holders>>) {
    let node = &client.node;
    let lease = LeaseId(-client.next_number().cast_signed());
    let data = Command::Grant { lease, seconds: LEASE_SECONDS }.to_bytes();
    let grant = Request::Command { data, session: None };
    node.retry_until_stopped(|| node.submit(grant.clone())).await;
    let granted = *node.applied().borrow();
    let renewals = Renewals::new(node);
    while !lock(&holders).have_stopped {
        let sent = client.true_time();
        let Some(seconds) = renew(&client, &renewals, lease).await else { continue };
        client.require(seconds > 0, "a lease ends although it is renewed in time");
        let until_ms = sent.now_ms + seconds * (1_000 - sent.drift_ppm.div_ceil(1_000));
        lock(&holders).promises.insert(lease, Promise { granted, until_ms });
        node.sleep(Duration::from_secs(seconds) / 3).await;
    }
}

/// The time to live in the response to a renewal, if there is one.
async fn renew(client: &Client, renewals: &Arc<Renewals>, lease: LeaseId) -> Option<u64> {
    let own = Arc::clone(renewals);
    let budget = RetryBudget::from(REQUEST_TIMEOUT).idempotent(true);
    let renewal = async move { own.renew(lease, budget).await };
    let renewal = match renewals.unless_stalled(renewal).await {
        RenewalOutcome::Finished(result) => result.ok()?,
        RenewalOutcome::Stalled(leases) => {
            client.record("stalled_renewals", format_args!("renews lease {} in a stall", lease.0));
            leases.time_left(None, lease).ok()?
        }
    };
    Some(renewal?.seconds)
}
