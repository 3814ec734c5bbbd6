//! The key/value store in the simulator. Its clients use its own API or that of etcd, and some of them watch.

mod caption;
mod etcd;
mod leases;
mod permissions;
mod print;
mod watchers;

use engine::{ClientRequest, RegisterCall, Registers, Settings};
use kernel::{Bytes, ReadView, Rng, Session, Wire};
use kv::{Command, Expect, KvMachine, Query, Response};
use raft::{Request, print::Printer};

use crate::{
    caption::{Caption, WrittenValue},
    system::System,
};
pub(crate) use caption::{caption_call, caption_response};
use leases::LeaseCheck;
use permissions::KnownPermissions;
use watchers::Watchers;

/// Prints Raft's messages, with the commands of the store as text.
pub const KV_PRINTER: Printer = Printer { command: print::describe_command };

/// One in this many runs uses the etcd API.
const ETCD_API_ONE_IN: u64 = 3;

/// Users have different permissions in one in this many runs with the etcd API.
const PERMISSIONS_ONE_IN: u64 = 4;

/// The key/value store.
#[derive(Clone, Debug, Default)]
pub struct Kv {
    /// True if clients use the API of etcd: transactions, leases and compactions.
    uses_etcd_api: bool,
    /// The permissions of the users, if they differ.
    permissions: Option<KnownPermissions>,
    watchers: Watchers,
    lease_check: LeaseCheck,
}

impl System for Kv {
    type Machine = KvMachine;
    type Workload = Registers;

    const PRINTER: Printer = KV_PRINTER;

    fn draw(seed: u64) -> Self {
        let mut rng = Rng::new(seed ^ 0x6574_6364);
        let uses_etcd_api = rng.ratio(1, ETCD_API_ONE_IN);
        let has_permissions = uses_etcd_api && rng.ratio(1, PERMISSIONS_ONE_IN);
        Self {
            uses_etcd_api,
            permissions: has_permissions.then(KnownPermissions::default),
            ..Self::default()
        }
    }

    fn fault_free(_: u64) -> Self {
        Self::default()
    }

    fn workload(&self, settings: &Settings) -> Registers {
        Registers::new(settings)
    }

    fn request_for(&self, call: &RegisterCall, session: Option<Session>) -> ClientRequest<Request> {
        let key = Bytes::from(call.key_name());
        if self.uses_etcd_api {
            let request = etcd::request_for(&key, &call.call, session);
            return match &self.permissions {
                Some(permissions) => permissions.as_ann(request),
                None => request,
            };
        }
        let bytes = |value: &Vec<u8>| Bytes::copy_from_slice(value);
        let command = match &call.call {
            history_checker::OpInput::Read => {
                let query = Some(Query::Get { key }.to_bytes());
                return ClientRequest { request: Request::Read, query };
            }
            history_checker::OpInput::Write(value) => {
                Command::Put { key, value: bytes(value), expect: Expect::Any }
            }
            history_checker::OpInput::CompareAndSet { expected, new } => {
                let expect =
                    expected.as_ref().map_or(Expect::Absent, |value| Expect::Value(bytes(value)));
                Command::Put { key, value: bytes(new), expect }
            }
            history_checker::OpInput::Delete => Command::Delete { key, expect: Expect::Any },
        };
        ClientRequest {
            request: Request::Command { data: command.to_bytes(), session },
            query: None,
        }
    }

    fn decode_response(
        &self,
        call: &RegisterCall,
        response: Bytes,
    ) -> Result<history_checker::OpOutput, String> {
        let call = &call.call;
        let response = Response::from_bytes(response).map_err(|malformed| malformed.to_string())?;
        let output = match response {
            Response::Txn { .. } | Response::Range { .. } => etcd::decode_response(call, response)?,
            Response::Found(item) => history_checker::OpOutput::Found(Some(item.value.to_vec())),
            Response::Missing => history_checker::OpOutput::Found(None),
            Response::Put { .. } => history_checker::OpOutput::Written,
            Response::Mismatch { .. } => history_checker::OpOutput::Mismatch,
            Response::Deleted { was_there, .. } => history_checker::OpOutput::Deleted(was_there),
            other => return Err(format!("{other:?}")),
        };
        if call.fits(&output) { Ok(output) } else { Err(format!("{output:?}")) }
    }

    fn written_value(command: &[u8]) -> Option<WrittenValue> {
        caption::written_value(command)
    }

    fn caption_call(call: &RegisterCall) -> Caption {
        caption_call(call)
    }

    fn caption_response(call: &RegisterCall, response: &history_checker::OpOutput) -> Caption {
        caption_response(call, response)
    }

    fn unrecorded_request(&self, rng: &mut Rng) -> Option<Request> {
        let auth_request =
            self.permissions.as_ref().and_then(|permissions| permissions.unrecorded_request(rng));
        if auth_request.is_some() {
            return auth_request;
        }
        let (latest, compacted) = self.watchers.latest_revisions();
        let compaction = etcd::draw_compaction(latest, compacted, rng);
        let request = compaction
            .or_else(|| if self.uses_etcd_api { etcd::draw_unrecorded_request(rng) } else { None });
        if self.permissions.is_some() { request.map(KnownPermissions::as_root) } else { request }
    }

    fn check_watch(&mut self, view: &ReadView) -> Result<(), String> {
        self.lease_check.check_view(view)?;
        if let Some(permissions) = &mut self.permissions {
            permissions.check_view(view)?;
        }
        self.watchers.check_view(view)
    }
}
