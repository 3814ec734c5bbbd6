//! Runs the programs under test as processes, in virtual or real time.
