//! The shop and the bank in the simulator: two systems in one cluster that communicate only by messages.
//!
//! Clients are customers and also deliver the messages between shop and bank. They deliver any message that they have
//! ever seen, at any time. So messages are lost, late, repeated and reordered.

mod caption;
mod clients;
mod history;
mod print;

use engine::{ClientRequest, Settings};
use kernel::{Bytes, Rng, Session, Wire};
use market::{MarketState, OutboxMarket};
use raft::{Request, print::Printer};

use crate::{caption::Caption, system::System};
use clients::{Call, ShopClients};
pub use history::MarketHistory;
use history::Response;

/// The shop and the bank.
#[derive(Clone, Debug)]
pub struct Market {
    /// How long orders wait for the bank before they are cancelled, in milliseconds.
    payment_timeouts_ms: Vec<u64>,
}

impl System for Market {
    type Machine = OutboxMarket;
    type Workload = ShopClients;

    const PRINTER: Printer = Printer { command: print::describe_command };

    fn draw(seed: u64) -> Self {
        let mut rng = Rng::new(seed ^ 0x0070_6574_7368);
        let payment_timeouts_ms = match rng.below(3) {
            0 => vec![10_000],
            1 => vec![0, 300],
            _ => vec![50, 500, 5_000],
        };
        Self { payment_timeouts_ms }
    }

    fn workload(&self, settings: &Settings) -> ShopClients {
        ShopClients::new(settings, self.payment_timeouts_ms.clone())
    }

    fn request_for(&self, call: &Call, session: Option<Session>) -> ClientRequest<Request> {
        let data = match call {
            Call::ReadBooks => {
                return ClientRequest { request: Request::Read, query: Some(Bytes::new()) };
            }
            Call::Shop(command) => command.to_bytes(),
            Call::Bank(_, command) => command.to_bytes(),
        };
        ClientRequest { request: Request::Command { data, session }, query: None }
    }

    fn decode_response(&self, call: &Call, response: Bytes) -> Result<Response, String> {
        let response = match call {
            Call::ReadBooks => MarketState::from_bytes(response).map(Response::Books),
            Call::Shop(_) => shop::Response::from_bytes(response).map(Response::Shop),
            Call::Bank(..) => bank::Response::from_bytes(response).map(Response::Bank),
        };
        response.map_err(|malformed| malformed.to_string())
    }

    fn caption_call(call: &Call) -> Caption {
        caption::caption_call(call)
    }

    fn caption_response(call: &Call, response: &Response) -> Caption {
        caption::caption_response(call, response)
    }
}
