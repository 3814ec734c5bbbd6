//! What the book's page is told about a check, and [`CheckResponder`], which runs one inside the page. `archipel learn`
//! responds to the same requests with processes. `course/book/editor/lab.js` is the other side.
//!
//! | request | response |
//! |---|---|
//! | `check {lab, language, short, lang, program}` | [`Grade::progress`] after each step, and then [`Grade::result`] |
//! | `carry-over {lab, language, short, lang, earlier, program}` | the `text` with which the learner begins |
//! | all others, after a check | those of the player, for the run that the result names |

use std::sync::Arc;

use node_tester::{
    language::Language,
    options::Options,
    playback::LabResponder,
    report::Report,
    run::Run,
    shrink::{attempt_work_max, shrink},
};
use serde_json::{Value, json};

use crate::{
    CodeLanguage, Grade, Lab, Place, Plan, Seeds, Step, Version,
    page_nodes::{CallPage, PageNodes},
};

/// The lab and the languages that a request of the page names.
#[derive(Clone, Copy, Debug)]
pub struct PageLab {
    /// A lab of the course.
    pub lab: &'static Lab,
    /// The language of the program.
    pub code_language: CodeLanguage,
    /// The language of the page.
    pub language: Language,
}

impl PageLab {
    /// Reads the fields `lab`, `language` and `lang`.
    ///
    /// # Errors
    /// If the course has no such lab or programming language.
    pub fn of(request: &Value) -> Result<Self, String> {
        let text = |name: &str| request[name].as_str().unwrap_or_default();
        let lab = Lab::named(text("lab")).ok_or("there is no such lab")?;
        let code_language = lab.book_languages().find(|known| known.name() == text("language"));
        let code_language = code_language.ok_or("there is no such programming language")?;
        Ok(Self { lab, code_language, language: Language::from_tag(text("lang")) })
    }

    /// The response to `carry-over`.
    #[must_use]
    pub fn carry_over(self, request: &Value) -> Value {
        let carried = || {
            let earlier = Lab::named(request["earlier"].as_str()?)?;
            let program = request["program"].as_str()?;
            let is_short = request["short"] == true
                && !earlier.lacks_ready_made_code(program, self.code_language);
            let starter = if is_short { Version::ShortStarter } else { Version::Starter };
            self.lab.carry_over(earlier, program, self.code_language, starter, self.language)
        };
        carried().map_or_else(|| json!({}), |carried| json!({ "text": carried.program }))
    }
}

impl Grade {
    /// The scenes and counts so far.
    #[must_use]
    pub fn progress(&self) -> Value {
        let scenes = self.scenes.iter().map(|(scene, outcome)| {
            let summary = self.plan.language.choose(scene.summary);
            json!({ "name": scene.name, "summary": summary, "passed": outcome.stop.is_none() })
        });
        json!({
            "scenes": scenes.collect::<Value>(),
            "counts": self.search_progress().unwrap_or_else(|| self.counts()),
            "done": self.scenes.len() as u64 + self.seeds_passed,
            "total": self.plan.scenes.len() as u64 + self.plan.seed_count(),
        })
    }

    /// The scenes and counts of a finished check, with its story, its hints, what the program has printed, and the
    /// address of its run in the player.
    #[must_use]
    pub fn result(&self) -> Value {
        let Plan { lab, language, .. } = self.plan;
        let mut result = self.progress();
        let failure = self.first_failure();
        let rule = failure.as_ref().map(|failure| failure.rule);
        // The editor marks this line as an error, so it is only set for a crash or a hang.
        let crashes = failure.iter().filter(|failure| failure.explanation.details.is_some());
        let mut lines = crashes.flat_map(|failure| &failure.explanation.lines);
        let line = lines.find(|named| named.frame.file.starts_with("main."));
        result["line"] = line.map(|named| named.frame.line).into();
        result["explanation"] = self.typed_story().into();
        let hints = rule.map(|rule| lab.hints_about(rule)).unwrap_or_default();
        result["isSolved"] = self.is_solved().into();
        result["rule"] = rule.into();
        result["scene"] = failure.as_ref().and_then(|failure| failure.place.scene()).into();
        result["seed"] = failure.as_ref().and_then(|failure| failure.place.seed()).into();
        result["sceneCount"] = self.plan.scenes.len().into();
        result["output"] = self.output();
        result["counts"] = self.counts().into();
        let story = self.story().or_else(|| self.undecided().map(str::to_owned));
        result["story"] = story.or_else(|| self.advice_text()).into();
        result["cost"] = self
            .cost_table()
            .map(|cost| json!({ "rows": cost.rows(), "remarks": cost.remarks() }))
            .into();
        let rename = |text| self.plan.code_language.rename(text);
        result["hints"] = hints.iter().map(|hint| rename(hint.get(language))).collect();
        result["page"] = rule.map(|rule| lab.page_about(rule, language).location()).into();
        if let Some(report) = self.shown_report() {
            let scenario = LabResponder::scenario(&report.options, report.seed);
            result["run"] =
                scenario.trim_start_matches('-').replace(" --", "&").replace(' ', "=").into();
        }
        result
    }

    /// The player for the failure, or else for the last scene or run. `run` repeats a run with the faults that the
    /// reader adds.
    pub fn player(
        &self,
        mut run: impl FnMut(&Options, u64) -> Result<Report, String> + 'static,
    ) -> Option<LabResponder> {
        let shown = Arc::new(self.shown_report()?);
        let options = shown.options.clone();
        let seed = shown.seed;
        let scene = if self.report.is_some() {
            None
        } else {
            self.shown_scene().map(|(scene, _)| scene.name)
        };
        let is_fixed = scene.is_some() || options.is_real_time;
        let run = move |options: &Options, seed| {
            let is_shown = is_fixed || (options, seed) == (&shown.options, shown.seed);
            if is_shown { Ok(Arc::clone(&shown)) } else { run(options, seed).map(Arc::new) }
        };
        let command = move |_: &Options, seed| match scene {
            Some(name) => format!("archipel lab check --scene {name}"),
            None => format!("archipel lab check --seed {seed}"),
        };
        Some(LabResponder::new(options, seed, Box::new(run), Box::new(command)))
    }
}

/// One check inside the page, and then its player.
#[derive(Debug)]
pub struct CheckResponder {
    call: CallPage,
    player: Option<LabResponder>,
}

impl CheckResponder {
    /// `call` runs the programs as `page_nodes` describes, and takes `progress JSON`.
    #[must_use]
    pub const fn new(call: CallPage) -> Self {
        Self { call, player: None }
    }

    /// Handles a request and returns the response, both in JSON.
    #[must_use]
    pub fn respond(&mut self, text: &str) -> String {
        let request: Value = serde_json::from_str(text).unwrap_or_default();
        let response = match (request["ask"].as_str(), &mut self.player) {
            (Some("check"), _) => self.check(&request),
            (Some("carry-over"), _) => PageLab::of(&request).map(|lab| lab.carry_over(&request)),
            (_, Some(player)) => return player.respond(text),
            (_, None) => Err("no check has run".to_owned()),
        };
        response.unwrap_or_else(|error| json!({ "error": error })).to_string()
    }

    fn check(&mut self, request: &Value) -> Result<Value, String> {
        let PageLab { lab, code_language, language } = PageLab::of(request)?;
        let mut programs = vec![request["program"].as_str().unwrap_or_default().to_owned()];
        for (_, name) in &lab.supplied {
            let solution = Lab::named(name)
                .and_then(|lab| lab.program(code_language, Version::Solution, language));
            programs.push(solution.expect("a manifest names only labs of the course"));
        }
        // Scenes run only the learner's program.
        let mut alone = PageNodes::new(self.call, programs, code_language, language);
        let mut cluster = alone.clone();
        cluster.supplied = lab.supplied.iter().map(|(node, _)| *node).zip(1..).collect();

        let is_short = request["short"] == true;
        let mut grade = Grade::new(Plan { is_short, code_language, ..Plan::whole(lab, language) });
        while let Some(step) = grade.next_step() {
            match step {
                Step::Scene(scene) => grade.play(scene, &mut alone),
                Step::Runs(seeds) => {
                    let Seeds { options, first, .. } = *seeds;
                    let report = Run::new(&options, first)?.finish_with(&mut cluster);
                    let work_max = attempt_work_max(&report);
                    let attempt = |smaller: &Options| {
                        let run = Run::new(smaller, first).ok()?;
                        run.finish_while(&mut cluster, |run| run.work() <= work_max)
                    };
                    grade.record_runs(1, shrink(report, attempt));
                }
            }
            (self.call)(&format!("progress {}", grade.progress()));
        }
        if let Some(place) = grade.place_to_replay() {
            let nodes = if matches!(place, Place::Scene(_)) { &mut alone } else { &mut cluster };
            let main_file = nodes.main_file();
            nodes.with_call_stacks(|nodes| grade.replay_failure(nodes, Some(main_file)));
        }
        let (source, missed_lines) = alone.missed_lines();
        grade.record_missed_lines(source, &missed_lines);
        self.player = grade
            .player(move |options, seed| Ok(Run::new(options, seed)?.finish_with(&mut cluster)));
        Ok(grade.result())
    }
}
