//! [`Task`]: the command line of `cargo xtask`.

use std::{
    io,
    path::{Path, PathBuf},
};

use crate::{
    bom, book, ci,
    compose::{self, ProgramSource},
    cross::Target,
    foreign, fuzz, lab_times, package, picture, play,
    portable::PortableTask,
    protocol, release, repository_url, site, soak, versus, windows, zoo,
};

/// Development tasks of this project
#[derive(Debug, clap::Parser)]
#[command(bin_name = "cargo xtask", args_override_self = true)]
#[command(after_help = "Examples:
  cargo xtask check
  cargo xtask ci
  cargo xtask ci --only real,pages
  cargo xtask zoo b08 --seeds 100
  cargo xtask help versus")]
pub(crate) enum Task {
    #[command(flatten)]
    Portable(PortableTask),
    /// Run the checks of CI, which need Debian and root: those for a merge, or those for a release
    Ci(ci::Plan),
    /// Run what is too long for every change, or gives other results each time
    ///
    /// A hundred kills, clients that stay connected for ten minutes, tests that measure time, the exhaustive sweeps,
    /// upgrades and all known bugs. Then the fuzzer and new seeds, whose failures go to simulator/regressions/.
    Soak(soak::Plan),
    /// Run a fuzzer on the decoders in docs/contribute/fuzzing.md
    Fuzz(fuzz::Plan),
    /// Add known bugs, which the simulator must find
    Zoo {
        #[command(flatten)]
        plan: zoo::Plan,
        /// Update the patches after the code has changed since COMMIT. NAMES is a file with a line for each renamed
        /// name: the old one, a tab, the new one
        #[arg(long, exclusive = true, num_args = 1..=2, value_names = ["COMMIT", "NAMES"])]
        #[arg(action = clap::ArgAction::Set)]
        carry: Vec<String>,
    },
    /// Compare ours with etcd, beanstalkd and Redis, and test third-party clients and peers, which are installed first
    Foreign(foreign::Plan),
    /// Build the released program for one target and print its path, which `package` accepts
    Program {
        /// The system that it runs on
        target: Target,
    },
    /// Write wheels, npm packages, archives and .deb files to target/packages
    Package(package::Plan),
    /// Fail unless a tag names the version in Cargo.toml
    CheckTag {
        /// Such as v1.2.3
        tag: String,
    },
    /// Set the address of the repository on GitHub, and write the links to the site and the downloads
    Repository {
        /// Such as `https://github.com/OWNER/archipel`
        url: String,
    },
    /// Build the program for Windows, and test the course under Wine
    #[command(after_help = "Examples:
  cargo xtask windows Labs
  cargo xtask windows --program archipel.exe Solutions.test_echo_python")]
    Windows {
        /// Test a program that is already built
        #[arg(long, value_name = "FILE")]
        program: Option<String>,
        /// The tests, and other arguments for Python's unittest
        #[arg(allow_hyphen_values = true)]
        tests: Vec<String>,
    },
    /// Write the bill of materials of the released program, as a CycloneDX document
    Bom,
    /// Generate the Rust types of etcd's messages from the proto files
    Protocol,
    /// Build the images, start the compose files and run the course's exercises, which needs a Docker engine
    Compose {
        /// Build the programs in the Dockerfile's first stage, whose base image is pulled
        #[arg(long)]
        build_in_docker: bool,
        /// Try only the containers for learners, with this program
        #[arg(long, value_name = "PROGRAM", exclusive = true)]
        course: Option<PathBuf>,
        /// Try only the numbered folders of examples/
        #[arg(long, exclusive = true)]
        examples: bool,
    },
    /// Benchmark all systems beside their peers, or run one comparison: etcd, queue, redis, chat or growth
    #[command(disable_help_flag = true)]
    #[command(after_help = "Examples:
  cargo xtask versus --only kv,mixes --rounds 3 --earlier HEAD~1
  cargo xtask versus etcd --seconds 1
  cargo xtask versus redis --help")]
    Versus {
        /// The name of a comparison, if any, and its options, which `--help` lists
        #[arg(allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Measure how long `archipel lab check` takes in each lab and language
    LabTimes(lab_times::Plan),
    /// Build the cluster of `archipel play` and the labs for browsers; programs that are built afterwards include them
    Play,
    /// Build the whole course for any web server
    Site {
        /// Where to write it; by default target/site
        folder: Option<String>,
    },
    /// Build the course with mdBook, and check its links
    Book,
    /// Convert a page that a browser test has recorded, on standard input, to an animated SVG
    Picture,
}

impl Task {
    /// Runs the task in the workspace at `root`.
    ///
    /// # Errors
    /// What has failed.
    pub(crate) fn run(self, root: &Path) -> Result<(), String> {
        match self {
            Self::Portable(task) => task.run(root),
            Self::Ci(plan) => ci::run(root, &plan),
            Self::Soak(plan) => soak::run(root, &plan),
            Self::Fuzz(plan) => fuzz::run(root, &plan),
            Self::Zoo { plan, carry } => match carry.first() {
                Some(commit) => zoo::carry(root, commit, carry.get(1).map(String::as_str)),
                None => zoo::run(root, &plan),
            },
            Self::Foreign(plan) => foreign::run(root, &plan),
            Self::Program { target } => release::program_for(root, target, release::PROFILE)
                .map(|path| println!("{}", path.display())),
            Self::Package(plan) => package::run(root, &plan),
            Self::CheckTag { tag } => package::check_tag(&tag),
            Self::Repository { url } => repository_url::set(root, &url),
            Self::Windows { program, tests } => {
                windows::run(root, program.as_deref(), &as_strs(&tests))
            }
            Self::Bom => bom::run(root),
            Self::Protocol => protocol::write(root),
            Self::Compose { course: Some(program), .. } => compose::course::check(root, &program),
            Self::Compose { examples: true, .. } => compose::course::check_examples(root),
            Self::Compose { build_in_docker: true, .. } => {
                compose::run(root, ProgramSource::DockerBuild)
            }
            Self::Compose { .. } => compose::run(root, ProgramSource::LocalCargo),
            Self::Versus { arguments } => versus::compare(root, &arguments),
            Self::LabTimes(plan) => lab_times::run(root, &plan),
            Self::Play => play::build(root),
            Self::Site { folder } => site::build(root, folder.as_deref()),
            Self::Book => book::run(root),
            Self::Picture => io::read_to_string(io::stdin())
                .map(|screen| print!("{}", picture::draw(&screen)))
                .map_err(|error| format!("standard input could not be read: {error}")),
        }
    }
}

/// The plan of a task with these arguments, for another task that includes it.
pub(crate) fn parse<T: clap::Args>(args: &[&str]) -> Result<T, String> {
    let command = T::augment_args(clap::Command::new("xtask").no_binary_name(true));
    let plan = command.try_get_matches_from(args).and_then(|matches| T::from_arg_matches(&matches));
    plan.map_err(|error| error.to_string())
}

pub(crate) fn as_strs(words: &[String]) -> Vec<&str> {
    words.iter().map(String::as_str).collect()
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, Parser};

    use super::Task;

    #[test]
    fn the_examples_in_the_help_are_accepted() {
        let all = Task::command();
        all.clone().debug_assert();
        for help in
            all.get_subcommands().chain([&all]).filter_map(|command| command.get_after_help())
        {
            for example in help.to_string().lines().skip(1) {
                if let Err(error) = Task::try_parse_from(example.split_whitespace().skip(1)) {
                    assert!(!error.use_stderr(), "{example}: {error}");
                }
            }
        }
    }
}
