//! `archipel bench redis cache`.

use std::time::Duration;

use clap::Args;
use client::Store;
use command::{
    cluster::ClusterOptions,
    duration::{self, MINUTE, SECOND},
    exit::{CommandResult, Exit},
    table::print_json,
};
use serde_json::json;

use super::{
    staleness_probe::{NodePair, ReadStatistics, StalenessProbe, format_duration},
    store_system,
};

/// Measure the hit rate and staleness of a client-side cache.
///
/// Writes a value repeatedly at the leader, and reads it at another node through a cache, which keeps the value until
/// the node invalidates it.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel bench redis cache
  archipel bench redis cache --redis 127.0.0.1:6380 --duration 10s")]
pub(crate) struct CacheOptions {
    /// The address of a node for Redis clients. Default: the port that `archipel up` chooses.
    #[arg(long, value_name = "HOST:PORT")]
    redis: Option<String>,

    /// How long to read.
    #[arg(
        long,
        alias = "seconds",
        value_name = "DURATION",
        default_value = "5s",
        value_parser = duration::parser(SECOND, 100..=10 * MINUTE)
    )]
    duration: Duration,

    #[command(flatten)]
    cluster: ClusterOptions,
}

/// Runs the measurement.
pub(super) async fn run(options: &CacheOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    let pair = NodePair::find(&cluster).await?;
    let probe = StalenessProbe::new();
    let address = options.redis.clone().unwrap_or_else(|| {
        let (host, port) = pair.follower.address.rsplit_once(':').unwrap_or(("127.0.0.1", "3001"));
        let port = store_system().native_port_for(port.parse().unwrap_or(3001));
        format!("{host}:{}", port.unwrap_or(u16::MAX))
    });
    let store =
        Store::at(&address)?.with_connect_options(cluster.connect_options().clone()).with_cache();
    let read_loop = probe.measure(options.duration, async || {
        let value = store.get(probe.key.as_bytes()).await?;
        Ok(value.and_then(|value| serde_json::from_slice(&value).ok()).unwrap_or_default())
    });
    let statistics: CommandResult<ReadStatistics> = tokio::select! {
        statistics = read_loop => statistics,
        ended = probe.write_continuously(&cluster, &pair.leader) => Err(ended.expect_err("it loops")),
    };
    probe.remove(&cluster).await;
    let statistics = statistics?;
    let counts = store.cache_counts().await;
    let quantile = |part| statistics.quantile(part);
    if options.cluster.json {
        print_json(&json!({
            "hits": counts.hits, "misses": counts.misses, "forgotten": counts.forgotten,
            "old": statistics.stale, "oldestMs": statistics.age_max.as_secs_f64() * 1000.0,
            "p50Us": quantile(0.5).as_micros(), "p99Us": quantile(0.99).as_micros(),
        }));
        return Ok(Exit::Success);
    }
    let reads = counts.hits + counts.misses;
    println!("{reads} reads at {}, while {} wrote:", pair.follower.name, pair.leader.name);
    println!("  {} were served by the cache, {} by the node.", counts.hits, counts.misses);
    println!("  The node invalidated the value {} times.", counts.forgotten);
    println!(
        "  Half of the reads took less than {}, and 99 % less than {}.",
        format_duration(quantile(0.5)),
        format_duration(quantile(0.99))
    );
    println!(
        "  {} reads returned a stale value, at most {} after it had been replaced.",
        statistics.stale,
        format_duration(statistics.age_max)
    );
    Ok(Exit::Success)
}
