//! The configuration file: the options of `archipel node` in TOML.
//!
//! The lines of the file are turned into flags and parsed before the other arguments, so one parser checks both.
//! `--print-config` takes its comments from the help texts, so they are always up to date.

use std::{
    any::TypeId,
    collections::BTreeMap,
    ffi::OsString,
    fmt::Display,
    fs,
    path::{Path, PathBuf},
};

use clap::{Arg, ArgAction, ArgMatches, Command, parser::ValueSource};
use command::exit::{CommandError, CommandResult};
use framework::text_encoding;
use toml::{Spanned, Value};

use super::config_values::{check_unit, current_form};

/// Options that only make sense on the command line.
const COMMAND_LINE_ONLY: [&str; 6] =
    ["config", "print_config", "check", "help", "stop_with_stdin", "peer_route"];

/// A key of the file with its value.
struct Line {
    /// The file and the line, as `node1.toml:7`.
    place: String,
    key: String,
    value: Value,
}

/// The flags for the file at `path`, without those that the command line or the environment sets.
pub fn flags(path: &Path, command: &Command, matches: &ArgMatches) -> CommandResult<Vec<OsString>> {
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
    let mut flags = Vec::new();
    let mut keys = BTreeMap::new();
    for Line { place, key, value } in lines(path, bytes)? {
        let error = |what: String| CommandError::usage(format!("{place}: {what}"));
        let setting = settings(command).find(|setting| names(setting).any(|name| name == key));
        let setting = setting.ok_or_else(|| error(unknown_key(command, &key, &value)))?;
        if let Some(other) = keys.insert(setting.get_id(), key.clone()) {
            return Err(error(format!("{key:?} and {other:?} are the same option. Remove one.")));
        }
        let source = matches.value_source(setting.get_id().as_str());
        if !matches!(source, Some(ValueSource::CommandLine | ValueSource::EnvVariable)) {
            // Only `--check` refuses a suspicious path. A normal start accepts it, for backward compatibility.
            let is_checking = matches!(matches.try_get_one::<bool>("check"), Ok(Some(true)));
            let suspicious = match value.as_str() {
                Some(text) if is_checking => suspicious_path(setting, text),
                _ => None,
            };
            let own = suspicious.map_or_else(|| flags_of(setting, &key, &value), Err);
            flags.extend(
                own.map_err(|why| error(format!("The value of {key:?} is invalid: {why}.")))?,
            );
        }
    }
    Ok(flags)
}

/// The keys of a file, from top to bottom.
fn lines(path: &Path, bytes: Vec<u8>) -> CommandResult<Vec<Line>> {
    let text = text_encoding::decode_lines(bytes).map_err(|error| read_error(path, &error))?;
    let place = |offset: usize| {
        let line = 1 + text.get(..offset).unwrap_or(&text).matches('\n').count();
        format!("{}:{line}", path.display())
    };
    let table: BTreeMap<Spanned<String>, Value> = toml::from_str(&text).map_err(|error| {
        let advice =
            text.lines().position(|line| line.contains(['\u{a0}', '\u{202f}'])).map(|index| {
                format!(
                    "Line {} has a non-breaking space: replace it with a normal space.\n",
                    index + 1
                )
            });
        CommandError::usage(format!(
            "{}: The configuration file is not TOML.\n{}{error}",
            place(error.span().map_or(0, |span| span.start)),
            advice.unwrap_or_default()
        ))
    })?;
    let mut entries: Vec<_> = table.into_iter().collect();
    entries.sort_by_key(|(key, _)| key.span().start);
    let line = |(key, value): (Spanned<String>, Value)| Line {
        place: place(key.span().start),
        key: key.into_inner(),
        value,
    };
    Ok(entries.into_iter().map(line).collect())
}

/// The file and the line in which `key` has this value, if there is one.
pub(crate) fn place_of(path: &Path, key: &str, value: &str) -> Option<String> {
    let mut lines = lines(path, fs::read(path).ok()?).ok()?.into_iter();
    lines.find(|line| line.key == key && line.value.as_str() == Some(value)).map(|line| line.place)
}

/// The error for options that are valid individually, but not in combination.
pub fn combination_error(path: &Path, error: &clap::Error) -> CommandError {
    let text = error.to_string();
    let reason = text.split("\n\n").next().unwrap_or_default().trim_start_matches("error: ");
    CommandError::usage(format!(
        "{}: The file lacks a required option, or contains options that conflict: {reason}",
        path.display()
    ))
}

/// The current name of a setting, and its old ones.
fn names(setting: &Arg) -> impl Iterator<Item = &str> {
    setting.get_long().into_iter().chain(setting.get_aliases().into_iter().flatten())
}

/// Says that a key is unknown, and which one is closest.
fn unknown_key(command: &Command, key: &str, value: &Value) -> String {
    if value.is_table() {
        return format!(
            "The file has the section [{key}], which is not an option. Write all keys without sections."
        );
    }
    let wanted = key.to_lowercase().replace('_', "-");
    // `heartbeat` is closer to `heartbeat-interval` than to any short key.
    let distance = |name: &str| {
        let edits = strsim::osa_distance(&wanted, name);
        if wanted.len() > 3 && name.contains(&wanted) {
            (edits.min(2), edits)
        } else {
            (edits, edits)
        }
    };
    let closest = settings(command).min_by_key(|setting| names(setting).map(distance).min());
    format!(
        "The file contains {key:?}, which is not an option. The closest one is {:?}. `archipel node --print-config` \
         lists all options.",
        closest.and_then(Arg::get_long).expect("a node has options")
    )
}

/// The flags for one key, or why its value is invalid.
fn flags_of(setting: &Arg, key: &str, value: &Value) -> Result<Vec<OsString>, String> {
    if matches!(setting.get_action(), ArgAction::SetTrue) {
        let is_set = value.as_bool().ok_or("it must be true or false")?;
        return Ok(is_set.then(|| format!("--{key}").into()).into_iter().collect());
    }
    let texts = match value {
        Value::Array(values) => values.iter().map(value_text).collect::<Option<Vec<String>>>(),
        value => value_text(value).map(|text| vec![text]),
    };
    let texts = texts.ok_or("it must be a string, a number or a list of strings")?;
    if texts.len() > 1 && !matches!(setting.get_action(), ArgAction::Append) {
        return Err("it must be one value, not a list".to_owned());
    }
    for text in &texts {
        check_value(setting, text)?;
        if setting.get_long() == Some(key) {
            check_unit(setting, text)?;
        }
    }
    Ok(texts.iter().map(|text| format!("--{key}={text}").into()).collect())
}

/// Why a path that does not exist is probably not the one that was meant.
fn suspicious_path(setting: &Arg, text: &str) -> Option<String> {
    if setting.get_value_parser().type_id() != TypeId::of::<PathBuf>() || Path::new(text).exists() {
        None
    } else if text.starts_with('~') {
        Some(format!("only a shell expands the ~ in {text:?}; write the full path"))
    } else {
        (text.trim() != text).then(|| format!("{text:?} begins or ends with a space"))
    }
}

/// Runs the option's own parser on one value, so that an error can name the line.
fn check_value(setting: &Arg, text: &str) -> Result<(), String> {
    let parser = setting.get_value_parser();
    let alone = Arg::new("value")
        .value_parser(parser.clone())
        .value_delimiter(setting.get_value_delimiter());
    let Err(error) = Command::new("node").arg(alone).try_get_matches_from(["node", "--", text])
    else {
        return Ok(());
    };
    let values = setting.get_possible_values();
    let values: Vec<&str> = values.iter().map(clap::builder::PossibleValue::get_name).collect();
    Err(match std::error::Error::source(&error) {
        Some(reason) => match command::number::advice(reason) {
            Some(advice) => format!("{text:?}: {advice}"),
            None => format!("{text:?}: {reason}"),
        },
        None if values.is_empty() => format!("{text:?}: {}", error.kind()),
        None => format!("{text:?} is not one of {}", values.join(", ")),
    })
}

fn value_text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Integer(number) => Some(number.to_string()),
        // The decimal point is kept, so that an integer option refuses the value.
        Value::Float(number) => Some(format!("{number:?}")),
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
    command
        .get_arguments()
        .filter(|argument| !COMMAND_LINE_ONLY.contains(&argument.get_id().as_str()))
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
    if let Some(value) = current_form(matches, id) {
        return format!("{name} = {value}\n");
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
            // A token such as 007 is not a number.
            Ok(number) if number.to_string() == *value => format!("{name} = {number}\n"),
            _ => format!("{name} = {}\n", Value::from(value.as_str())),
        },
        values => format!("{name} = {}\n", Value::from(values.to_vec())),
    }
}
