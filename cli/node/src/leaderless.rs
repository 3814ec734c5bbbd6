//! How a node of a leaderless system differs: it does not support all options, and it gets the member list before it
//! joins.

use std::collections::BTreeMap;

use api::node::Members;
use command::exit::{CommandError, CommandResult};
use kernel::{ClusterId, Member, Membership, NodeId};

use crate::options::NodeOptions;

/// Refuses options that would have no effect, because the user who gave them is relying on them.
pub(crate) fn check(options: &NodeOptions) -> CommandResult<()> {
    let system = options.system;
    if options.learner {
        return Err(CommandError::usage(format!(
            "All nodes of the system {system} are equal, so there are no learners. Leave --learner out."
        )));
    }
    let timing = [
        ("--heartbeat-interval", options.heartbeat_interval.as_millis() != 50),
        ("--min-election-timeout", options.min_election_timeout.as_millis() != 150),
        ("--max-election-timeout", options.max_election_timeout.as_millis() != 300),
        ("--request-timeout", options.request_timeout.as_millis() != 3000),
    ];
    if let Some((option, _)) = timing.iter().find(|(_, is_given)| *is_given) {
        return Err(CommandError::usage(format!(
            "The system {system} has no leader, and its timings are fixed: `archipel docs dynamo` lists them. Leave \
             {option} out."
        )));
    }
    let log = [
        ("--retain-mib", options.retain_mib != 64),
        ("--history", options.history.as_millis() != 3_600_000),
    ];
    if let Some((option, _)) = log.iter().find(|(_, is_given)| *is_given) {
        return Err(CommandError::usage(format!(
            "The system {system} keeps neither a replicated log nor a history of earlier versions. Leave {option} out."
        )));
    }
    Ok(())
}

/// Checks that `--replicas`, if it is given, is the N of an existing cluster.
pub(crate) fn check_replicas(given: Option<u8>, cluster: ClusterId) -> CommandResult<()> {
    let replicas = http_dynamo::replicas_of(cluster);
    match given {
        Some(given) if given != replicas => Err(CommandError::usage(format!(
            "This node's cluster was created with --replicas {replicas}, and that cannot be changed to {given}. Leave \
             --replicas out."
        ))),
        _ => Ok(()),
    }
}

/// The members in the response to `GET /members`.
pub(crate) fn members_of(response: &Members) -> Membership {
    let members = response.members.iter().cloned().filter_map(|member| {
        let described = Member {
            name: member.name,
            peer_address: member.peer_address,
            client_address: member.client_address,
            ..Member::default()
        };
        Some((NodeId(member.id.parse().ok()?), described))
    });
    Membership::of_voters(members.collect::<BTreeMap<NodeId, Member>>())
}
