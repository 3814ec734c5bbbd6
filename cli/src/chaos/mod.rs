//! `archipel chaos`: tests any server under faults. The crate `chaos` does the work; this prints and saves its reports.

mod files;
mod json;
mod junit;
mod log_sections;
mod logs;
mod origin;
mod page;
mod selection;
mod text;
mod timeline;

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{Read, Write},
    path::{self, Path, PathBuf},
    time::Duration,
};

use ::chaos::{
    Config, ConfigError, EXAMPLE, Observer, Omissions, Options, Scenario, ScenarioReport,
    ScenarioVerdict,
};
use clap::{ArgMatches, Args, FromArgMatches, parser::ValueSource};
use command::{
    duration::{self, HOUR, SECOND},
    exit::{CommandError, CommandResult, Exit},
    invocation::adapt,
    progress::Progress,
    shell::quote,
    table::{escape_line, escape_lines, print_json},
};
use serde_json::{Value, json};

use self::{junit::TestCase, origin::Origin};

const FILE_BYTES_MAX: u64 = 64 << 10;
const NO_FAULT_INJECTED: &str = "None of the faults that the file lists was injected.";

/// Test any server under kills, partitions and power cuts.
///
/// Starts the nodes that a short file describes, sends them requests over real sockets, and kills, pauses and isolates
/// nodes meanwhile. Then it checks whether the responses are consistent, and shows the responses that contradict each
/// other. The server may be written in any language. `archipel docs chaos` explains the file.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel chaos --init
  archipel chaos cluster.toml
  archipel chaos cluster.toml --scenario leader-cut-off
  archipel chaos cluster.toml --scenario power-cut
  archipel chaos cluster.toml --scenario random --time 10m --json

Exit codes:
  0  no violation
  1  a violation, or a node has crashed
  2  the file is wrong, or a node does not start
  4  undecided: a fault missed, no node took over, or the cluster was too slow")]
pub(crate) struct ChaosOptions {
    /// The file that describes the server.
    #[arg(value_name = "FILE", default_value = "cluster.toml")]
    file: PathBuf,
    /// Write an example to the file, unless it exists.
    #[arg(long, conflicts_with_all = ["scenario", "time", "seed", "out", "junit"])]
    init: bool,
    /// Run only these scenarios, which may also be the file's own. `power-cut` finds a missing fsync on Linux; it runs
    /// only if it is named here or in the file's `faults`.
    #[arg(
        long,
        value_name = "NAME",
        value_delimiter = ',',
        value_parser = selection::NameParser
    )]
    scenario: Vec<String>,
    // This field must come before `time`, because clap removes that option from the matches when it fills its field.
    #[command(flatten)]
    is_time_given: IsTimeGiven,
    /// The time limit for all scenarios together. `power-cut` and `random` use the time that the other scenarios leave.
    /// Without this option, a cluster with slow elections is given more time.
    #[arg(
        long,
        value_name = "DURATION",
        default_value = "1m",
        value_parser = duration::parser(SECOND, 5 * SECOND..=HOUR)
    )]
    time: Duration,
    /// The seed that chooses the requests and the faults. A run with the same seed is similar, but not identical.
    #[arg(long, value_name = "NUMBER")]
    seed: Option<u64>,
    /// The folder for logs, histories and timelines. By default it is beside the file, as `cluster-results`.
    #[arg(long, value_name = "FOLDER")]
    out: Option<PathBuf>,
    /// Print the results as JSON.
    #[arg(long)]
    json: bool,
    /// Write a JUnit report for CI to this file.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
}

/// True if `--time` is on the command line. It adds no option.
#[derive(Debug)]
struct IsTimeGiven(bool);

impl FromArgMatches for IsTimeGiven {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self(matches.value_source("time") == Some(ValueSource::CommandLine)))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|parsed| *self = parsed)
    }
}

impl Args for IsTimeGiven {
    fn augment_args(command: clap::Command) -> clap::Command {
        command
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        command
    }
}

/// Prints and saves each scenario when it has ended.
struct Printer<'a> {
    options: &'a ChaosOptions,
    origin: &'a Origin<'a>,
    progress: Progress,
    verdicts: Vec<(Scenario, ScenarioVerdict)>,
    /// What is printed after the table of all scenarios.
    details: Vec<String>,
    json: Vec<Value>,
    test_cases: Vec<TestCase>,
    /// What the passed scenarios do not prove.
    caveats: BTreeSet<&'static str>,
    omissions: Omissions,
}

impl<'a> Printer<'a> {
    fn new(options: &'a ChaosOptions, origin: &'a Origin<'a>) -> Self {
        Self {
            options,
            origin,
            progress: Progress::new(options.json),
            verdicts: Vec::new(),
            details: Vec::new(),
            json: Vec::new(),
            test_cases: Vec::new(),
            caveats: BTreeSet::new(),
            omissions: Omissions::default(),
        }
    }

    /// Why a run is undecided: the reason of the first undecided scenario, or else of the first skipped scenario.
    fn reason_for_no_verdict(&self) -> Option<String> {
        let is_undecided = |(_, verdict): &&(Scenario, ScenarioVerdict)| {
            matches!(verdict, ScenarioVerdict::Undecided(_))
        };
        let (scenario, verdict) =
            self.verdicts.iter().find(is_undecided).or_else(|| self.verdicts.first())?;
        match verdict {
            ScenarioVerdict::Undecided(reason) => {
                Some(format!("{} is undecided. {}", scenario.name(), text::first_sentence(reason)))
            }
            ScenarioVerdict::Skipped(reason) => {
                Some(format!("{} was skipped: {reason}.", scenario.name()))
            }
            ScenarioVerdict::Passed if self.omissions.has_tested_no_fault => {
                Some(NO_FAULT_INJECTED.to_owned())
            }
            ScenarioVerdict::Passed | ScenarioVerdict::Violated(_) => None,
        }
    }

    fn print_end(&self, sentence: &str, folder: &Path) {
        self.details.iter().for_each(|details| println!("\n{}", escape_lines(details)));
        let mut lines = vec![sentence.to_owned()];
        lines.extend(self.omissions.faults.iter().map(ToString::to_string));
        lines.push(format!("The logs, requests and timelines are in {}.", folder.display()));
        let end = lines.join("\n");
        println!("\n{}", escape_lines(&end));
        self.caveats.iter().for_each(|caveat| println!("{caveat}"));
    }
}

impl Observer for Printer<'_> {
    fn on_step(&mut self, scenario: &Scenario, step: &str) {
        self.progress.show(&format!("  {:<15} {step} …", scenario.name()));
    }

    fn on_report(&mut self, mut report: ScenarioReport) {
        self.progress.clear();
        if let Err(error) = files::save(&mut report, self.origin) {
            report.notes.push(format!(
                "The results cannot be saved in {}: {error}.",
                report.folder.display()
            ));
        }
        if !self.options.json {
            println!("{}", escape_lines(&text::row(&report)));
        }
        self.details.extend(text::details(&report));
        if report.verdict == ScenarioVerdict::Passed {
            self.caveats.extend(report.caveat);
        }
        self.json.push(json::of_scenario(&report));
        self.test_cases.push(TestCase::of_scenario(&report));
        self.verdicts.push((report.scenario, report.verdict));
    }
}

/// Runs the command.
pub(crate) fn run(options: &ChaosOptions) -> CommandResult {
    if options.init {
        return write_example(options);
    }
    // Writing a placeholder fails early if the report is not writable, and replaces any old report that CI could
    // mistake for this run's.
    write_junit(options, &[TestCase::of_run("The run has not finished. Its output says why.")])?;
    let configuration = read_file(&options.file)?;
    let config = parse_config(&options.file, &configuration)?;
    let scenarios = selection::choose(&config, &options.scenario)?;
    let warnings = warn(&options.file, &config);
    // Each connection has threads that allocate only a few bytes. Huge pages would multiply their memory use, so they
    // are disabled.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    let seed =
        options.seed.unwrap_or_else(|| u64::from(u16::from_le_bytes(host_io::random_secret())));
    let stem = options.file.file_stem().unwrap_or_default().to_string_lossy();
    let folder = options
        .out
        .clone()
        .unwrap_or_else(|| options.file.with_file_name(format!("{stem}-results")));
    files::remove_earlier(&folder, &scenarios);
    if !options.json {
        let nodes = if config.node_count() == 1 {
            "1 node".to_owned()
        } else {
            format!("{} nodes", config.node_count())
        };
        println!("Testing {nodes} for {}, with seed {seed}.\n", config.guarantee());
        if let Some(notice) = config.interception_notice() {
            println!("{notice}\n");
        }
    }
    let time = options.is_time_given.0.then_some(options.time);
    let origin = Origin { file: &options.file, configuration: &configuration, seed, time };
    let mut printer = Printer::new(options, &origin);
    let ran = ::chaos::run(
        &config,
        Options {
            scenarios: &scenarios,
            seed,
            time: options.time,
            is_time_limit: options.is_time_given.0,
            folder: &folder,
        },
        &mut printer,
    );
    printer.progress.clear();
    let ran = ran.map(|omissions| printer.omissions = omissions);
    let (verdict, exit, sentence) = conclude(&printer.verdicts, &printer.omissions, &origin);
    let reason = if exit == Exit::Unknown { printer.reason_for_no_verdict() } else { None };
    printer.test_cases.extend(ran.as_ref().err().map(|error| TestCase::of_run(error)));
    if reason.as_deref() == Some(NO_FAULT_INJECTED) {
        printer.test_cases.push(TestCase::of_run(NO_FAULT_INJECTED));
    }
    write_junit(options, &printer.test_cases)?;
    match ran {
        // A server that has failed one scenario may not even start in the next. Report that error as a detail, so that
        // the failed check still decides the exit code.
        Err(error) if exit == Exit::CHECK_FAILED => printer.details.push(error),
        ran => ran.map_err(CommandError::usage)?,
    }
    if options.json {
        print_json(&json!({
            "verdict": verdict,
            "reason": reason,
            "interceptionNotice": config.interception_notice(),
            "seed": seed,
            "folder": folder,
            "warnings": warnings,
            "caveats": printer.caveats,
            "omittedFaults": json::of_omissions(&printer.omissions),
            "scenarios": printer.json,
        }));
    } else {
        printer.print_end(&sentence, &folder);
        if let Some(reason) = reason {
            println!("{}", escape_line(&reason));
        }
    }
    Ok(exit)
}

fn write_junit(options: &ChaosOptions, cases: &[TestCase]) -> CommandResult<()> {
    let Some(path) = &options.junit else { return Ok(()) };
    // Catches `archipel chaos --junit etcd.toml`, where the user forgot the report's name, so that the report would
    // overwrite the configuration.
    if path.extension() == Some("toml".as_ref()) || *path == options.file {
        return Err(CommandError::usage(format!(
            "The report would replace {}. Give the report a different file name, as in --junit report.xml.",
            path.display()
        )));
    }
    let suite = options.file.file_stem().unwrap_or_default().to_string_lossy();
    fs::write(path, junit::report(&suite, cases)).map_err(|error| {
        CommandError::usage(format!("{} cannot be written: {error}.", path.display()))
    })
}

/// The verdict on the whole run: its name, the exit code, and a sentence.
fn conclude(
    verdicts: &[(Scenario, ScenarioVerdict)],
    omissions: &Omissions,
    origin: &Origin<'_>,
) -> (&'static str, Exit, String) {
    let has = |is_kind: fn(&ScenarioVerdict) -> bool| {
        verdicts.iter().find(|(_, verdict)| is_kind(verdict))
    };
    if let Some((scenario, _)) = has(|verdict| matches!(verdict, ScenarioVerdict::Violated(_))) {
        let command = origin.rerun_command(scenario);
        let sentence = format!(
            "The server has failed the test. To rerun a failed scenario: {}",
            adapt(&command)
        );
        return ("violated", Exit::CHECK_FAILED, sentence);
    }
    if has(|verdict| matches!(verdict, ScenarioVerdict::Undecided(_))).is_some()
        || has(|verdict| *verdict == ScenarioVerdict::Passed).is_none()
        || omissions.has_tested_no_fault
    {
        return (
            "undecided",
            Exit::Unknown,
            "Undecided: no violation was found, but too little was tested.".to_owned(),
        );
    }
    ("passed", Exit::Success, "No violation was found.".to_owned())
}

fn read_file(file: &Path) -> CommandResult<String> {
    let name = file.display();
    let mut bytes = Vec::new();
    File::open(file)
        .and_then(|opened| opened.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|error| {
            CommandError::usage(format!(
                "{name} cannot be read: {error}. `archipel chaos --init` writes an example."
            ))
        })?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(CommandError::usage(format!(
            "{name} is larger than 64 KiB, the limit for a cluster's description."
        )));
    }
    Ok(folder::text::decode(&bytes))
}

fn parse_config(file: &Path, text: &str) -> CommandResult<Config> {
    let name = file.display();
    let whole =
        path::absolute(file).map_err(|error| CommandError::usage(format!("{name}: {error}.")))?;
    Config::parse(text, whole.parent().unwrap_or(&whole))
        .map_err(|error| CommandError::usage(locate(file, &error)))
}

/// Prints the warnings about a file, and returns them.
fn warn(file: &Path, config: &Config) -> Vec<String> {
    let warnings: Vec<String> =
        config.warnings().iter().map(|warning| locate(file, warning)).collect();
    warnings.iter().for_each(|warning| eprintln!("Warning: {}", escape_line(warning)));
    warnings
}

fn locate(file: &Path, ConfigError { line, message }: &ConfigError) -> String {
    format!("{}, line {line}: {message}", file.display())
}

fn write_example(options: &ChaosOptions) -> CommandResult {
    let name = options.file.to_string_lossy();
    let write = || {
        File::create_new(&options.file)?
            .write_all(EXAMPLE.as_bytes())
            .inspect_err(|_| drop(fs::remove_file(&options.file)))
    };
    write().map_err(|error| CommandError::usage(format!("{name} was not written: {error}.")))?;
    if options.json {
        print_json(&json!({ "file": name }));
    } else {
        let command = adapt(&format!("archipel chaos {}", quote(&name)));
        println!(
            "{}",
            escape_line(&format!("Describe your server in {name}, and then run: {command}"))
        );
    }
    Ok(Exit::Success)
}
