//! Compares the results of small scripts with those of a real Redis 7.0.
//!
//! A case is a script, a line `---` and the expected result, and ends with a blank line. To update the results, run
//! `LUA_ORACLE=7000 cargo test --test lua redis` with the port of a Redis server on this machine. This
//! writes the golden files, and `git diff` shows the changes.

#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

mod oracle;

use std::{fs, path::Path};

use archipel_lua::{Error, Host, Limits, Lua, Value, compile};

/// A Lua function that formats values in one line. Keys are sorted, since the order of `pairs` differs between the two
/// implementations.
const SHOW: &str = include_str!("show.lua");

/// Wraps the script of a case so that it returns its results or its error as a string. The case begins on the first
/// line.
fn whole_script(case: &str) -> String {
    let show: Vec<_> = SHOW.lines().map(str::trim).collect();
    format!("{} return all(pcall(function() {case}\nend))", show.join(" "))
}

struct NoHost;

impl Host for NoHost {
    fn call(
        &mut self,
        _function: u16,
        lua: &mut Lua,
        _arguments: &[Value],
    ) -> Result<Value, Error> {
        Err(lua.error("there is no host"))
    }
}

fn run_ours(case: &str) -> String {
    let program = match compile("user_script", whole_script(case).as_bytes()) {
        Ok(program) => program,
        Err(error) => return format!("compile: {}", String::from_utf8_lossy(&error)),
    };
    let limits = Limits { steps: 100_000_000, memory_bytes: 64 << 20, depth: 10_000 };
    let mut lua = Lua::new(&program, limits);
    lua.add_coroutines().unwrap();
    let keys = lua.table().unwrap();
    lua.set_global("KEYS", Value::Table(keys)).unwrap();
    match lua.run(&mut NoHost) {
        Ok(values) => String::from_utf8_lossy(lua.bytes(values[0]).unwrap()).into_owned(),
        Err(Error::Raised(value)) => format!("raised: {:?}", lua.text(value)),
        Err(error) => format!("stopped: {error:?}"),
    }
}

/// Parses the scripts of a golden file and their results.
fn cases(text: &str) -> Vec<(String, String)> {
    let mut cases = Vec::new();
    for case in text.split("\n\n").filter(|case| !case.trim().is_empty()) {
        let (script, result) = case.split_once("\n---").unwrap_or((case, ""));
        cases.push((script.trim_matches('\n').to_owned(), result.trim_matches('\n').to_owned()));
    }
    cases
}

#[test]
fn scripts_return_the_same_results_as_in_redis() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden");
    let mut files: Vec<_> =
        folder_listing::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    let mut differences = Vec::new();
    for file in files {
        let mut text = fs::read_to_string(&file).unwrap();
        if let Ok(port) = std::env::var("LUA_ORACLE") {
            let mut oracle = oracle::Oracle::connect(port.parse().unwrap());
            let updated = cases(&text).into_iter().map(|(script, _)| {
                let result = oracle.eval(&whole_script(&script));
                format!("{script}\n---\n{result}\n")
            });
            text = updated.collect::<Vec<_>>().join("\n");
            fs::write(&file, &text).unwrap();
        }
        for (script, theirs) in cases(&text) {
            let ours = run_ours(&script);
            if ours != theirs {
                let name = file.file_stem().unwrap().to_string_lossy().into_owned();
                differences.push(format!("{name}: {script}\n  redis: {theirs}\n  ours:  {ours}"));
            }
        }
    }
    assert!(differences.is_empty(), "{} differ:\n{}", differences.len(), differences.join("\n"));
}
