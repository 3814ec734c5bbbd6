//! `archipel learn`: the course. Its figures use the simulated cluster of `archipel play`.
//!
//! ```text
//!   start     opens the course in the running server, or starts one
//!   running   how a second command finds the running server
//! ```

mod running;
mod start;

use std::{
    net::IpAddr,
    path::{Path, PathBuf},
};

use book::{Language, example_programs, site_file, site_files};
use clap::Args;
use command::{
    desktop,
    exit::{CommandError, CommandResult, Exit},
    invocation::{self, Invocation},
};

pub(crate) use self::running::Identity;
use self::start::GivenOptions;
use crate::{
    lab::{self, progress_file},
    play::{self, EDITOR_FILES, Runs, ServedFile, Site},
};

/// Where the files of the cluster are in the site.
const PLAY: &str = "play/";

/// Open the course: an interactive book in English and French.
///
/// Its figures and questions need only a browser, and no network. What you write in a lab's page is saved in a folder
/// here, and is checked with this machine's Python or Node. Saving and checking require the secret in the address that
/// this command opens: keep that address to yourself.
///
/// If the course is already running, this command opens it again and exits.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel learn
  archipel learn --lang fr
  archipel learn queue-labs/echo

Get help when you are stuck:
  archipel learn troubleshooting

Write the example programs of the book:
  archipel learn --examples my-examples

Write a container for the lessons:
  archipel learn --compose linux

Write the course for any web server:
  archipel learn --out site")]
pub(crate) struct LearnOptions {
    // This field must come first, because clap removes each option from the matches when it fills its field.
    #[command(flatten)]
    given: GivenOptions,
    /// The page to open, such as queue-labs/echo.
    #[arg(value_name = "PAGE", conflicts_with = "out")]
    page: Option<String>,
    /// The port on this machine; 0 chooses a free port. If the default is taken, the next free port is used.
    #[arg(long, value_name = "PORT", default_value_t = 7500)]
    port: u16,
    /// The address to listen on, such as 0.0.0.0 in a container.
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1", conflicts_with_all = ["out", "examples"])]
    listen: IpAddr,
    /// The folder that contains your lab folders. In a clone of archipel, new ones go into my-labs.
    #[arg(long, value_name = "FOLDER", default_value = ".", conflicts_with_all = ["out", "examples"])]
    dir: PathBuf,
    /// Run one check for the server.
    #[arg(long, hide = true, exclusive = true)]
    session: bool,
    /// Only print the address of the course.
    #[arg(long)]
    no_open: bool,
    /// The language: en or fr. Default: the terminal's language.
    #[arg(long, value_parser = ["en", "fr"], value_name = "LANGUAGE")]
    lang: Option<String>,
    /// Write the course to this folder as a static website.
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["port", "no_open", "lang"])]
    out: Option<PathBuf>,
    /// Write the book's example programs to this folder. Existing files are kept.
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["page", "port", "no_open", "lang", "out"])]
    examples: Option<PathBuf>,
    /// Write the files of the course's container to this folder: a Linux system with bash, archipel, Python and Node.
    #[arg(long, value_name = "FOLDER", exclusive = true)]
    compose: Option<PathBuf>,
}

/// Runs the command.
pub(crate) fn run(options: &LearnOptions) -> CommandResult {
    if options.session {
        editor_server::worker::run(&progress_file());
        return Ok(Exit::Success);
    }
    if let Some(folder) = &options.compose {
        return lab::write_course_container(folder);
    }
    if let Some(folder) = &options.examples {
        return write_examples(folder);
    }
    if let Some(folder) = &options.out {
        for file in play::files_for_web_servers()? {
            play::write_files(folder, [(format!("{PLAY}{}", file.name).as_str(), file.bytes)])?;
        }
        for name in site_files() {
            let file = site_file(&name).expect("the site has the files that it lists");
            play::write_files(folder, [(name.as_str(), file.text.as_bytes())])?;
        }
        println!(
            "The course was written to {}. Any web server can serve this folder.",
            folder.join("index.html").display()
        );
        return Ok(Exit::Success);
    }
    let language = language(options.lang.as_deref());
    let tag = language.tag();
    let page = options
        .page
        .as_ref()
        .map_or_else(String::new, |page| format!("{}.html", page.trim_end_matches(".html")));
    if !page.is_empty() && site_file(&format!("{tag}/{page}")).is_none() {
        return Err(CommandError::usage(format!(
            "The course has no page {page}. `archipel learn` opens the table of contents."
        )));
    }
    start::open(options, &format!("{tag}/{page}"), language)
}

/// The pages of the course, with the cluster and the editor.
fn site() -> Site {
    if play::pages().is_some() {
        Site { find: |name| find(name, play::file_with_modules), runs: None }
    } else {
        Site { find: |name| find(name, play::file_without_modules), runs: Some(Runs::new()) }
    }
}

/// Writes the programs that are missing. The pages ask readers to change them, so none is overwritten.
fn write_examples(folder: &Path) -> CommandResult {
    let missing = example_programs().filter(|(name, _)| !folder.join(name).exists());
    play::write_files(folder, missing.map(|(name, text)| (name, text.as_bytes())))?;
    println!("The programs are in {}. Existing files were left unchanged.", folder.display());
    Ok(Exit::Success)
}

/// The requested language, or that of the terminal.
pub(crate) fn language(requested: Option<&str>) -> Language {
    Language::from_tag(
        &requested.map(str::to_owned).or_else(desktop::language_tag).unwrap_or_default(),
    )
}

fn find(name: &str, find_play_file: fn(&str) -> Option<ServedFile>) -> Option<ServedFile> {
    if let Some(name) = name.strip_prefix(PLAY) {
        return find_play_file(name)
            .or_else(|| EDITOR_FILES.iter().find(|file| file.name == name).map(Into::into));
    }
    let file = site_file(name)?;
    let body = match invocation::current() {
        Some(invocation) if name.ends_with(".html") => {
            adapt_page(&file.text, invocation.clone()).into()
        }
        _ => file.text.into_owned().into(),
    };
    Some(ServedFile { content_type: file.content_type, cache_control: "no-cache", body })
}

/// Rewrites the commands in a page to the form that this reader has to type. Programs and configuration files stay
/// unchanged. The editor finds that form in `data-command`, and uses it in its messages.
fn adapt_page(page: &str, mut invocation: Invocation) -> String {
    const KINDS: [&str; 6] = ["sh", "bash", "shell", "console", "powershell", "text"];
    invocation.words = notation::html::escape(&invocation.words);
    if cfg!(windows) {
        // On Windows, only these commands are rewritten. All others are typed inside the course's container.
        invocation.subcommands.retain(|name| book::WINDOWS_COMMANDS.contains(&name.as_str()));
    }
    let adapt = |part: &str| {
        let (before, code) = part.strip_suffix("</code>")?.rsplit_once("<code")?;
        let (attributes, code) = code.split_once('>')?;
        let is_kind = |kind: &&str| attributes.contains(&format!("\"language-{kind}\""));
        (attributes.is_empty() || KINDS.iter().any(is_kind))
            .then(|| format!("{before}<code{attributes}>{}</code>", invocation.adapt(code)))
    };
    page.replacen("<html ", &format!("<html data-command=\"{}\" ", invocation.words), 1)
        .split_inclusive("</code>")
        .map(|part| adapt(part).unwrap_or_else(|| part.to_owned()))
        .collect()
}
