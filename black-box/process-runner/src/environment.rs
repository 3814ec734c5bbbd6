//! Removes the Python and Node environment variables that could change a program's verdict.
//!
//! Variables that locate the interpreter and its packages are kept, such as `PYTHONHOME`, `PYTHONPATH` and `NODE_PATH`.
//! To get the effect of a removed variable, pass the equivalent option to the interpreter: `python3 -X dev main.py`.

use std::{env, process::Command};

const REMOVED: &[&str] = &[
    // These change what is imported, what code means, or how it reads its input.
    "PYTHONSAFEPATH",
    "PYTHONCASEOK",
    "PYTHONEXECUTABLE",
    "PYTHONOPTIMIZE",
    "PYTHONINSPECT",
    "PYTHONIOENCODING",
    "PYTHONLEGACYWINDOWSFSENCODING",
    "PYTHONLEGACYWINDOWSSTDIO",
    "PYTHON_GIL",
    "PYTHON_LAZY_IMPORTS",
    "PYTHON_PRESITE",
    // These turn warnings into errors, fill the log, or slow a program down.
    "PYTHONWARNINGS",
    "PYTHONWARNDEFAULTENCODING",
    "PYTHONDEVMODE",
    "PYTHONASYNCIODEBUG",
    "PYTHONDEBUG",
    "PYTHONVERBOSE",
    "PYTHONPROFILEIMPORTTIME",
    "PYTHONTRACEMALLOC",
    "PYTHONMALLOC",
    "PYTHONMALLOCSTATS",
    "PYTHONPERFSUPPORT",
    "PYTHON_PERF_JIT_SUPPORT",
    "NODE_DEBUG",
    "NODE_DEBUG_NATIVE",
    "NODE_PENDING_DEPRECATION",
    "NODE_V8_COVERAGE",
    // These change the tracebacks that the lab reads.
    "FORCE_COLOR",
    "GOTRACEBACK",
    "PYTHON_COLORS",
    "PYTHONNODEBUGRANGES",
    // These connect Node to the program that has started the lab.
    "NODE_CHANNEL_FD",
    "NODE_UNIQUE_ID",
    "VSCODE_INSPECTOR_OPTIONS",
];

/// The prefixes of the options that are removed from `NODE_OPTIONS`.
const REMOVED_OPTIONS: &[&str] = &[
    "--inspect-brk",
    "--inspect-wait",
    "--watch",
    "--input-type",
    "--no-strip-types",
    "--no-experimental-strip-types",
    "--jitless",
    "--permission",
    "--experimental-permission",
    "--allow-",
    "--frozen-intrinsics",
    "--throw-deprecation",
    "--unhandled-rejections",
    "--abort-on-uncaught-exception",
    "--trace-",
];

/// Prepares the environment of a command that may start Python or Node.
pub(crate) fn prepare(command: &mut Command) {
    for name in REMOVED {
        command.env_remove(name);
    }
    // Otherwise Python's pipes have the encoding of the locale, which is cp1252 on Windows in western Europe.
    command.env("PYTHONUTF8", "1");
    if let Ok(options) = env::var("NODE_OPTIONS") {
        command.env("NODE_OPTIONS", kept_options(&options));
    }
}

/// An option's value is kept or removed together with the option. Node accepts `_` for `-` in option names.
fn kept_options(options: &str) -> String {
    let mut is_kept = true;
    let mut is_quoted = false;
    let words = options.split(' ').filter(|word| {
        let name = word.trim_start_matches('"').replace('_', "-");
        if !is_quoted && name.starts_with('-') {
            is_kept = !REMOVED_OPTIONS.iter().any(|removed| name.starts_with(removed));
        }
        is_quoted ^= word.replace("\\\"", "").matches('"').count() % 2 == 1;
        is_kept
    });
    words.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::kept_options;

    #[test]
    fn a_nodejs_option_is_removed_together_with_its_value() {
        let options = r#"--input-type module -r "a --watch.js" --inspect_brk=9 --expose-gc"#;
        assert_eq!(kept_options(options), r#"-r "a --watch.js" --expose-gc"#);
    }
}
