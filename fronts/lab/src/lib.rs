//! Serves a program of the lab: peers over TCP, a real disk, HTTP and WebSocket.
