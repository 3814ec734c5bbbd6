//! [`LastInputsError`]: why a file of last inputs cannot be replayed.

use std::{fmt, io};

use kernel::DecodeError;

/// Why a file of last inputs cannot be replayed, and what to do.
#[derive(Debug)]
pub enum LastInputsError {
    /// It cannot be read.
    Reading(io::Error),
    /// It is another kind of file.
    OtherFile,
    /// Another version of the program wrote it.
    OtherVersion {
        /// The version that wrote it.
        wrote: String,
        /// The version of this program.
        reads: &'static str,
    },
    /// Its content has changed since it was written.
    Damaged,
    /// The file was written by another build, whose node type has different fields.
    OtherBuild(DecodeError),
}

impl fmt::Display for LastInputsError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Reading(error) => write!(formatter, "it cannot be read: {error}"),
            Self::OtherFile => formatter.write_str(
                "it does not hold the last inputs of a node; such files are in the node's data folder and are named \
                 last-inputs-<number>.replay",
            ),
            Self::OtherVersion { wrote, reads } => write!(
                formatter,
                "archipel {wrote} wrote it and this is archipel {reads}; replay it with the program that wrote it"
            ),
            Self::Damaged => formatter.write_str(
                "it is damaged: its checksum does not match, or its end is missing; copy it again \
                 from the node's data folder",
            ),
            Self::OtherBuild(malformed) => write!(
                formatter,
                "it was written by another build of this version, whose node has other fields ({malformed}); replay \
                 it with that build"
            ),
        }
    }
}

impl std::error::Error for LastInputsError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::Reading(error) => Some(error),
            Self::OtherBuild(malformed) => Some(malformed),
            Self::OtherFile | Self::OtherVersion { .. } | Self::Damaged => None,
        }
    }
}
