//! Remote control of Chromium and Firefox. This folder has no tests.

pub(crate) mod chromium;
pub(crate) mod driver;
pub(crate) mod firefox;
