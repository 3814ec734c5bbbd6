//! The copies with mutants: how they are made, and where a mutant is active.

use std::thread;

use mutants::{MUTANTS, Mutant, queue::Retry};

#[path = "../build/functions.rs"]
mod functions;
#[path = "../build/patch.rs"]
mod patch;

const SOURCE: &str = "\
/// Adds.
pub(crate) const fn add(
    one: u8,
    other: u8,
) -> u8 {
    one + other
}

impl Number {
    fn twice(self) -> u8 {
        if self.0 > 100 {
            return 200;
        }
        2 * self.0
    }
}
";

const PATCH: &str = "\
It adds one.
Caught by: a test.
diff --git a/x.rs b/x.rs
--- a/x.rs
+++ b/x.rs
@@ -5,3 +5,3 @@
 ) -> u8 {
-    one + other
+    one + other + 1
 }
@@ -10,7 +10,4 @@
     fn twice(self) -> u8 {
-        if self.0 > 100 {
-            return 200;
-        }
         2 * self.0
     }
";

#[test]
fn a_function_that_a_patch_changes_gets_both_bodies() {
    let mutated =
        patch::apply(PATCH, "x.rs", SOURCE).expect("it applies").expect("it changes x.rs");
    let mut file = functions::MutatedFile::new(SOURCE);
    assert_eq!(file.text(), SOURCE);
    file.add("q01", &mutated).expect("it changes only bodies");
    let text = file.text();
    assert!(text.starts_with("/// Adds.\npub(crate) fn add(\n"), "{text}");
    let bodies =
        "if crate::is_active(\"q01\") {\n    one + other + 1\n} else {\n    one + other\n}\n}\n";
    assert!(text.contains(bodies), "{text}");
    assert_eq!(text.matches("is_active").count(), 2, "{text}");
    assert_eq!(patch::apply(PATCH, "y.rs", SOURCE), Ok(None));
}

#[test]
fn a_patch_that_changes_more_than_bodies_is_refused() {
    let mut file = functions::MutatedFile::new(SOURCE);
    for (old, new) in [("other: u8", "_: u8"), ("impl Number", "impl Other"), ("/// Adds.\n", "")] {
        let error = file.add("q01", &SOURCE.replace(old, new)).expect_err("it changes more");
        assert_eq!(error, "q01 changes more than the bodies of functions");
    }
    let error = patch::apply(PATCH, "x.rs", &SOURCE.replace("one + other", "other + one"));
    assert!(
        error.expect_err("it does not apply").starts_with("a patch no longer applies near line 5")
    );
}

#[test]
fn a_mutant_is_active_only_on_its_thread_and_during_its_call() {
    let retry = Retry { attempts_max: 3, ..Retry::UNLIMITED };
    let is_exhausted = move || retry.is_exhausted(3);
    let mutant = Mutant::find("q19").expect("it is in the list");
    assert!(is_exhausted());
    mutant.run(|| {
        assert!(!is_exhausted());
        assert!(thread::spawn(is_exhausted).join().expect("it does not panic"));
        // Running a nested mutant does not deactivate the outer mutant afterwards.
        Mutant::find("q20").expect("it is in the list").run(|| assert!(is_exhausted()));
        assert!(!is_exhausted());
    });
    assert!(is_exhausted());
}

#[test]
fn each_mutant_has_a_name_and_a_sentence_in_both_languages() {
    assert!(MUTANTS.is_sorted_by(|one, other| one.name < other.name));
    for mutant in MUTANTS {
        assert_eq!(Mutant::find(mutant.name), Some(mutant));
        let [english, french] = mutant.description;
        assert!(english.ends_with('.') && french.ends_with('.') && english != french, "{english}");
    }
}
