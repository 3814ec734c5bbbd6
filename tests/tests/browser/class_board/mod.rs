//! The class board, on the screens of the teacher and the learners.

pub(crate) mod lecture;
mod load;
