//! `archipel lab check`: judges a learner's program, or a folder of submissions.

use std::{
    num::NonZero,
    path::{Path, PathBuf},
};

use clap::Args;
use command::{
    exit::{CommandError, CommandResult},
    invocation::adapt,
    progress::Progress,
    table::{escape_line, escape_lines, print_json},
};
use labs::{CodeLanguage, Grade, Lab, Place, Plan};
use runner::{Program, TimeWish};
use tester::{language::Language, shrink::Part, translate};

use super::{
    LanguageOption, folder,
    grade::{Check, exit},
    grading::{self, Grading, GradingOptions},
    lab_folder, review,
    show::{self, TraceOptions},
    text, watch,
};
use crate::{
    course_progress::CourseProgress,
    lab::{play::PageOptions, program_options::quote},
};

const PART: &str = "Part of the check";

/// Check your solution of a lab: scripted scenes first, then random runs with faults.
///
/// A failure is told as a story. For a folder or zip file of submissions, each one is graded. A program runs
/// with your rights: see `archipel docs course-labs` before you check somebody else's.
#[derive(Args, Clone, Debug)]
#[command(after_help = "\
Examples:
  archipel lab check --lab raft-log ../raft-vote/main.py
  archipel lab check --lab pay-once --csv grades.csv submissions.zip

In the folder of a lab, check once, or again after every save:
  archipel lab check
  archipel lab check --watch

Show the failure in the browser, or list what n1 got and did before it:
  archipel lab check --play
  archipel lab check --verbose --of n1

Check a teacher's lab itself:
  archipel lab check ./extra-lab

Exit codes:
  0  everything has passed
  1  a scene or a run has failed
  2  the command is wrong, or the interpreter is missing
  4  the checker could not decide, or the machine could not run the program")]
#[expect(clippy::struct_excessive_bools, reason = "they are flags")]
pub(crate) struct CheckOptions {
    /// Your folder of a lab, a program, a folder or zip file of submissions, or the folder of a teacher's lab.
    #[arg(value_name = "PATH", default_value = ".")]
    pub(super) path: PathBuf,
    /// The name, number or folder of the lab. By default, it is the one in the folder's lab.toml.
    #[arg(long, value_name = "LAB")]
    lab: Option<String>,
    /// Run another program or lab folder as one node of the random runs, such as n1=../ann.
    #[arg(long, value_name = "NODE=PATH")]
    node: Vec<String>,
    /// Check again whenever a file in the folder is saved. Keys give a hint, the player, the debugger and the next lab.
    #[arg(long, conflicts_with_all = ["play", "json"])]
    watch: bool,
    /// Open the failure in the browser, or else the last scene or run.
    #[arg(long, conflicts_with = "json")]
    play: bool,
    /// Print the trace up to the failure: messages, faults, logs and shown states.
    #[arg(long, short, conflicts_with = "json")]
    verbose: bool,
    #[command(flatten)]
    trace: TraceOptions,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
    /// Run by the wall clock. This is slow, and a run cannot be repeated.
    #[arg(long)]
    real_time: bool,
    #[command(flatten)]
    language: LanguageOption,
    /// Play only this scene.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["seed", "seeds"], help_heading = PART)]
    scene: Option<String>,
    /// Run only this seed.
    #[arg(long, value_name = "N", conflicts_with = "seeds", help_heading = PART)]
    seed: Option<u32>,
    /// Only this part of the seed's run, as a failed check prints it. It is not shrunk again.
    #[arg(long, value_name = "PART", requires = "seed", help_heading = PART)]
    part: Option<Part>,
    /// The number of random runs. Each lab has its own default.
    #[arg(long, value_name = "N", help_heading = PART)]
    seeds: Option<NonZero<u32>>,
    /// Begin at this seed instead of 1, so that students cannot know the random tests. `random` draws one.
    #[arg(long, value_name = "N|random", conflicts_with_all = ["scene", "seed"], value_parser = grading::first_seed,
        help_heading = grading::HEADING)]
    first_seed: Option<u32>,
    #[command(flatten)]
    grading: GradingOptions,
    #[command(flatten)]
    pub(super) page: PageOptions,
}

pub(in crate::lab) fn run(options: &CheckOptions) -> CommandResult {
    let language = options.language.get();
    if options.lab.is_none() && folder::is_of_a_teacher(&options.path) {
        return options.review(language);
    }
    let lab = folder::choose_lab(options.lab.as_deref(), &options.path, language)?;
    options.grading.reports.check_files()?;
    if grading::has_submissions(&options.path) {
        return options.grade_submissions(lab, language);
    }
    if options.watch {
        return watch::run(options, lab, language);
    }
    let (check, grade) = options.check_once(lab, language)?;
    if options.play {
        return show::play(&check, &grade, options.command(), &options.page);
    }
    Ok(exit(grade.verdict()))
}

impl CheckOptions {
    pub(super) fn folder(&self) -> &Path {
        folder::folder_of(&self.path)
    }

    /// Checks the whole lab in another folder from now on.
    pub(super) fn move_to(&mut self, path: PathBuf) {
        (self.path, self.lab, self.scene, self.seed, self.seeds) = (path, None, None, None, None);
        self.part = None;
        self.node.clear();
    }

    /// This command, without the options that choose a part or an output.
    pub(super) fn command(&self) -> String {
        let words =
            ["archipel", "lab", "check"].map(str::to_owned).into_iter().chain(self.arguments());
        words.map(|word| quote(&word)).collect::<Vec<_>>().join(" ")
    }

    /// The arguments of that command.
    pub(super) fn arguments(&self) -> Vec<String> {
        let path = (self.path != Path::new(".")).then(|| self.path.to_string_lossy().into_owned());
        path.into_iter().chain(self.cluster_options(self.lab.as_deref())).collect()
    }

    /// The options that choose this lab, the programs of the other nodes and the kind of time.
    fn cluster_options(&self, lab: Option<&str>) -> Vec<String> {
        let mut words: Vec<String> =
            lab.into_iter().flat_map(|lab| ["--lab", lab]).map(str::to_owned).collect();
        words.extend(self.node.iter().flat_map(|node| ["--node".to_owned(), node.clone()]));
        words.extend(self.real_time.then(|| "--real-time".to_owned()));
        words
    }

    /// The scenes and seeds that the options choose.
    fn plan(&self, lab: &'static Lab, language: Language) -> Result<Plan, String> {
        let plan = plan(lab, self.scene.as_deref(), self.seed, language)?;
        let plan = match self.seeds {
            Some(count) => plan.with_seeds(count.get().into()),
            None => plan,
        };
        let offset = u64::from(self.first_seed.unwrap_or(1)) - 1;
        let seeds = plan.seeds.as_ref().map(|seeds| seeds.start() + offset..=seeds.end() + offset);
        Ok(Plan { seeds, part: self.part.clone(), ..plan })
    }

    fn prepare(&self, lab: &'static Lab, path: &Path, language: Language) -> Result<Check, String> {
        let own = folder::load(path, language)?;
        let mut others = folder::load_supplied(lab, code_language(path), language)?;
        for replacement in &self.node {
            others.push(parse_node(replacement, lab, language)?);
        }
        let wish = if self.real_time { TimeWish::RealTime } else { TimeWish::Automatic };
        Ok(Check::new(self.plan(lab, language)?, own, others, wish))
    }

    /// Checks the program, stores the progress, and prints the result.
    pub(super) fn check_once(
        &self,
        lab: &'static Lab,
        language: Language,
    ) -> CommandResult<(Check, Grade)> {
        let counts = lab.runs().iter().map(|options| options.node_count);
        let count =
            counts.chain(lab.scenes.iter().map(|scene| scene.node_count)).max().unwrap_or_default();
        if let Some(node) = self.trace.node().filter(|node| *node >= count) {
            let text = translate!(
                language,
                "This lab has no node n{node}.",
                "Ce TP n'a pas de nœud n{node}."
            );
            return Err(CommandError::usage(text));
        }
        let check = self.prepare(lab, &self.path, language).map_err(CommandError::usage)?;
        if !self.json {
            println!("{}\n", escape_line(&lab.heading(language)));
        }
        let grade = check.run(&Progress::new(self.json), |scene, outcome| {
            if !self.json {
                println!("{}", text::scene_line(scene, outcome, language));
            }
        })?;
        let (key, rule) =
            (lab_folder::progress_key(lab), grade.first_failure().map(|failure| failure.rule));
        CourseProgress::update(|progress| {
            progress.set_broken_rule(&key, rule);
            if grade.is_solved() {
                progress.set_solved(&key);
            }
        });
        let result = text::to_json(&grade);
        self.grading.reports.write(&[grading::with_score(result.clone())], &check.plan)?;
        if self.json {
            print_json(&result);
            return Ok((check, grade));
        }
        if self.verbose {
            self.trace.print(&grade);
        }
        println!("\n{}", escape_lines(&adapt(&text::conclusion(&grade, &self.command()))));
        if grade.is_solved() && check.is_real_time {
            let notice = [
                "In real time, the check has no generated scenes, so it finds fewer mistakes.",
                "En temps réel, la vérification n'a pas de scènes générées : elle trouve moins d'erreurs.",
            ];
            println!("{}", language.choose(notice));
        }
        if grade.is_solved() {
            let flag = format!("--{}", code_language(&self.path).name().to_lowercase());
            println!("{}", escape_lines(&adapt(&text::next_steps(lab, &flag, language))));
        }
        Ok((check, grade))
    }

    fn grade_submissions(&self, lab: &'static Lab, language: Language) -> CommandResult {
        if self.watch || self.play || self.verbose {
            return Err(CommandError::usage(translate!(
                language,
                "This is no lab's folder: it has no main.py, main.ts or main.js. --watch, --play and --verbose need \
                 one.",
                "Ce n'est pas le dossier d'un TP : il n'a ni main.py, ni main.ts, ni main.js. --watch, --play et \
                 --verbose en exigent un."
            )));
        }
        let numbers = [
            ("seed", self.seed),
            ("seeds", self.seeds.map(NonZero::get)),
            ("first-seed", self.first_seed),
        ];
        let mut arguments = self.cluster_options(Some(&lab.argument));
        arguments.extend(
            numbers.iter().filter_map(|(name, number)| Some(format!("--{name}={}", (*number)?))),
        );
        arguments.extend(self.scene.iter().map(|scene| format!("--scene={scene}")));
        arguments.extend(self.part.iter().map(|part| format!("--part={part}")));
        let plan = self.plan(lab, language).map_err(CommandError::usage)?;
        Grading { options: &self.grading, plan, arguments, wants_json: self.json }.run(&self.path)
    }

    fn review(&self, language: Language) -> CommandResult {
        let has_flag = self.watch || self.play || self.verbose || self.json || self.real_time;
        let has_flag = has_flag || self.first_seed.is_some() || self.grading.reports.is_any();
        if has_flag || self.scene.is_some() || self.seed.is_some() || !self.node.is_empty() {
            let path = escape_line(&quote(&self.path.to_string_lossy()));
            return Err(CommandError::usage(translate!(
                language,
                "{path} defines a lab, whose check has only --seeds and --lang. For the other options, check the \
                 folder that `archipel lab solution {path} --write FOLDER` writes.",
                "{path} définit un TP, dont la vérification n'accepte que --seeds et --lang. Pour les autres options, \
                 vérifiez le dossier créé par `archipel lab solution {path} --write DOSSIER`."
            )));
        }
        review::run(&self.path, self.seeds, language)
    }
}

/// The whole check of a lab, or only this scene or seed.
pub(super) fn plan(
    lab: &'static Lab,
    scene: Option<&str>,
    seed: Option<u32>,
    language: Language,
) -> Result<Plan, String> {
    let whole = Plan::whole(lab, language);
    if let Some(name) = scene {
        let scene = lab.scene_named(name).ok_or_else(|| {
            let names = lab.scenes.iter().map(|scene| scene.name).collect::<Vec<_>>().join(", ");
            translate!(
                language,
                "This lab has no scene `{name}`. Its scenes are {names}.",
                "Ce TP n'a pas de scène `{name}`. Ses scènes sont {names}."
            )
        })?;
        return Ok(whole.only(Place::Scene(scene)));
    }
    match seed {
        Some(_) if lab.runs().is_empty() => {
            Err(translate!(language, "This lab has only scenes.", "Ce TP n'a que des scènes."))
        }
        Some(seed) => Ok(whole.only(Place::Seed(seed.into()))),
        None => Ok(whole),
    }
}

/// The language of a program, or Python if it has another one.
pub(super) fn code_language(path: &Path) -> CodeLanguage {
    let file = folder::main_file(path, Language::English).ok();
    file.and_then(|file| folder::code_language(&file)).unwrap_or(CodeLanguage::Python)
}

/// Parses `n1=PATH`.
fn parse_node(text: &str, lab: &Lab, language: Language) -> Result<(usize, Program), String> {
    let last = lab.runs().iter().map(|options| options.node_count - 1).max().unwrap_or_default();
    let parsed = text
        .split_once('=')
        .and_then(|(name, path)| Some((name.strip_prefix('n')?.parse().ok()?, path)));
    let (node, path) = parsed.filter(|(node, _)| *node <= last).ok_or_else(|| {
        translate!(
            language,
            "--node {text}: write a node from n0 to n{last}, `=`, and a file or folder.",
            "--node {text} : écrivez un nœud de n0 à n{last}, `=`, puis un fichier ou un dossier."
        )
    })?;
    Ok((node, folder::load(Path::new(path), language)?))
}
