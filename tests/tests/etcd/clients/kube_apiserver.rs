//! The real API server of Kubernetes, with three members as its store.

use std::{
    fs,
    path::PathBuf,
    process::Command,
    sync::atomic::{AtomicBool, Ordering},
    thread,
};

use harness::{
    Process, TIMEOUT, archipel, command, foreign, free_port, require_program, run, run_with_input,
    wait_until, wait_until_within,
};
use serde_json::{Value, json};

use crate::etcd::servers::{Cluster, Program};

const TOKEN: &str = "secret";

/// The small objects, and the large ones. Together, the large ones exceed a member's memory for responses.
const SMALL: &str = "/api/v1/namespaces/default/configmaps";
const LARGE: &str = "/api/v1/namespaces/kube-public/configmaps";
const LARGE_COUNT: usize = 7;
const LARGE_BYTES: usize = 900_000;

struct ApiServer {
    port: u16,
    authority: PathBuf,
    _process: Process,
}

impl ApiServer {
    fn start(cluster: &Cluster) -> Self {
        require_program("curl");
        let port = free_port();
        let folder = cluster.folder.join("kubernetes");
        run(archipel().args(["certs", "node", "api", "127.0.0.1", "--dir"]).arg(&folder)).success();
        fs::write(folder.join("tokens"), format!("{TOKEN},admin,1,system:masters\n")).unwrap();
        let mut server = command(foreign("kubernetes-server/bin/kube-apiserver"));
        server
            .current_dir(&folder)
            .args(["--etcd-servers", &cluster.urls().join(",")])
            .args(["--secure-port", &port.to_string(), "--bind-address=127.0.0.1"])
            .args(["--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"])
            .args(["--tls-cert-file=api.crt", "--tls-private-key-file=api.key"])
            .args(["--token-auth-file=tokens", "--service-cluster-ip-range=10.0.0.0/24"])
            .args(["--service-account-issuer=test", "--service-account-key-file=api.crt"])
            .arg("--service-account-signing-key-file=api.key")
            // Without their cache, all lists and watches of these objects reach the store.
            .arg("--watch-cache-sizes=configmaps#0");
        let server =
            Self { port, authority: folder.join("ca.crt"), _process: Process::watch(&mut server) };
        for path in ["/readyz", "/api/v1/namespaces/default", "/api/v1/namespaces/kube-public"] {
            let is_there = || run(&mut server.curl(path)).status.success();
            wait_until_within(3 * TIMEOUT, path, is_there);
        }
        server
    }

    fn curl(&self, path: &str) -> Command {
        let mut curl = command("curl");
        curl.args([
            "--silent",
            "--show-error",
            "--fail-with-body",
            "--no-buffer",
            "--noproxy",
            "*",
        ])
        .args(["--oauth2-bearer", TOKEN, "--cacert"])
        .arg(&self.authority)
        .arg(format!("https://127.0.0.1:{}{path}", self.port));
        curl
    }

    /// Returns the response to a request, even if the request failed.
    fn request(&self, method: &str, path: &str, body: &Value) -> Value {
        let mut curl = self.curl(path);
        curl.args(["--request", method, "--json", "@-"]);
        let result = run_with_input(&mut curl, body.to_string());
        serde_json::from_str(&result.stdout).unwrap_or_else(|_| panic!("{path}: {result:?}"))
    }

    /// Reads must succeed at the first attempt.
    fn get(&self, path: &str) -> Value {
        serde_json::from_str(&run(&mut self.curl(path)).success()).unwrap()
    }

    /// Sends a write, and retries it if it fails because the leader changed. `done` is the error that shows that an
    /// earlier attempt took effect anyway.
    fn write(&self, method: &str, path: &str, body: &Value, done: &str) {
        wait_until(path, || {
            let response = self.request(method, path, body);
            let message = response["message"].as_str().unwrap_or_default();
            assert!(!message.contains("too many requests"), "{message}");
            response["status"] != "Failure" || response["reason"] == done
        });
    }

    fn create(&self, path: &str, name: &str, bytes: usize) {
        let object = json!({ "metadata": { "name": name }, "data": { "a": "x".repeat(bytes) } });
        self.write("POST", path, &object, "AlreadyExists");
    }

    /// Creates, reads, pages, watches and deletes small objects.
    fn use_objects(&self, round: &str) {
        let version = &self.get(SMALL)["metadata"]["resourceVersion"];
        let watch = format!("{SMALL}?watch=true&resourceVersion={}", version.as_str().unwrap());
        let watch = Process::watch(&mut self.curl(&watch));
        let names: Vec<String> = (0..5).map(|number| format!("{round}-{number}")).collect();
        for name in &names {
            self.create(SMALL, name, 2000);
            assert_eq!(self.get(&format!("{SMALL}/{name}"))["data"]["a"], "x".repeat(2000));
        }
        let mut page = self.get(&format!("{SMALL}?limit=2"));
        for name in &names {
            self.write("DELETE", &format!("{SMALL}/{name}"), &json!({}), "NotFound");
        }
        // The remaining pages are served at the revision of the first page.
        let mut listed = names_in(&page);
        while let Some(next) = page["metadata"]["continue"].as_str() {
            page = self.get(&format!("{SMALL}?limit=2&continue={next}"));
            listed.extend(names_in(&page));
        }
        assert_eq!(listed, names);
        for kind in ["ADDED", "DELETED"] {
            for name in &names {
                let event: Value = serde_json::from_str(&watch.wait_for_line("type")).unwrap();
                assert_eq!([&event["type"], &event["object"]["metadata"]["name"]], [kind, name]);
            }
        }
    }

    /// Like [`ApiServer::use_objects`], while two other clients list the large objects.
    fn use_objects_beside_lists(&self, round: &str) {
        let is_done = AtomicBool::new(false);
        let list = || {
            assert_eq!(names_in(&self.get(LARGE)).len(), LARGE_COUNT);
            !is_done.load(Ordering::Relaxed)
        };
        thread::scope(|scope| {
            for _ in 0..2 {
                scope.spawn(|| while list() {});
            }
            let result = scope.spawn(|| self.use_objects(round)).join();
            is_done.store(true, Ordering::Relaxed);
            result.unwrap();
        });
    }
}

fn names_in(list: &Value) -> Vec<String> {
    let name = |item: &Value| item["metadata"]["name"].as_str().unwrap().to_owned();
    list["items"].as_array().unwrap().iter().map(name).collect()
}

#[test]
#[ignore = "needs kube-apiserver: `cargo xtask ci --only foreign` runs it"]
fn the_api_server_handles_objects_during_large_list_requests_and_after_the_leader_is_killed() {
    let program = Program::under_test();
    let options: &[&str] = if program == Program::Archipel { &["--memory-mib=256"] } else { &[] };
    let mut cluster = Cluster::new(program, 3).start_with(options);
    let server = ApiServer::start(&cluster);
    (0..LARGE_COUNT)
        .for_each(|number| server.create(LARGE, &format!("large-{number}"), LARGE_BYTES));
    server.use_objects_beside_lists("before");

    let version = &server.get(SMALL)["metadata"]["resourceVersion"];
    let watch = format!("{SMALL}?watch=true&resourceVersion={}", version.as_str().unwrap());
    let watch = Process::watch(&mut server.curl(&watch));
    cluster.kill_member(if program == Program::Archipel { cluster.wait_for_leader() } else { 0 });
    server.create(SMALL, "during", 1);
    server.write("DELETE", &format!("{SMALL}/during"), &json!({}), "NotFound");
    watch.wait_for_line("DELETED");
    server.use_objects_beside_lists("after");
}
