//! The longer sentences of `archipel lab up`.

use controls::{Action, ActionKind};
use node_tester::{language::Language, translate};

use super::{plan::Plan, running::RunningSystem};

pub(super) const RESTARTED: [&str; 2] = [
    "All processes restart with the saved program, and keep their disks.",
    "Tous les processus redémarrent avec le programme enregistré, et gardent leur disque.",
];

/// Lists the processes with their addresses, and says so if those are not the expected ones.
pub(super) fn addresses(system: &RunningSystem, chosen_port: Option<u16>) -> String {
    let Plan { name, names, language, .. } = &*system.plan;
    let mut lines = vec![translate!(*language, "Starting {name}:", "Lancement de {name} :")];
    lines.extend(names.iter().enumerate().map(|(process, name)| match system.ports.get(process) {
        Some(port) => format!("  {name:8}  127.0.0.1:{port}"),
        None => format!("  {name}"),
    }));
    let expected = chosen_port.unwrap_or(system.plan.system.port);
    if ![0, system.ports[0]].contains(&expected) {
        lines.push(translate!(
            *language,
            "Another system or program is running, so these ports are used instead of those starting at {expected}.",
            "Un autre système ou programme tourne : ces ports remplacent {expected} et les suivants."
        ));
    }
    lines.join("\n")
}

/// Explains why a process that kept opening more connections was killed.
pub(super) fn excess_connections(plan: &Plan, process: usize, count: usize) -> String {
    let name = &plan.names[process];
    translate!(
        plan.language,
        "{name} has opened {count} connections, and was stopped. Does it reconnect twice after one failure, or \
         leave its connections open?",
        "{name} a ouvert {count} connexions, et a été arrêté. Se reconnecte-t-il deux fois après une même panne, ou \
         laisse-t-il ses connexions ouvertes ?"
    )
}

/// Says what an action on links has done.
pub(super) fn links(action: &Action<usize>, plan: &Plan) -> String {
    let name = |process: usize| plan.names[process].as_str();
    if plan.language == Language::English {
        return action.describe_links(name);
    }
    let link = match action.nodes[..] {
        [one, two] if action.is_one_way => format!("Le lien de {} vers {}", name(one), name(two)),
        [one, two] => format!("Le lien entre {} et {}", name(one), name(two)),
        [node] => format!("Chaque lien de {}", name(node)),
        _ => "Chaque lien".to_owned(),
    };
    match action.kind {
        ActionKind::Reset => format!("{link} est réinitialisé : ses connexions sont fermées."),
        ActionKind::Heal => format!("{link} fonctionne."),
        _ => format!("{link} est coupé."),
    }
}
