//! The slides are alike in both languages, and cover their session.

use book::{Language, Slide, common_mistakes, file, sessions};

use crate::pages::structure;

#[test]
fn the_slides_of_a_session_have_the_same_structure_in_both_languages() {
    for session in sessions() {
        let [english, french] = Language::ALL.map(|language| session.slides(language));
        assert_eq!(english.len(), french.len(), "{}", session.path);
        for (english, french) in english.iter().zip(&french) {
            let outline =
                |slide: &Slide| (slide.part, structure(&slide.body), slide.answer.is_some());
            assert_eq!(outline(english), outline(french), "{}", english.title);
        }
    }
}

#[test]
fn each_figure_and_question_of_a_session_is_on_a_slide_of_its_part() {
    let kinds = ["figure", "diagram", "widget", "question", "exercise", "walkthrough"];
    let is_shown =
        |line: &&str| kinds.iter().any(|kind| line.starts_with(&format!("{{{{#{kind} ")));
    for session in sessions() {
        let slides = session.slides(Language::English);
        for (part, prose) in session.parts(Language::English) {
            let own = slides.iter().filter(|slide| slide.part == Some(part));
            let bodies: String = own.map(|slide| slide.body.as_str()).collect();
            assert!(!bodies.is_empty(), "{}: the {} has no slide", session.path, part.id);
            let missing = prose.lines().filter(is_shown).find(|line| !bodies.contains(line));
            assert_eq!(missing, None, "{}", session.path);
        }
    }
}

#[test]
fn each_lab_of_a_session_has_common_mistakes() {
    let pages = sessions().iter().filter_map(|session| file(&format!("en/{}", session.path)));
    for arguments in pages.flat_map(str::lines).filter_map(|line| line.strip_prefix("{{#lab ")) {
        let lab = arguments.split([' ', '}']).next().unwrap_or_default();
        assert!(common_mistakes().iter().any(|mistake| mistake.lab == lab), "{lab}");
    }
}
