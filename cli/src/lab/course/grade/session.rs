//! [`Session`]: what the labs of one grading command share, which is the gradebook's journal and the sandbox.

use std::path::{Path, PathBuf};

use command::exit::CommandResult;
use folder::Assignment;
use grading::{Journal, Sandbox};
use node_tester::{language::Language, translate};
use process_runner::Confinement;

use super::{ClassOptions, PartOptions, interruption, report_file};
use crate::lab::terminal::{command_error, warn};

/// From these versions of its interface on, Landlock restricts truncation (Linux 6.2) and signals (Linux 6.12).
const RESTRICTS_TRUNCATION: u32 = 3;
const RESTRICTS_SIGNALS: u32 = 6;

pub(super) struct Session {
    pub(super) journal: Journal,
    /// `None` if the submissions are not confined.
    pub(super) sandbox: Option<Sandbox>,
}

impl Session {
    /// Says how the submissions are confined, and opens the journal beside the gradebook or the filled-in worksheet.
    /// `inputs` are the submissions and the teacher's other files.
    pub(super) fn begin(
        options: &ClassOptions,
        inputs: &[PathBuf],
        worksheet: Option<&Path>,
        language: Language,
    ) -> CommandResult<Self> {
        let version = if options.unconfined { None } else { Confinement::landlock_version() };
        if let Some(text) = describe_confinement(version, options.unconfined) {
            warn(language.choose(text));
        }
        // The folder of a report also has its backups and the journal.
        let reports =
            options.reports().map(|(path, _)| path).chain(worksheet).filter_map(Path::parent);
        let private: Vec<PathBuf> =
            reports.map(Path::to_owned).chain(inputs.iter().cloned()).collect();
        let sandbox = version.map(|_| Sandbox::new(&private)).transpose().map_err(|error| {
            command_error(translate!(
                language,
                "The temporary folder cannot be written: {error}.",
                "Impossible d'écrire dans le dossier temporaire : {error}."
            ))
        })?;

        let journal = open_journal(options.csv.as_deref().or(worksheet), language);
        interruption::explain_on_signal(journal.is_stored(), language);
        Ok(Self { journal, sandbox })
    }

    /// The options for an assignment, with the seeds of the gradebook's earlier runs.
    pub(super) fn part_for(&self, assignment: Assignment, given: &PartOptions) -> PartOptions {
        if matches!(assignment, Assignment::Project(_)) {
            return given.clone();
        }
        let part = given.with_remembered_seed(self.journal.first_seed(assignment.name()));
        if let Some(seed) = part.first_seed {
            self.journal.keep_first_seed(assignment.name(), seed.number);
        }
        part
    }
}

/// What the teacher must know before a submission runs. `None` if the confinement is complete.
const fn describe_confinement(
    version: Option<u32>,
    is_turned_off: bool,
) -> Option<[&'static str; 2]> {
    Some(match version {
        None if is_turned_off => [
            "With --unconfined, a submission can read and change your files, and forge its score.",
            "Avec --unconfined, un rendu peut lire et modifier vos fichiers, et falsifier sa note.",
        ],
        None => [
            "The submissions are NOT confined, because that needs Linux with Landlock. A submission can read and \
             change your files, and forge its score. `archipel docs grading` shows how to protect your machine.",
            "Les rendus ne sont PAS confinés, car cela exige Linux avec Landlock. Un rendu peut lire et modifier vos \
             fichiers, et falsifier sa note. `archipel docs grading` explique comment protéger votre machine.",
        ],
        Some(..RESTRICTS_TRUNCATION) => [
            "The submissions are only partly confined: before Linux 6.2, a submission can empty your files and stop \
             your processes.",
            "Les rendus ne sont confinés qu'en partie : avant Linux 6.2, un rendu peut vider vos fichiers et arrêter \
             vos processus.",
        ],
        Some(RESTRICTS_TRUNCATION..RESTRICTS_SIGNALS) => [
            "The submissions are confined, but before Linux 6.12, a submission can still stop your processes.",
            "Les rendus sont confinés, mais avant Linux 6.12, un rendu peut encore arrêter vos processus.",
        ],
        Some(_) => return None,
    })
}

fn open_journal(gradebook: Option<&Path>, language: Language) -> Journal {
    // The journal is kept beside the gradebook, so there is none if the gradebook goes to a pipe.
    let Some(gradebook) = gradebook.filter(|path| report_file::is_regular(path)) else {
        return Journal::default();
    };
    let path = gradebook.with_added_extension("resume.log");
    let shown = path.display();
    let journal = Journal::open(&path).unwrap_or_else(|error| {
        warn(&translate!(
            language,
            "{shown} cannot be written: {error}. The next run will start over, and will not remember the seeds.",
            "{shown} ne peut pas être écrit : {error}. La prochaine correction repartira de zéro, sans ces graines."
        ));
        Journal::default()
    });
    if journal.has_results() {
        warn(&translate!(
            language,
            "The seeds and the saved results are reused: only what has changed is checked. To start over, delete \
             {shown}.",
            "Les graines et les résultats enregistrés sont réutilisés : seul ce qui a changé est vérifié. Pour \
             repartir de zéro, supprimez {shown}."
        ));
    }
    journal
}

#[cfg(test)]
mod tests {
    use super::describe_confinement;

    #[test]
    fn every_gap_in_the_confinement_is_announced() {
        let english =
            |version| describe_confinement(version, false).map_or("", |[english, _]| english);
        assert!(english(None).contains("NOT confined"));
        assert!(english(Some(2)).contains("empty your files"));
        assert!(
            [3, 5].map(|version| english(Some(version))).iter().all(|text| text.contains("6.12"))
        );
        assert_eq!(english(Some(6)), "");
    }
}
