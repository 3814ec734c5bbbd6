//! The scenes for Raft, and the two Raft programs in `examples/lab`.

mod mistakes;
mod variants;

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use archipel_programs::{Lockstep, Paced, Program};
use harness::Folder;
use maelstrom::{
    MILLISECOND_NS, SECOND_NS,
    language::Language,
    options::{LatencyDistribution, Nemesis, Options},
    run::Run,
    scenes::{Outcome, Scene, Stop, Suite},
    workloads::WorkloadKind,
};

use self::{mistakes::MISTAKES, variants::COMBINATIONS};

/// Pairs of a text that `raft.py` contains once, and its replacement.
type Patch = &'static [(&'static str, &'static str)];

fn example(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/lab").join(name)
}

fn nodes(files: &[PathBuf]) -> Lockstep {
    let program = |file: &PathBuf| {
        let is_typescript = file.extension().is_some_and(|extension| extension == "ts");
        let node = is_typescript.then(|| crate::samples::nodes().pop().unwrap().into());
        Program::new(node.into_iter().chain([file.into()]).collect()).unwrap()
    };
    Lockstep::new(files.iter().map(program).collect()).unwrap()
}

/// Writes `raft.py` with these patches into the folder.
fn patched(folder: &Folder, patches: &[Patch]) -> PathBuf {
    let mut text = fs::read_to_string(example("raft.py")).unwrap();
    for (old, new) in patches.iter().copied().flatten() {
        assert_eq!(text.matches(old).count(), 1, "raft.py must contain this once: {old}");
        text = text.replace(old, new);
    }
    fs::copy(example("node.py"), folder.join("node.py")).unwrap();
    fs::write(folder.join("raft.py"), text).unwrap();
    folder.join("raft.py")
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

fn assert_passes_all_scenes(file: PathBuf, seed: u64, what: &str) {
    let mut node = nodes(&[file]);
    let failure = |scene: &Scene| {
        let Outcome { stop, story, .. } = scene.play(&mut node, seed, Language::English);
        Some(format!("{}: {}\n{:?}", scene.name, story.join(" "), stop?))
    };
    let failures: Vec<String> = scenes().filter_map(failure).collect();
    assert!(failures.is_empty(), "{what}, seed {seed}:\n{}", failures.join("\n"));
}

fn assert_mistakes_are_caught(seed: u64) {
    let folder = Folder::new("raft-mistakes");
    let mut missed = Vec::new();
    for mistake in MISTAKES {
        let outcome = play(mistake.scene, patched(&folder, &[mistake.patch]), seed);
        let story = outcome.story.join(" ");
        if outcome.stop.as_ref().map(Stop::name) != Some(mistake.rule)
            || !story.contains(mistake.told)
        {
            missed.push(format!("{}: {story}\n{:?}", mistake.name, outcome.stop));
        }
    }
    assert!(missed.is_empty(), "seed {seed}:\n{}", missed.join("\n"));
}

/// Eight seconds of `lin-kv` with every kind of fault.
fn options(node_count: usize) -> Options {
    Options {
        concurrency: 2 * node_count,
        rate: 20.0,
        time_limit_ns: 8 * SECOND_NS,
        latency_ns: 5 * MILLISECOND_NS,
        latency_distribution: LatencyDistribution::Exponential,
        nemeses: Nemesis::ALL.iter().copied().collect(),
        nemesis_interval_ns: SECOND_NS,
        ..Options::new(WorkloadKind::LinKv, node_count)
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
fn the_python_raft_passes_all_scenes() {
    assert_passes_all_scenes(example("raft.py"), 1, "raft.py");
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn the_typescript_raft_passes_all_scenes() {
    assert_passes_all_scenes(example("raft.ts"), 1, "raft.ts");
}

#[test]
fn each_mistake_is_caught_with_its_own_story() {
    assert_mistakes_are_caught(1);
}

#[test]
fn every_scene_has_a_mistake_that_it_catches_and_a_name_of_its_own() {
    let catching: BTreeSet<&str> = MISTAKES.iter().map(|mistake| mistake.scene).collect();
    assert_eq!(catching, scenes().map(|scene| scene.name).collect());
    assert_eq!(catching.len(), scenes().count());
    assert!(
        Suite::named("raft").unwrap().groups.iter().all(|group| !catching.contains(group.name))
    );
}

#[test]
fn the_scenes_accept_other_correct_rafts() {
    let folder = Folder::new("raft-variants");
    for (number, patches) in COMBINATIONS.iter().enumerate().take(3) {
        assert_passes_all_scenes(patched(&folder, patches), 1, &format!("combination {number}"));
    }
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
    let patch: Patch = &[(r#"if "entries" in record:"#, r#"if record["entries"]:"#)];
    let outcome = play("crash-after-vote", patched(&folder, &[patch]), 1);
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
fn the_python_raft_is_linearizable_under_all_faults() {
    assert_random_runs_are_valid(&cluster(&["raft.py"; 3]), 3..=4);
}

#[test]
#[ignore = "takes many minutes"]
fn soak_both_rafts_pass_200_seeds_alone_and_together() {
    assert_random_runs_are_valid(&cluster(&["raft.py"; 3]), 1..=200);
    assert_random_runs_are_valid(&cluster(&["raft.ts"; 3]), 1..=200);
    let mixed = ["raft.py", "raft.ts", "raft.py", "raft.ts", "raft.py"];
    assert_random_runs_are_valid(&cluster(&mixed), 1..=200);
}

#[test]
#[ignore = "takes many minutes"]
fn soak_scenes_judge_alike_with_other_seeds_and_each_variant_alone() {
    let folder = Folder::new("raft-soak");
    let variants: BTreeSet<Patch> = COMBINATIONS.iter().copied().flatten().copied().collect();
    for (seed, patch) in (2..).zip(variants) {
        assert_passes_all_scenes(patched(&folder, &[patch]), seed, &format!("{patch:?}"));
    }
    for seed in 2..=6 {
        assert_mistakes_are_caught(seed);
        for (number, patches) in COMBINATIONS.iter().enumerate() {
            assert_passes_all_scenes(
                patched(&folder, patches),
                seed,
                &format!("combination {number}"),
            );
        }
    }
}

/// A variant that is not correct would prove nothing about the scenes.
#[test]
#[ignore = "takes minutes"]
fn soak_the_other_correct_rafts_are_linearizable() {
    let folder = Folder::new("raft-variant-runs");
    for patches in COMBINATIONS {
        assert_random_runs_are_valid(&vec![patched(&folder, patches); 3], 1..=5);
    }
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
    assert_passes_all_scenes(example("raft.py"), 1, "raft.py");
    let seconds = cpu_seconds() - start;
    println!("{} scenes in {seconds:.1} s of a processor", scenes().count());
    assert!(seconds < 5.0);
}

#[test]
#[ignore = "runs by the wall clock, and needs an idle machine"]
fn benchmark_scenes_judge_alike_in_real_time() {
    let play = |scene: &Scene, file: PathBuf| {
        scene.play(&mut Paced::new(Program::new(vec![file.into()]).unwrap()), 1, Language::English)
    };
    for scene in scenes() {
        let outcome = play(scene, example("raft.py"));
        assert_eq!(outcome.stop, None, "{}: {:?}", scene.name, outcome.story);
    }
    let folder = Folder::new("raft-real-time");
    // By the wall clock, equal timeouts differ a little.
    for mistake in MISTAKES.iter().filter(|mistake| mistake.scene != "timeouts") {
        let scene = scenes().find(|scene| scene.name == mistake.scene).unwrap();
        let outcome = play(scene, patched(&folder, &[mistake.patch]));
        assert!(outcome.stop.is_some(), "{}: {:?}", mistake.name, outcome.story);
    }
}
