//! `archipel member list`.

use api::node::{ListedMember, Members};
use clap::Args;
use client::Request;
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    table::{Table, print_json},
};

/// List the members: voters, learners, and members that are being removed.
#[derive(Args, Debug)]
pub(crate) struct ListOptions {
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &ListOptions) -> CommandResult {
    let reply =
        options.cluster.cluster()?.send(&Request::get("/members")).await?.error_for_status()?;
    if options.cluster.json {
        print_json(&reply.body);
        return Ok(Exit::Success);
    }
    let mut table =
        Table::new(&["member", "role", "leader", "client address", "peer address", "id"]);
    let Members { leader, members, .. } = api::read(&reply.body);
    for ListedMember { id, name, part, peer_address, client_address } in members {
        let leads = if leader.as_ref() == Some(&name) { "leader" } else { "" };
        table.add_row(vec![name, part, leads.to_owned(), client_address, peer_address, id]);
    }
    table.print();
    Ok(Exit::Success)
}
