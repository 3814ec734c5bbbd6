//! Five requests on one connection, whose responses arrive out of order because some take longer. Matched by order,
//! customers see other people's balances; matched by id, they see their own.

use std::{
    collections::HashMap,
    io::{self, Write},
    net::{Shutdown, TcpListener, TcpStream},
};

fn serve(mut stream: TcpStream) -> io::Result<()> {
    let balances =
        HashMap::from([("Ada", 40), ("Ben", 10), ("Cleo", 50), ("Dan", 20), ("Eve", 30)]);
    let text = io::read_to_string(&stream)?;
    let mut requests: Vec<_> = text.lines().filter_map(|line| line.split_once(' ')).collect();
    // The server counts all balances at once, and is done with the small ones first.
    requests.sort_by_key(|(_, name)| balances[name]);
    for (id, name) in requests {
        writeln!(stream, "{id} {}", balances[name])?;
    }
    Ok(())
}

fn main() -> io::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?; // Port 0 stands for any free port.
    let mut client = TcpStream::connect(listener.local_addr()?)?;
    let names = ["Ada", "Ben", "Cleo", "Dan", "Eve"];
    for (id, name) in names.iter().enumerate() {
        writeln!(client, "{id} {name}")?;
    }
    client.shutdown(Shutdown::Write)?;
    let (server, _) = listener.accept()?;
    serve(server)?;
    let text = io::read_to_string(client)?;
    let responses: Vec<_> = text.lines().filter_map(|line| line.split_once(' ')).collect();
    println!("Matched by order:");
    for (name, (_, balance)) in names.iter().zip(&responses) {
        println!("  {name} has {balance} euros");
    }
    println!("Matched by id:");
    for (id, balance) in &responses {
        let id: usize = id.parse().expect("the server returns the ids that it received");
        println!("  {} has {balance} euros", names[id]);
    }
    Ok(())
}
