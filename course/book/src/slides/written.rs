//! The written exercises of the lesson plans and of exams, from `plans/written.toml`.

use std::sync::LazyLock;

use node_tester::translate;

use crate::{
    CourseSession, Language, Translated,
    questions::{number, tables, text, translated},
};

/// An exercise that asks for a counterexample, an argument or a small design.
pub(crate) struct WrittenExercise {
    pub(crate) id: String,
    session: usize,
    pub(crate) title: Translated,
    pub(crate) asks: Translated,
    pub(crate) answer: Translated,
    pub(crate) marks: Vec<Mark>,
}

/// A line of a marking scheme.
pub(crate) struct Mark {
    pub(crate) points: usize,
    pub(crate) reason: Translated,
}

static EXERCISES: LazyLock<Vec<WrittenExercise>> = LazyLock::new(|| {
    tables("plans/", "written", |_, table| {
        let marks = table.get("marks").and_then(toml::Value::as_array).into_iter().flatten();
        let marks = marks.filter_map(toml::Value::as_table).map(|mark| {
            Ok(Mark { points: number(mark, "points")?, reason: translated(mark, "for")? })
        });
        Ok(WrittenExercise {
            id: text(table, "id")?,
            session: number(table, "session")?,
            title: translated(table, "title")?,
            asks: translated(table, "asks")?,
            answer: translated(table, "answer")?,
            marks: marks.collect::<Result<_, String>>()?,
        })
    })
});

pub(crate) fn written_exercises(
    session: &CourseSession,
) -> impl Iterator<Item = &'static WrittenExercise> {
    EXERCISES.iter().filter(|exercise| exercise.session == session.number)
}

/// A session's exercises, each with its model answer and its marking scheme.
pub(super) fn markdown(session: &CourseSession, language: Language) -> String {
    let section = |exercise: &WrittenExercise| {
        let [title, asks, answer] =
            [&exercise.title, &exercise.asks, &exercise.answer].map(|text| text.get(language));
        let row = |mark: &Mark| format!("| {} | {} |\n", mark.points, mark.reason.get(language));
        let marks: String = exercise.marks.iter().map(row).collect();
        translate!(
            language,
            "### {title}\n\n{asks}\n\n**Model answer.** {answer}\n\n| points | for |\n|---|---|\n{marks}\n",
            "### {title}\n\n{asks}\n\n**Corrigé.** {answer}\n\n| points | pour |\n|---|---|\n{marks}\n"
        )
    };
    written_exercises(session).map(section).collect()
}

#[cfg(test)]
mod tests {
    use super::written_exercises;

    #[test]
    fn each_session_has_two_or_three_written_exercises_of_six_points() {
        for session in crate::sessions() {
            let totals: Vec<usize> = written_exercises(session)
                .map(|exercise| exercise.marks.iter().map(|mark| mark.points).sum())
                .collect();
            assert!(totals == [6, 6] || totals == [6, 6, 6], "{}: {totals:?}", session.path);
        }
    }
}
