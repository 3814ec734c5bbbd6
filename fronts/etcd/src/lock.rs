//! The service Lock: the client whose key under the name was created first holds the lock.

use ::etcd::v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse};
use ::kv::{Delete, KeyRange, LeaseId, Operation};
use bindings::kv::random_lease_id;
use tonic::Status;

use super::{
    EtcdService,
    election::{Candidacy, SessionLease, prefix},
};

/// The time to live of a lease that is granted here for a lock or a candidate, in seconds.
const LEASE_SECONDS: i64 = 60;

impl EtcdService {
    pub(crate) async fn lock(&self, request: LockRequest) -> Result<LockResponse, Status> {
        let LockRequest { name, lease } = request;
        let lease = self.session_lease(lease).await?;
        let name = prefix(&name);
        let candidacy = Candidacy::register(self, &name, lease, bytes::Bytes::new()).await?;
        let revision = candidacy.wait_for_turn(self, &name).await?;
        let key = candidacy.into_key().key;
        Ok(LockResponse { header: self.header(revision), key })
    }

    pub(crate) async fn unlock(&self, request: UnlockRequest) -> Result<UnlockResponse, Status> {
        let keys = KeyRange::One(request.key);
        let delete = Operation::Delete(Delete { keys, return_previous: false });
        let (revision, _) = self.execute_operation(delete).await?;
        Ok(UnlockResponse { header: self.header(revision) })
    }

    /// The lease of a client that waits for a lock or an election. If the client names none, one is granted.
    pub(super) async fn session_lease(&self, lease: i64) -> Result<SessionLease, Status> {
        let is_granted_here = lease == 0;
        let id = if is_granted_here {
            self.grant(random_lease_id(), LEASE_SECONDS).await?.0
        } else {
            LeaseId(lease)
        };
        Ok(SessionLease { id, is_granted_here })
    }
}
