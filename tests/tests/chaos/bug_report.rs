//! A failed scenario ends soon, and leaves one page with all that a bug report needs.

use std::fs;

use serde_json::Value;

use super::{PATIENT, Setup, assert_says, effects::CLUSTER};

#[test]
fn the_page_has_the_configuration_the_version_the_commands_and_the_merged_logs() {
    let keys =
        "# <script>alert(1)</script>\nenv = { TAKEOVER = 2, CHATTY = 'my results/leader-cut-off' }";
    let command = CLUSTER.replace("{n1}'", "{n1} \"two words\"'");
    let setup = Setup::new(&format!("{PATIENT}{keys}\n{command}"));
    let result = setup.run(&[
        "--scenario",
        "partition",
        "--seed",
        "7",
        "--time",
        "10m",
        "--out",
        "my results",
    ]);
    let rerun = "archipel chaos cluster.toml --scenario leader-cut-off --seed 7 --time 10m";
    assert_says(&result, 1, rerun);
    // Hundreds of similar lines follow the promotion.
    assert_says(&result, 1, "promoted <n2>");

    let folder = setup.0.join("my results/leader-cut-off");
    let page = fs::read_to_string(folder.join("timeline.html")).unwrap();
    let (_, logs) = page.split_once("Around the violation").unwrap();
    let (_, mut rest) = logs.split_once("s: n1 is cut off from n2</summary>").unwrap();
    for text in [
        "n1 is cut off from n2",
        "<td>n2</td><td>promoted &lt;n2&gt;",
        "<td>n1</td><td>no action",
        concat!("archipel ", env!("CARGO_PKG_VERSION")),
        "archipel chaos --scenario partition --seed 7 --time 10m --out ",
        rerun,
        "# &lt;script&gt;alert(1)",
    ] {
        rest = rest.split_once(text).unwrap_or_else(|| panic!("{text}: {rest}")).1;
    }
    assert!(page.contains("may contain passwords or other secrets"));
    assert!(!["<script", "href=", "src="].iter().any(|text| page.contains(text)));
    assert!(fs::read_to_string(folder.join("n1.log")).unwrap().contains(" 'two words']"));
}

#[test]
fn a_scenario_does_not_wait_for_a_takeover_once_there_is_a_violation() {
    // The copy serves stale reads and never takes over. The run would outlast the test's own limit.
    let keys = "failover = '10m'\nenv.LOCAL_READS = 1";
    let steps = "[scenario.mine]\nsteps = ['isolate leader', 'wait for takeover', 'wait 1h']\nrepeat = 1000";
    let setup = Setup::new(&format!("{PATIENT}{keys}\n{CLUSTER}{steps}"));
    let result = setup.run(&["--json", "--scenario", "leader-cut-off,mine"]);
    let report: Value = serde_json::from_str(&result.stdout).unwrap();
    for scenario in report["scenarios"].as_array().unwrap() {
        assert_eq!(scenario["violation"]["rule"], "stale-read", "{scenario}");
        assert_ne!(scenario["leaderFaults"][0]["effect"], "no-takeover", "{scenario}");
    }
}
