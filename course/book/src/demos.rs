//! The experiments of a demo, which the page of `archipel lab up` shows beside the running system.

use labs::{CodeLanguage, choice::choose};

use crate::{
    Contents, Language, file,
    markdown::{self, insert_of},
    sessions::lab_and_version,
};

/// One section of a lesson such as "Run and break your store".
#[derive(Clone, Debug)]
pub struct Experiment {
    /// Its heading, as plain text.
    pub title: String,
    /// Its steps. Their links are relative to the book.
    pub html: String,
}

/// The sections that follow the button "Run my system" in the lesson whose button runs this lab.
#[must_use]
pub fn experiments(lab: &str, language: Language, code_language: CodeLanguage) -> Vec<Experiment> {
    let contents = Contents::of(language);
    let lessons = contents.pages().filter(|page| !page.path.starts_with("sessions/"));
    let mut texts = lessons.filter_map(|page| file(&format!("{}/{}", language.tag(), page.path)));
    let Some(lesson) = texts.find(|text| runs_lab(text, lab)) else { return Vec::new() };
    let mut lesson = choose(lesson, code_language.in_book());
    if language == Language::French {
        lesson = lesson.lines().map(|line| markdown::keep_punctuation(line) + "\n").collect();
    }
    markdown::sections(&lesson)
        .into_iter()
        .skip_while(|(_, text)| !runs_lab(text, lab))
        .skip(1)
        .map(|(title, text)| Experiment { title, html: markdown::render(text) })
        .collect()
}

fn runs_lab(text: &str, name: &str) -> bool {
    let buttons = text.lines().filter_map(insert_of).filter(|(kind, _)| *kind == "run-system");
    let starters = buttons.flat_map(|(_, arguments)| arguments.split(", "));
    starters.filter_map(lab_and_version).any(|(lab, _)| lab.name == name)
}

#[cfg(test)]
mod tests {
    use super::{CodeLanguage, Language, experiments};

    #[test]
    fn the_lab_of_each_demo_has_experiments_with_no_unexpanded_inserts() {
        for language in Language::ALL {
            for lab in ["work-queue", "failover", "room", "raft-log"] {
                let experiments = experiments(lab, language, CodeLanguage::TypeScript);
                assert!(experiments.len() >= 3, "{lab}");
                assert!(
                    experiments.iter().all(|experiment| !experiment.html.contains("{{")),
                    "{lab}"
                );
            }
            assert!(experiments("echo", language, CodeLanguage::Python).is_empty());
        }
    }
}
