//! Backups of a running store: each page of keys is a strict read, as in a listing.

use std::sync::Arc;

use bytes::Bytes;
pub use dynamo::backup::{JoinedTables, RestoredNode, count_row};
use dynamo::{
    Cursor, Page, Query, QueryResult, Request, Response, Scan,
    backup::{decode_state, object_rows, settings_row},
};
use framework::{
    BoxFuture,
    backup::{BackupSource, NewBackup},
    error::ApiError,
    outcome,
};
use host_io::backup::{BackupHeader, Row};

use super::service::LeaderlessStore;

/// Begins a backup. If a stale backup is allowed, one replica of each key is enough.
pub(super) async fn begin(
    store: Arc<LeaderlessStore>,
    is_stale: bool,
) -> Result<NewBackup, ApiError> {
    let QueryResult::ClusterState(stored) = store.query(Query::ClusterState).await? else {
        unreachable!("a query has a result of its own kind");
    };
    let state = decode_state(stored).map_err(|error| outcome::storage_error(&error))?;
    let status = store.node.status();
    let nodes = status.members.len().max(status.replicas);
    let settings = settings_row(&state, status.format);
    Ok(NewBackup {
        header: BackupHeader::new("dynamo", status.format),
        estimated_bytes: store.node.tables_used_bytes() * nodes as u64 / status.replicas as u64,
        source: Box::new(QuorumSource { store, is_stale, next: Some(Cursor::default()), settings }),
    })
}

struct QuorumSource {
    store: Arc<LeaderlessStore>,
    is_stale: bool,
    next: Option<Cursor>,
    settings: Row,
}

impl QuorumSource {
    /// Reads a page from all replicas that respond, so that the page also includes writes that only a minority stored.
    async fn read_page(&self, from: Cursor) -> Result<Page, ApiError> {
        let status = self.store.node.status();
        let partition = from.partition();
        let replicas = status.ring.replicas(partition, status.replicas);
        let minimum = if self.is_stale { 1 } else { replicas.len() / 2 + 1 };
        let reachable = status
            .members
            .iter()
            .filter(|member| !member.is_suspected && replicas.contains(&member.node));
        let scan = Scan { prefix: Bytes::new(), from };
        let mut needed = reachable.count().max(minimum);
        while needed >= minimum {
            let count = u8::try_from(needed).expect("a key has at most seven replicas");
            match self.store.request(Request::List(scan.clone(), count)).await? {
                Response::Listed(page) => return Ok(page),
                Response::TooFewNodes { nodes, .. } => needed = nodes.len(),
                other => {
                    panic!("a listing ends with a page or with too few nodes, not with {other:?}")
                }
            }
        }
        let message = format!(
            "{needed} of the {minimum} needed replicas of partition {} responded.",
            partition.0
        );
        Err(ApiError::unavailable("too_few_nodes", message))
    }
}

impl BackupSource for QuorumSource {
    fn next_page(&mut self) -> BoxFuture<'_, Result<Option<Vec<Row>>, ApiError>> {
        Box::pin(async {
            let Some(from) = self.next.clone() else { return Ok(None) };
            let page = self.read_page(from).await?;
            let mut rows = object_rows(&page.objects);
            rows.extend(page.next.is_none().then(|| self.settings.clone()));
            self.next = page.next;
            Ok(Some(rows))
        })
    }
}
