//! The commands, arguments and options, as listed in the program's short help.

use harness::{archipel, run};

use crate::promises::list::{List, check_promises};

#[test]
fn every_command_and_option_is_still_there() {
    let mut today = List::default();
    add(&mut today, &mut Vec::new());
    check_promises("commands.txt", &today);
}

/// Adds a command and its subcommands.
fn add(list: &mut List, command: &mut Vec<String>) {
    let help = run(archipel().args(&*command).arg("-h")).success();
    let name = [&["archipel".to_owned()], command.as_slice()].concat().join(" ");
    list.add_subject(&name);
    let below = subcommands(&help);
    if below.is_empty() {
        add_arguments(list, &name, usage(&help, command.len()));
    }
    let mut position = 0;
    for line in option_lines(&help) {
        add_option(list, &name, &mut position, &line);
    }
    for word in below {
        command.push(word);
        add(list, command);
        command.pop();
    }
}

/// The subcommands in a help text.
fn subcommands(help: &str) -> Vec<String> {
    let lines = help.lines().skip_while(|line| *line != "Commands:").skip(1);
    let names = lines.take_while(|line| !line.is_empty()).filter_map(|line| {
        let name = line.strip_prefix("  ").filter(|name| !name.starts_with(' '))?;
        name.split(' ').next().map(str::to_owned)
    });
    names.filter(|name| name != "help").collect()
}

/// The part of the usage line after the command.
fn usage(help: &str, args: usize) -> &str {
    let line = help.lines().find_map(|line| line.strip_prefix("Usage: "));
    let line = line.expect("help says how a command is used");
    // The program may have any name.
    line.splitn(args + 2, ' ').nth(args + 1).unwrap_or_default()
}

/// Adds a command's positional arguments: `[OPTIONS] --must <BE> <SAID> [MAY]... [-- <FOR OTHERS>...]`
fn add_arguments(list: &mut List, name: &str, mut usage: &str) {
    let mut position = 0;
    while let Some(first) = usage.chars().next() {
        let end = match first {
            '[' => usage.find(']').map(|end| end + 1),
            '<' => usage.find('>').map(|end| end + 1),
            _ => usage.find(' '),
        };
        let (part, rest) = usage.split_at(end.unwrap_or(usage.len()));
        let (has_more, rest) = rest.strip_prefix("...").map_or((false, rest), |rest| (true, rest));
        usage = rest.trim_start();
        if part == "[OPTIONS]" {
            continue;
        }
        if part.starts_with("[-- ") {
            list.add_line(name, "takes words after --".to_owned());
        } else if part.starts_with("--") {
            list.add_line(name, format!("needs {part}"));
            // The option's value.
            usage = usage.split_once("> ").map_or("", |(_, rest)| rest);
        } else {
            position += 1;
            list.add_line(name, format!("takes word {position}"));
            if has_more {
                list.add_line(name, format!("takes more than {position} words"));
            }
            if first == '<' {
                list.add_line(name, format!("needs word {position}"));
            }
        }
    }
}

/// Each argument and option with its description, on one line.
fn option_lines(help: &str) -> Vec<String> {
    // The rest is prose.
    let (help, _) = help.split_once("\nExamples:\n").unwrap_or((help, ""));
    let mut explained: Vec<String> = Vec::new();
    let mut is_about_one = false;
    for line in help.lines() {
        let text = line.trim_start();
        let indent = line.len() - text.len();
        if (2..=6).contains(&indent) && text.starts_with(['-', '<', '[']) {
            explained.push(text.to_owned());
            is_about_one = true;
        } else if is_about_one && indent > 6 {
            let last = explained.last_mut().expect("one has begun");
            // The description may begin on its own line.
            last.push_str(if last.contains("  ") { " " } else { "  " });
            last.push_str(text);
        } else {
            is_about_one = false;
        }
    }
    explained
}

/// Adds an option: `-s, --long <VALUE>  What it is for [env: NAME=] [default: this] [possible values: this, that]`, or
/// a positional argument with the same kind of description.
fn add_option(list: &mut List, command: &str, position: &mut u32, line: &str) {
    let (names, about) = line.split_once("  ").unwrap_or((line, ""));
    // An option whose value may be left out: `--long [<VALUE>]`.
    let is_value_optional = names.contains(" [<");
    let names = names.replace(" [<", " <");
    let (names, value) =
        names.split_once(" <").map_or((&*names, None), |(names, value)| (names, Some(value)));
    let mut name = names.rsplit(", ").next().expect("a text has an end").to_owned();
    if name == "--help" {
        return;
    }
    let attribute = |what: &str| {
        let (_, rest) = about.split_once(&format!("[{what}: "))?;
        rest.split_once(']').map(|(attribute, _)| attribute)
    };
    if name.starts_with('-') {
        let with_value = if value.is_some() { " with a value" } else { "" };
        let aliases = attribute("alias").or_else(|| attribute("aliases"));
        for name in [names].into_iter().chain(aliases).flat_map(|names| names.split(", ")) {
            list.add_line(command, format!("takes {name}{with_value}"));
            if is_value_optional {
                list.add_line(command, format!("takes {name}"));
            }
        }
    } else {
        *position += 1;
        name = format!("word {position}");
    }
    for possible in attribute("possible values").into_iter().flat_map(|values| values.split(", ")) {
        list.add_line(command, format!("takes {name} {possible}"));
    }
    if let Some((variable, _)) = attribute("env").and_then(|variable| variable.split_once('=')) {
        list.add_line(command, format!("takes {name} from {variable}"));
    }
    // Default quantities and durations may be changed. Default locations may not.
    let is_measure = |default: &str| default.parse::<u64>().is_ok() && value != Some("PORT>");
    if let Some(default) = attribute("default").filter(|default| !is_measure(default)) {
        list.add_line(command, format!("takes {name} as {default} if it is not said"));
    }
}
