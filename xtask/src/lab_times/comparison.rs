//! Compares the cost of a passing check between two builds. They take turns, so both see the same machine.

use std::process;

use super::{Learner, Plan};

/// What the checks of one build have cost.
#[derive(Clone, Copy, Default)]
struct Cost {
    /// The CPU time of archipel and of its interpreters.
    cpu_s: f64,
    wall_s: f64,
}

impl Cost {
    fn add(&mut self, other: Self) {
        self.cpu_s += other.cpu_s;
        self.wall_s += other.wall_s;
    }
}

/// Prints the mean cost of each lab that both builds have, and the total for each language.
pub(super) fn run(
    plan: &Plan,
    labs: &[String],
    baseline: &Learner,
    current: &Learner,
) -> Result<(), String> {
    let baseline_labs = baseline.labs()?;
    println!("| lab | language | baseline CPU, s | CPU, s | ratio | baseline wall, s | wall, s |");
    println!("|---|---|---|---|---|---|---|");
    for (flag, language) in plan.languages() {
        let mut baseline_total = Cost::default();
        let mut current_total = Cost::default();
        for lab in labs.iter().filter(|lab| baseline_labs.contains(lab)) {
            let Some(baseline_folder) = baseline.write_solution(lab, flag)? else { continue };
            let Some(current_folder) = current.write_solution(lab, flag)? else { continue };
            let mut baseline_cost = Cost::default();
            let mut current_cost = Cost::default();
            for _ in 0..plan.rounds.get() {
                baseline_cost.add(measure_check(baseline, &baseline_folder)?);
                current_cost.add(measure_check(current, &current_folder)?);
            }
            println!("| {lab} | {language} | {} |", columns(plan, baseline_cost, current_cost));
            baseline_total.add(baseline_cost);
            current_total.add(current_cost);
        }
        if baseline_total.cpu_s > 0.0 {
            println!("| total | {language} | {} |", columns(plan, baseline_total, current_total));
        }
    }
    Ok(())
}

fn measure_check(learner: &Learner, folder: &str) -> Result<Cost, String> {
    let cpu_before_s = children_cpu_s()?;
    let Some(wall_s) = learner.check(folder)?.passed else {
        return Err(format!("{folder} has not passed the check of {}.", learner.program.display()));
    };
    Ok(Cost { cpu_s: children_cpu_s()? - cpu_before_s, wall_s })
}

/// The CPU time of this process's descendants that have ended and have been waited for.
fn children_cpu_s() -> Result<f64, String> {
    match process_table::find(process::id()) {
        Some(own) if cfg!(target_os = "linux") => Ok(own.children_time.as_secs_f64()),
        _ => Err("--baseline reads CPU times from /proc, so it only works on Linux.".to_owned()),
    }
}

fn columns(plan: &Plan, baseline: Cost, current: Cost) -> String {
    let mean = |seconds: f64| seconds / f64::from(plan.rounds.get());
    let ratio = current.cpu_s / baseline.cpu_s;
    let values = [
        mean(baseline.cpu_s),
        mean(current.cpu_s),
        ratio,
        mean(baseline.wall_s),
        mean(current.wall_s),
    ];
    values.map(|value| format!("{value:.2}")).join(" | ")
}
