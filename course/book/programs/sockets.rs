//! A TCP server that counts letters for several clients at once, and refuses what is not a text.
//! TCP carries bytes, not messages: a byte before each message says how many bytes it has.

use std::{
    io::{self, Read, Write},
    net::{TcpListener, TcpStream},
    thread,
};

fn send(stream: &mut TcpStream, message: &[u8]) -> io::Result<()> {
    let length = u8::try_from(message.len()).expect("messages have at most 255 bytes");
    stream.write_all(&[&[length], message].concat())
}

fn receive(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut length = [0];
    stream.read_exact(&mut length)?;
    let mut message = vec![0; usize::from(length[0])];
    stream.read_exact(&mut message)?;
    Ok(message)
}

/// Answers one client until it closes the connection.
fn serve(mut stream: TcpStream) -> io::Result<()> {
    loop {
        let answer = match String::from_utf8(receive(&mut stream)?) {
            Ok(text) => format!("{} letters", text.chars().count()),
            Err(_) => "Error: this is not a text".to_owned(),
        };
        send(&mut stream, answer.as_bytes())?;
    }
}

fn main() -> io::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?; // Port 0 stands for any free port.
    let address = listener.local_addr()?;
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            thread::spawn(|| serve(stream));
        }
    });
    // All clients are connected before the first message, and the last one to connect asks first.
    let messages = ["Noël".as_bytes(), b"\xff\xff", b"archipelago"];
    let mut clients = Vec::new();
    for _ in messages {
        clients.push(TcpStream::connect(address)?);
    }
    for number in (0..3).rev() {
        send(&mut clients[number], messages[number])?;
        let answer = receive(&mut clients[number])?;
        println!("client {number}: {}", String::from_utf8_lossy(&answer));
    }
    Ok(())
}
