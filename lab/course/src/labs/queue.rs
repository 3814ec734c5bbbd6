//! The labs that build a work queue.

use crate::Lab;

pub(super) const LABS: &[Lab] = &[];
