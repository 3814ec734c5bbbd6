//! Checks listings. During faults, a page must meet the guarantees of a strict read. At the end, the pages together
//! must show all keys.

use std::collections::BTreeMap;

use dynamo::{Cursor, Key, Kind, Object, Page, Request, Response, Scan};
use engine::Finding;
use kernel::{Bytes, NodeId, Ticket, Wire};

use super::{SECOND, clients, history::History, trial::Trial};

/// How long a page may take when there are no faults.
const PAGE_NS: u64 = 10 * SECOND;

/// The pages that have no response yet: the key with which each one begins, and when it was requested in nanoseconds.
pub(super) type Listings = BTreeMap<Ticket, (Key, u64)>;

impl Trial {
    /// Requests the page that begins with this key.
    pub(super) fn probe_listing(&mut self, key: &Key) {
        if key.kind == Kind::Counter || clients::keeps_last_write(key) {
            return;
        }
        let now_ns = self.network.now_ns();
        let at = usize::try_from(now_ns % self.nodes.len() as u64).expect("it is below a length");
        let scan = Scan { prefix: key.name.clone(), from: Cursor::before(key) };
        let request = Request::List(scan, self.clients.strict_quorum(true).nodes);
        if let Some(ticket) = self.network.request(self.nodes[at], request) {
            self.listings.insert(ticket, (key.clone(), now_ns));
        }
    }

    /// Checks a page, if the ticket belongs to a listing request.
    pub(super) fn check_page(
        &mut self,
        ticket: Ticket,
        response: Option<&Response>,
    ) -> Result<(), Finding> {
        let (Some((key, began_ns)), Some(Response::Listed(page))) =
            (self.listings.remove(&ticket), response)
        else {
            return Ok(());
        };
        let listed = page.objects.iter().find(|(listed, _)| *listed == key);
        let shown = listed.map(|(_, object)| History::seen(object)).unwrap_or_default();
        self.clients.history.check_strict_read(&key, began_ns, &shown, &self.operator.lost)
    }

    /// Lists all keys once replicas are equal. Each page is requested from another node. The result must be what the
    /// tables contain.
    pub(super) fn check_listing(&mut self, stored: &BTreeMap<Key, Object>) -> Result<(), Finding> {
        let mut listed = BTreeMap::new();
        let mut next = Some(Cursor::default());
        let mut nodes = self.nodes.clone().into_iter().cycle();
        while let Some(from) = next {
            let page = self.read_page(nodes.next().expect("there are nodes"), from)?;
            for (key, object) in page.objects {
                if listed.insert(key.clone(), object).is_some() {
                    return Err(Finding::safety(format!("{key:?} is listed twice")));
                }
            }
            // Partitions without keys are skipped, because their pages would take much of the time of a run.
            let is_ahead = |start: &Cursor| page.next.as_ref().is_some_and(|next| start >= next);
            let starts = stored.keys().map(|key| Cursor(Bytes::from(vec![key.partition().0])));
            let next_start = starts.filter(is_ahead).min();
            next = page.next.filter(|next| next.0.len() > 1).or(next_start);
        }
        let is_deleted = |key: &&Key| self.clients.keys.contains(key) && !stored.contains_key(key);
        if let Some(key) = listed.keys().find(is_deleted) {
            return Err(Finding::safety(format!("{key:?} is listed, but does not exist")));
        }
        // In a last-write-wins bucket, a listing hides the losing writes, as a read does.
        let is_listed = |key: &Key, object: &Object| match listed.get(key) {
            Some(listed) => listed == object || clients::keeps_last_write(key),
            // The last write may be a deletion.
            None => {
                let mut decided = object.clone();
                decided.keep_last_write();
                clients::keeps_last_write(key) && decided.is_tombstone()
            }
        };
        match stored.iter().find(|(key, object)| !is_listed(key, object)) {
            Some((key, _)) => {
                Err(Finding::safety(format!("{key:?} is not listed as it is stored")))
            }
            None => Ok(()),
        }
    }

    fn read_page(&mut self, node: NodeId, from: Cursor) -> Result<Page, Finding> {
        let scan = Scan { prefix: Bytes::new(), from };
        let request = Request::List(scan, self.clients.strict_quorum(true).nodes);
        let ticket = self.network.request(node, request).expect("all nodes run in the end");
        let end_ns = self.network.now_ns() + PAGE_NS;
        let mut ended = std::iter::from_fn(|| self.network.run_until(end_ns));
        let response = ended.find(|(ended, _)| *ended == ticket).and_then(|(_, response)| response);
        match response.map(Response::from_bytes) {
            Some(Ok(Response::Listed(page))) => Ok(page),
            other => {
                Err(Finding::liveness(format!("a listing ends with {other:?} after all faults")))
            }
        }
    }
}
