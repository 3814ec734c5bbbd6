//! Lists keys: each page is a strict read of a part of one partition.
//!
//! ```text
//!   List ─▶ Scan to all replicas ─▶ Scanned from R of them ─▶ join the pages, drop the tombstones ─▶ Listed
//! ```
//! Listings use no fallback nodes. A fallback node stores few of the keys, so the page would look complete although
//! keys were missing.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::time::Duration;

use kernel::{Effect, Effects, FormatVersion, Instant, NodeId, Refusal, Ticket, Wire};

use super::{Dynamo, Question, TIMEOUT, send};
use crate::{
    message::{Message, OperationId},
    query::Query,
    request::{Participant, Response},
    scan::{Page, Scan},
};

/// The most pages at a time. Each holds the objects of several replicas in memory.
const LISTINGS_MAX: usize = 64;

/// How often a silent replica is asked again. Each request may make it send a large object.
const REPEAT_EVERY: Duration = Duration::from_secs(1);

/// The first format that supports the messages of a listing.
const SCAN_FORMAT: FormatVersion = FormatVersion(10);

/// A page that a client waits for.
#[derive(Clone, Debug)]
pub(super) struct Listing {
    ticket: Ticket,
    scan: Scan,
    /// R: how many replicas must respond.
    needed: u8,
    /// The version of the layout whose replicas were asked.
    layout: u64,
    /// The replicas that have not responded.
    waits_for: BTreeSet<NodeId>,
    pages: BTreeMap<NodeId, Page>,
    began_at: Instant,
    repeat_at: Instant,
}

impl Dynamo {
    /// Begins to read a page for a client.
    pub(super) fn start_listing(
        &mut self,
        now: Instant,
        ticket: Ticket,
        scan: Scan,
        needed: u8,
        effects: &mut Effects<Message>,
    ) {
        if self.listings.len() >= LISTINGS_MAX {
            effects.push(Effect::Refused { ticket, refusal: Refusal::Busy });
            return;
        }
        let repeat_at = now.after(REPEAT_EVERY);
        let listing = Listing {
            ticket,
            scan,
            needed,
            layout: 0,
            waits_for: BTreeSet::new(),
            pages: BTreeMap::new(),
            began_at: now,
            repeat_at,
        };
        self.ask_replicas_for_page(listing, effects);
    }

    /// Asks the replicas of the present layout. The listing gets a new number, so that earlier responses do not count.
    fn ask_replicas_for_page(&mut self, mut listing: Listing, effects: &mut Effects<Message>) {
        let id = self.next_operation();
        let replicas = self.members.placement().read_replicas(listing.scan.from.partition());
        listing.waits_for = replicas.iter().copied().collect();
        listing.waits_for.retain(|node| !self.members.is_removed(*node));
        listing.layout = self.layout().version;
        listing.pages.clear();
        if listing.waits_for.contains(&self.me.node) {
            let question = Question::Scan(self.me.node, id);
            self.ask(&Query::Scan(listing.scan.clone()), question, effects);
        }
        self.send_scans(id, &listing, effects);
        self.listings.insert(id, listing);
    }

    /// Asks the other replicas that have not responded. A replica that runs an earlier release counts as silent.
    fn send_scans(&self, id: OperationId, listing: &Listing, effects: &mut Effects<Message>) {
        let can_scan = |node| self.common_format().max(self.noted_format(node)) >= SCAN_FORMAT;
        for node in
            listing.waits_for.iter().filter(|node| **node != self.me.node && can_scan(**node))
        {
            send(effects, *node, Message::Scan(id, listing.scan.clone()));
        }
    }

    /// Returns a page from this node's tables to the node that requested it.
    pub(super) fn return_page(
        &mut self,
        to: NodeId,
        id: OperationId,
        page: Page,
        effects: &mut Effects<Message>,
    ) {
        if to == self.me.node {
            self.take_page(to, id, page, effects);
        } else {
            send(effects, to, Message::Scanned(id, page));
        }
    }

    /// Records the page of a replica, and responds once enough replicas have answered.
    pub(super) fn take_page(
        &mut self,
        from: NodeId,
        id: OperationId,
        page: Page,
        effects: &mut Effects<Message>,
    ) {
        let Some(mut listing) = self.listings.remove(&id) else { return };
        // After a step of the layout, a former replica may have given its keys away.
        if listing.layout != self.layout().version {
            self.ask_replicas_for_page(listing, effects);
            return;
        }
        if listing.waits_for.remove(&from) {
            listing.pages.insert(from, page);
        }
        if listing.pages.len() < usize::from(listing.needed) {
            self.listings.insert(id, listing);
            return;
        }
        let mut page = Page::join(listing.pages.into_values());
        for (key, object) in &mut page.objects {
            if self.members.is_last_write_wins(key) {
                object.keep_last_write();
            }
        }
        page.objects.retain(|(_, object)| !object.is_tombstone());
        let response = Response::Listed(page).to_bytes();
        effects.push(Effect::Response { ticket: listing.ticket, response });
    }

    /// Asks silent replicas again, and ends the listings that have waited too long.
    pub(super) fn continue_listings(&mut self, now: Instant, effects: &mut Effects<Message>) {
        for (id, mut listing) in core::mem::take(&mut self.listings) {
            if now.since(listing.began_at) >= TIMEOUT {
                let participant = |node| Participant { node, is_replica: true, changed_ms: 0 };
                let nodes: Vec<_> = listing.pages.into_keys().map(participant).collect();
                let response = Response::TooFewNodes { needed: listing.needed, nodes }.to_bytes();
                effects.push(Effect::Response { ticket: listing.ticket, response });
            } else if listing.layout != self.layout().version {
                self.ask_replicas_for_page(listing, effects);
            } else {
                if listing.repeat_at <= now {
                    listing.repeat_at = now.after(REPEAT_EVERY);
                    self.send_scans(id, &listing, effects);
                }
                self.listings.insert(id, listing);
            }
        }
    }
}
