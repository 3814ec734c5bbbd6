//! The configuration file: the options of `archipel node` in TOML.
//!
//! The lines of the file are turned into flags and parsed before the other arguments, so one parser checks both.
//! `--print-config` takes its comments from the help texts, so they are always up to date.

use std::{ffi::OsString, fmt::Display, fs, path::Path};

use clap::{Arg, ArgAction, ArgMatches, Command, parser::ValueSource};
use toml::{Table, Value};

use front::text_encoding;

use crate::exit::{CommandError, CommandResult};

/// Options that only make sense on the command line.
const COMMAND_LINE_ONLY: [&str; 5] = ["config", "print_config", "check", "help", "stop_with_stdin"];

/// The flags for the file at `path`, without those that the command line or the environment sets.
pub(crate) fn flags(
    path: &Path,
    command: &Command,
    matches: &ArgMatches,
) -> CommandResult<Vec<OsString>> {
    let bytes = fs::read(path).map_err(|error| read_error(path, &error))?;
    parse(path, bytes, command, matches)
}

fn read_error(path: &Path, why: &dyn Display) -> CommandError {
    CommandError::usage(format!("The configuration file {} cannot be read: {why}.", path.display()))
}

/// Like [`flags`], with the bytes of the file.
pub(crate) fn parse(
    path: &Path,
    bytes: Vec<u8>,
    command: &Command,
    matches: &ArgMatches,
) -> CommandResult<Vec<OsString>> {
    let path_text = path.display();
    let text = text_encoding::decode_lines(bytes).map_err(|error| read_error(path, &error))?;
    let table: Table = text.parse().map_err(|error| {
        let advice =
            text.lines().position(|line| line.contains(['\u{a0}', '\u{202f}'])).map(|index| {
                format!("Line {} has a non-breaking space: type a normal one.\n", index + 1)
            });
        CommandError::usage(format!(
            "The configuration file {path_text} is not TOML.\n{}{error}",
            advice.unwrap_or_default()
        ))
    })?;
    let mut flags = Vec::new();
    for (name, value) in &table {
        let setting = settings(command).find(|setting| setting.get_long() == Some(name));
        let Some(setting) = setting else {
            return Err(CommandError::usage(format!(
                "The configuration file {path_text} contains {name:?}, which is not an option. `archipel node \
                 --print-config` shows all options."
            )));
        };
        let source = matches.value_source(setting.get_id().as_str());
        if matches!(source, Some(ValueSource::CommandLine | ValueSource::EnvVariable)) {
            continue;
        }
        push_flags(&mut flags, setting, name, value).map_err(|expected| {
            CommandError::usage(format!(
                "In the configuration file {path_text}, {name:?} must be {expected}."
            ))
        })?;
    }
    Ok(flags)
}

fn push_flags(
    flags: &mut Vec<OsString>,
    setting: &Arg,
    name: &str,
    value: &Value,
) -> Result<(), &'static str> {
    if matches!(setting.get_action(), ArgAction::SetTrue) {
        let is_set = value.as_bool().ok_or("true or false")?;
        if is_set {
            flags.push(format!("--{name}").into());
        }
        return Ok(());
    }
    let texts = match value {
        Value::Array(values) => values.iter().map(value_text).collect::<Option<Vec<String>>>(),
        value => value_text(value).map(|text| vec![text]),
    };
    let texts = texts.ok_or("a string, a number or a list of strings")?;
    flags.extend(texts.iter().map(|text| OsString::from(format!("--{name}={text}"))));
    Ok(())
}

fn value_text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Integer(number) => Some(number.to_string()),
        _ => None,
    }
}

/// Checks that [`print()`] loses nothing: a path can be any bytes, but TOML is UTF-8.
pub(crate) fn check_printable(command: &Command, matches: &ArgMatches) -> CommandResult<()> {
    let values = |setting: &Arg| matches.get_raw(setting.get_id().as_str()).into_iter().flatten();
    match settings(command).flat_map(values).find(|value| value.to_str().is_none()) {
        Some(value) => Err(CommandError::usage(format!(
            "{} is not UTF-8, so a configuration file cannot contain it. Choose another name.",
            value.display()
        ))),
        None => Ok(()),
    }
}

/// The current configuration as a TOML file with comments, which can be loaded again.
pub(crate) fn print(command: &Command, matches: &ArgMatches) -> String {
    let mut page = String::from(
        "# The configuration of one node: archipel node --config FILE\n# Each line is an option of `archipel node`. \
         Environment variables and the command line override it.\n",
    );
    let mut heading = None;
    for setting in settings(command) {
        if setting.get_help_heading() != heading {
            heading = setting.get_help_heading();
            page.push_str(&format!("\n# ---- {} ----\n", heading.unwrap_or("Options")));
        }
        page.push('\n');
        page.push_str(&help_comment(setting));
        page.push_str(&setting_line(setting, matches));
    }
    page
}

fn settings(command: &Command) -> impl Iterator<Item = &Arg> {
    command.get_arguments().filter(|it| !COMMAND_LINE_ONLY.contains(&it.get_id().as_str()))
}

fn help_comment(setting: &Arg) -> String {
    let help = setting.get_long_help().or_else(|| setting.get_help());
    let mut comment = String::new();
    for line in wrap(&help.map(ToString::to_string).unwrap_or_default()) {
        comment.push_str(&format!("# {line}\n"));
    }
    let values = setting.get_possible_values();
    if !values.is_empty() && !matches!(setting.get_action(), ArgAction::SetTrue) {
        let names: Vec<&str> = values.iter().map(clap::builder::PossibleValue::get_name).collect();
        comment.push_str(&format!("# One of: {}.\n", names.join(", ")));
    }
    if let Some(variable) = setting.get_env() {
        comment.push_str(&format!("# Environment: {}.\n", variable.to_string_lossy()));
    }
    comment
}

/// Wraps `text` at about 90 characters.
fn wrap(text: &str) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split_whitespace() {
        let last = lines.last_mut().expect("there is a line");
        if last.len() + word.len() > 90 {
            lines.push(word.to_owned());
        } else {
            if !last.is_empty() {
                last.push(' ');
            }
            last.push_str(word);
        }
    }
    lines
}

fn setting_line(setting: &Arg, matches: &ArgMatches) -> String {
    let name = setting.get_long().expect("every setting has a long flag");
    let id = setting.get_id().as_str();
    if matches!(setting.get_action(), ArgAction::SetTrue) {
        return format!("{name} = {}\n", matches.get_flag(id));
    }
    let raw: Vec<String> = matches
        .get_raw(id)
        .into_iter()
        .flatten()
        .map(|value| value.to_string_lossy().into_owned())
        .collect();
    let is_list = matches!(setting.get_action(), ArgAction::Append);
    match raw.as_slice() {
        [] => format!("# {name} = {}\n", if is_list { "[]" } else { "..." }),
        [value] if !is_list => match value.parse::<i64>() {
            // A token such as 007 is no number.
            Ok(number) if number.to_string() == *value => format!("{name} = {number}\n"),
            _ => format!("{name} = {}\n", Value::from(value.as_str())),
        },
        values => format!("{name} = {}\n", Value::from(values.to_vec())),
    }
}
