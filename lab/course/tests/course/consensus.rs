//! Wrong solutions, and correct ones of another shape, of the labs that build agreement and Raft.
