//! `archipel lab grade` with several labs and projects: one gradebook for a term.

use command::{
    exit::{CommandResult, Exit},
    table::{escape_line, print_json},
};
use folder::{Assignment, CourseResult};
use grading::{Class, GradedAssignment, Row, Term};
use node_tester::{language::Language, translate};

use super::{
    GradeOptions, PartOptions, TEXT_RULES,
    report_file::{self, Format},
};
use crate::lab::terminal::{command_error, say, warn};

const WEIGHT_MAX: f64 = 1000.0;

/// The weight of each assignment, from options such as `pay-once=2`.
pub(super) fn weights(
    options: &[String],
    assignments: &[Assignment],
    language: Language,
) -> CourseResult<Vec<f64>> {
    let position = |name: &str| assignments.iter().position(|assignment| assignment.name() == name);
    for (index, assignment) in assignments.iter().enumerate() {
        let name = assignment.name();
        if position(name) != Some(index) {
            return Err(translate!(
                language,
                "--lab names {name} twice.",
                "--lab désigne deux fois {name}."
            )
            .into());
        }
    }
    let parse = |option: &str| {
        let (name, weight) = option.rsplit_once('=')?;
        let index = super::position_of(name, assignments, language)?;
        let weight: f64 = weight.trim().replace(',', ".").parse().ok()?;
        (0.0..=WEIGHT_MAX).contains(&weight).then_some((index, weight))
    };
    let mut weights = vec![1.0; assignments.len()];
    for option in options {
        let (index, weight) = parse(option).ok_or_else(|| {
            translate!(
                language,
                "--weight {option}: write LAB=WEIGHT, with a lab given in --lab and a weight from 0 to {WEIGHT_MAX}.",
                "--weight {option} : écrivez TP=POIDS, avec un des TP de --lab et un poids de 0 à {WEIGHT_MAX}."
            )
        })?;
        weights[index] = weight;
    }
    if !weights.iter().any(|weight| *weight > 0.0) {
        return Err(translate!(
            language,
            "All weights are 0. At least one weight must be above 0.",
            "Tous les coefficients sont nuls. Au moins un coefficient doit dépasser 0."
        )
        .into());
    }
    Ok(weights)
}

/// Grades one assignment after the other. `weights` and `classes` are in the same order as the assignments.
pub(super) fn grade(
    options: &GradeOptions,
    assignments: &[Assignment],
    weights: &[f64],
    classes: &[Class],
) -> CommandResult {
    let language = options.language.get();
    if options.worksheet.is_some()
        || options.class.junit.is_some()
        || options.class.gradescope.is_some()
    {
        return Err(command_error(translate!(
            language,
            "--worksheet, --junit and --gradescope work with only one lab. For several labs, use --csv or --json.",
            "--worksheet, --junit et --gradescope n'acceptent qu'un seul TP. Pour plusieurs TP, utilisez --csv ou \
             --json."
        )));
    }
    let prepare = |assignment: Assignment, part: &PartOptions| match assignment {
        Assignment::Lab(_) => options.grading(assignment, part),
        // Options such as the seeds apply only to labs, so a project gets the defaults.
        Assignment::Project(_) => options.grading(assignment, &PartOptions::default()),
    };
    // Validates the options up front, so that a mistake that affects the last lab does not surface after an hour.
    for assignment in assignments {
        prepare(*assignment, &options.part)?;
    }
    let session = options.begin(assignments, None)?;
    let mut graded = Vec::new();
    for ((assignment, weight), class) in assignments.iter().zip(weights).zip(classes) {
        let name = assignment.name();
        if !options.json {
            println!(
                "\n{}",
                escape_line(&translate!(
                    language,
                    "{name}, weight {weight}",
                    "{name}, coefficient {weight}"
                ))
            );
        }
        let part = session.part_for(*assignment, &options.part);
        let rows = prepare(*assignment, &part)?.check_all(class, &session);
        graded.push(GradedAssignment { name, weight: *weight, rows });
    }
    let term = Term::new(&graded, language);
    let rows: Vec<&Row> = graded.iter().flat_map(|assignment| &assignment.rows).collect();
    if options.json {
        print_json(&rows);
    } else {
        print_totals(&term, language);
    }
    term.warnings().for_each(|warning| warn(&warning));
    if let Some(path) = &options.class.csv {
        report_file::write(path, Format::Gradebook, &term.gradebook(TEXT_RULES), language)?;
    }
    Ok(if rows.iter().all(|row| row.has_passed()) { Exit::Success } else { Exit::CHECK_FAILED })
}

fn print_totals(term: &Term<'_>, language: Language) {
    println!("\n{}", language.choose(["Total out of 100", "Total sur 100"]));
    for (name, total) in term.totals() {
        println!("{:>10}  {}", total.as_deref().unwrap_or("?"), escape_line(&name));
    }
    let students = term.totals().count();
    let open = term.totals().filter(|(_, total)| total.is_none()).count();
    let summary = translate!(
        language,
        "Students: {students}. Totals that need your decision: {open}.",
        "Étudiants : {students}. Totaux qui attendent votre décision : {open}."
    );
    println!("\n{summary}");
    if open > 0 {
        say(language.choose([
            "To complete these totals, open the sheet that --csv writes: its columns `note` and `details` give the \
             reasons.\nEither repair those submissions and run this command again, or enter the missing scores in a \
             copy of\nthe sheet and compute the weighted mean there. `archipel learn teachers` has the formula.",
            "Pour compléter ces totaux, ouvrez la feuille écrite par --csv : `note` et `details` donnent les \
             raisons.\nRéparez ces rendus et relancez cette commande, ou bien saisissez les notes manquantes dans \
             une copie\nde la feuille et calculez-y la moyenne pondérée. `archipel learn teachers` donne la formule.",
        ]));
    }
}
