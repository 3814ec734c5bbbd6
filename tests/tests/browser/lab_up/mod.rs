//! The page of `archipel lab up`. Its tests without a browser are in `course/up`.

mod live_diagram;
mod page;
