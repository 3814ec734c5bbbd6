//! The groups in which `archipel --help` lists the commands.

use std::fmt::Write;

use clap::Command;

/// The commands that a beginner needs, in the order of use.
const FIRST_COMMANDS: &str = "\
Start here:
  archipel learn                   Open the course in your browser
  archipel lab new echo --python   Create the first lab, in the folder echo
  archipel lab check               Test your code, in the folder of a lab
";

/// The heading of each group, with its commands.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Learn", &["learn", "lab", "exercise", "play", "class"]),
    ("Test", &["chaos", "check", "sim"]),
    ("Run", &["up", "fault", "node", "shop"]),
    ("Use", &["kv", "queue", "chat", "dynamo", "dht"]),
    (
        "Operate",
        &[
            "status", "doctor", "member", "leader", "backup", "restore", "import", "export",
            "certs", "user", "bench", "replay",
        ],
    ),
    ("Help", &["docs", "openapi", "completions", "man"]),
];

/// The width of the column of names, with the spaces around it.
const NAME_COLUMNS: usize = 15;
/// The width of the list.
const COLUMNS: usize = 80;

/// Replaces clap's single list of commands by the first commands and the groups.
pub(super) fn with_groups(root: Command) -> Command {
    let mut list = String::new();
    for (heading, names) in GROUPS {
        let _ = writeln!(list, "{heading}:");
        for command in names.iter().filter_map(|name| root.find_subcommand(name)) {
            list.push_str(&row(command));
        }
        list.push('\n');
    }
    root.help_template(format!(
        "{{about-with-newline}}\n{FIRST_COMMANDS}\n{{usage-heading}} {{usage}}\n\n\
         {list}Options:\n{{options}}{{after-help}}"
    ))
}

/// The name of a command, and its summary in as many lines as it needs.
fn row(command: &Command) -> String {
    let summary = command.get_about().map(ToString::to_string).unwrap_or_default();
    let mut text = String::new();
    let mut line = format!("  {}", command.get_name());
    for word in summary.split_whitespace() {
        if line.len() + 1 + word.len() > COLUMNS {
            let _ = writeln!(text, "{line}");
            line.clear();
        }
        line = format!("{line:width$} {word}", width = NAME_COLUMNS - 1);
    }
    format!("{text}{line}\n")
}

#[cfg(test)]
mod tests {
    use super::GROUPS;
    use crate::arguments::command;

    #[test]
    fn each_visible_command_is_in_one_group() {
        let mut root = command();
        let visible = root.get_subcommands().filter(|command| !command.is_hide_set());
        let mut visible: Vec<String> =
            visible.map(|command| command.get_name().to_owned()).collect();
        let mut grouped: Vec<&str> =
            GROUPS.iter().flat_map(|(_, names)| names.iter().copied()).collect();
        visible.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, visible);
        let help = root.render_help().to_string();
        for name in visible {
            assert_eq!(help.matches(&format!("\n  {name} ")).count(), 1, "{name} in {help}");
        }
    }
}
