//! Tests of the hash table: golden scripts of one node, corrupted datagrams, networks of many nodes, and downloads.

mod golden;
mod limits;
mod malformed;
mod many_nodes;
mod network;
mod swarm;
