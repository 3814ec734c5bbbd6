//! `archipel lab up`. Its page is tested in `browser/lab_up`.

mod attribution;
pub(crate) mod controls;
pub(crate) mod history;
