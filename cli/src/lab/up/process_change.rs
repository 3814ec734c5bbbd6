//! The outcomes of an action on one process, and their descriptions in both languages.

use node_tester::{language::Language, translate};

/// What an action has done to a process.
#[derive(Clone, Copy, Debug)]
pub(super) enum ProcessChange {
    Killed,
    Restarted,
    Paused,
    Resumed,
}

impl ProcessChange {
    pub(super) fn describe(self, name: &str, language: Language) -> String {
        match self {
            Self::Killed => translate!(language, "{name} was killed.", "{name} a été tué."),
            Self::Restarted => translate!(language, "{name} is restarting.", "{name} redémarre."),
            Self::Paused => translate!(
                language,
                "{name} is paused: it is still alive, but does not respond.",
                "{name} est en pause : il ne répond plus."
            ),
            Self::Resumed => translate!(language, "{name} has resumed.", "{name} reprend."),
        }
    }
}

/// Why an action cannot be applied to a process.
#[derive(Clone, Copy, Debug)]
pub(super) enum ProcessChangeError {
    PausedNotStopped,
    AlreadyRunning,
    NotRunning,
    NotPaused,
    AlreadyPaused,
    PauseUnsupported,
}

impl ProcessChangeError {
    pub(super) fn describe(self, name: &str, language: Language) -> String {
        match self {
            Self::PausedNotStopped => translate!(
                language,
                "{name} is paused, not stopped. Resume it.",
                "{name} est en pause, pas arrêté. Faites-le reprendre."
            ),
            Self::AlreadyRunning => translate!(
                language,
                "{name} is already running. Kill it first.",
                "{name} tourne déjà. Tuez-le d'abord."
            ),
            Self::NotRunning => translate!(
                language,
                "{name} is not running. Restart it first.",
                "{name} ne tourne pas. Redémarrez-le d'abord."
            ),
            Self::NotPaused => {
                translate!(language, "{name} is not paused.", "{name} n'est pas en pause.")
            }
            Self::AlreadyPaused => {
                translate!(language, "{name} is already paused.", "{name} est déjà en pause.")
            }
            Self::PauseUnsupported => translate!(
                language,
                "{name} cannot be paused on Windows. Isolate it instead: the other nodes \
                 cannot tell the difference.",
                "{name} ne peut pas être mis en pause sous Windows. Isolez-le plutôt : les \
                 autres nœuds ne verront pas la différence."
            ),
        }
    }
}
