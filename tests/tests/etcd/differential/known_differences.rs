//! The differences between etcd 3.4.23, which Debian has, and etcd 3.5.21, the version that we report.
//!
//! The sources of both versions were compared, file by file, for the operations tested here: `v3rpc/key.go`,
//! `v3rpc/watch.go`, `v3rpc/lease.go`, `apply.go`, `v3_server.go`, `mvcc/` and `lease/lessor.go`. Anything that is not
//! in this table is the same in both.

use std::collections::BTreeSet;

use etcd_messages::etcdserverpb::{RangeRequest, TxnRequest, request_op::Request};

use super::{operation::Operation, response::ComparableResponse};

/// Earlier results on which a difference depends.
#[derive(Debug, Default)]
pub(crate) struct Situation {
    /// The newest revision.
    pub(crate) newest: i64,
    /// The compacted revision.
    pub(crate) compacted: i64,
    /// All errors so far, and watches that were not created.
    pub(crate) refusals: BTreeSet<String>,
}

impl Situation {
    /// Records the result of an operation.
    pub(crate) fn record(&mut self, operation: &Operation, response: &ComparableResponse) {
        self.newest = self.newest.max(response.revision);
        if let Some((_, reason)) = response.text.split_once("cancel_reason: ") {
            self.refusals.insert(reason.trim_end_matches([' ', '}']).to_owned());
        }
        if response.text.contains("etcdserver: ") {
            self.refusals.insert(response.text.clone());
        }
        if let Operation::Compact { revision, .. } = operation
            && response.revision > 0
        {
            self.compacted = *revision;
        }
    }
}

/// An intended difference, or a case in which etcd itself does not always behave the same.
pub(crate) struct KnownDifference {
    /// A one-sentence description.
    pub(crate) sentence: &'static str,
    /// The reference that shows why both servers are correct.
    pub(crate) source: &'static str,
    /// Rewrites an operation, for both servers, so that it avoids this difference.
    pub(crate) avoid: fn(&Situation, &mut Operation),
}

/// All known differences.
pub(crate) const KNOWN_DIFFERENCES: &[KnownDifference] = &[
    KnownDifference {
        sentence: "A compaction at the revision of a deletion removes the deletion in 3.4.23, after some time, \
         and keeps it in 3.5.21: only the newer version delivers it to a watch from that revision.",
        source: "mvcc/key_index.go, doCompact: 3.5.16 and 3.4.34 keep a tombstone at the compacted revision",
        avoid: start_after_the_compacted,
    },
    KnownDifference {
        sentence: "3.4.23 reports progress at once, and 3.5.21 only when all watches of the stream are synced. \
         The test requests it only then.",
        source: "v3rpc/watch.go, recvLoop: 3.5.8 calls RequestProgressAll",
        avoid: |_, _| {},
    },
    KnownDifference {
        sentence: "3.4.23 reports progress to a watch from a future revision. Like 3.5.22, ours holds it back, so the \
         test starts no watch later than the next revision.",
        source: "mvcc/watchable_store.go, progressIfSync: 3.5.22 compares the revision with startRev",
        avoid: start_by_the_next_revision,
    },
    KnownDifference {
        sentence: "HashKV returns the hashed revision only since 3.6, so this field is not compared.",
        source: "etcdserverpb/rpc.proto of 3.6, HashKVResponse: field 4",
        avoid: |_, _| {},
    },
    KnownDifference {
        sentence: "A deletion at the compacted revision is not part of the hash, in 3.4.23 because it is dropped, \
                   in 3.5.21 because it is skipped: the hashes are the same.",
        source: "mvcc/hash.go, WriteKeyValue: its comment",
        avoid: |_, _| {},
    },
    KnownDifference {
        sentence: "etcd accepts some transactions that change a key twice: if the deletion has no upper bound, \
         or is in another nested transaction than the put. Ours refuses them.",
        source: "v3rpc/key.go, checkIntervals: the interval of such a deletion is empty, and puts are only \
         compared with earlier deletions",
        avoid: delete_once,
    },
    KnownDifference {
        sentence: "In a transaction, etcd treats a negative revision as compacted, and elsewhere as the current \
         one. Ours always treats it as the current one.",
        source: "etcdserver/apply.go, checkRequestRange",
        avoid: read_the_present,
    },
    KnownDifference {
        sentence: "A put keeps the value of a missing key and names a missing lease: etcd reports the missing \
         lease, but within a transaction the missing key. Ours always reports the missing key.",
        source: "etcdserver/apply.go, Put beside checkRequestPut",
        avoid: keep_without_lease,
    },
];

fn keep_without_lease(_: &Situation, operation: &mut Operation) {
    if let Operation::Put(put) = operation
        && put.ignore_value
    {
        put.lease = 0;
    }
}

fn delete_once(_: &Situation, operation: &mut Operation) {
    each_inner(operation, &mut |inner| {
        if let Request::RequestDeleteRange(delete) = inner {
            delete.range_end.clear();
        }
    });
    if let Operation::Txn(txn) = operation {
        let_one_delete(txn);
    }
}

fn read_the_present(_: &Situation, operation: &mut Operation) {
    each_inner(operation, &mut |inner| {
        if let Request::RequestRange(range) = inner {
            range.revision = range.revision.max(0);
        }
    });
}

/// Only the first of several transactions at the same level deletes; the others read instead.
fn let_one_delete(txn: &mut TxnRequest) {
    for operations in [&mut txn.success, &mut txn.failure] {
        let mut is_first = true;
        for operation in operations {
            if let Some(Request::RequestTxn(inner)) = &mut operation.request {
                let_one_delete(inner);
                if !std::mem::take(&mut is_first) {
                    each_of(inner, &mut read_instead);
                }
            }
        }
    }
}

fn read_instead(request: &mut Request) {
    if let Request::RequestDeleteRange(delete) = request {
        let key = std::mem::take(&mut delete.key);
        *request = Request::RequestRange(RangeRequest { key, ..RangeRequest::default() });
    }
}

/// Applies a change to the nested operations of a transaction.
fn each_inner(operation: &mut Operation, change: &mut dyn FnMut(&mut Request)) {
    if let Operation::Txn(txn) = operation {
        each_of(txn, change);
    }
}

fn each_of(txn: &mut TxnRequest, change: &mut dyn FnMut(&mut Request)) {
    for inner in txn.success.iter_mut().chain(&mut txn.failure) {
        if let Some(request) = &mut inner.request {
            change(request);
            if let Request::RequestTxn(txn) = request {
                each_of(txn, change);
            }
        }
    }
}

fn start_after_the_compacted(situation: &Situation, operation: &mut Operation) {
    if let Operation::Watch { create, .. } = operation
        && create.start_revision == situation.compacted
        && situation.compacted > 0
    {
        create.start_revision += 1;
    }
}

fn start_by_the_next_revision(situation: &Situation, operation: &mut Operation) {
    if let Operation::Watch { create, .. } = operation {
        create.start_revision = create.start_revision.min(situation.newest + 1);
    }
}

/// The table as text for reports.
pub(crate) fn table() -> String {
    let line = |known_differences: &KnownDifference| {
        format!("  {}\n    ({})\n", known_differences.sentence, known_differences.source)
    };
    KNOWN_DIFFERENCES.iter().map(line).collect()
}
