//! The JavaScript of the book's page is the TypeScript without its types. `UPDATE_GOLDENFILES=1` writes it again.

use std::{env, fs, path::Path};

use archipel_labs::{CodeLanguage, Version, labs};
use tester::language::Language;

fn remove_types(typescript: &str) -> String {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/course/remove_types.mjs");
    let mut node = harness::command(crate::judge::node());
    harness::run_with_input(node.arg("--no-warnings").arg(script), typescript).success()
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn the_javascript_is_up_to_date() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("javascript");
    let in_page =
        labs().filter(|lab| lab.javascript(Version::Starter, Language::English).is_some());
    let library = ("node", CodeLanguage::TypeScript.companions()[0].1);
    for (name, typescript) in in_page.map(|lab| (lab.name, lab.source.typescript)).chain([library])
    {
        let (path, expected) = (folder.join(format!("{name}.js")), remove_types(typescript));
        if env::var_os("UPDATE_GOLDENFILES").is_some() {
            fs::write(&path, &expected).unwrap();
        }
        assert_eq!(
            fs::read_to_string(&path).unwrap(),
            expected,
            "{name}: run this test with UPDATE_GOLDENFILES=1"
        );
    }
}
