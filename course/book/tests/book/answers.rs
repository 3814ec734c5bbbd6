//! The answers are correct: answers about runs are taken from those runs, and every exercise can be solved.

use std::collections::BTreeSet;

use book::{Answers, Language, Task, exercises, questions};

fn check_answers(id: &str, answers: &Answers) {
    let (Answers::Choices(choices) | Answers::Run(_, choices)) = answers else {
        return;
    };
    assert!((2..=6).contains(&choices.len()), "{id}");
    for language in Language::ALL {
        let texts: BTreeSet<&str> =
            choices.iter().map(|choice| choice.text.get(language)).collect();
        assert_eq!(texts.len(), choices.len(), "{id}: two choices are equal");
    }
    let right = answers.right_choice().unwrap_or_else(|error| panic!("{id}: {error}"));
    for (index, choice) in choices.iter().enumerate() {
        assert_eq!(
            choice.misconception.is_none(),
            index == right,
            "{id}: the wrong choices, and only they, name their misconception"
        );
    }
}

#[test]
fn every_question_has_one_right_answer() {
    for question in questions() {
        check_answers(&question.id, &question.answers);
    }
}

#[test]
fn a_bug_that_only_the_final_requests_expose_solves_no_exercise() {
    let exercise = exercises().iter().find(|exercise| exercise.id == "deadly-task").unwrap();
    let Task::Break { scenario, .. } = &exercise.task else { panic!("it has a bug") };
    let grade = Task::grade(scenario, "1000:write:0@1,1100:read:0@1", Language::English);
    assert_eq!(grade.unwrap().broken, None);
}

#[test]
fn every_exercise_fails_as_handed_out_and_passes_with_its_solution() {
    for exercise in exercises() {
        match &exercise.task {
            Task::Predict(answers) => check_answers(&exercise.id, answers),
            Task::Break { scenario, solution, .. } => {
                let grade = |actions: &str| {
                    Task::grade(scenario, actions, Language::English)
                        .unwrap_or_else(|error| panic!("{}: {error}", exercise.id))
                };
                assert_eq!(grade("").broken, None, "{}", exercise.id);
                let solved = grade(solution);
                assert!(
                    solved.broken.is_some() && solved.difference.is_some(),
                    "{}: {solved:?}",
                    exercise.id
                );
            }
        }
    }
}
