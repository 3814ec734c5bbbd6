//! Follows each repair procedure in `docs/deploy` on three kinds of cluster, because their configurations and ids
//! differ: one bootstrapped by three founders, one grown from a single node, and one restored from a backup.
//!
//! Each cluster consists of `host1`, `host2` and `host3`, and stores the key `greeting`.

use crate::deploy::{
    hosts::Hosts,
    page::{Step, block_with, steps},
};

const DISASTER: &str = "disaster.md";
const FIRST_HOSTS: [&str; 3] = ["host1", "host2", "host3"];
const FIRST_ADDRESSES: &str = "192.0.2.1:3000,192.0.2.2:3000,192.0.2.3:3000";

/// Starts a node on an empty folder, as happens if the operator has left out `no-bootstrap`.
const START_ERASED: &str = "
    systemctl stop archipel
    mv /var/lib/archipel/node /var/lib/archipel/unmounted
    sed -i '/^no-bootstrap/d' /etc/archipel/node.toml
    systemctl start archipel";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Origin {
    Bootstrapped,
    Grown,
    Restored,
}

macro_rules! on_each_origin {
    ($($procedure:ident)*) => {$(
        mod $procedure {
            on_each_origin!($procedure: bootstrapped Bootstrapped, grown Grown, restored Restored);
        }
    )*};
    ($procedure:ident: $($test:ident $origin:ident),*) => {$(
        #[test]
        #[ignore = "long: `cargo xtask ci --only real` runs it"]
        fn $test() {
            super::$procedure(super::Origin::$origin);
        }
    )*};
}

on_each_origin! {
    a_lost_disk_is_replaced
    a_fenced_node_gets_its_disk_back_or_joins_again
    a_lost_host_is_replaced
    a_majority_is_restored_from_its_disks
    a_lost_majority_is_restored_from_the_remaining_node
    deleted_data_is_restored
    an_empty_cluster_gives_way_to_the_remaining_folder
}

fn start(origin: Origin) -> Hosts {
    let mut hosts = Hosts::new(&format!("repair-{origin:?}"));
    match origin {
        Origin::Bootstrapped | Origin::Restored => follow(&mut hosts, steps("hosts.md")),
        // These steps start the first node, add two more, and check the cluster.
        Origin::Grown => follow(&mut hosts, steps("grow.md").into_iter().take(4)),
    }
    if origin == Origin::Restored {
        hosts.run(
            "host1",
            &format!("archipel backup /mnt/backup/origin --cluster {FIRST_ADDRESSES}"),
        );
        for host in FIRST_HOSTS {
            hosts.run(host, "systemctl stop archipel; rm -r /var/lib/archipel/node");
        }
        let restore = "
            echo 'cluster-token = \"restored\"' >> /etc/archipel/node.toml
            archipel restore /mnt/backup/origin -- --config /etc/archipel/node.toml --dir /var/lib/archipel/node
            systemctl start archipel";
        for host in FIRST_HOSTS {
            hosts.run(host, restore);
        }
        check_cluster(&mut hosts, [1, 2, 3]);
    }
    hosts
}

fn follow(hosts: &mut Hosts, steps: impl IntoIterator<Item = Step>) {
    follow_adapted(hosts, steps, str::to_owned);
}

/// Follows steps after `adapt` has changed their hosts and commands, as a reader with other hosts would.
fn follow_adapted(
    hosts: &mut Hosts,
    steps: impl IntoIterator<Item = Step>,
    adapt: impl Fn(&str) -> String,
) {
    for step in steps {
        match step {
            Step::Commands { host, text } => hosts.run(&adapt(&host), &adapt(&text)),
            Step::Death { host } => hosts.kill(&adapt(&host)),
        }
    }
}

/// Replaces the name and the address of one host in a text with those of another.
fn rename(text: &str, from: u8, to: u8) -> String {
    let text = text.replace(&format!("host{from}"), &format!("host{to}"));
    text.replace(&format!("192.0.2.{from}"), &format!("192.0.2.{to}"))
}

/// Checks that exactly these hosts are the voters, that the doctor finds no problem, and that each host serves the
/// data.
fn check_cluster(hosts: &mut Hosts, numbers: [u8; 3]) {
    for number in numbers {
        let commands = format!(
            r#"export ARCHIPEL_CLUSTER=192.0.2.{number}:3000
            until archipel status --ready && archipel doctor; do sleep 1; done
            [ "$(archipel member list | grep -c voter)" = 3 ]
            archipel member list | grep "host{number} .*voter.* $ARCHIPEL_CLUSTER"
            [ "$(archipel kv get greeting)" = hello ]"#
        );
        hosts.run(&format!("host{number}"), &commands);
    }
}

fn wait_for_finding(hosts: &mut Hosts, code: &str) {
    let doctor = format!("archipel doctor --cluster {FIRST_ADDRESSES}");
    hosts.run("host3", &format!("until {doctor} | grep '{code}: '; do sleep 1; done"));
}

/// The section "Start a new cluster", with the backup in this file.
fn start_new_cluster(hosts: &mut Hosts, backup: &str) {
    let restore = block_with(DISASTER, "after the fire").replace("rest.backup", backup);
    for host in ["host1", "host4", "host5"] {
        hosts.run(host, &restore);
    }
    hosts.run("host5", &block_with(DISASTER, "--ready --cluster 192.0.2.5"));
    check_cluster(hosts, [1, 4, 5]);
}

/// The precautions at the top of the page about disasters.
fn make_mondays_backup(hosts: &mut Hosts) {
    hosts.run("host1", &block_with(DISASTER, "archipel backup /mnt/backup/monday.backup"));
}

fn a_lost_disk_is_replaced(origin: Origin) {
    let mut hosts = start(origin);
    follow(&mut hosts, steps("replace-disk.md"));
    check_cluster(&mut hosts, [1, 2, 3]);
}

/// The fenced node is `host1`, which is a founder of all three clusters.
fn a_fenced_node_gets_its_disk_back_or_joins_again(origin: Origin) {
    let mut hosts = start(origin);
    hosts.run("host1", START_ERASED);
    wait_for_finding(&mut hosts, "fenced");
    let mount = "
        systemctl stop archipel
        rm -r /var/lib/archipel/node
        mv /var/lib/archipel/unmounted /var/lib/archipel/node
        systemctl start archipel";
    hosts.run("host1", mount);
    check_cluster(&mut hosts, [1, 2, 3]);

    hosts.run("host1", START_ERASED);
    wait_for_finding(&mut hosts, "fenced");
    let swap_hosts = |text: &str| rename(&rename(&rename(text, 1, 9), 2, 1), 9, 2);
    follow_adapted(&mut hosts, steps("replace-disk.md"), swap_hosts);
    check_cluster(&mut hosts, [1, 2, 3]);
}

fn a_lost_host_is_replaced(origin: Origin) {
    let mut hosts = start(origin);
    follow(&mut hosts, steps("replace-node.md"));
    check_cluster(&mut hosts, [1, 3, 4]);
    let come_back = "
        systemctl start archipel
        until archipel status --ready --cluster 192.0.2.2:3000 2>&1 | grep 'was removed'; do sleep 1; done";
    hosts.run("host2", come_back);
}

fn a_majority_is_restored_from_its_disks(origin: Origin) {
    let mut hosts = start(origin);
    make_mondays_backup(&mut hosts);
    hosts.kill("host3");
    hosts.run("host1", "archipel kv put latest write --cluster 192.0.2.1:3000");
    hosts.kill("host2");
    let copy = "
        systemctl stop archipel
        mkdir -p /mnt/backup/disks
        cp -r /var/lib/archipel/node /mnt/backup/disks/$(hostname)";
    hosts.run("host1", copy);
    hosts.run("host2", copy);
    hosts.run("host1", "mv /mnt/backup/disks .");
    hosts.run("host1", &block_with(DISASTER, "--dir disks/host1"));
    hosts.run("host1", &block_with(DISASTER, "chown archipel /mnt/backup/all.backup"));
    start_new_cluster(&mut hosts, "all.backup");
    hosts.run("host5", "archipel kv get latest --cluster 192.0.2.5:3000");
}

fn a_lost_majority_is_restored_from_the_remaining_node(origin: Origin) {
    let mut hosts = start(origin);
    // Only a node that has served a read since its start can give a stale backup.
    check_cluster(&mut hosts, [1, 2, 3]);
    follow(&mut hosts, steps(DISASTER));
    check_cluster(&mut hosts, [1, 4, 5]);
}

fn deleted_data_is_restored(origin: Origin) {
    let mut hosts = start(origin);
    make_mondays_backup(&mut hosts);
    hosts.run("host1", "archipel kv delete greeting --cluster 192.0.2.1:3000");
    for marker in ["/var/lib/archipel/mistake", "after the mistake"] {
        let commands = rename(&rename(&block_with(DISASTER, marker), 4, 2), 5, 3);
        for host in FIRST_HOSTS {
            hosts.run(host, &commands);
        }
    }
    check_cluster(&mut hosts, [1, 2, 3]);
}

fn an_empty_cluster_gives_way_to_the_remaining_folder(origin: Origin) {
    let mut hosts = start(origin);
    make_mondays_backup(&mut hosts);
    check_cluster(&mut hosts, [1, 2, 3]);
    for host in FIRST_HOSTS {
        hosts.run(host, "systemctl stop archipel");
    }
    hosts.run("host1", START_ERASED);
    if origin != Origin::Grown {
        hosts.run("host2", START_ERASED);
    }
    hosts.run(
        "host1",
        "until archipel kv put greeting other --cluster 192.0.2.1:3000; do sleep 1; done",
    );
    hosts.run("host3", "systemctl start archipel");
    wait_for_finding(&mut hosts, "two-clusters");

    for host in FIRST_HOSTS {
        hosts.run(host, "systemctl stop archipel");
    }
    hosts.run("host1", "mv /var/lib/archipel/node /var/lib/archipel/empty");
    hosts.run("host3", &block_with(DISASTER, "backup --dir /var/lib/archipel/node"));
    start_new_cluster(&mut hosts, "rest.backup");
}
