//! The labs that build a chat.

use crate::Lab;

pub(super) const LABS: &[Lab] = &[];
