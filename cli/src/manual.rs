//! `archipel man`: manual pages, generated from the help texts.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use clap::{Args, Command};
use command::exit::{CommandError, CommandResult, Exit};

/// Write the manual pages, one for each command.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel man | man -l -
  sudo archipel man /usr/local/share/man/man1 && man archipel-kv-put")]
pub(crate) struct ManOptions {
    /// The folder for the pages. If it is omitted, the page of `archipel` itself is printed.
    folder: Option<PathBuf>,
}

/// Writes the pages.
pub(crate) fn run(options: &ManOptions, program: Command) -> CommandResult {
    let Some(folder) = &options.folder else {
        let mut page = Vec::new();
        clap_mangen::Man::new(program).render(&mut page).expect("writing to memory never fails");
        print!("{}", String::from_utf8_lossy(&page));
        return Ok(Exit::Success);
    };
    write_all(program, folder).map_err(|error| {
        CommandError::usage(format!(
            "The manual pages cannot be written to {}: {error}.",
            folder.display()
        ))
    })?;
    println!("The manual pages are in {}.", folder.display());
    Ok(Exit::Success)
}

fn write_all(program: Command, folder: &Path) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    clap_mangen::generate_to(program, folder)
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use clap::{Command, CommandFactory};

    use super::write_all;
    use crate::arguments::Arguments;

    /// Checks that `command` and all its subcommands have a page that names their options. Returns the number of pages.
    fn count_pages(folder: &Path, name: &str, command: &Command) -> usize {
        let page = fs::read_to_string(folder.join(format!("{name}.1")))
            .unwrap_or_else(|error| panic!("{name}.1: {error}"));
        for option in command.get_arguments().filter(|argument| !argument.is_hide_set()) {
            if let Some(long) = option.get_long() {
                let escaped = long.replace('-', "\\-");
                assert!(page.contains(&format!("\\-\\-{escaped}")), "{name}.1 lacks --{long}");
            }
        }
        let is_visible =
            |subcommand: &&Command| subcommand.get_name() != "help" && !subcommand.is_hide_set();
        let subcommands = command.get_subcommands().filter(is_visible);
        1 + subcommands
            .map(|subcommand| {
                count_pages(folder, &format!("{name}-{}", subcommand.get_name()), subcommand)
            })
            .sum::<usize>()
    }

    #[test]
    fn every_command_has_a_page_with_all_its_options() {
        let parent = harness::Folder::new("man");
        let folder = parent.join("man");
        write_all(Arguments::command(), &folder).unwrap();
        let pages = count_pages(&folder, "archipel", &Arguments::command());
        assert!(pages > 40, "{pages} pages");
    }
}
