//! Scenes and mixed clusters, with the two Raft programs. `course/labs` tests what the scenes accept and catch.

use std::{
    fs,
    path::{Path, PathBuf},
};

use archipel_runner::{Lockstep, Program};
use harness::Folder;
use tester::{
    MILLISECOND_NS, SECOND_NS,
    language::Language,
    options::{LatencyDistribution, Nemesis, Options},
    run::Run,
    scenes::{Outcome, Scene, Stop, Suite},
    workloads::WorkloadKind,
};

fn example(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples").join(name)
}

fn nodes(files: &[PathBuf]) -> Lockstep {
    let program = |file: &PathBuf| {
        let is_typescript = file.extension().is_some_and(|extension| extension == "ts");
        let node = is_typescript.then(|| crate::samples::nodes().pop().unwrap().into());
        Program::new(node.into_iter().chain([file.into()]).collect()).unwrap()
    };
    Lockstep::new(files.iter().map(program).collect()).unwrap()
}

fn scenes() -> impl Iterator<Item = &'static Scene> {
    Suite::named("raft").unwrap().scenes()
}

fn play(name: &str, file: PathBuf, seed: u64) -> Outcome {
    scenes().find(|scene| scene.name == name).unwrap().play(
        &mut nodes(&[file]),
        seed,
        Language::English,
    )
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
        ..Options::new(WorkloadKind::Raft, node_count)
    }
}

fn assert_random_runs_are_valid(files: &[PathBuf], seeds: impl Iterator<Item = u64>) {
    let mut nodes = nodes(files);
    for seed in seeds {
        let report = Run::new(&options(files.len()), seed).unwrap().finish_with(&mut nodes);
        let is_valid = report.failure.is_none() && report.undecided.is_none();
        assert!(is_valid, "{files:?}, seed {seed}: {:?}\n{}", report.undecided, report.explain());
    }
}

fn cluster(names: &[&str]) -> Vec<PathBuf> {
    names.iter().map(|name| example(name)).collect()
}

#[test]
fn a_scene_repeats_with_its_seed() {
    let play = |seed| play("crash-after-commit", example("raft.py"), seed);
    let first = play(1);
    assert_eq!(first, play(1));
    assert_ne!(first.transcript, play(2).transcript);
}

#[test]
fn a_program_that_exits_in_a_scene_is_reported_with_the_story_so_far() {
    let folder = Folder::new("raft-exit");
    let text = fs::read_to_string(example("raft.py")).unwrap();
    let text = text.replace(r#"if "entries" in record:"#, r#"if record["entries"]:"#);
    fs::copy(example("node.py"), folder.join("node.py")).unwrap();
    fs::write(folder.join("raft.py"), text).unwrap();
    let outcome = play("crash-after-vote", folder.join("raft.py"), 1);
    let Some(Stop::Misbehaviour(misbehaviour)) = outcome.stop else { panic!("{:?}", outcome.stop) };
    assert!(misbehaviour.log_end.concat().contains("KeyError"), "{misbehaviour:?}");
    assert!(outcome.story.concat().contains("the power failed"));
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn python_and_typescript_nodes_are_linearizable_together_under_all_faults() {
    assert_random_runs_are_valid(&cluster(&["raft.py", "raft.ts", "raft.py"]), 1..=1);
    assert_random_runs_are_valid(&cluster(&["raft.ts", "raft.py", "raft.ts"]), 2..=2);
}

#[test]
#[ignore = "takes many minutes"]
fn soak_both_rafts_pass_200_seeds_alone_and_together() {
    assert_random_runs_are_valid(&cluster(&["raft.py"; 3]), 1..=200);
    assert_random_runs_are_valid(&cluster(&["raft.ts"; 3]), 1..=200);
    let mixed = ["raft.py", "raft.ts", "raft.py", "raft.ts", "raft.py"];
    assert_random_runs_are_valid(&cluster(&mixed), 1..=200);
}

/// The processor time of this process and of the children that have ended, from proc_pid_stat(5).
fn cpu_seconds() -> f64 {
    let stat = fs::read_to_string("/proc/self/stat").unwrap();
    let fields = stat.rsplit_once(") ").unwrap().1.split(' ').skip(11).take(4);
    let ticks: f64 = fields.map(|field| field.parse::<f64>().unwrap()).sum();
    ticks / rustix::param::clock_ticks_per_second() as f64
}

#[test]
#[ignore = "measures time"]
fn benchmark_the_python_raft_runs_50_seeds_a_minute() {
    const SEEDS: u32 = 20;
    let start = cpu_seconds();
    assert_random_runs_are_valid(&cluster(&["raft.py"; 3]), 1..=u64::from(SEEDS));
    let per_minute = f64::from(SEEDS) * 60.0 / (cpu_seconds() - start);
    println!("{per_minute:.0} seeds for each minute of a processor");
    assert!(per_minute >= 50.0);
}

#[test]
#[ignore = "measures time"]
fn benchmark_all_scenes_take_about_three_seconds() {
    let start = cpu_seconds();
    let mut node = nodes(&[example("raft.py")]);
    for scene in scenes() {
        assert_eq!(scene.play(&mut node, 1, Language::English).stop, None, "{}", scene.name);
    }
    let seconds = cpu_seconds() - start;
    println!("{} scenes in {seconds:.1} s of a processor", scenes().count());
    assert!(seconds < 5.0);
}
