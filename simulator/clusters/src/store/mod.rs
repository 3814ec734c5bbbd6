//! The Redis-compatible store in the simulator. Its clients keep registers in strings or hash fields, and some of their
//! reads may be stale. Other clients fill lists, sets and sorted sets, set expiries and run scripts.

mod background;
mod caption;
mod clients;
mod print;

use engine::{ClientRequest, Settings};
use kernel::{Bytes, Rng, Session, Wire};
use raft::{Request, print::Printer};
use replica::Freshness;
use store::{Batch, Command, CommandArgs, RespItem, StoreMachine, WatchedKey};

use crate::{caption::Caption, system::System};
pub(crate) use clients::{StoreCall, StoreClients, StoreResponse};

/// A compare-and-set on a string. Without a second argument, the key must not exist.
const SWAP_STRING: &str = "local old = redis.call('get', KEYS[1]) if old ~= (ARGV[2] or false) then return 0 end \
                           redis.call('set', KEYS[1], ARGV[1]) return 1";

/// A compare-and-set on a hash field.
const SWAP_FIELD: &str = "local old = redis.call('hget', 'registers', KEYS[1]) if old ~= (ARGV[2] or false) then \
                          return 0 end redis.call('hset', 'registers', KEYS[1], ARGV[1]) return 1";

/// The Redis-compatible store.
#[derive(Clone, Debug, Default)]
pub struct Store {
    /// True if registers are fields of one hash, not keys.
    uses_hash_fields: bool,
    /// True if other clients let fields of hashes expire.
    expires_fields: bool,
    /// True if other clients generate overhead that is not data: messages, scripts, chunks, subscriptions and
    /// invalidations.
    causes_overhead: bool,
}

fn command_args(command_args: &[&[u8]]) -> CommandArgs {
    CommandArgs(command_args.iter().map(|arg| Bytes::copy_from_slice(arg)).collect())
}

fn batch(call: CommandArgs) -> Batch {
    Batch { commands: vec![call], ..Batch::default() }
}

impl Store {
    fn command(&self, key: &[u8], call: &history_checker::OpInput) -> CommandArgs {
        match (call, self.uses_hash_fields) {
            (history_checker::OpInput::Read, false) => command_args(&[b"get", key]),
            (history_checker::OpInput::Read, true) => command_args(&[b"hget", b"registers", key]),
            (history_checker::OpInput::Write(value), false) => command_args(&[b"set", key, value]),
            (history_checker::OpInput::Write(value), true) => {
                command_args(&[b"hset", b"registers", key, value])
            }
            (history_checker::OpInput::Delete, false) => command_args(&[b"del", key]),
            (history_checker::OpInput::Delete, true) => command_args(&[b"hdel", b"registers", key]),
            (history_checker::OpInput::CompareAndSet { expected, new }, _) => {
                let script = if self.uses_hash_fields { SWAP_FIELD } else { SWAP_STRING };
                let mut call = command_args(&[b"eval", script.as_bytes(), b"1", key, new]);
                call.0.extend(expected.as_ref().map(|value| Bytes::copy_from_slice(value)));
                call
            }
        }
    }
}

impl System for Store {
    type Machine = StoreMachine;
    type Workload = StoreClients;

    const PRINTER: Printer = Printer { command: print::describe_command };

    fn draw(seed: u64) -> Self {
        Self {
            uses_hash_fields: Rng::new(seed ^ 0x0073_746f_7265).ratio(1, 3),
            expires_fields: seed % 4 == 2,
            causes_overhead: seed % 4 == 3,
        }
    }

    fn fault_free(seed: u64) -> Self {
        Self { expires_fields: false, causes_overhead: false, ..Self::draw(seed) }
    }

    fn workload(&self, settings: &Settings) -> StoreClients {
        StoreClients::new(settings, !self.uses_hash_fields)
    }

    fn request_for(&self, call: &StoreCall, session: Option<Session>) -> ClientRequest<Request> {
        let key = call.register.key_name();
        if let (history_checker::OpInput::CompareAndSet { new, .. }, Some(revision)) =
            (&call.register.call, call.watched)
        {
            let watched =
                vec![WatchedKey { database: 0, key: Bytes::copy_from_slice(&key), revision }];
            let commands = vec![command_args(&[b"set", &key, new]), command_args(&[b"revision"])];
            let data = Command::Batch(Batch { watched, commands, ..Batch::default() }).to_bytes();
            return ClientRequest { request: Request::Command { data, session }, query: None };
        }
        let mut calls = vec![self.command(&key, &call.register.call)];
        if call.register.call == history_checker::OpInput::Read {
            calls.extend([command_args(&[b"revision", &key]), command_args(&[b"revision"])]);
            let query = Some(Batch { commands: calls, ..Batch::default() }.to_bytes());
            return ClientRequest { request: Request::Read, query };
        }
        calls.push(command_args(&[b"revision"]));
        let data = Command::Batch(Batch { commands: calls, ..Batch::default() }).to_bytes();
        ClientRequest { request: Request::Command { data, session }, query: None }
    }

    fn freshness(&self, call: &StoreCall) -> Freshness {
        call.freshness
    }

    fn decode_response(&self, call: &StoreCall, response: Bytes) -> Result<StoreResponse, String> {
        let mut rest = &response[..];
        let first = RespItem::next(&mut rest);
        let output = match (&call.register.call, first) {
            (history_checker::OpInput::Read, RespItem::Nothing) => {
                history_checker::OpOutput::Found(None)
            }
            (history_checker::OpInput::Read, RespItem::Bytes(value)) => {
                history_checker::OpOutput::Found(Some(value.to_vec()))
            }
            (
                history_checker::OpInput::Write(_),
                RespItem::Status(_) | RespItem::Integer(0 | 1),
            )
            | (
                history_checker::OpInput::CompareAndSet { .. },
                RespItem::Integer(1) | RespItem::Status(_),
            ) => history_checker::OpOutput::Written,
            (
                history_checker::OpInput::CompareAndSet { .. },
                RespItem::Integer(0) | RespItem::Nothing,
            ) => history_checker::OpOutput::Mismatch,
            (history_checker::OpInput::Delete, RespItem::Integer(count @ (0 | 1))) => {
                history_checker::OpOutput::Deleted(count == 1)
            }
            _ => return Err(String::from_utf8_lossy(&response).into_owned()),
        };
        // A batch that was aborted because a watched key had changed has no further replies.
        let mut next_integer = || match (!rest.is_empty()).then(|| RespItem::next(&mut rest)) {
            Some(RespItem::Integer(number)) => number.unsigned_abs(),
            _ => 0,
        };
        let written =
            if call.register.call == history_checker::OpInput::Read { next_integer() } else { 0 };
        Ok(StoreResponse { response: output, written, last: next_integer() })
    }

    fn caption_call(call: &StoreCall) -> Caption {
        caption::caption_call(call)
    }

    fn caption_response(call: &StoreCall, response: &StoreResponse) -> Caption {
        caption::caption_response(call, response)
    }

    fn unrecorded_request(&self, rng: &mut Rng) -> Option<Request> {
        let command = if self.causes_overhead && rng.ratio(1, 2) {
            background::draw_overhead(rng)
        } else {
            Command::Batch(batch(background::draw_command(rng, self.expires_fields)))
        };
        Some(Request::Command { data: command.to_bytes(), session: None })
    }

    fn growing_request(&self, bytes: u64) -> Option<Request> {
        let call = command_args(&[b"setrange", b"large", bytes.to_string().as_bytes(), b"x"]);
        Some(Request::Command { data: Command::Batch(batch(call)).to_bytes(), session: None })
    }
}
