//! `GET /ring` and `GET /hashes`: which nodes store what, what moves when nodes join and leave, and what this node
//! stores.

use api::dynamo::{PartitionHashes, RingMovement, RingPlan, RingQuery, RingState};
use dynamo::{Key, Kind, MemberState, Movement, Partition, Query, QueryResult, Ring, Status};
use framework::{api_request::ApiRequest, error::ApiError, members::find, response::ApiResponse};
use kernel::NodeId;

use super::{
    change::kind_of,
    status::{members, sorted_members},
};
use crate::DynamoServer;

/// Which nodes store each partition, or a certain key.
pub(super) fn ring(server: &DynamoServer, request: &ApiRequest) -> Result<ApiResponse, ApiError> {
    let status = server.system.node.status();
    let query: RingQuery = request.query.read()?;
    let mut body = RingState {
        replicas: status.replicas.min(status.members.len()) as u64,
        members: members(&status),
        partitions: partitions(&status, &status.ring, &[]),
        waits_for: status.waits_for.iter().map(|node| name_of(&status, *node)).collect(),
        last_write_wins: status.last_write_wins.iter().map(|bucket| api::text(bucket)).collect(),
        movement: status.movement.as_ref().map(|movement| describe_movement(&status, movement)),
        plan: plan(server, request, query.add.map(u64::from), &status)?,
        partition: None,
    };
    if let Some(name) = query.key {
        let kind = query.kind.as_deref().map_or(Some(Kind::Register), kind_of);
        let kind = kind.ok_or_else(|| {
            let message = "The parameter \"kind\" must be register, counter, set or map.";
            ApiError::bad_request("bad_query", message)
        })?;
        body.partition = Some(Key { kind, name: name.into() }.partition().0.into());
    }
    Ok(ApiResponse::ok(&body))
}

/// The top of this node's Merkle tree. Replicas with the same hash for a partition store the same objects in that
/// partition.
pub(super) async fn hashes(server: &DynamoServer) -> Result<ApiResponse, ApiError> {
    let result = server.system.query(Query::Partitions).await?;
    let QueryResult::Hashes(own) = result else { panic!("partitions have hashes, not {result:?}") };
    let mut hashes = vec![None; Partition::COUNT];
    for (partition, hash) in own {
        hashes[usize::from(partition)] = format!("{hash:032x}").into();
    }
    Ok(ApiResponse::ok(&PartitionHashes { hashes }))
}

/// What would move if nodes joined or left as the request describes; `None` if the request asks for no such plan.
fn plan(
    server: &DynamoServer,
    request: &ApiRequest,
    count: Option<u64>,
    status: &Status,
) -> Result<Option<RingPlan>, ApiError> {
    let membership = server.node.membership();
    let removed = request.query.all("remove").map(|name| find(&membership, name));
    let removed: Vec<NodeId> = removed.collect::<Result<_, _>>()?;
    if count.is_none() && removed.is_empty() {
        return Ok(None);
    }
    // A node picks a random id when it first starts, and its ring positions are derived from that id. So these ids are
    // only examples.
    let is_unused = |node: &NodeId| !membership.contains(*node);
    let count = usize::try_from(count.unwrap_or_default()).expect("it was checked");
    let added: Vec<NodeId> = (1..).map(NodeId).filter(is_unused).take(count).collect();
    let active = status.members.iter().filter(|member| member.state == MemberState::Active);
    let staying = active.map(|member| member.node).filter(|node| !removed.contains(node));
    let after = Ring::new(staying.chain(added.iter().copied()));
    if after.nodes().is_empty() {
        let message = "No node would remain. Remove fewer nodes, or add one.";
        return Err(ApiError::bad_request("bad_query", message));
    }
    Ok(Some(describe_change(status, &status.ring, &after, &added)))
}

/// For each partition its replicas, as positions in the list of members. The nodes in `added` follow the members.
fn partitions(status: &Status, ring: &Ring, added: &[NodeId]) -> Vec<Vec<usize>> {
    let members = sorted_members(status).into_iter().map(|member| member.node);
    let nodes: Vec<NodeId> = members.chain(added.iter().copied()).collect();
    let position = |node: &NodeId| nodes.iter().position(|other| other == node);
    let replicas = |partition| ring.replicas(partition, status.replicas).iter();
    Partition::all().map(|partition| replicas(partition).filter_map(position).collect()).collect()
}

/// What moves if one ring replaces another.
fn describe_change(status: &Status, before: &Ring, after: &Ring, added: &[NodeId]) -> RingPlan {
    let moves = before.moves_to(after, status.replicas);
    RingPlan {
        moving: moves.len() as u64,
        new_replicas: moves.iter().map(|transfer| transfer.to.len() as u64).sum(),
        partitions: partitions(status, after, added),
    }
}

/// The progress of moving keys while the ring changes.
fn describe_movement(status: &Status, movement: &Movement) -> RingMovement {
    let RingPlan { moving, new_replicas, partitions } =
        describe_change(status, &movement.before, &movement.after, &[]);
    let joining = movement.joining.clone();
    let leaving = movement.leaving.clone();
    let copied = movement.copied as u64;
    let needed = movement.needed as u64;
    RingMovement { moving, new_replicas, partitions, joining, leaving, copied, needed }
}

fn name_of(status: &Status, node: NodeId) -> String {
    let member = status.members.iter().find(|member| member.node == node);
    member.map_or_else(|| node.to_string(), |member| member.name.clone())
}
