//! `cargo xtask compose`: builds the images, starts the compose files of `deploy/` on a Docker engine, and runs the
//! course's exercises on them.
//!
//! ```text
//! engine: finds Docker ─▶ image: builds the images ─▶ cluster: starts a compose file ─▶ exercises
//! ```

mod chat;
mod cluster;
pub(crate) mod course;
mod deployed_labs;
mod dht;
mod dynamo;
mod engine;
mod examples;
mod exercises;
mod image;
mod load_balancer;
mod projects;
mod shop;
mod store;
mod tasks;

use std::path::Path;

use cluster::{Cluster, Layout};
use engine::Engine;
use harness::Folder;

use crate::{debian, package, release};

/// Where the programs in the images are built.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProgramSource {
    /// By this machine's Cargo: nothing is pulled.
    LocalCargo,
    /// In the Dockerfile's first stage, as for users: its base image is pulled.
    DockerBuild,
}

/// Checks the requirements.
///
/// # Errors
/// If there is no Docker engine or no Compose.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    Engine::find()?;
    course::needs(root)?;
    debian::install(&["haproxy"])
}

/// Builds the images from local programs and runs the exercises, and then tries the containers of learners.
///
/// # Errors
/// As [`run`].
pub(crate) fn run_here(root: &Path) -> Result<(), String> {
    run(root, ProgramSource::LocalCargo)?;
    // The program is stripped, because Compose compresses it for each service that it builds, and most of its size is
    // debug information.
    let folder = Folder::new("stripped");
    course::check(root, &package::stripped(&release::program(root)?, &folder)?)
}

/// The course's key/value clusters.
const THREE: Layout = Layout { file: "compose-3.yaml", container: "raft-node", nodes: 3 };
const FIVE: Layout = Layout { file: "compose-5.yaml", container: "raft-node", nodes: 5 };
/// The work queue, with a producer and workers.
const QUEUE: Layout = Layout { file: "compose-queue.yaml", container: "queue-node", nodes: 3 };

/// The Redis-compatible store, including its Redis port.
const STORE: Layout = Layout { file: "compose-store.yaml", container: "store-node", nodes: 3 };

/// The shop and the bank, with all their nodes in one container.
const SHOP: Layout = Layout { file: "compose-shop.yaml", container: "shop", nodes: 1 };

/// The distributed hash table.
const DHT: Layout = Layout { file: "compose-dht.yaml", container: "dht-node", nodes: 5 };

/// The leaderless store.
const DYNAMO: Layout = Layout { file: "compose-dynamo.yaml", container: "dynamo-node", nodes: 5 };

/// The chat behind one address.
const CHAT: Layout = Layout { file: "compose-chat.yaml", container: "chat-node", nodes: 3 };

/// Builds the images, starts each compose file and runs its exercises.
///
/// # Errors
/// The first result that differs from the course.
pub(crate) fn run(root: &Path, built: ProgramSource) -> Result<(), String> {
    let engine = Engine::find()?;
    engine.require_free()?;
    image::build(root, &engine, built, &image::PROGRAM)?;
    image::build(root, &engine, built, &image::EXAMPLES)?;
    play(root, &engine, QUEUE, &[tasks::TASKS])?;
    play(root, &engine, STORE, &[store::WALK])?;
    play(root, &engine, SHOP, &[shop::CHECKOUT])?;
    play(root, &engine, DHT, &[dht::VALUES])?;
    play(root, &engine, DYNAMO, &[dynamo::MERGE])?;
    if built == ProgramSource::LocalCargo {
        load_balancer::build(root)?;
    }
    play(root, &engine, CHAT, &[chat::TALK])?;
    play(root, &engine, THREE, &[exercises::BASIC, exercises::FAILOVER, exercises::PERSISTENCE])?;
    play(root, &engine, FIVE, &[exercises::PARTITION])
}

fn play(
    root: &Path,
    engine: &Engine,
    layout: Layout,
    exercises: &[exercises::Exercise],
) -> Result<(), String> {
    println!("compose: deploy/{}", layout.file);
    let cluster = Cluster::start(root, engine, layout)?;
    for exercise in exercises {
        (exercise.play)(&cluster)
            .map_err(|what| format!("{}: {what}\n{}", exercise.name, cluster.last_lines()))?;
        println!("compose: {}: {}", exercise.name, exercise.shows);
    }
    Ok(())
}
