//! The page of a node's options, from `archipel node --help`.

use harness::{archipel, run};

use super::table;

/// A table of options for each heading of the help.
pub(super) fn page() -> String {
    let help =
        run(archipel().args(["node", "--help"]).env("COLUMNS", "100").env_remove("ARCHIPEL_HELP"))
            .success();
    let mut groups: Vec<(&str, Vec<(&str, String)>)> = Vec::new();
    for line in help.lines().filter(|line| !line.trim().is_empty()) {
        let text = line.trim();
        let indent = line.len() - line.trim_start().len();
        if indent == 0 {
            groups.push((text.trim_end_matches(':'), Vec::new()));
        } else if let Some((heading, options)) = groups.last_mut() {
            if indent <= 6 && text.starts_with('-') && !heading.starts_with("Example") {
                options.push((text, String::new()));
            } else if let Some((_, description)) = options.last_mut() {
                description.push_str(&format!(" {text}"));
            }
        }
    }
    let mut page = String::new();
    for (heading, options) in groups.into_iter().filter(|(_, options)| !options.is_empty()) {
        let rows: Vec<_> = options.into_iter().map(|(flag, text)| row(flag, text)).collect();
        page.push_str(&format!("## {heading}\n\n"));
        page.push_str(&table(&["option", "default", "environment", "meaning"], &rows));
    }
    assert!(page.contains("`--peers"), "the help has another layout: {help}");
    page
}

fn row(flag: &str, mut description: String) -> Vec<String> {
    let default = take_note(&mut description, "default").map(|value| format!("`{value}`"));
    let variable = take_note(&mut description, "env")
        .map(|setting| format!("`{}`", setting.split('=').next().unwrap()));
    if let Some(values) = take_note(&mut description, "possible values") {
        description.push_str(&format!(" One of: {values}."));
    }
    let meaning = description.split_whitespace().collect::<Vec<_>>().join(" ");
    vec![format!("`{flag}`"), default.unwrap_or_default(), variable.unwrap_or_default(), meaning]
}

/// Removes a note such as `[default: 3000]` from a description, and returns its value.
fn take_note(description: &mut String, name: &str) -> Option<String> {
    let (before, rest) = description.split_once(&format!("[{name}: "))?;
    let (value, after) = rest.split_once(']')?;
    let value = value.to_owned();
    *description = format!("{before}{after}");
    Some(value)
}
