//! Third-party client libraries in several languages, each in its own process. They are installed in `target/foreign`.

use std::path::{Path, PathBuf};

use harness::{TIMEOUT, command, foreign, run, run_within};

use crate::etcd::servers::{Cluster, Program};

/// Runs pytest with ten random examples for a test instead of a hundred, because each of them starts `etcdctl`.
const PYTEST: &str = "import sys, pytest; from hypothesis import settings; \
    settings.register_profile('default', max_examples=10); settings.load_profile('default'); sys.exit(pytest.main())";

fn start(count: usize) -> Cluster {
    Cluster::start(Program::under_test(), count)
}

pub(super) fn script(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("foreign/python").join(name)
}

#[test]
#[ignore = "needs etcd-client: `cargo xtask ci --only foreign` runs it"]
fn the_rust_crate_etcd_client_works() {
    let program = foreign("rust/debug/etcd-client-calls");
    let cluster = start(3);
    run(command(program).args(cluster.urls())).success();
}

#[test]
#[ignore = "needs etcd3gw: `cargo xtask ci --only foreign` runs it"]
fn the_python_package_etcd3gw_works() {
    let python = foreign("python-others/bin/python");
    let cluster = start(1);
    let port = cluster.nodes[0].client_port.to_string();
    run(command(python).arg(script("etcd3gw_calls.py")).args(["127.0.0.1", &port])).success();
}

#[test]
#[ignore = "needs aetcd: `cargo xtask ci --only foreign` runs it"]
fn the_python_package_aetcd_works() {
    let python = foreign("python-others/bin/python");
    let cluster = start(3);
    let port = cluster.nodes[0].client_port.to_string();
    run(command(python).arg(script("aetcd_calls.py")).args(["127.0.0.1", &port])).success();
}

/// The package's own tests from its source distribution, except those that need a server at etcd's default port or mock
/// functions that no longer exist.
#[test]
#[ignore = "needs python-etcd3: `cargo xtask ci --only foreign` runs it"]
fn the_python_package_etcd3_passes_its_own_tests() {
    let python = foreign("python-etcd3/bin/python");
    let sources = foreign("etcd3-0.12.0");
    // The tests expect these names, and stop two members to see which reads still work.
    let names = (0..3).map(|number| format!("pifpaf{number}"));
    let cluster = Cluster::with_names(Program::under_test(), names).start_with(&[]);
    let mut pytest = command(python);
    pytest
        .args(["-c", PYTEST, "-q", "-x", "--hypothesis-seed=0", "tests/test_etcd3.py"])
        .args(["--deselect", "tests/test_etcd3.py::TestAlarms"])
        .args(["--deselect", "tests/test_etcd3.py::TestClient::test_compact"])
        .args(["--deselect", "tests/test_etcd3.py::TestClient::test_user_pwd_auth"])
        .env("PYTHON_ETCD_HTTP_URL", cluster.url(0))
        .env("ETCDCTL_API", "3")
        .env("TEST_ETCD_VERSION", "v3.5.21")
        .current_dir(sources);
    run_within(10 * TIMEOUT, &mut pytest).success();
}
