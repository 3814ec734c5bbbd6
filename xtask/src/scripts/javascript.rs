//! Checks TypeScript and JavaScript with Biome and tsc, and runs their unit tests.
//!
//! The options and the files come from `biome.json` and `tsconfig.json`, which editors read too. Both must leave out
//! exactly the exempt files, so that neither becomes a second way to exempt one.

use std::{collections::BTreeSet, fs, path::Path, process::Command};

use serde_json::Value;

use super::{Checks, exempt::LIST_PATH, passes};
use crate::{conda, output_of, projects};

const ENVIRONMENT: &str = "javascript-checks";
/// Node 22.7 and later recognize a module by its syntax, so the pages need no `package.json`.
const PACKAGES: &[&str] = &["biome=2.4.10", "typescript=5.9.3", "nodejs=26.10.0"];

/// What `files.includes` in `biome.json` contains besides the exempt files.
const BIOME_PATTERNS: [&str; 2] = ["**/*.{js,mjs,cjs,jsx,ts,mts,cts,tsx}", "!!**/target"];

/// Installs the programs and the types that the projects need, if they are missing.
///
/// # Errors
/// If one cannot be installed.
pub(super) fn install(root: &Path) -> Result<(), String> {
    projects::unpack_node_modules(root)?;
    conda::install(root, ENVIRONMENT, PACKAGES)
}

/// Prints the findings of Biome, and returns whether there are none.
///
/// # Errors
/// If `biome.json` cannot be read, or does not leave out exactly the exempt files.
pub(super) fn lint(checks: &Checks<'_>, paths: &[&str], exempt: &[&str]) -> Result<bool, String> {
    let configuration = read_json(checks, "biome.json")?;
    let found: BTreeSet<String> =
        strings(&configuration["files"]["includes"]).map(str::to_owned).collect();
    let exclusions = exempt.iter().map(|path| format!("!{path}"));
    let expected = exclusions.chain(BIOME_PATTERNS.map(str::to_owned)).collect();
    if let Some(pattern) = found.symmetric_difference(&expected).next() {
        return Err(format!(
            "biome.json and {LIST_PATH} must leave out the same files, but differ in `{pattern}`"
        ));
    }
    let mut biome = checks.command(ENVIRONMENT, "biome");
    Ok(paths.is_empty() || passes(biome.args(["lint", "--error-on-warnings"]).args(paths)))
}

/// Prints the findings of tsc in each project to which `tsconfig.json` refers, and returns whether there are none.
///
/// # Errors
/// If a project cannot be read, if none contains one of `paths`, or if one contains an exempt file.
pub(super) fn check_types(
    checks: &Checks<'_>,
    paths: &[&str],
    exempt: &[&str],
) -> Result<bool, String> {
    let configuration = read_json(checks, "tsconfig.json")?;
    let references = configuration["references"].as_array().into_iter().flatten();
    let mut covered = BTreeSet::new();
    let mut is_clean = true;
    for project in references.filter_map(|reference| reference["path"].as_str()) {
        let shown = output_of(tsc(checks, project).arg("--showConfig"))?;
        let shown: Value =
            serde_json::from_str(&shown).map_err(|error| format!("{project}: {error}"))?;
        // The projects are in a folder below the root.
        covered
            .extend(strings(&shown["files"]).map(|path| path.trim_start_matches("../").to_owned()));
        is_clean &= check_project(checks, project, exempt);
    }

    if let Some(path) = paths.iter().find(|path| !covered.contains(**path)) {
        return Err(format!(
            "no project of tsconfig.json contains {path}: add its folder to an `include`"
        ));
    }
    if let Some(path) = exempt.iter().find(|path| covered.contains(**path)) {
        return Err(format!(
            "{path} is exempt: add it to the `exclude` of its project of tsconfig.json"
        ));
    }
    Ok(is_clean)
}

/// tsc also checks what a project's files import, so its findings in exempt files are left out.
fn check_project(checks: &Checks<'_>, project: &str, exempt: &[&str]) -> bool {
    let output = match tsc(checks, project).args(["--pretty", "false"]).output() {
        Ok(output) if output.status.success() => return true,
        Ok(output) if !output.stdout.is_empty() => output.stdout,
        failure => {
            println!("tsc did not run: {failure:?}");
            return false;
        }
    };
    let is_exempt =
        |line: &str| line.split_once('(').is_some_and(|(path, _)| exempt.contains(&path));
    let output = String::from_utf8_lossy(&output);
    // An indented line continues a finding.
    let findings = output.lines().filter(|line| !line.starts_with(' ') && !is_exempt(line));
    findings.inspect(|line| println!("{line}")).count() == 0
}

fn tsc(checks: &Checks<'_>, project: &str) -> Command {
    let mut tsc = checks.command(ENVIRONMENT, "tsc");
    // A project looks for Node's types in `target`, but `CARGO_TARGET_DIR` may name another folder.
    tsc.args(["--project", project, "--typeRoots"])
        .arg(projects::node_modules(checks.root).join("@types"));
    tsc
}

/// Runs the unit tests among `paths`, and returns whether they pass.
pub(super) fn test(checks: &Checks<'_>, paths: &[&str]) -> bool {
    let tests: Vec<&str> = paths.iter().copied().filter(|path| path.contains(".test.")).collect();
    let mut node = checks.command(ENVIRONMENT, "node");
    tests.is_empty() || passes(node.args(["--test", "--test-reporter=dot"]).args(tests))
}

fn read_json(checks: &Checks<'_>, path: &str) -> Result<Value, String> {
    let text =
        fs::read_to_string(checks.folder.join(path)).map_err(|error| format!("{path}: {error}"))?;
    serde_json::from_str(&text).map_err(|error| format!("{path}: {error}"))
}

fn strings(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}
