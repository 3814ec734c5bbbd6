//! `archipel lab grade`.

#[cfg(target_os = "linux")]
mod confinement;
mod gradebook;
mod hand_ins;
mod report_files;
mod term;
