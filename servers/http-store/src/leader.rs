//! `forward=false`: clients that want to talk to the leader directly, as in the course.

use framework::{api_request::ApiRequest, effective_status, error::ApiError, outcome};
use host_io::RequestError;
use hyper::StatusCode;
use kernel::Refusal;
use system_access::store::StoreServer;

/// Fails with the leader's address if the client does not allow forwarding and this node does not lead.
pub(super) fn check_forward(server: &StoreServer, request: &ApiRequest) -> Result<(), ApiError> {
    match request.query.get("forward") {
        None | Some("true") => return Ok(()),
        Some("false") => {}
        Some(_) => {
            return Err(ApiError::bad_request(
                "bad_query",
                "The parameter \"forward\" must be true or false.",
            ));
        }
    }
    let address = leader_address(server)?;
    let status = effective_status(&server.node);
    if status.leader == Some(status.me.node) {
        return Ok(());
    }
    let message = format!("This node is not the leader. Send the request to {address}.");
    let error = ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "not_leader", message);
    Err(error.with(|body| {
        body.current_role = Some(status.role.name().into());
        body.leader = Some(address);
    }))
}

/// The leader's address; an error if this node knows no leader.
pub(super) fn leader_address(server: &StoreServer) -> Result<String, ApiError> {
    let status = effective_status(&server.node);
    let member = status.leader.and_then(|leader| status.membership.members.get(&leader));
    let address = member.map(|member| member.client_address.clone());
    address.ok_or_else(|| outcome::read_error(RequestError::Refused(Refusal::NoLeader)))
}
