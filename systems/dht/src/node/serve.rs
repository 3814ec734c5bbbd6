//! Responds to the queries of other nodes, at once and from memory.

use bytes::Bytes;
use kernel::{Datagram, Effects, Endpoint, Instant};

use super::{Dht, queries::Purpose, send};
use crate::{
    contact::Contact,
    id::Id,
    item::{Item, ItemSignature, SALT_BYTES_MAX, VALUE_BYTES_MAX},
    krpc::{KrpcError, Method, OutgoingReply, Put, Query, Want, encode_error, encode_reply},
    table::K,
};

impl Dht {
    pub(super) fn serve(
        &mut self,
        now: Instant,
        from: Endpoint,
        transaction: &[u8],
        query: Result<Query<'_>, KrpcError>,
        asker_is_read_only: bool,
        effects: &mut Effects<Datagram>,
    ) {
        if self.settings.is_read_only {
            return;
        }
        let reply = match &query {
            Ok(query) => self.respond(now, from, transaction, &query.method),
            Err(error) => Err(*error),
        };
        let datagram = reply.unwrap_or_else(|error| encode_error(transaction, from, error));
        send(effects, from, datagram);
        if let (Ok(query), false) = (query, asker_is_read_only) {
            self.ping_back(now, Contact { id: query.sender, endpoint: from }, effects);
        }
    }

    /// Pings a node that has queried us, if it would fit into the routing table. It is only added when it replies,
    /// because the address of its query may be forged.
    fn ping_back(&mut self, now: Instant, asker: Contact, effects: &mut Effects<Datagram>) {
        self.table.record_query(now, asker);
        let is_useful =
            self.settings.may_be(asker.id, asker.endpoint) && self.table.has_room_for(asker);
        if is_useful && self.queries.may_ping(asker.endpoint) {
            self.send_query(now, asker.endpoint, Purpose::Ping(asker), &Method::Ping, effects);
        }
    }

    fn respond(
        &mut self,
        now: Instant,
        from: Endpoint,
        transaction: &[u8],
        method: &Method<'_>,
    ) -> Result<Datagram, KrpcError> {
        let token = self.secret.token(now, from);
        let own = self.settings.id;
        let mut response = OutgoingReply::default();
        let nearest = |id, want: &Want| want.n4.then(|| self.table.nearest(id, K));
        let (nodes, peers);
        match method {
            Method::Ping => {}
            Method::FindNode { target, want } => {
                nodes = nearest(*target, want);
                response.nodes = nodes.as_deref();
            }
            Method::GetPeers { info_hash, want } => {
                nodes = nearest(*info_hash, want);
                peers = self.peers.get(*info_hash, now.0);
                response.nodes = nodes.as_deref();
                response.peers = Some(&peers[..]).filter(|peers| !peers.is_empty());
                response.token = Some(&token);
            }
            Method::Get { target, newer_than, want } => {
                nodes = nearest(*target, want);
                response.nodes = nodes.as_deref();
                response.token = Some(&token);
                response.item = self.items.get(*target);
                response.omits_value =
                    response.item.is_some_and(|item| has_current_value(item, *newer_than));
            }
            Method::AnnouncePeer { info_hash, port, token } => {
                self.announce(now, from, *info_hash, *port, token)?;
            }
            Method::Put(put) => self.store(now, from, put)?,
        }
        encode_reply(transaction, own, from, &response)
    }

    fn announce(
        &mut self,
        now: Instant,
        from: Endpoint,
        info_hash: Id,
        port: Option<u16>,
        token: &[u8],
    ) -> Result<(), KrpcError> {
        if !self.secret.is_valid(now, from, token) {
            return Err(KrpcError::BadToken);
        }
        let peer = Endpoint { port: port.unwrap_or(from.port), ..from };
        self.peers.announce(now, self.settings.id, info_hash, peer);
        Ok(())
    }

    /// Validates and stores a value. The signature is checked last, because that is the most expensive check.
    fn store(&mut self, now: Instant, from: Endpoint, put: &Put<'_>) -> Result<(), KrpcError> {
        if put.value.bytes().len() > VALUE_BYTES_MAX {
            return Err(KrpcError::ValueTooBig);
        }
        if put.signature.is_some_and(|signature| signature.salt.len() > SALT_BYTES_MAX) {
            return Err(KrpcError::SaltTooBig);
        }
        if !self.secret.is_valid(now, from, put.token) {
            return Err(KrpcError::BadToken);
        }
        let item = item(put);
        // Skip the signature check for an item that is already stored, because it was validated then.
        let is_stored = self.items.get(put.target()) == Some(&item);
        if !is_stored && !item.is_valid() {
            return Err(KrpcError::BadSignature);
        }
        self.items.put(now, self.settings.id, item, put.cas)
    }
}

/// True if the sender of the query already has this value or a newer one.
fn has_current_value(item: &Item, newer_than: Option<i64>) -> bool {
    let sequence = item.signature.as_ref().map(|signature| signature.sequence);
    sequence.zip(newer_than).is_some_and(|(stored, known)| stored <= known)
}

fn item(put: &Put<'_>) -> Item {
    let signature = put.signature.map(|signature| ItemSignature {
        key: signature.key,
        salt: Bytes::copy_from_slice(signature.salt),
        sequence: signature.sequence,
        signature: signature.signature,
    });
    Item { value: Bytes::copy_from_slice(put.value.bytes()), signature }
}
