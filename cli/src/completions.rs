//! `archipel completions`: scripts for the completion of commands and options in a shell.

use clap::{Arg, Args, Command, ValueHint};
use clap_complete::Shell;
use command::exit::{CommandResult, Exit};

/// Print the completion script for a shell.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  eval \"$(archipel completions bash)\"
  archipel completions bash | sudo tee /etc/bash_completion.d/archipel
  archipel completions zsh > \"${fpath[1]}/_archipel\"
  archipel completions fish > ~/.config/fish/completions/archipel.fish")]
pub(crate) struct CompletionsOptions {
    /// The shell.
    shell: Shell,
}

/// Additions for bash: they complete names of cluster members, and offer no files where none are expected.
const BASH_MEMBER_COMPLETION: &str = r#"
_archipel_or_members() {
    case "${COMP_WORDS[*]:1:2} ${COMP_WORDS[COMP_CWORD - 1]}" in
        "member remove remove" | "member promote promote" | "leader transfer --to")
            local members
            members=$("${COMP_WORDS[0]}" member list --timeout 1s 2>/dev/null | awk 'NR > 1 { print $1 }')
            COMPREPLY=($(compgen -W "$members" -- "${COMP_WORDS[COMP_CWORD]}")) ;;
        "fault "*)
            case "${COMP_WORDS[COMP_CWORD - 1]}" in
                fault | --dir) _archipel "$@" ;;
                *)
                    local nodes
                    nodes=$("${COMP_WORDS[0]}" fault list 2>/dev/null | awk '/^node[0-9]/ { print $1 }')
                    COMPREPLY=($(compgen -W "$nodes --dir --json" -- "${COMP_WORDS[COMP_CWORD]}")) ;;
            esac ;;
        *) _archipel "$@" ;;
    esac
}
# The bash of macOS is older than the option nosort.
complete -F _archipel_or_members -o nosort archipel 2>/dev/null || complete -F _archipel_or_members archipel
"#;

/// Prints the completion script.
pub(crate) fn run(options: &CompletionsOptions, program: &Command) -> CommandResult {
    print!("{}", script(options.shell, program));
    if options.shell == Shell::Bash {
        print!("{BASH_MEMBER_COMPLETION}");
    }
    Ok(Exit::Success)
}

fn script(shell: Shell, program: &Command) -> String {
    let mut script = Vec::new();
    let mut command = with_hints(visible(program)).version(env!("CARGO_PKG_VERSION"));
    clap_complete::generate(shell, &mut command, "archipel", &mut script);
    String::from_utf8_lossy(&script).into_owned()
}

/// A copy without hidden commands and options, which `clap_complete` would offer too. Conflicts between options are
/// left out, because they may name hidden ones.
fn visible(command: &Command) -> Command {
    Command::new(command.get_name().to_owned())
        .about(command.get_about().cloned().unwrap_or_default())
        .args(command.get_arguments().filter(|option| !option.is_hide_set()).map(copy_option))
        .subcommands(command.get_subcommands().filter(|inner| !inner.is_hide_set()).map(visible))
}

fn copy_option(old: &Arg) -> Arg {
    let mut new = Arg::new(old.get_id())
        .short(old.get_short())
        .visible_aliases(old.get_visible_aliases().into_iter().flatten().map(str::to_owned))
        .help(old.get_help().cloned().unwrap_or_default())
        .action(old.get_action().clone())
        .required(old.is_required_set())
        .last(old.is_last_set());
    if let Some(long) = old.get_long() {
        new = new.long(long.to_owned());
    }
    if !old.get_action().takes_values() {
        return new;
    }
    if let Some(count) = old.get_num_args() {
        new = new.num_args(count);
    }
    new.value_parser(old.get_value_parser().clone())
        .value_hint(old.get_value_hint())
        .value_names(old.get_value_names().unwrap_or_default())
}

/// Tells the shell to offer files for arguments that are paths, and for no others.
fn with_hints(command: Command) -> Command {
    let command = command.mut_args(|argument| {
        let names = argument.get_value_names().unwrap_or_default();
        let is_path =
            names.iter().any(|name| ["FILE", "FOLDER", "DIR", "OUT"].contains(&name.as_str()));
        let hint = if is_path { ValueHint::AnyPath } else { ValueHint::Other };
        match argument.get_value_hint() {
            _ if !argument.get_action().takes_values() => argument,
            _ if argument.get_num_args().is_some_and(|count| !count.takes_values()) => argument,
            ValueHint::Unknown => argument.value_hint(hint),
            _ => argument,
        }
    });
    command.mut_subcommands(with_hints)
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, ValueEnum};

    use super::{Shell, script};
    use crate::arguments::Arguments;

    #[test]
    fn no_shell_offers_old_names() {
        for shell in Shell::value_variants() {
            let script = script(*shell, &Arguments::command());
            assert!(script.contains("max-attempts") && script.contains("partition"), "{shell}");
            for old in [
                "max-retries",
                "heartbeat-ms",
                "stop-with-stdin",
                "supervise",
                "one-log",
                "subcmd__store",
            ] {
                assert!(!script.contains(old), "{shell} offers {old}");
            }
        }
    }
}
