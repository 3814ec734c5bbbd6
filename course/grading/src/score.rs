//! [`Scorer`]: awards points for the tests that a program passes and its starter code does not.

use std::sync::{Mutex, PoisonError};

use folder::{Assignment, Sources};
use lab_check::{Check, CheckResult};
use labs::{CodeLanguage, Plan, Version};
use node_tester::{language::Language, scenes::Scene, translate};

use crate::{Row, Rubric};

/// The maximum partial credit for passing scenes. All generated scenes together count as one scene. Only passing the
/// whole check earns the full 100.
const SCENE_POINTS: usize = 70;

/// The starter code on which a program is based.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Origin {
    /// The programming language, or `None` for a compiled program.
    pub(crate) code_language: Option<CodeLanguage>,
    pub(crate) version: Version,
    pub(crate) is_unchanged: bool,
}

impl Origin {
    pub(crate) fn of(
        assignment: Assignment,
        code_language: Option<CodeLanguage>,
        program: &str,
    ) -> Self {
        let has_code_of = |version| {
            code_language.is_some_and(|language| assignment.has_code_of(program, language, version))
        };
        let unchanged = [Version::Starter, Version::ShortStarter]
            .into_iter()
            .find(|version| has_code_of(*version));
        let version = unchanged.unwrap_or_else(|| match assignment {
            Assignment::Lab(lab) => lab.starter_of(program),
            Assignment::Project(_) => Version::Starter,
        });
        Self { code_language, version, is_unchanged: unchanged.is_some() }
    }
}

/// Scores results by a rubric. Each starter is checked once, on demand, and the scenes that it passes are cached.
#[derive(Debug)]
pub(crate) struct Scorer {
    pub(crate) rubric: Rubric,
    starters: Mutex<Vec<(Origin, Vec<&'static str>)>>,
}

impl Scorer {
    pub(crate) fn new(rubric: Rubric) -> Self {
        Self { rubric, starters: Mutex::default() }
    }

    /// Scores a program that has played every scene. Fails if the program's starter cannot be checked.
    pub(crate) fn row(&self, result: CheckResult, origin: Origin) -> Result<Row, String> {
        let language = self.rubric.language();
        let note = |texts| Some(language.choose(texts).to_owned());
        let (score, note) = if origin.is_unchanged {
            (
                Some(0),
                note([
                    "The program is the unchanged starter.",
                    "C'est le code de départ, inchangé.",
                ]),
            )
        } else if result.passed {
            (Some(100), None)
        } else if result.failure.is_none() || result.environment_error.is_some() {
            // The check reached no verdict on the program itself, so the teacher has to decide.
            (None, result.environment_error.clone())
        } else if let Some(points) = self.points(&result, origin)? {
            (Some(points), None)
        } else {
            let only_whole = [
                "The starter already passes every scene, so only passing the whole check earns points.",
                "Le code de départ réussit déjà chaque scène : seule une réussite complète rapporte des points.",
            ];
            (Some(0), note(only_whole))
        };

        let mut row = Row { score, note, ..Row::checked(result) };
        if origin.version == Version::ShortStarter {
            row.add_note(language.choose([
                "The program is based on the short starter, which provides most of the code.",
                "Le programme part du code de départ court, où presque tout est fourni.",
            ]));
        }
        Ok(row)
    }

    /// The partial credit for a program that failed the check. All stages of a project are worth the same.
    fn points(&self, result: &CheckResult, origin: Origin) -> Result<Option<usize>, String> {
        Ok(match &self.rubric {
            Rubric::Lab(plan) => points(result, plan, &self.passed_by_starter(plan, origin)?),
            Rubric::Project(project, _) => {
                Some(100 * result.counts().passed / project.required_stages().len())
            }
        })
    }

    fn passed_by_starter(&self, plan: &Plan, origin: Origin) -> Result<Vec<&'static str>, String> {
        let mut starters = self.starters.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, passed)) = starters.iter().find(|(known, _)| *known == origin) {
            return Ok(passed.clone());
        }

        let language = plan.language;
        let passed = check_starter(plan, origin, language).map_err(|reason| {
            translate!(
                language,
                "No score can be computed, because the starter cannot be checked for comparison. {reason}",
                "Impossible de calculer la note : le code de départ ne peut pas être vérifié. {reason}"
            )
        })?;
        starters.push((origin, passed.clone()));
        Ok(passed)
    }
}

/// Checks a starter, and returns the scenes that it passes.
fn check_starter(
    plan: &Plan,
    origin: Origin,
    language: Language,
) -> Result<Vec<&'static str>, String> {
    if plan.scenes.is_empty() {
        return Ok(Vec::new());
    }
    let plan = Plan { seeds: None, shrinks: false, plays_every_scene: true, ..plan.clone() };
    let prepare = |code_language| {
        let starter = Sources::of_lab(plan.lab, code_language, origin.version, language)?;
        Check::of_sources(plan.clone(), &starter)
    };

    // Prefer the starter in the student's language, and fall back to any starter that runs on this machine.
    let mut code_languages: Vec<CodeLanguage> = plan.lab.starter_languages().collect();
    code_languages.sort_by_key(|code| Some(*code) != origin.code_language);
    let others = code_languages.split_off(1);
    let check = prepare(code_languages[0])
        .or_else(|error| others.into_iter().find_map(|other| prepare(other).ok()).ok_or(error))?;

    let grade = check.run(&|_| {}, |_| {})?;
    let passed = grade.scenes.iter().filter(|(_, outcome)| outcome.stop.is_none());
    Ok(passed.map(|(scene, _)| scene.name).collect())
}

/// The points earned in the scenes that the starter fails, or `None` if the starter passes every scene.
fn points(result: &CheckResult, plan: &Plan, passed_by_starter: &[&str]) -> Option<usize> {
    let scenes = &result.scenes;
    // A check in real time does not play the generated scenes, so they do not count then.
    let is_planned = |scene: &Scene| !scene.is_generated() || scenes.total == plan.scenes.len();
    let counted = plan
        .scenes
        .iter()
        .filter(|scene| is_planned(scene) && !passed_by_starter.contains(&scene.name));
    let has_passed = |scene: &&&Scene| {
        if scene.is_generated() {
            scenes.passed == scenes.total
        } else {
            scenes.failed.iter().all(|name| name != scene.name)
        }
    };
    (SCENE_POINTS * counted.clone().filter(has_passed).count()).checked_div(counted.count())
}

#[cfg(test)]
mod tests {
    use lab_check::{FirstFailure, SceneCounts};
    use labs::Lab;

    use super::{
        Assignment, CheckResult, CodeLanguage, Language, Origin, Plan, Scorer, Version, points,
    };

    fn plan() -> Plan {
        Plan::whole(Lab::named("raft-clients").unwrap(), Language::English)
    }

    #[test]
    fn points_are_awarded_only_for_scenes_that_the_starter_fails() {
        let plan = plan();
        let names: Vec<&str> = plan.scenes.iter().map(|scene| scene.name).collect();
        // The starter fails three written scenes, and so does not reach the generated ones, which are last.
        let total = names.len();
        let of_starter = &names[3..names.len() - 1];
        let score = |failed: &[&str], passed| {
            let failed = failed.iter().map(|name| (*name).to_owned()).collect();
            let scenes = SceneCounts { passed, total, failed };
            points(&CheckResult { scenes, ..CheckResult::default() }, &plan, of_starter)
        };
        assert_eq!(score(&names[..3], total - 4), Some(0));
        assert_eq!(score(&names[..1], total - 2), Some(35));
        assert_eq!(score(&["random-4:2"], total - 1), Some(52));
        assert_eq!(score(&[], total), Some(70));
        assert_eq!(points(&CheckResult::default(), &plan, &names), None);
    }

    #[test]
    fn every_unchanged_starter_scores_zero_and_gets_a_note() {
        for lab in labs::labs() {
            let versions = [Version::Starter]
                .into_iter()
                .chain(lab.has_short_starter().then_some(Version::ShortStarter));
            for (version, code_language) in
                versions.flat_map(|version| CodeLanguage::IN_BOOK.map(|code| (version, code)))
            {
                let starter = lab.program(code_language, version, Language::French).unwrap();
                let signed = format!("{} Ann Lee\n\n{starter}", code_language.comment());
                let origin = Origin::of(Assignment::Lab(lab), Some(code_language), &signed);
                let passed = CheckResult { passed: true, ..CheckResult::default() };
                let row = Scorer::new(plan().into()).row(passed, origin).unwrap();
                assert_eq!(row.score, Some(0), "{}", lab.name);
                assert!(row.note.unwrap().contains("unchanged starter"));
            }
            let solution = lab.program(CodeLanguage::Python, Version::Solution, Language::English);
            let origin =
                Origin::of(Assignment::Lab(lab), Some(CodeLanguage::Python), &solution.unwrap());
            assert_eq!(origin.is_unchanged, lab.starter_failure.is_none(), "{}", lab.name);
        }
    }

    #[test]
    fn an_undecided_check_or_an_environment_error_gives_no_score() {
        let origin = Origin { code_language: None, version: Version::Starter, is_unchanged: false };
        let undecided =
            CheckResult { undecided: Some("Too long.".into()), ..CheckResult::default() };
        let failure = Some(FirstFailure::default());
        let environment_error = Some("No numpy.".into());
        for result in
            [undecided, CheckResult { failure, environment_error, ..CheckResult::default() }]
        {
            let row = Scorer::new(plan().into()).row(result, origin).unwrap();
            assert!(row.score.is_none() && row.remarks().is_some());
        }
    }
}
