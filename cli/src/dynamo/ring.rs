//! `archipel dynamo ring`.

use api::dynamo::{RingMember, RingMovement, RingState};
use clap::Args;
use client::{Request, encode};
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    table::{Table, escape_line, print_json},
};

use super::exchange::Kind;
use crate::send_once::send;

/// How many partitions share a character of the drawing.
const PARTITIONS_PER_MARK: usize = 4;

/// The character to draw, indexed by how many of its partitions the node stores.
const MARKS: [char; PARTITIONS_PER_MARK + 1] = ['·', '░', '▒', '▓', '█'];

/// Show which node stores what.
///
/// The keys are divided into 256 partitions. Each partition is stored on several nodes, which are determined by the
/// positions of the nodes on a ring (consistent hashing). While nodes join or leave, the command also shows the next
/// ring, and how far the keys have moved. With --add and --remove it previews such a change, and changes nothing.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dynamo ring
  archipel dynamo ring --key cart --type map
  archipel dynamo ring --add 1
  archipel dynamo ring --remove node2")]
pub(crate) struct RingOptions {
    /// Also show which nodes store this key.
    #[arg(long)]
    key: Option<String>,
    /// The type of its value.
    #[arg(
        long = "type",
        alias = "kind",
        value_name = "TYPE",
        value_enum,
        default_value_t,
        requires = "key"
    )]
    kind: Kind,
    /// Also show what would move if this many nodes joined.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u8).range(1..=16))]
    add: Option<u8>,
    /// Also show what would move if this node left. The option can be repeated.
    #[arg(long, value_name = "NODE")]
    remove: Vec<String>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

impl RingOptions {
    fn path(&self) -> String {
        let kind = format!("{:?}", self.kind).to_lowercase();
        let key = self.key.as_deref().map(|key| format!("key={}&kind={kind}", encode(key)));
        let add = self.add.map(|count| format!("add={count}"));
        let remove = self.remove.iter().map(|node| format!("remove={}", encode(node)));
        let query: Vec<String> = key.into_iter().chain(add).chain(remove).collect();
        if query.is_empty() { "/ring".to_owned() } else { format!("/ring?{}", query.join("&")) }
    }
}

pub(super) async fn run(options: &RingOptions) -> CommandResult {
    let path = options.path();
    let cluster = options.cluster.current_cluster().await?;
    let body = send(&cluster, &Request::get(&path)).await?.error_for_status()?.body;
    if options.cluster.json {
        print_json(&body);
        return Ok(Exit::Success);
    }
    let body: RingState = api::read(&body);
    let RingState { members, partitions, .. } = &body;
    print_ring(members, partitions);
    println!("\nEach key is stored on {} of {} nodes.", body.replicas, members.len());
    for line in describe_state(&body) {
        println!("{line}");
    }
    if let (Some(key), Some(partition)) = (&options.key, body.partition) {
        let nodes = partitions.get(usize::try_from(partition).unwrap_or(usize::MAX));
        let nodes = nodes.into_iter().flatten().filter_map(|position| members.get(*position));
        let names: Vec<String> = nodes.map(|member| escape_line(&member.name)).collect();
        let key = escape_line(key);
        println!("{key} is in partition {partition}, on {}.", names.join(", "));
    }
    if let Some(movement) = &body.movement {
        println!("\n{} The next ring:\n", describe_movement(movement));
        print_ring(members, &movement.partitions);
    }
    if let Some(plan) = &body.plan {
        let about = if options.add.is_some() { "about " } else { "" };
        let moved = moved_percent(plan.new_replicas, &plan.partitions);
        println!("\nWith this change, {about}{moved} % of the data would move:\n");
        print_ring(members, &plan.partitions);
    }
    Ok(Exit::Success)
}

/// Prints a line for each member, and for each new node of a plan.
fn print_ring(members: &[RingMember], partitions: &[Vec<usize>]) {
    let count = partitions.iter().flatten().map(|position| position + 1).max().unwrap_or_default();
    let mut table = Table::new(&["node", "stores", "partitions 0 to 255", ""]);
    for position in 0..count.max(members.len()) {
        let member = members.get(position);
        let stored = partitions.iter().filter(|nodes| nodes.contains(&position)).count();
        let share = 100 * stored / partitions.len().max(1);
        let is_suspected = member.is_some_and(|member| member.suspected);
        table.add_row(vec![
            member.map_or_else(|| "(new)".to_owned(), |member| member.name.clone()),
            format!("{share} %"),
            draw(partitions, position),
            if is_suspected { "does not respond" } else { "" }.to_owned(),
        ]);
    }
    table.print();
}

/// Describes which nodes join and leave, how much data moves, and how much of it has arrived.
fn describe_movement(movement: &RingMovement) -> String {
    let mut who = Vec::new();
    for (names, verb) in [(&movement.joining, "joins"), (&movement.leaving, "leaves")] {
        who.extend(names.iter().map(|name| format!("{} {verb}", escape_line(name))));
    }
    let arrived = (100 * movement.copied).checked_div(movement.needed).unwrap_or(100);
    let who = who.join(", ");
    let moved = moved_percent(movement.new_replicas, &movement.partitions);
    format!("{who}: {moved} % of the data moves, and {arrived} % of that has arrived.")
}

/// The percentage of all partition replicas that are new after a change.
fn moved_percent(new: u64, partitions: &[Vec<usize>]) -> u64 {
    let all = partitions.iter().flatten().count() as u64;
    (100 * new + all / 2).checked_div(all).unwrap_or_default()
}

/// Describes the nodes that block further ring changes, and the buckets that have their own settings, in one sentence
/// each.
fn describe_state(body: &RingState) -> Vec<String> {
    let mut lines = Vec::new();
    let is_silent =
        |name: &&str| body.members.iter().any(|member| member.name == *name && member.suspected);
    let waits_for = body.waits_for.iter().map(String::as_str);
    let (silent, late): (Vec<&str>, Vec<&str>) = waits_for.partition(is_silent);
    if !silent.is_empty() {
        lines.push(format!(
            "The ring cannot finish changing while there is no response from {}. A node that will never return must \
             be removed.",
            escape_line(&silent.join(", "))
        ));
    } else if !late.is_empty() {
        lines.push(format!(
            "The last change has not yet reached {}.",
            escape_line(&late.join(", "))
        ));
    }
    let bucket = |name: &str| match name {
        "" => "keys without a slash".to_owned(),
        name => escape_line(name),
    };
    let buckets = body.last_write_wins.iter().map(String::as_str).map(bucket);
    let buckets = buckets.collect::<Vec<String>>().join(", ");
    if !buckets.is_empty() {
        lines.push(format!("The last write wins in {buckets}."));
    }
    lines
}

/// A line with all partitions, darker where the node stores more of them.
fn draw(partitions: &[Vec<usize>], node: usize) -> String {
    let mark =
        |group: &[Vec<usize>]| MARKS[group.iter().filter(|nodes| nodes.contains(&node)).count()];
    partitions.chunks(PARTITIONS_PER_MARK).map(mark).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{describe_movement, describe_state, draw};

    #[test]
    fn moved_data_is_reported_as_a_percentage_of_all_replicas() {
        let movement = json!({
            "joining": ["node6"], "leaving": [], "copied": 1, "needed": 3, "moving": 1, "newReplicas": 1,
            "partitions": [[0, 1, 5], [2, 3, 4]],
        });
        let expected = "node6 joins: 17 % of the data moves, and 33 % of that has arrived.";
        assert_eq!(describe_movement(&api::read(&movement)), expected);
    }

    #[test]
    fn removal_is_suggested_only_for_an_unresponsive_node() {
        let members =
            json!([{ "name": "a", "suspected": false }, { "name": "b", "suspected": true }]);
        let lines =
            |names| describe_state(&api::read(&json!({ "members": members, "waitsFor": names })));
        assert_eq!(lines(json!(["a"])), ["The last change has not yet reached a."]);
        assert!(
            lines(json!(["a", "b"]))[0]
                .contains("no response from b. A node that will never return")
        );
    }

    #[test]
    fn a_partition_is_darker_where_the_node_stores_more() {
        let partitions: Vec<Vec<usize>> =
            [&[0][..], &[0, 1], &[1], &[1, 2], &[2], &[2], &[2], &[2]].map(<[_]>::to_vec).into();
        assert_eq!([0, 1, 2, 3].map(|node| draw(&partitions, node)), ["▒·", "▓·", "░█", "··"]);
    }
}
