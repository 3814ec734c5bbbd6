//! The class board: a teacher sees who is stuck, collects votes, and receives programs. `docs/teach/class-board.md` is
//! the manual.
//!
//! ```text
//!   a learner's machine                                 the teacher's machine
//!   book ─▶ archipel learn ─┐                           ┌─▶ board      what the teacher's page shows
//!                           ├─▶ link ─HTTP─▶ server ─▶ room ─▶ roster  who has done what, as a log of events
//!   archipel lab ───────────┘    │                      └─▶ hand_ins   programs, as files
//!                            membership
//! ```
//! The teacher's slides use a `link` too. `protocol` defines the requests, and `error` the reasons for refusing them.
//!
//! **Invariants:** a response is sent only after all that it confirms is on disk. The server runs no program. No
//! response to a learner contains another learner's name or work.

mod board;
mod error;
mod files;
mod hand_ins;
mod link;
mod membership;
mod protocol;
mod quota;
mod room;
mod roster;
mod secrets;
mod server;

pub use error::ClassError;
pub use link::ClassLink;
pub use protocol::{ProgramFiles, Status};
pub use room::Room;
pub use server::serve;
