//! Scenes: scripted tests of one node, in which the lab plays all peers and clients.
