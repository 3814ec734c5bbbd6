//! The JavaScript of the book's page is the TypeScript without its types. `UPDATE_GOLDENFILES=1` writes it again.

use std::{env, fs};

use archipel_labs::labs;

use crate::judge::{node, root};

fn remove_types(typescript: &str) -> String {
    let script = root().join("tests/course/remove_types.mjs");
    let mut node = harness::command(node());
    harness::run_with_input(node.arg("--no-warnings").arg(script), typescript).success()
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn the_javascript_is_up_to_date() {
    let solutions = labs().map(|lab| root().join(&lab.name).join("solution.js"));
    let solutions =
        solutions.filter(|path| path.exists()).map(|path| (path.with_extension("ts"), path));
    let library = (root().join("../library/node.ts"), root().join("src/node.js"));
    for (source, path) in solutions.chain([library]) {
        let expected = remove_types(&fs::read_to_string(source).unwrap());
        if env::var_os("UPDATE_GOLDENFILES").is_some() {
            fs::write(&path, &expected).unwrap();
        }
        assert_eq!(
            fs::read_to_string(&path).unwrap(),
            expected,
            "{}: run this test with UPDATE_GOLDENFILES=1",
            path.display()
        );
    }
}
