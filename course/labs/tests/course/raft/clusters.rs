//! Scenes and mixed clusters, with the finished Raft in both programming languages.

use archipel_labs::{CodeLanguage, workload_named};
use harness::Folder;
use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    language::Language,
    options::{LatencyDistribution, Nemesis, Options},
    run::Run,
    scenes::{Outcome, Scene, Stop},
};
use process_runner::Lockstep;

use crate::judge::{edited, program, solution};

const LAB: &str = "raft-clients";
const PYTHON: CodeLanguage = CodeLanguage::Python;
const TYPESCRIPT: CodeLanguage = CodeLanguage::TypeScript;

/// Nodes that run our solution, each in this language.
fn nodes(folder: &Folder, languages: &[CodeLanguage]) -> Lockstep {
    let program =
        |language: &CodeLanguage| program(folder, "raft", *language, &solution(LAB, *language));
    Lockstep::new(languages.iter().map(program).collect()).unwrap()
}

fn scenes() -> impl Iterator<Item = &'static Scene> {
    super::suite().scenes()
}

fn play(name: &str, edits: &[(&str, &str)], seed: u64) -> Outcome {
    let folder = Folder::new("raft-scene");
    let mut node =
        Lockstep::new(vec![program(&folder, "raft", PYTHON, &edited(LAB, edits))]).unwrap();
    scenes().find(|scene| scene.name == name).unwrap().play(&mut node, seed, Language::English)
}

/// Eight seconds of requests with every kind of fault.
fn options(node_count: usize) -> Options {
    Options {
        concurrency: 2 * node_count,
        rate: 20.0,
        time_limit_ns: 8 * SECOND_NS,
        latency_ns: 5 * MILLISECOND_NS,
        latency_distribution: LatencyDistribution::Exponential,
        nemeses: Nemesis::ALL.iter().copied().collect(),
        nemesis_interval_ns: SECOND_NS,
        ..Options::new(workload_named("raft").unwrap(), node_count)
    }
}

fn assert_random_runs_are_valid(languages: &[CodeLanguage], seeds: impl Iterator<Item = u64>) {
    let folder = Folder::new("raft-cluster");
    let mut nodes = nodes(&folder, languages);
    for seed in seeds {
        let report = Run::new(&options(languages.len()), seed).unwrap().finish_with(&mut nodes);
        let is_valid = report.failure.is_none() && report.undecided.is_none();
        assert!(
            is_valid,
            "{languages:?}, seed {seed}: {:?}\n{}",
            report.undecided,
            report.explain()
        );
    }
}

#[test]
fn a_scene_is_reproducible_from_its_seed() {
    let play = |seed| play("crash-after-commit", &[], seed);
    let first = play(1);
    assert_eq!(first, play(1));
    assert_ne!(first.transcript, play(2).transcript);
}

#[test]
fn a_program_that_exits_in_a_scene_is_reported_with_the_story_so_far() {
    let edit = (r#"if "entries" in record:"#, r#"if record["entries"]:"#);
    let outcome = play("crash-after-vote", &[edit], 1);
    let Some(Stop::Misbehaviour(misbehaviour)) = outcome.stop else { panic!("{:?}", outcome.stop) };
    assert!(misbehaviour.log_end.concat().contains("KeyError"), "{misbehaviour:?}");
    assert!(outcome.story.concat().contains("the power failed"));
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn python_and_typescript_nodes_are_linearizable_together_under_all_faults() {
    assert_random_runs_are_valid(&[PYTHON, TYPESCRIPT, PYTHON], 1..=1);
    assert_random_runs_are_valid(&[TYPESCRIPT, PYTHON, TYPESCRIPT], 2..=2);
}

#[test]
#[ignore = "takes many minutes"]
fn soak_both_rafts_pass_200_seeds_alone_and_together() {
    assert_random_runs_are_valid(&[PYTHON; 3], 1..=200);
    assert_random_runs_are_valid(&[TYPESCRIPT; 3], 1..=200);
    let mixed = [PYTHON, TYPESCRIPT, PYTHON, TYPESCRIPT, PYTHON];
    assert_random_runs_are_valid(&mixed, 1..=200);
}

/// The processor time of this process and of the children that have ended.
#[cfg(target_os = "linux")]
fn cpu_seconds() -> f64 {
    let process = process_table::proc_fs::find("self").unwrap();
    (process.cpu_time + process.children_time).as_secs_f64()
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "measures time"]
fn benchmark_the_python_raft_runs_50_seeds_a_minute() {
    const SEEDS: u32 = 20;
    let start = cpu_seconds();
    assert_random_runs_are_valid(&[PYTHON; 3], 1..=u64::from(SEEDS));
    let per_minute = f64::from(SEEDS) * 60.0 / (cpu_seconds() - start);
    println!("{per_minute:.0} seeds for each minute of a processor");
    assert!(per_minute >= 50.0);
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "measures time"]
fn benchmark_all_scenes_take_about_three_seconds() {
    let start = cpu_seconds();
    let folder = Folder::new("raft-scenes");
    let mut node = nodes(&folder, &[PYTHON]);
    for scene in scenes() {
        assert_eq!(scene.play(&mut node, 1, Language::English).stop, None, "{}", scene.name);
    }
    let seconds = cpu_seconds() - start;
    println!("{} scenes in {seconds:.1} s of a processor", scenes().count());
    assert!(seconds < 5.0);
}
