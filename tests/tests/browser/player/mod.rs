//! The player, which shows a simulated run: `archipel play` and `archipel lab play`.

mod known_bugs;
mod learner_programs;
mod runs_and_stories;
