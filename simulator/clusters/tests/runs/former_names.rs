//! Commands, links and files of earlier versions keep their meaning.

use archipel_clusters::{Bug, Scenario, scenario_options};
use engine::Counters;

/// Scenarios as earlier versions wrote them, and as they are written now.
const SCENARIOS: [(&str, &str); 7] = [
    (
        "--seed 5 --chances 9 --nodes 3 --chaos-ms 1500 --progress-ms-max 40000 --mishap-every-ms 100 \
         --mishap-lasts-ms-max 300 --heartbeat-ms 40 --election-ms 200 --think-ms 150 --homed-percent 50 \
         --value-bytes-max 40 --loss-per-mille 5 --copy-per-mille 20 --hold-per-mille 1 --keeps-order 0 \
         --delay-us-min 250 --delay-us 1500 --far-ms 3 --batch-us 700 --flush-ms 12 --garbled-one-in 9 \
         --small-bounds-one-in 7 --minority-trial 0 --applier-lag-us-max 2000 --thread-lag-us-max 30 \
         --apply-at-once-max 2 --drift-ppm-max 100 --wire 1 --reports-unreachable 1 --skip-mishaps 2,3 \
         --mishaps-max 9",
        "--seed 5 --event-seed 9 --nodes 3 --time-limit 1500ms --recovery-timeout 40s --fault-interval 100ms \
         --max-fault-duration 300ms --heartbeat-interval 40ms --election-timeout 200ms --think-time 150ms \
         --sticky-percent 50 --max-value-bytes 40 --loss-rate 0.005 --duplicate-rate 0.02 --delay-rate 0.001 \
         --no-fifo --min-latency 250us --jitter 1500us --remote-latency 3ms --log-latency 700us \
         --flush-latency 12ms --corrupt-sector-one-in 9 --low-work-limit-one-in 7 --no-majority-check \
         --max-apply-lag 2ms --max-scheduling-lag 30us --max-apply-batch 2 --max-drift-ppm 100 --encode-messages \
         --report-unreachable --skip-faults 2,3 --max-faults 9",
    ),
    (
        "--seed 6 --nodes 3 --chaos-ms 2000 --mishap-every-ms 100 --clients 1 --weights harass=1,stall=2,full=3,\
         change=4,murk=5,ambush=6,haunt=7,burst=8,rot=9 --without wipe,leap,fog,storm,amnesia,ghost,estrange,echo",
        "--seed 6 --nodes 3 --time-limit 2s --fault-interval 100ms --clients 1 --weights partition-leader=1,\
         disk-stall=2,disk-full=3,membership-change=4,reorder-node=5,triggered-fault=6,partition-every-leader=7,\
         membership-burst=8,bit-rot=9 --without disk-wipe,clock-jump,reorder-all,transfer-storm,lost-vote,\
         stale-ack,isolate-candidate,stale-heartbeat",
    ),
    (
        "--seed 7 --calm 1 --chaos-ms 4000 --idle-clients 1 --deeds 500:write:0@1,502:hold:40,502:hurry:41,\
         502:lose:42,600:glance:1@2,700:rush:2,800:doze:3,900:lag:1,1000:stall:2,1100:fill:2,1200:free:2,\
         1300:tear:3,1400:write:0@2,2000:fail:1,2100:cut:1,2200:mend:1,3000:stop:2,3001:flip:2,3100:start:2",
        "--seed 7 --no-faults --time-limit 4s --scripted-clients --actions 500:write:0@1,502:delay:40,\
         502:deliver:41,502:drop:42,600:stale-read:1@2,700:expire-timer:2,800:delay-timer:3,900:delay-writes:1,\
         1000:stall-disk:2,1100:fill-disk:2,1200:repair-disk:2,1300:torn-write:3,1400:write:0@2,2000:fail-write:1,\
         2100:cut:1,2200:heal:1,3000:power-cut:2,3001:flip-bit:2,3100:restart:2",
    ),
    (
        "--seed 8 --nodes 3 --time-limit 2s --fault-interval 100ms --weights crash=9,power-cut=2 --without split",
        "--seed 8 --nodes 3 --time-limit 2s --fault-interval 100ms --weights power-cut-node=9,power-cut=2 \
         --without partition",
    ),
    (
        "--seed 7 --no-faults --time-limit 2s --actions 900:kill:1,1200:start:1",
        "--seed 7 --no-faults --time-limit 2s --actions 900:power-cut:1,1200:restart:1",
    ),
    (
        "--system store --seed 7 --calm 1 --chaos-ms 1000",
        "--system redis --seed 7 --no-faults --time-limit 1s",
    ),
    (
        "--system market --seed 7 --calm 1 --chaos-ms 1000",
        "--system shop+bank --seed 7 --no-faults --time-limit 1s",
    ),
];

#[test]
fn former_and_current_names_give_the_same_event_hash() {
    for (former, current) in SCENARIOS {
        let [former, parsed] = [former, current].map(|text| text.parse::<Scenario>().expect(text));
        assert_eq!(former.to_string(), current);
        let [one, other] = [former, parsed].map(|scenario| scenario.run(None));
        assert!(one.bug.is_none() && one.counters.committed > 0, "{current}: {:?}", one.bug);
        assert_eq!(one.hash, other.hash, "{current}");
    }
}

#[test]
fn each_former_option_is_in_a_scenario() {
    for former in scenario_options().filter_map(|spec| spec.former_name) {
        let option = format!("--{former} ");
        assert!(SCENARIOS.iter().any(|(text, _)| text.contains(&option)), "{option}");
    }
}

#[test]
fn a_bug_file_with_former_names_is_parsed() {
    let text = "A bug.\n\nrun: archipel sim --seed 1 --chaos-ms 900\nkind: safety\nwords: two lead\n\
                found in: 39900a8\nmended: yes\nneeds: mishaps, messages held\n";
    let bug = Bug::parse(text).expect("it is a bug");
    assert_eq!((bug.is_fixed, bug.found_bug.summary()), (true, "two lead"));
    let counters = Counters { faults: 1, ..Counters::default() };
    assert_eq!(bug.missing_counters(&counters.each()), Ok(vec!["messages held"]));
}
