//! The labs that build a bank and a shop.

use crate::Lab;

pub(super) const LABS: &[Lab] = &[];
