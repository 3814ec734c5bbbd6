//! The result of a check in words, for the terminal and the book's page. The caller escapes the text.

use node_tester::{translate, turn::Misbehaviour};
use serde_json::Value;

use crate::Grade;

impl Grade {
    /// The story of the first failure, with the names that the program's language uses.
    #[must_use]
    pub fn story(&self) -> Option<String> {
        let story = self.first_failure()?.story;
        let language = self.plan.language;
        if !self.compiles() {
            return Some(story);
        }
        let told = self.plan.code_language.rename(&story);
        let Some([first, second]) = &self.difference else { return Some(told) };
        Some(translate!(
            language,
            "{told}\n\nA second run of this seed differed, so your program depends on something that the lab does \
             not control:\n  {first}\n  {second}",
            "{told}\n\nUne seconde exécution de cette graine a été différente : votre programme dépend de quelque \
             chose que le TP ne contrôle pas.\n  {first}\n  {second}"
        ))
    }

    /// The same story in typed parts, as JSON.
    #[must_use]
    pub fn typed_story(&self) -> Option<Value> {
        let mut explanation = self.first_failure()?.explanation;
        if self.compiles() {
            let texts = explanation.clues.iter_mut().chain(&mut explanation.details);
            for text in texts.chain([&mut explanation.conclusion]) {
                *text = self.plan.code_language.rename(text);
            }
        }
        Some(explanation.to_json())
    }

    /// False if the compiler has rejected the program, so that no scene and no run has tested it.
    #[must_use]
    pub fn compiles(&self) -> bool {
        let of_scene =
            self.failed_scenes().find_map(|(_, outcome)| Some(outcome.stop.as_ref()?.name()));
        let of_run = || Some(self.report.as_ref()?.failure.as_ref()?.rule());
        of_scene.or_else(of_run) != Some(Misbehaviour::COMPILE)
    }

    /// The advice for a program that has broken no rule. It may quote the program.
    #[must_use]
    pub fn advice_text(&self) -> Option<String> {
        let label = self.plan.language.choose(["Advice:", "Conseil :"]);
        let missed = self.describe_missed_lines();
        let pieces = self.advice.iter().copied().chain(missed.as_deref());
        let lines: Vec<String> = pieces.map(|piece| format!("{label} {piece}")).collect();
        (!lines.is_empty()).then(|| lines.join("\n"))
    }

    /// The first hint for the rule that was broken, if it has any.
    #[must_use]
    pub fn hint(&self) -> Option<String> {
        let hints = self.plan.lab.hints_about(self.first_failure()?.rule);
        Some(self.plan.code_language.rename(hints.first()?.get(self.plan.language)))
    }

    /// A summary such as "3 of 5 scenes and 0 of 20 random runs passed."
    #[must_use]
    pub fn counts(&self) -> String {
        let plan = &self.plan;
        let passed = self.scenes_passed();
        let scenes = plan.scenes.len();
        let valid = self.seeds_passed;
        let runs = plan.seed_count();
        let failed = self.scenes.len() - passed;
        let skipped = scenes - self.scenes.len();
        match (scenes, self.report.is_some()) {
            _ if skipped > 0 && self.next_step().is_none() => {
                let verb = if skipped == 1 { "was" } else { "were" };
                translate!(
                    plan.language,
                    "{passed} of {scenes} scenes passed, {failed} failed, and {skipped} {verb} not played. The \
                     check ends early after a failure.",
                    "Scènes réussies : {passed} sur {scenes}. En échec : {failed}. Non jouées : {skipped}, car la \
                     vérification s'arrête plus tôt après un échec."
                )
            }
            (_, false) => translate!(
                plan.language,
                "{passed} of {scenes} scenes passed.",
                "Scènes réussies : {passed} sur {scenes}."
            ),
            (0, true) => translate!(
                plan.language,
                "{valid} of {runs} random runs passed.",
                "Exécutions aléatoires réussies : {valid} sur {runs}."
            ),
            _ => translate!(
                plan.language,
                "{passed} of {scenes} scenes and {valid} of {runs} random runs passed.",
                "Scènes réussies : {passed} sur {scenes}. Exécutions aléatoires réussies : {valid} sur {runs}."
            ),
        }
    }
}
