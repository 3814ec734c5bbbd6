//! `archipel kv list`.

use api::kv::{PairItem, PairPage};
use clap::Args;
use client::{Cluster, Request};
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    table::{Table, print_json},
};
use serde_json::{Value, json};

use super::bytes;

/// The maximum number of items in one page.
const PAGE: u32 = 1000;

/// List keys and values in the order of the keys.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel kv list
  archipel kv list user/ --keys-only
  archipel kv list --prefix user/ --limit 20 --json")]
pub(crate) struct ListOptions {
    /// List only keys with this prefix.
    #[arg(value_name = "PREFIX", conflicts_with = "prefix")]
    prefix_argument: Option<String>,
    /// The same as PREFIX.
    #[arg(long, default_value = "")]
    prefix: String,
    /// List only keys after this one.
    #[arg(long, value_name = "KEY")]
    after: Option<String>,
    /// The maximum number of keys.
    #[arg(long, value_name = "COUNT", default_value_t = 100)]
    limit: u32,
    /// Print only the keys, one per line.
    #[arg(long)]
    keys_only: bool,
    /// Read the node's own copy. This is fast and needs no majority, but the list may be out of date.
    #[arg(long)]
    stale: bool,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &ListOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    let mut items = Vec::new();
    let mut after =
        options.after.as_deref().map(|after| format!("&after={}", client::encode(after)));
    let mut last_key = None;
    let mut has_more = true;
    while has_more && items.len() < options.limit as usize {
        let remaining = options.limit - u32::try_from(items.len()).expect("below the limit");
        let mut page = page(&cluster, options, after.as_deref(), remaining.min(PAGE)).await?;
        // With --json, the items are printed as the node has sent them.
        items.extend(page["items"].as_array_mut().map(std::mem::take).unwrap_or_default());
        let page: PairPage = api::read(&page);
        after = next_page(&page);
        last_key = page.after;
        has_more = after.is_some();
    }
    if options.cluster.json {
        print_json(&json!({ "items": items, "after": last_key }));
        return Ok(Exit::Success);
    }
    let items = items.iter().map(api::read::<PairItem>);
    let key = |item: &PairItem| bytes::escape_field(&item.key, item.key_base64.as_deref());
    if options.keys_only {
        items.for_each(|item| println!("{}", key(&item)));
        print_hint(has_more);
        return Ok(Exit::Success);
    }
    let mut table = Table::new(&["key", "revision", "value"]);
    for item in items {
        let value = bytes::escape_field(&item.value, item.value_base64.as_deref());
        table.add_row(vec![key(&item), item.revision.to_string(), value]);
    }
    table.print();
    print_hint(has_more);
    Ok(Exit::Success)
}

fn print_hint(has_more: bool) {
    if has_more {
        eprintln!("There are more keys; list them with --after or a larger --limit.");
    }
}

/// The query parameter with which the next page begins, if there is one.
fn next_page(page: &PairPage) -> Option<String> {
    let base64 =
        page.after_base64.as_ref().map(|key| format!("&afterBase64={}", client::encode(key)));
    base64.or_else(|| Some(format!("&after={}", client::encode(page.after.as_ref()?))))
}

/// Reads one page. Each page is consistent in itself, but a later page may show later changes.
async fn page(
    cluster: &Cluster,
    options: &ListOptions,
    after: Option<&str>,
    limit: u32,
) -> CommandResult<Value> {
    let kind = if options.keys_only { "keys" } else { "kv" };
    let prefix = options.prefix_argument.as_ref().unwrap_or(&options.prefix);
    let mut path = format!("/{kind}?limit={limit}&prefix={}", client::encode(prefix));
    path.push_str(after.unwrap_or_default());
    if options.stale {
        path.push_str("&consistency=stale");
    }
    Ok(cluster.send(&Request::get(&path)).await?.error_for_status()?.body)
}
