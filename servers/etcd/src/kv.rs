//! The service KV: reads, writes, transactions and compactions.

use ::etcd_messages::etcdserverpb::{
    CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse, PutRequest,
    PutResponse, RangeRequest, RangeResponse, TxnRequest, TxnResponse,
};
use ::kv::{
    Command, OpResultKind, Operation, Query, Response as KvResponse, Transaction, TxnResult,
};
use prost::Message;
use system_access::kv::compaction;
use tonic::Status;

use super::{
    EtcdService, MESSAGE_BYTES_MAX, REQUEST_BYTES_MAX, convert, errors, reserved::Reserved,
    unary::SMALL_BYTES_MAX, unexpected_response,
};

impl EtcdService {
    pub(crate) async fn range(
        &self,
        request: RangeRequest,
    ) -> Result<Reserved<RangeResponse>, Status> {
        let serializable = request.serializable;
        let range = convert::range(request)?;
        let Reserved { message, permit } = if range.is_single_key() {
            let message = self.run_query(Query::Range(range), serializable).await?;
            Reserved { message, permit: None }
        } else {
            // Boxed, so that the future of the frequent read of one key stays small.
            Box::pin(self.run_large_query(Query::Range(range), serializable)).await?
        };
        match message {
            KvResponse::Range { revision, found } => {
                let message = convert::range_response(found, self.header(revision));
                Ok(Reserved { message, permit })
            }
            response => Err(unexpected_response(&response)),
        }
    }

    pub(crate) async fn put(&self, request: PutRequest) -> Result<Reserved<PutResponse>, Status> {
        let put = Operation::Put(convert::put(check_size(request)?)?);
        let respond = |revision, replies| match only_reply(replies)? {
            OpResultKind::Put(previous) => Ok(PutResponse {
                header: self.header(revision),
                prev_kv: previous.map(convert::key_value),
            }),
            reply => Err(errors::internal_error(&format!("no reply to a put: {reply:?}"))),
        };
        self.execute_client_txn(put.into_transaction(), respond).await
    }

    pub(crate) async fn delete_range(
        &self,
        request: DeleteRangeRequest,
    ) -> Result<Reserved<DeleteRangeResponse>, Status> {
        let delete = Operation::Delete(convert::delete(check_size(request)?)?);
        let respond = |revision, replies| match only_reply(replies)? {
            OpResultKind::Deleted { count, previous } => Ok(DeleteRangeResponse {
                header: self.header(revision),
                deleted: count.cast_signed(),
                prev_kvs: previous.into_iter().map(convert::key_value).collect(),
            }),
            reply => Err(errors::internal_error(&format!("no reply to a deletion: {reply:?}"))),
        };
        self.execute_client_txn(delete.into_transaction(), respond).await
    }

    pub(crate) async fn txn(&self, request: TxnRequest) -> Result<Reserved<TxnResponse>, Status> {
        let request = check_size(request)?;
        let serializable = is_serializable(&request);
        let transaction = convert::transaction(request)?;
        transaction.check().map_err(errors::store_error)?;
        let respond = |revision, replies| Ok(convert::txn_response(replies, self.header(revision)));
        if transaction.writes() {
            return self.execute_client_txn(transaction, respond).await;
        }
        let read = self.run_large_query(Query::ReadTxn(transaction), serializable).await?;
        let (revision, replies) = txn_result(read.message)?;
        Ok(Reserved { message: respond(revision, replies)?, permit: read.permit })
    }

    pub(crate) async fn compact(
        &self,
        request: CompactionRequest,
    ) -> Result<CompactionResponse, Status> {
        let CompactionRequest { revision, physical } = request;
        let Ok(revision) = u64::try_from(revision) else {
            return Err(Status::out_of_range(errors::COMPACTED));
        };
        // Check the permission here, because the store would treat a command without a caller as coming from the member
        // itself.
        let view = self.read_view(false).await?;
        self.check_permission(&view, Query::CheckRoot)?;
        let command = compaction::command(&self.node_server.node, &view, revision);
        drop(view);
        match self.execute(command).await? {
            KvResponse::Revision(revision) => {
                if physical {
                    self.wait_until_compacted().await?;
                }
                Ok(CompactionResponse { header: self.header(revision) })
            }
            response => Err(unexpected_response(&response)),
        }
    }

    /// Executes a client's own transaction, in its session, if it has one. `respond` gets the store's revision and the
    /// replies, and returns the message for the client.
    async fn execute_client_txn<M: Message>(
        &self,
        transaction: Transaction,
        respond: impl FnOnce(u64, TxnResult) -> Result<M, Status>,
    ) -> Result<Reserved<M>, Status> {
        let admission = match (&self.returned_items, transaction.returned_items_max()) {
            (Some(returned_items), count @ 1..) => {
                let memory = self.node_server.response_memory_permit(SMALL_BYTES_MAX);
                Some(Box::pin(returned_items.admit(count, memory)).await)
            }
            _ => None,
        };

        let budget = self.node_server.retry_budget();
        let response = self.execute_with(Command::Txn(transaction), self.session, budget).await?;
        let (revision, replies) = txn_result(response)?;
        let message = respond(revision, replies)?;

        let permit = match admission {
            Some(admission) => Some(admission.into_permit(message.encoded_len()).await),
            None => None,
        };
        Ok(Reserved { message, permit })
    }

    pub(super) async fn execute_txn(
        &self,
        transaction: Transaction,
    ) -> Result<(u64, TxnResult), Status> {
        txn_result(self.execute(Command::Txn(transaction)).await?)
    }

    /// Waits until this node has deleted all compacted revisions.
    async fn wait_until_compacted(&self) -> Result<(), Status> {
        let mut applied = self.node_server.node.applied();
        while ::kv::is_compacting(&self.read_view(true).await?)
            .map_err(|error| errors::fatal_error(&error))?
        {
            applied
                .changed()
                .await
                .map_err(|_| Status::unavailable("etcdserver: server stopped"))?;
        }
        Ok(())
    }
}

/// The reply to the only operation.
fn only_reply(replies: TxnResult) -> Result<OpResultKind, Status> {
    let reply = replies.results.into_iter().next();
    Ok(reply.ok_or_else(|| errors::internal_error("no reply to an operation"))?.kind)
}

fn txn_result(response: KvResponse) -> Result<(u64, TxnResult), Status> {
    match response {
        KvResponse::Txn { revision, result } => Ok((revision, result)),
        response => Err(unexpected_response(&response)),
    }
}

/// Checks the size of a request.
fn check_size<M: Message>(request: M) -> Result<M, Status> {
    let bytes = request.encoded_len();
    if bytes > MESSAGE_BYTES_MAX {
        return Err(errors::message_too_large(bytes, MESSAGE_BYTES_MAX));
    }
    if bytes > REQUEST_BYTES_MAX {
        return Err(errors::request_too_large());
    }
    Ok(request)
}

/// True if no branch of a transaction writes.
pub(super) fn is_read_only(request: &TxnRequest) -> bool {
    use ::etcd_messages::etcdserverpb::request_op::Request;
    request.success.iter().chain(&request.failure).all(|operation| match &operation.request {
        Some(Request::RequestRange(_)) => true,
        Some(Request::RequestTxn(nested)) => is_read_only(nested),
        _ => false,
    })
}

/// True if all reads of a transaction are serializable, so that a node may answer from its own tables.
fn is_serializable(request: &TxnRequest) -> bool {
    use ::etcd_messages::etcdserverpb::request_op::Request;
    request.success.iter().chain(&request.failure).all(|operation| {
        matches!(&operation.request, Some(Request::RequestRange(range)) if range.serializable)
    })
}
