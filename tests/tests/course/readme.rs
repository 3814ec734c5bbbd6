//! The lab in the README is real: checking its program produces the story that is printed below it.

use std::fs;

use crate::course::labs::Learner;

const README: &str = include_str!("../../../README.md");

/// The content of the first code block of a kind, and the text after that block.
fn split_at_block<'a>(text: &'a str, kind: &str) -> (&'a str, &'a str) {
    let (_, from_block) = text.split_once(&format!("```{kind}\n")).unwrap();
    from_block.split_once("```\n").unwrap()
}

/// The README wraps the long lines of the story.
fn on_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_readmes_ten_line_program_fails_with_the_story_shown_below_it() {
    let (program, after_program) = split_at_block(README, "python");
    let (story, _) = split_at_block(after_program, "text");
    assert_eq!(program.lines().filter(|line| !line.is_empty()).count(), 10);
    assert!(story.contains("`same-answer`"), "the story names the broken rule: {story}");

    let learner = Learner::new();
    learner.run(".", "lab new pay-once --python").success();
    fs::write(learner.0.join("pay-once/main.py"), program).unwrap();
    let check = learner.run("pay-once", "lab check");
    assert_eq!(check.code, Some(1), "{check:?}");
    let is_shown = on_one_line(&check.stdout).contains(&on_one_line(story));
    assert!(is_shown, "README.md shows another story than:\n{}", check.stdout);
}
