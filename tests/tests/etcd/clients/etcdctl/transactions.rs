//! `txn`.

use super::{Etcdctl, failure};

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn comparisons_choose_the_branch_of_a_transaction() {
    let etcdctl = Etcdctl::start();
    etcdctl.ok(&["put", "a", "1"]);
    let txn = "value(\"a\") = \"1\"\nversion(\"a\") > \"0\"\nmod(\"a\") < \"9\"\ncreate(\"b\") = \"0\"\n\n\
               put b 2\nget a\n\nget a\n\n";
    assert_eq!(etcdctl.run_with_input(&["txn"], txn).success(), "SUCCESS\n\nOK\n\na\n1\n");
    assert_eq!(etcdctl.run_with_input(&["txn"], txn).success(), "FAILURE\n\na\n1\n");
    assert_eq!(etcdctl.ok(&["get", "b", "--print-value-only"]), "2\n");
    assert_eq!(etcdctl.run_with_input(&["txn"], "\ndel b\n\n\n").success(), "SUCCESS\n\n1\n");
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_transaction_cannot_put_the_same_key_twice() {
    let etcdctl = Etcdctl::start();
    let error = failure(etcdctl.run_with_input(&["txn"], "\nput a 1\nput a 2\n\n\n"));
    assert!(error.contains("etcdserver: duplicate key given in txn request"), "{error}");
}
