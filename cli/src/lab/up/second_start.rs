//! A second `archipel lab up` in the same folder: it makes the running system run the saved program.
//!
//! A learner who has fixed a mistake starts the system again, and must not be shown the old error.

use std::{path::Path, time::Duration};

use client::{ConnectOptions, Connection, Request, Response};
use command::exit::{CommandError, CommandResult};
use controls::{Access, AccessFile};
use node_tester::{language::Language, translate};
use serde_json::Value;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// The system that runs in a folder.
pub(super) struct FoundSystem {
    pub(super) access: Access,
    /// True if its processes were restarted with the saved program.
    pub(super) is_restarted: bool,
}

/// Finds the running system, and restarts its processes if the program has changed or a process has crashed. Otherwise
/// the learner only wants the page back, with the faults that they have caused.
///
/// `None` if the system does not respond, because it is starting or stopping.
pub(super) async fn update(
    own_folder: &Path,
    node_count: Option<u16>,
    language: Language,
) -> CommandResult<Option<FoundSystem>> {
    let Some(access) = AccessFile::read(own_folder) else { return Ok(None) };
    let Some((200, state)) = ask(&access, Request::get("/")).await else { return Ok(None) };
    let mut processes = state["nodes"].as_array().into_iter().flatten();
    let running_count = processes.clone().filter(|process| process["address"] != "").count();
    if node_count.is_some_and(|count| usize::from(count) != running_count) {
        return Err(CommandError::usage(translate!(
            language,
            "The system in this folder is already running with {running_count} nodes. Choose another number on its \
             page, or stop it first. Either way, its data is erased.",
            "Le système de ce dossier tourne déjà avec {running_count} nœuds. Choisissez un autre nombre sur sa page, \
             ou arrêtez-le d'abord. Dans les deux cas, ses données sont effacées."
        )));
    }
    let has_crashed = processes.any(|process| process["state"] == "crashed");
    if !has_crashed && state["isProgramChanged"] != true {
        return Ok(Some(FoundSystem { access, is_restarted: false }));
    }
    match ask(&access, Request { method: "POST", path: "/restart", body: "{}" }).await {
        Some((200, _)) => Ok(Some(FoundSystem { access, is_restarted: true })),
        // The saved program cannot be loaded, for example because it does not compile.
        Some((_, refusal)) => {
            Err(CommandError::usage(refusal["error"].as_str().unwrap_or_default().to_owned()))
        }
        None => Ok(None),
    }
}

/// Returns the status and the body of the controls' response.
async fn ask(access: &Access, request: Request<'_>) -> Option<(u16, Value)> {
    let address = format!("127.0.0.1:{}", access.port);
    let options = ConnectOptions::default();
    let mut connection = Connection::open(&address, &options, CONNECT_TIMEOUT).await.ok()?;
    let headers = format!("authorization: {}\r\n", access.authorization());
    let mut bytes = Vec::new();
    request.write_to(&address, &headers, &mut bytes);
    let mut response = Response::default();
    connection.exchange(&bytes, &mut response).await.ok()?;
    Some((response.status, serde_json::from_slice(&response.body).ok()?))
}
