//! `archipel member list`.

use api::node::{ListedMember, Members};
use clap::Args;
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    survey::Survey,
    table::{Table, print_json},
};

/// List the members: voters, learners, and members that are being removed.
#[derive(Args, Debug)]
pub(crate) struct ListOptions {
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &ListOptions) -> CommandResult {
    let survey = Survey::of(&options.cluster.cluster()?).await?;
    let view = survey.best();
    if let Err(reason) = survey.confirmed() {
        eprintln!("archipel: This list is from {}, and may be outdated. {reason}", view.address);
    }
    if options.cluster.json {
        print_json(&view.json);
        return Ok(Exit::Success);
    }
    let mut table =
        Table::new(&["member", "role", "leader", "client address", "peer address", "id"]);
    let Members { leader, members, .. } = view.members.clone();
    for ListedMember { id, name, part, peer_address, client_address } in members {
        let leads = if leader.as_ref() == Some(&name) { "leader" } else { "" };
        table.add_row(vec![name, part, leads.to_owned(), client_address, peer_address, id]);
    }
    table.print();
    Ok(Exit::Success)
}
