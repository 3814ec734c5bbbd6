//! Tests of the program as its users see it: in a terminal (`real`) and in a browser (`play`).

mod play;
mod real;
