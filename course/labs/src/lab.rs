//! [`Lab`]: one step of the course. Texts are pairs of English and French.

use tester::{
    language::Language,
    options::Options,
    scenes::{Scene, Suite},
    translate,
};

use crate::labs;

/// A program that the learner completes, and how it is judged.
#[derive(Clone, Copy, Debug)]
pub struct Lab {
    /// Its name on the command line.
    pub name: &'static str,
    /// Its title.
    pub title: [&'static str; 2],
    /// Its page in the book, without the ending: `queue-labs/pay-once`.
    pub page: &'static str,
    /// The solution, with the marks from which the starter is derived. Labs that continue each other share it.
    pub source: Source,
    /// Where the starter fails. It is `None` if the lab needs no new code.
    pub starter_failure: Option<StarterFailure>,
    /// The scenes, as the name of a suite and the names of its groups or scenes. No name selects all.
    pub scenes: &'static [(&'static str, &'static [&'static str])],
    /// The kinds of random runs. The seeds take turns among them.
    pub runs: &'static [fn() -> Options],
    /// The number of seeds.
    pub seeds: u64,
    /// Nodes of the random runs that run our solution of a lab, unless the learner names another program.
    pub supplied: &'static [(usize, &'static str)],
    /// Hints, from the smallest to the one that almost gives the solution away.
    pub hints: &'static [[&'static str; 2]],
    /// Rules, and the pages of the book that explain them. The lab's own page explains all others.
    pub explanations: &'static [(&'static str, &'static str)],
}

/// The text of a file in `course/labs/solutions/`, in both programming languages.
#[derive(Clone, Copy, Debug)]
pub struct Source {
    /// In Python.
    pub python: &'static str,
    /// In TypeScript.
    pub typescript: &'static str,
}

/// The first failure of an unchanged starter, which its comment announces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StarterFailure {
    /// The name of the scene.
    pub scene: &'static str,
    /// The name of the rule that it breaks there.
    pub rule: &'static str,
}

impl Lab {
    /// The lab with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<&'static Self> {
        labs().find(|lab| lab.name == name)
    }

    /// Its place in the course, from 1.
    ///
    /// # Panics
    /// If it is not a lab of the course.
    #[must_use]
    pub fn number(&self) -> usize {
        1 + labs().position(|lab| lab.name == self.name).expect("every lab is in a part")
    }

    /// Its number, name and title in one line.
    #[must_use]
    pub fn heading(&self, language: Language) -> String {
        let (number, name, title) = (self.number(), self.name, language.choose(self.title));
        translate!(language, "Lab {number}, {name}: {title}", "TP {number}, {name} : {title}")
    }

    /// Its scenes, in the order in which they are played.
    ///
    /// # Panics
    /// If it names a suite, a group or a scene that does not exist.
    #[must_use]
    pub fn all_scenes(&self) -> Vec<&'static Scene> {
        let select = |(suite, names): &(&str, &[&str])| {
            let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
            let suite = Suite::named(suite).expect("a lab names suites that exist");
            suite.select(&names).expect("a lab names scenes that exist")
        };
        self.scenes.iter().flat_map(select).collect()
    }

    /// The options of the random run with this seed; `None` if the lab has only scenes.
    #[must_use]
    pub fn options(&self, seed: u64, language: Language) -> Option<Options> {
        let kind = usize::try_from(seed.checked_rem(self.runs.len() as u64)?).ok()?;
        Some(Options { language, ..self.runs[kind]() })
    }

    /// The page of the book that explains a rule.
    #[must_use]
    pub fn page_about(&self, rule: &str) -> &'static str {
        let found = self.explanations.iter().find(|(name, _)| *name == rule);
        found.map_or(self.page, |(_, page)| page)
    }
}
