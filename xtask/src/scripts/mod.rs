//! Checks Python, TypeScript and JavaScript: all files with ruff and Biome, and non-test files with mypy and tsc in
//! strict mode. [`javascript`] also runs the unit tests of the pages, [`go`] checks the programs in Go, and [`exempt`]
//! lists the files that are older than these checks.

mod exempt;
pub(crate) mod go;
mod javascript;

use std::{collections::BTreeMap, env, path::Path, process::Command};

use crate::{files, foreign, projects, python, succeed::succeed};

const FROM_PYPI: &[&str] = &["ruff==0.17.8", "mypy==2.5.0", projects::WEBSOCKETS];

const PYTHON: &[&str] = &["py", "pyi"];
const JAVASCRIPT: &[&str] = &["js", "mjs", "cjs", "jsx", "ts", "mts", "cts", "tsx"];

/// Installs the programs, and the types that the projects need, if they are missing.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    python::install(root, "python-checks", &[FROM_PYPI, foreign::DATABASES].concat())?;
    go::install(root)?;
    javascript::install(root)
}

/// Checks the list of exempt files, and all other files.
///
/// # Errors
/// The programs that have reported something.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    let present = files::source_files(root)?;
    let exempt = exempt::files(&present)?;
    let (exempt, checked): (Vec<&str>, Vec<&str>) =
        present.iter().map(String::as_str).partition(|path| exempt.contains(path));
    check_files(&Checks { root, folder: root }, &checked, &exempt)
}

/// Runs each checker on those of `paths` that are written in its languages.
fn check_files(checks: &Checks<'_>, paths: &[&str], exempt: &[&str]) -> Result<(), String> {
    let python = with_extension(paths, PYTHON);
    let scripts = with_extension(paths, JAVASCRIPT);
    let exempt_scripts = with_extension(exempt, JAVASCRIPT);
    let in_go = with_extension(paths, &["go"]);
    println!("{} files in Python, {} in TypeScript or JavaScript", python.len(), scripts.len());

    let results = [
        ("ruff", checks.ruff(&python)),
        ("mypy", checks.mypy(&without_tests(&python))),
        ("Biome", javascript::lint(checks, &scripts, &exempt_scripts)?),
        ("tsc", javascript::check_types(checks, &without_tests(&scripts), &exempt_scripts)?),
        ("node --test", javascript::test(checks, &scripts)),
        ("gofmt", go::is_formatted(checks, &in_go)),
        ("go vet", go::vet(checks, &in_go)?),
    ];
    let failed: Vec<&str> =
        results.iter().filter(|(_, passed)| !passed).map(|(name, _)| *name).collect();
    if failed.is_empty() { Ok(()) } else { Err(format!("findings of {}", failed.join(", "))) }
}

fn with_extension<'a>(paths: &[&'a str], extensions: &[&str]) -> Vec<&'a str> {
    let matches =
        |path: &&str| path.rsplit_once('.').is_some_and(|(_, end)| extensions.contains(&end));
    paths.iter().copied().filter(matches).collect()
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
    /// The folder with the files and their configurations. Only in tests is it not the root.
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
    use std::fs;

    use harness::Folder;

    use super::{Checks, check_files, exempt};
    use crate::{files, files::write_if_changed, workspace_root};

    const CONFIGURATIONS: [&str; 4] = [
        "biome.json",
        "tsconfig.json",
        ".config/tsconfig.browser.json",
        ".config/tsconfig.node.json",
    ];
    const TYPED: &str = "export const same = (x: number): number => x;\n";
    const UNTYPED: &str = "export const same = (x) => x;\n";

    /// Checks files in a folder that has the configurations of the repository. Files on the list stay exempt, and
    /// `also_exempt` joins them.
    fn check_with(texts: &[(&str, &str)], also_exempt: &[&str]) -> Result<(), String> {
        let root = workspace_root();
        let folder = Folder::new("scripts");
        for path in CONFIGURATIONS {
            write_if_changed(&folder.join(path), &fs::read(root.join(path)).unwrap())?;
        }
        // tsc rejects a project without files.
        for (path, text) in
            [("course/one.ts", TYPED), ("examples/one.ts", TYPED)].iter().chain(texts)
        {
            write_if_changed(&folder.join(path), text.as_bytes())?;
        }
        let mut exempt = Vec::from_iter(exempt::files(&files::source_files(&root)?)?);
        exempt.extend(also_exempt);
        let paths: Vec<&str> =
            texts.iter().map(|(path, _)| *path).filter(|path| !exempt.contains(path)).collect();
        check_files(&Checks { root: &root, folder: &folder }, &paths, &exempt)
    }

    fn check(texts: &[(&str, &str)]) -> Result<(), String> {
        check_with(texts, &[])
    }

    #[test]
    #[ignore = "needs the linters: `cargo xtask ci --only chores` runs it"]
    fn all_files_are_linted_and_only_sources_need_types() {
        let python = "def same(x):\n    return x\n";
        let clean = [
            ("one/node.py", "def same(x: int) -> int:\n    return x\n"),
            ("two/node.py", "ONE: int = 1\n"),
            ("course/node.ts", TYPED),
            ("tests/node.py", python),
            ("course/node.test.js", UNTYPED),
        ];
        assert_eq!(check(&clean), Ok(()));
        let untyped = [("node.py", python), ("course/node.js", UNTYPED)];
        assert_eq!(check(&untyped), Err("findings of mypy, tsc".to_owned()));
        let server = |port| {
            format!(
                "import {{ WebSocketServer }} from \"ws\";\n\nnew WebSocketServer({{ port: {port} }});\n"
            )
        };
        assert_eq!(check(&[("course/projects/a.ts", &server("Number(process.env.PORT)"))]), Ok(()));
        assert!(check(&[("course/projects/a.ts", &server("process.env.PORT"))]).is_err());
        let careless = [
            ("tests/node.py", "import os\n"),
            ("course/node.test.js", "debugger;\nthrow new Error();\n"),
        ];
        assert_eq!(check(&careless), Err("findings of ruff, Biome, node --test".to_owned()));
        let go = |line| format!("package main\n\nfunc main() {{\n{line}\n}}\n");
        assert_eq!(check(&[("a.go", &go("\tprintln()")), ("b.go", &go("\tprint()"))]), Ok(()));
        let careless = go("return; println()");
        assert_eq!(check(&[("a.go", &careless)]), Err("findings of gofmt, go vet".to_owned()));
    }

    #[test]
    #[ignore = "needs the linters: `cargo xtask ci --only chores` runs it"]
    fn the_configurations_of_editors_leave_out_the_exempt_files_and_no_others() {
        let outside = check(&[("elsewhere/node.js", UNTYPED)]).unwrap_err();
        assert!(
            outside.starts_with("no project of tsconfig.json contains elsewhere/node.js"),
            "{outside}"
        );
        let unlisted = check_with(&[], &["course/old.js"]).unwrap_err();
        assert!(unlisted.ends_with("differ in `!course/old.js`"), "{unlisted}");
    }
}
