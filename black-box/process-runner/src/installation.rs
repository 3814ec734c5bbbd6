//! Installation advice for a learner whose interpreter is missing, too old or broken.

use std::{
    env,
    path::Path,
    process::{Command, Stdio},
};

use node_tester::{language::Language, translate};

use crate::{
    program::find_on_path,
    toolchain::{Installation, Toolchain},
};

/// Says which version of an interpreter was found, and how to get one that runs the labs.
#[must_use]
pub fn installation_advice(toolchain: &Toolchain, language: Language) -> String {
    let Installation { site, windows_command, managers, variables, version_argument } =
        toolchain.installation;
    let command = if cfg!(windows) { windows_command } else { toolchain.command };
    let (major, minor) = toolchain.version_min;
    let needed = toolchain.requirement();
    let (manager, install) = local_manager(managers);
    let found = find_on_path(Path::new(command))
        .and_then(|path| Some((version_of(toolchain, &path)?, path)));
    let problem = match found.as_ref().map(|(version, path)| (version, path.display())) {
        Some((version, path)) if numbers(version) >= vec![major, minor] => {
            return translate!(
                language,
                "{path} has version {version}, which is recent enough, but the lab cannot run the program with it. \
                 Check the environment variables that begin with {variables}, and the program's `#!` line.",
                "{path} est en version {version}, ce qui suffit, mais le TP ne peut pas lancer le programme avec. \
                 Vérifiez les variables d'environnement qui commencent par {variables}, et la ligne `#!` du programme."
            );
        }
        Some((version, path)) => translate!(
            language,
            "The command `{command}` is too old: {path} has version {version}.",
            "La commande `{command}` est trop ancienne : {path} est en version {version}."
        ),
        None => translate!(
            language,
            "The command `{command}` is missing.",
            "La commande `{command}` est absente."
        ),
    };
    translate!(
        language,
        "{problem} Install {needed} or later from {site}, or with {manager}: `{install}`. Then open a new terminal, \
         and check with `{command} {version_argument}`.",
        "{problem} Installez {needed} ou une version plus récente depuis {site}, ou avec {manager} : `{install}`. \
         Ouvrez ensuite un nouveau terminal, et vérifiez avec `{command} {version_argument}`."
    )
}

/// Says how to replace a Node that is recent enough, but cannot run TypeScript.
#[must_use]
pub fn typescript_advice(toolchain: &Toolchain, language: Language) -> String {
    let Installation { site, managers, .. } = toolchain.installation;
    let (manager, install) = local_manager(managers);
    translate!(
        language,
        "The Node.js on this machine was built without TypeScript support, so your program was not run. Install \
         Node.js from {site}, or with {manager}: `{install}`. Then open a new terminal, and check with \
         `archipel lab doctor`.",
        "Le Node.js de cette machine a été compilé sans prise en charge de TypeScript : votre programme n'a donc pas \
         été lancé. Installez Node.js depuis {site}, ou avec {manager} : `{install}`. Ouvrez ensuite un nouveau \
         terminal, et vérifiez avec `archipel lab doctor`."
    )
}

/// The package manager of this operating system, and its command.
fn local_manager(managers: [(&'static str, &'static str); 3]) -> (&'static str, &'static str) {
    match env::consts::OS {
        "windows" => managers[0],
        "macos" => managers[1],
        _ => managers[2],
    }
}

/// The numbers in a version such as "22.6.0".
pub(crate) fn numbers(text: &str) -> Vec<u32> {
    text.split(|letter: char| !letter.is_ascii_digit())
        .filter_map(|word| word.parse().ok())
        .collect()
}

/// "20.11.1" from "v20.11.1", "3.8.2" from "Python 3.8.2", and "1.22.0" from "go version go1.22.0".
pub(crate) fn version_of(toolchain: &Toolchain, executable: &Path) -> Option<String> {
    let mut command = Command::new(executable);
    // Otherwise Go would download the version that a `go.mod` in the current folder asks for.
    command.arg(toolchain.installation.version_argument).env("GOTOOLCHAIN", "local");
    let output = command.env_remove("NODE_OPTIONS").stdin(Stdio::null()).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    text.split([' ', 'v', '\r', '\n'])
        .map(|word| word.trim_start_matches("go"))
        .find(|word| word.starts_with(|first: char| first.is_ascii_digit()))
        .map(str::to_owned)
}
