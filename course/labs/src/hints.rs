//! The hints that belong to a rule: the `[[rule-hints]]` of a manifest, and those in `hints.toml` for all labs.

use std::sync::LazyLock;

use node_tester::language::Translated;

use crate::{
    FolderError, Lab,
    document::{Document, Field},
};

/// The TOML key of the list of rule hints.
pub(crate) const KEY: &str = "rule-hints";

/// A hint for a program that breaks any of the listed rules.
#[derive(Clone, Debug)]
pub(crate) struct RuleHint {
    rules: Vec<String>,
    text: Translated,
}

impl RuleHint {
    pub(crate) fn read(field: Field<'_>) -> Result<Self, FolderError> {
        let keys = field.table(&["rules", "en", "fr"])?;
        let rules = keys.require("rules")?.items().into_iter().map(|rule| rule.text());
        let english = keys.read("en", Field::prose)?;
        let french = keys.read("fr", Field::prose)?;
        let either = english.clone().or_else(|| french.clone());
        let english = either.ok_or_else(|| field.error("A hint needs `en` or `fr`."))?;
        Ok(Self {
            rules: rules.map(|rule| rule.map(str::to_owned)).collect::<Result<_, _>>()?,
            text: Translated { french: french.unwrap_or_else(|| english.clone()), english },
        })
    }
}

/// The hints for the rules that all labs of the course have.
pub(crate) fn common() -> &'static [RuleHint] {
    static HINTS: LazyLock<Vec<RuleHint>> = LazyLock::new(|| {
        let text = include_str!("hints.toml").to_owned();
        let hints = Document { path: "course/labs/src/hints.toml".to_owned(), text }
            .read(|whole| whole.table(&[KEY])?.read_each(KEY, RuleHint::read));
        hints.unwrap_or_else(|error| panic!("{error}")).unwrap_or_default()
    });
    &HINTS
}

impl Lab {
    /// The hints for a rule, least revealing first. They come from the latest lab that defines hints for the rule.
    #[must_use]
    pub fn hints_about(&self, rule: &str) -> Vec<&Translated> {
        let is_about = |hint: &&RuleHint| hint.rules.iter().any(|name| name == rule);
        let latest = self.rule_hints.iter().find(|hints| hints.iter().any(|hint| is_about(&hint)));
        latest.into_iter().flatten().filter(is_about).map(|hint| &hint.text).collect()
    }

    /// True if the rule comes from a lab that this one continues, so that its own `hints` are about something else.
    #[must_use]
    pub fn inherits_rule(&self, rule: &str) -> bool {
        let mut earlier = self.continues.iter().filter_map(|name| Self::named(name));
        let is_of_starter = self.starter_failure.as_ref().is_some_and(|first| first.rule == rule);
        let hints = self.hints_about(rule);
        !is_of_starter && !hints.is_empty() && earlier.any(|lab| lab.hints_about(rule) == hints)
    }
}

#[cfg(test)]
mod tests {
    use super::{Lab, Translated};

    #[test]
    fn the_hint_for_a_crash_also_covers_a_program_that_cannot_be_parsed() {
        let Translated { english, french } = Lab::named("echo").unwrap().hints_about("exit")[0];
        assert!(english.contains("`SyntaxError`") && french.contains("`SyntaxError`"));
    }
}
