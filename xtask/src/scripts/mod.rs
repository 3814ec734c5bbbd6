//! Checks Python, TypeScript and JavaScript: all files with ruff and Biome, and non-test files with mypy and tsc in
//! strict mode. Files that predate these checks are on an exemption list, which can only shrink. [`go`] checks the
//! programs in Go.

pub(crate) mod go;

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    path::Path,
    process::Command,
};

use crate::{conda, files, foreign, output_of, projects, python, succeed::succeed};

const EXEMPT: &str = include_str!("../../exempt-scripts.txt");
/// Only files in this version of the list can be exempt. It lists the scripts of commit 0e31c52c, under their present
/// paths.
const LONGEST_LIST: &str = "f955c01:xtask/exempt-scripts.txt";

const FROM_PYPI: &[&str] = &["ruff==0.17.8", "mypy==2.5.0", projects::WEBSOCKETS];
const FROM_CONDA_FORGE: &[&str] = &["biome=2.4.10", "typescript=5.9.3"];

const PYTHON: &[&str] = &["py", "pyi"];
const JAVASCRIPT: &[&str] = &["js", "mjs", "cjs", "jsx", "ts", "mts", "cts", "tsx"];

const TSC_OPTIONS: &str = "--strict --noEmit --allowJs --checkJs --allowImportingTsExtensions --pretty false \
                           --target es2023 --module preserve --moduleDetection force";

/// Installs the programs, and the types that the projects need, if they are missing.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    python::install(root, "python-checks", &[FROM_PYPI, foreign::DATABASES].concat())?;
    go::install(root)?;
    projects::unpack_node_modules(root)?;
    conda::install(root, "javascript-checks", FROM_CONDA_FORGE)
}

/// Checks the list of exempt files, and all other files.
///
/// # Errors
/// The programs that have reported something.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    let present = files::source_files(root)?;
    let mut git = Command::new("git");
    git.args(["show", LONGEST_LIST]).current_dir(root);
    let exempt = exempt_files(EXEMPT, &present, &output_of(&mut git)?)?;
    let checked = present.iter().map(String::as_str).filter(|path| !exempt.contains(path));
    check_files(root, root, &checked.collect::<Vec<&str>>())
}

/// The paths in the list. Each must exist now, and be among the lines of `old`.
fn exempt_files<'a>(
    list: &'a str,
    present: &[String],
    old: &str,
) -> Result<BTreeSet<&'a str>, String> {
    let paths: BTreeSet<&str> = list.lines().filter(|line| !line.starts_with('#')).collect();
    for path in &paths {
        if !present.iter().any(|file| file == path) {
            return Err(format!(
                "{path} no longer exists: remove it from xtask/exempt-scripts.txt"
            ));
        }
        if !old.lines().any(|file| file == *path) {
            return Err(format!("{path} is a new file: remove it from xtask/exempt-scripts.txt"));
        }
    }
    Ok(paths)
}

/// Runs each checker on those files below `folder` that are written in its languages.
fn check_files(root: &Path, folder: &Path, paths: &[&str]) -> Result<(), String> {
    let with_extension = |extensions: &[&str]| -> Vec<&str> {
        let matches =
            |path: &&str| path.rsplit_once('.').is_some_and(|(_, end)| extensions.contains(&end));
        paths.iter().copied().filter(matches).collect()
    };
    let python = with_extension(PYTHON);
    let javascript = with_extension(JAVASCRIPT);
    println!("{} files in Python, {} in TypeScript or JavaScript", python.len(), javascript.len());
    let in_go = with_extension(&["go"]);
    let checks = Checks { root, folder };
    // Other scripts also run in browsers, where Node's types would be wrong.
    let (servers, others): (Vec<&str>, Vec<&str>) = without_tests(&javascript)
        .into_iter()
        .partition(|path| path.starts_with("course/projects/") || path.starts_with("examples/"));
    let types = projects::node_modules(root).join("@types");
    let with_node = ["--skipLibCheck", "--types", "node", "--typeRoots", &types.to_string_lossy()];
    let results = [
        ("ruff", checks.ruff(&python)),
        ("mypy", checks.mypy(&without_tests(&python))),
        ("Biome", checks.biome(&javascript)),
        ("tsc", checks.tsc(&others, &[])),
        ("tsc with Node's types", checks.tsc(&servers, &with_node)),
        ("gofmt", go::is_formatted(&checks, &in_go)),
        ("go vet", go::vet(&checks, &in_go)?),
    ];
    let failed: Vec<&str> =
        results.iter().filter(|(_, passed)| !passed).map(|(name, _)| *name).collect();
    if failed.is_empty() { Ok(()) } else { Err(format!("findings of {}", failed.join(", "))) }
}

fn without_tests<'a>(paths: &[&'a str]) -> Vec<&'a str> {
    let is_test = |path: &str| {
        path.split('/')
            .any(|part| part == "tests" || part.starts_with("test_") || part.contains(".test."))
    };
    paths.iter().copied().filter(|path| !is_test(path)).collect()
}

/// The linters and type checkers. Each prints its findings and returns true if there were none.
struct Checks<'a> {
    root: &'a Path,
    folder: &'a Path,
}

impl Checks<'_> {
    fn ruff(&self, paths: &[&str]) -> bool {
        let mut ruff = self.command("python-checks", "ruff");
        ruff.args(["check", "--no-cache", "--config"]).arg(self.root.join("ruff.toml"));
        paths.is_empty() || passes(ruff.args(paths))
    }

    /// Each folder is checked by itself, because programs in different folders may have the same name.
    fn mypy(&self, paths: &[&str]) -> bool {
        let mut folders: BTreeMap<Option<&Path>, Vec<&str>> = BTreeMap::new();
        for path in paths {
            folders.entry(Path::new(path).parent()).or_default().push(path);
        }
        let fails = |paths: &&Vec<&str>| {
            let mut mypy = self.command("python-checks", "mypy");
            // The solutions of the labs import `node`, and the examples `library.node`.
            mypy.env("MYPYPATH", format!("{0}/course/library:{0}/course", self.root.display()));
            // Findings in imported files are silenced, because those files may be exempt.
            mypy.args(["--strict", "--follow-imports", "silent", "--cache-dir"]);
            !passes(mypy.arg(crate::target_folder(self.root).join("mypy")).args(*paths))
        };
        folders.values().filter(fails).count() == 0
    }

    fn biome(&self, paths: &[&str]) -> bool {
        let mut biome = self.command("javascript-checks", "biome");
        paths.is_empty() || passes(biome.args(["lint", "--error-on-warnings"]).args(paths))
    }

    /// tsc also checks what the files import, so its findings in exempt files are left out.
    fn tsc(&self, paths: &[&str], options: &[&str]) -> bool {
        if paths.is_empty() {
            return true;
        }
        let mut tsc = self.command("javascript-checks", "tsc");
        let output =
            match tsc.args(TSC_OPTIONS.split_whitespace()).args(options).args(paths).output() {
                Ok(output) if output.status.success() => return true,
                Ok(output) if !output.stdout.is_empty() => output.stdout,
                failure => {
                    println!("tsc did not run: {failure:?}");
                    return false;
                }
            };
        let is_exempt =
            |line: &str| EXEMPT.lines().any(|path| line.split('(').next() == Some(path));
        let output = String::from_utf8_lossy(&output);
        // An indented line continues a finding.
        let findings = output.lines().filter(|line| !line.starts_with(' ') && !is_exempt(line));
        findings.inspect(|line| println!("{line}")).count() == 0
    }

    fn command(&self, environment: &str, program: &str) -> Command {
        let environment = python::folder(self.root, environment);
        let programs = environment.join("bin");
        let mut command = Command::new(programs.join(program));
        // tsc finds the environment's Node on the path, and its own files below `CONDA_PREFIX`.
        let path = format!("{}:{}", programs.display(), env::var("PATH").unwrap_or_default());
        command.env("PATH", path).env("CONDA_PREFIX", environment).current_dir(self.folder);
        command
    }
}

fn passes(command: &mut Command) -> bool {
    succeed(command).inspect_err(|error| println!("{error}")).is_ok()
}

#[cfg(test)]
mod tests {
    use harness::Folder;

    use super::{check_files, exempt_files};
    use crate::{files::write_if_changed, workspace_root};

    #[test]
    fn only_old_files_that_still_exist_can_be_exempt() {
        let present = ["old.py".to_owned(), "new.py".to_owned()];
        let exempt = |list| exempt_files(list, &present, "old.py\ngone.py\n");
        assert_eq!(exempt("# Why.\nold.py\n"), Ok(["old.py"].into()));
        assert!(exempt("new.py\n").is_err_and(|error| error.contains("is a new file")));
        assert!(exempt("gone.py\n").is_err_and(|error| error.contains("no longer exists")));
    }

    #[test]
    #[ignore = "needs the linters: `cargo xtask ci --only chores` runs it"]
    fn all_files_are_linted_and_only_sources_need_types() {
        let folder = Folder::new("scripts");
        let check = |files: &[(&str, &str)]| {
            for (path, text) in files {
                write_if_changed(&folder.join(path), text.as_bytes()).expect("there is room");
            }
            let paths: Vec<&str> = files.iter().map(|(path, _)| *path).collect();
            check_files(&workspace_root(), &folder, &paths)
        };
        let python = "def same(x):\n    return x\n";
        let javascript = "export const same = (x) => x;\n";
        let clean = [
            ("one/node.py", "def same(x: int) -> int:\n    return x\n"),
            ("two/node.py", "ONE: int = 1\n"),
            ("node.ts", "export const same = (x: number): number => x;\n"),
            ("tests/node.py", python),
            ("node.test.js", javascript),
        ];
        assert_eq!(check(&clean), Ok(()));
        let untyped = [("node.py", python), ("node.js", javascript)];
        assert_eq!(check(&untyped), Err("findings of mypy, tsc".to_owned()));
        let server = |port| {
            format!(
                "import {{ WebSocketServer }} from \"ws\";\n\nnew WebSocketServer({{ port: {port} }});\n"
            )
        };
        assert_eq!(check(&[("course/projects/a.ts", &server("Number(process.env.PORT)"))]), Ok(()));
        assert!(check(&[("course/projects/a.ts", &server("process.env.PORT"))]).is_err());
        let careless = [("tests/node.py", "import os\n"), ("node.test.js", "debugger;\n")];
        assert_eq!(check(&careless), Err("findings of ruff, Biome".to_owned()));
        let go = |line| format!("package main\n\nfunc main() {{\n{line}\n}}\n");
        assert_eq!(check(&[("a.go", &go("\tprintln()")), ("b.go", &go("\tprint()"))]), Ok(()));
        let careless = go("return; println()");
        assert_eq!(check(&[("a.go", &careless)]), Err("findings of gofmt, go vet".to_owned()));
    }
}
