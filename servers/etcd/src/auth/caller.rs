//! The caller of a request: the user that its token or the client's certificate names.

use ::kv::{Caller, Query, Response as KvResponse};
use http::HeaderMap;
use kernel::ReadView;
use system_access::kv::kv_caller;
use tonic::Status;

use framework::access::{Token, TokenOwner};

use crate::{Deadline, EtcdService, errors, into_result, require_leader};

/// The headers that may carry the token: one for gRPC clients, one for HTTP clients, and one for gRPC metadata sent
/// through the gateway.
const TOKEN_HEADERS: [&str; 3] = ["token", "authorization", "grpc-metadata-token"];

/// The result of checking a token or certificate against the users in a read view.
enum Identity {
    /// The caller; `None` if authentication is off, or if the request names nobody.
    Current(Option<Caller>),
    /// The user's record in this view differs from the record in the token. This node may not have applied the user's
    /// last change yet.
    Outdated,
}

impl EtcdService {
    /// This service, set up with the token, the deadline and the leader requirement in a request's headers.
    pub(crate) fn for_request(self, headers: &HeaderMap) -> Self {
        let token = TOKEN_HEADERS.iter().find_map(|name| headers.get(*name)?.to_str().ok());
        let token = token.map(|token| Token::received_now(token.trim_start_matches("Bearer ")));
        let requires_leader = require_leader::is_required(headers);
        Self { token, requires_leader, deadline: Deadline::of(headers), ..self }
    }

    /// The caller, according to this node's tables. `None` if the request names nobody or authentication is off.
    pub(crate) async fn caller(&self) -> Result<Option<Caller>, Status> {
        if self.token.is_none() && self.client.name().is_none() {
            return Ok(None);
        }
        match self.identify_at(&self.read_view(true).await?)? {
            Identity::Current(caller) => Ok(caller),
            // Another node has applied a change to this user that this node has not applied yet.
            Identity::Outdated => self.caller_at(&self.read_view(false).await?),
        }
    }

    /// The caller, according to this read view.
    pub(crate) fn caller_at(&self, view: &ReadView) -> Result<Option<Caller>, Status> {
        match self.identify_at(view)? {
            Identity::Current(caller) => Ok(caller),
            Identity::Outdated => Err(errors::invalid_token()),
        }
    }

    fn identify_at(&self, view: &ReadView) -> Result<Identity, Status> {
        let certificate_user = self.client.name();
        if self.token.is_none() && certificate_user.is_none() {
            return Ok(Identity::Current(None));
        }
        let fatal_error = |error| errors::fatal_error(&error);
        let auth_status = system_access::kv::auth_status(view).map_err(fatal_error)?;
        if !auth_status.is_enabled {
            return Ok(Identity::Current(None));
        }
        let Some(token) = &self.token else {
            // A certificate is valid for the whole connection, but its user is looked up for each request.
            let caller =
                |user: &str| Caller { auth_revision: auth_status.revision, user: user.to_owned() };
            return Ok(Identity::Current(certificate_user.map(caller)));
        };
        let lifetime = self.node_server.limits.token_lifetime;
        let owner =
            token.owner(&auth_status, lifetime, |user| system_access::kv::user_record(view, user));
        match owner.map_err(fatal_error)? {
            TokenOwner::Known(caller) => Ok(Identity::Current(Some(kv_caller(caller)))),
            TokenOwner::Changed => Ok(Identity::Outdated),
            TokenOwner::Nobody => Err(errors::invalid_token()),
        }
    }

    /// Checks that the caller may run this query.
    pub(crate) fn check_permission(&self, view: &ReadView, query: Query) -> Result<(), Status> {
        self.run_query_at(view, query).map(|_| ())
    }

    /// Runs a query on this read view on behalf of the caller.
    pub(crate) fn run_query_at(&self, view: &ReadView, query: Query) -> Result<KvResponse, Status> {
        let response = query.by(self.caller_at(view)?).respond(view);
        into_result(response.map_err(|error| errors::fatal_error(&error))?)
    }

    /// Checks that the caller may change the cluster itself: another node, or a user with all permissions.
    pub(crate) async fn require_operator(&self) -> Result<(), Status> {
        if self.client.is_node() { Ok(()) } else { self.require_admin().await }
    }

    /// Checks that the caller has all permissions, according to this node's tables.
    pub(crate) async fn require_admin(&self) -> Result<(), Status> {
        self.check_permission(&self.read_view(true).await?, Query::CheckRoot)
    }
}
