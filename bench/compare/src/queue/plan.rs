//! The command line: what to measure.

use std::{path::PathBuf, time::Duration};

use super::engine::EngineKind;
use crate::options::{ListOption, SharedOptions, count, one_of, seconds};

/// What to measure.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  archipel-compare queue --contestants one,beanstalkd --backlog 0")]
pub(crate) struct Plan {
    /// The servers; one and three are ours, with that many nodes
    #[arg(long, list(), default_values = EngineKind::ALL.map(EngineKind::name))]
    #[arg(value_parser = one_of(&EngineKind::ALL, EngineKind::name))]
    pub(crate) contestants: Vec<EngineKind>,
    /// Rounds of measurements
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = count::<u32>)]
    pub(crate) rounds: u32,
    /// How long each load lasts
    #[arg(long = "seconds", value_name = "N", default_value = "5", value_parser = seconds)]
    pub(crate) duration: Duration,
    /// Tasks in the queue during a last load of 16 connections; 0 leaves it out
    #[arg(long, value_name = "N", default_value_t = 1_000_000)]
    pub(crate) backlog: u64,
    /// The program of NATS, 2.11 or later
    #[arg(long, value_name = "FILE", default_value = "nats-server")]
    pub(crate) nats: PathBuf,
    #[command(flatten)]
    pub(crate) shared: SharedOptions,
}
