//! The labs that build a replicated store.

use crate::Lab;

pub(super) const LABS: &[Lab] = &[];
