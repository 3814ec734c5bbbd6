//! What other nodes store here: values (BEP 44), and the peers of torrents (BEP 5). All of it is bounded and expires.

mod items;
mod peers;

pub use items::{ITEMS_MAX, Items, check_replacement};
pub use peers::{Peers, TORRENTS_MAX};
