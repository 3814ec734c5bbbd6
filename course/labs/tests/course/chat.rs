//! The random runs of the labs that build a chat.

use archipel_labs::CodeLanguage;

use crate::judge::{edited, grade_text, only_runs};

/// `lab test -w room` plays no scene, so the invariants must find these mistakes by themselves.
#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn random_runs_find_users_who_lack_messages_or_are_listed_wrongly() {
    for (edit, rule, told) in [
        ((r#"request["body"]["after"])"#, "len(history))"), "once-in-order", "skipped message"),
        (("history[reader.last :]", "[]"), "withheld-message", "still lacked message"),
        (("for peer in node.peers:", "for peer in []:"), "presence", "did not list"),
        ((r#"readers.pop(request["body"]["user"], None)"#, "pass"), "presence", "still listed"),
    ] {
        let grade = grade_text(only_runs("room"), CodeLanguage::Python, &edited("room", &[edit]));
        let failure = grade.first_failure().unwrap_or_else(|| panic!("{edit:?} passes"));
        println!("Seed {:?}: {}", failure.place.seed(), failure.story);
        assert!(failure.rule == rule && failure.story.contains(told), "{}", failure.story);
    }
}
