//! Adapts the page of a project for a learner whose language the book does not show. Its examples stay in Python.

use labs::{CodeLanguage, choice::choose};
use node_tester::translate;
use projects::Project;

use crate::{
    Language,
    project_inserts::{STAGE_HEADINGS, page_source, render_markdown},
};

/// The commands with which the pages start a Python server. No command is a suffix of a later command.
const PYTHON_COMMANDS: [&str; 4] =
    [".venv/bin/python main.py", ".venv\\Scripts\\python main.py", "python3 main.py", "py main.py"];
/// Pairs of instructions: how a page asks to copy an example, and the replacement for a learner who uses another
/// language.
const INSTRUCTIONS: [(&str, &str); 4] = [
    ("Add this server ", "Translate this server from Python, and add it "),
    ("Add it to `main.py`", "Translate it from Python, and add it to `main.py`"),
    ("Ajoutez ce serveur ", "Traduisez ce serveur écrit en Python, et ajoutez-le "),
    ("Ajoutez-le à `main.py`", "Il est écrit en Python : traduisez-le, et ajoutez-le à `main.py`"),
];
/// Debian's package for the first word of a command.
const PACKAGES: [(&str, &str); 7] = [
    ("java", "default-jdk-headless"),
    ("mvn", "default-jdk-headless maven"),
    ("cargo", "cargo"),
    ("node", "nodejs"),
    ("php", "php-cli"),
    ("ruby", "ruby"),
    ("elixir", "elixir"),
];

/// The README of a folder whose server is started by `command`, which has these `words`.
#[must_use]
pub fn project_for_command(
    project: &Project,
    command: &str,
    words: &[String],
    language: Language,
) -> String {
    let page = page_source(project, language);
    let name = &project.name;
    let (before, rest) = page.split_once("{{#project ").unwrap_or_default();
    let stages = &rest[rest.find(language.choose(STAGE_HEADINGS)).unwrap_or(0)..];
    let before = match &project.library_of {
        Some(lab) => format!(
            "{}\n\n{}\n\n",
            before.lines().next().unwrap_or_default(),
            about_lab(lab, language)
        ),
        None => before.to_owned(),
    };
    let stages = stages.replace(
        &format!("{{{{#project-file {name} Dockerfile}}}}"),
        &dockerfile(project, words, language),
    );
    let page =
        format!("{before}{{{{#project {name}}}}}\n\n{}\n\n{stages}", about_settings(language));
    let program = language.choose(["your program", "votre programme"]);
    let tools = language.choose(["the tools of your language", "les outils de votre langage"]);
    let page = replace_python(&page, tools, command)
        .replace("`main.py`", program)
        .replace("`node.py`", program);
    render_markdown(project, &page, CodeLanguage::Python, language)
}

/// Selects the Python version of the page, and replaces the image's tools and the command that starts the server.
pub(crate) fn replace_python(page: &str, tools: &str, command: &str) -> String {
    let page = page.replace("{{Python|Node.js}}", tools).replace("{{Python|Node}}", tools);
    let page = PYTHON_COMMANDS
        .iter()
        .fold(choose(&page, CodeLanguage::Python), |page, phrase| page.replace(phrase, "\0"));
    let page =
        INSTRUCTIONS.iter().fold(page, |page, (copy, translate)| page.replace(copy, translate));
    let remarks = ["on Windows, ", "on Windows,\n", "sous Windows, ", "sous Windows,\n"];
    remarks
        .iter()
        .fold(page, |page, prefix| page.replace(&format!(" ({prefix}`\0`)"), ""))
        .replace('\0', command)
}

fn about_lab(lab: &str, language: Language) -> String {
    translate!(
        language,
        "You write two parts: the program of the lab {lab}, and below it a library with real HTTP, real timers and a\n\
         real file. `archipel lab solution {lab} --python` prints that program, which you can translate. The stages\n\
         describe the library, with the names that this program calls.",
        "Vous écrivez deux parties : le programme du TP {lab} et, en dessous, une bibliothèque avec du vrai HTTP, de\n\
         vrais minuteurs et un vrai fichier. `archipel lab solution {lab} --python` affiche ce programme, que vous\n\
         pouvez traduire. Les étapes décrivent la bibliothèque, avec les noms que ce programme appelle."
    )
}

fn about_settings(language: Language) -> &'static str {
    language.choose([
        "There is no starter for your language: write your server in this folder, where the check runs the command in\n\
         `lab.toml`. **The examples and the advice on libraries are for Python**, so translate them. The programs\n\
         that come with this folder need Python too. Your server gets its settings from environment variables:\n\n\
         | variable | meaning |\n|---|---|\n\
         | `HOST`, `PORT` | where it listens; by default, use `127.0.0.1` and the port of the examples |\n\
         | `NAME` | its name, such as `n1` |\n\
         | `PEERS` | the other nodes, as in `n2=127.0.0.1:4002,n3=127.0.0.1:4003`; it may be empty |\n\
         | `DATA` | a folder that survives a restart |",
        "Votre langage n'a pas de code de départ : écrivez votre serveur dans ce dossier, où la vérification lance la\n\
         commande de `lab.toml`. **Les exemples et les conseils sur les bibliothèques valent pour Python** : à vous\n\
         de les traduire. Les programmes fournis avec ce dossier demandent aussi Python. Votre serveur reçoit ses\n\
         réglages par des variables d'environnement :\n\n\
         | variable | signification |\n|---|---|\n\
         | `HOST`, `PORT` | où il écoute ; par défaut, prenez `127.0.0.1` et le port des exemples |\n\
         | `NAME` | son nom, par exemple `n1` |\n\
         | `PEERS` | les autres nœuds, comme `n2=127.0.0.1:4002,n3=127.0.0.1:4003` ; peut être vide |\n\
         | `DATA` | un dossier qui survit à un redémarrage |",
    ])
}

/// The Dockerfile for Python, with another base and the learner's command.
fn dockerfile(project: &Project, words: &[String], language: Language) -> String {
    let known =
        PACKAGES.iter().find(|(program, _)| words.first().is_some_and(|word| word == program));
    let files = project.starter_files(CodeLanguage::Python, language);
    let own = project.own_file(CodeLanguage::Python);
    let is_supplied = |name: &String| *name != own && name.rsplit('.').next() == Some("py");
    let python =
        files[1..].iter().any(|(name, _)| is_supplied(name)).then_some("python3 python-is-python3");
    let packages = Vec::from_iter(
        ["ca-certificates"].into_iter().chain(python).chain(known.map(|package| package.1)),
    )
    .join(" ");
    let comment = language.choose([
        "# Add the Debian packages that your program needs, and any command that builds it.",
        "# Ajoutez les paquets Debian dont votre programme a besoin, et l'éventuelle commande qui le compile.",
    ]);
    let adapt = |line: &str| match line.split_once(' ').unwrap_or_default() {
        ("FROM", image) if image.starts_with("python") => {
            let name = image.find(' ').map_or("", |at| &image[at..]);
            Some(format!(
                "FROM debian:trixie-slim{name}\n{comment}\nRUN apt-get update && apt-get install --yes {packages}"
            ))
        }
        _ if line.contains("requirements.txt") => None,
        ("COPY", files) if files.contains("main.py") || files.contains('*') => {
            Some("COPY . .".to_owned())
        }
        ("CMD", command) if command.contains("main.py") => {
            Some(format!("CMD {}", serde_json::json!(words)))
        }
        _ if python.is_none() => Some(line.replace(" PYTHONUNBUFFERED=1", "")),
        _ => Some(line.to_owned()),
    };
    let lines = project.file("python.Dockerfile").unwrap_or_default().lines().filter_map(adapt);
    format!("```dockerfile\n{}\n```", Vec::from_iter(lines).join("\n"))
}
