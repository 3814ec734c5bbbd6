//! [`DataRace`]: parses the report that Go's race detector prints before it terminates a node.

use std::path::Path;

use node_tester::{
    language::{Language, Translated},
    translate,
};

use crate::stacks::Frame;

const HEADING: &str = "WARNING: DATA RACE";

pub(super) struct DataRace {
    accesses: Vec<Access>,
}

struct Access {
    is_write: bool,
    frames: Vec<Frame>,
}

impl DataRace {
    /// Finds the last race report in a timestamped log. `folder` contains the program's source code.
    pub(super) fn find(log: &[String], folder: &Path) -> Option<Self> {
        let start = log.iter().rposition(|line| line.ends_with(HEADING))?;
        let texts: Vec<&str> = log[start + 1..]
            .iter()
            .map(|line| line.trim().split_once("  ").unwrap_or_default().1)
            .collect();

        // The first two paragraphs describe the accesses. The rest only say where the goroutines were started.
        let accesses = texts.split(|text| text.is_empty()).take(2).map(|paragraph| Access {
            is_write: paragraph
                .first()
                .is_some_and(|heading| heading.to_lowercase().contains("write")),
            frames: Frame::parse_all(paragraph, folder),
        });
        Some(Self { accesses: accesses.collect() })
    }

    pub(super) fn reason(name: &str) -> Translated {
        text!(
            "Go's race detector has found a data race in {name}: two goroutines use the same data without \
             synchronization, and at least one changes it. Hold the same lock for both accesses. Assigning a map or a \
             slice does not copy its contents, so also encode the data while you hold the lock.",
            "Le détecteur de Go a trouvé un accès concurrent (data race) dans {name} : deux goroutines utilisent la \
             même donnée sans synchronisation, et l'une au moins la modifie. Prenez le même verrou pour les deux \
             accès. Affecter une map ou une slice ne copie pas son contenu : encodez-la donc aussi sous le verrou."
        )
    }

    pub(super) fn lines(&self, language: Language) -> Vec<String> {
        let mut lines = Vec::new();
        for Access { is_write, frames } in &self.accesses {
            let kind = language.choose(if *is_write {
                ["write", "écriture"]
            } else {
                ["read", "lecture"]
            });
            lines.push(match frames.first() {
                Some(Frame { location, source }) => {
                    translate!(
                        language,
                        "{kind} at {location}  {source}",
                        "{kind} à la ligne {location}  {source}"
                    )
                }
                None => translate!(language, "{kind} in a library", "{kind} dans une bibliothèque"),
            });
            lines.extend(frames.iter().skip(1).map(|caller| caller.describe_as_caller(language)));
        }
        lines
    }
}
