//! A client for Redis. Tasks are in a stream and use `XADD` and `XREADGROUP`. `XACK` and `XDEL` complete and delete
//! them.

use resp::{Connection, Reply};
use tokio::net::TcpStream;

use super::worker::TASK_BYTES;

#[derive(Debug)]
pub(crate) struct Client {
    connection: Connection<TcpStream>,
    name: String,
}

impl Client {
    pub(crate) async fn new(
        connection: Connection<TcpStream>,
        number: usize,
    ) -> Result<Self, String> {
        let mut client = Self { connection, name: format!("worker{number}") };
        client.connection.add(&["XGROUP", "CREATE", "tasks", "workers", "0", "MKSTREAM"]);
        match client.reply().await {
            // The group may exist already.
            Err(error) if !error.starts_with("BUSYGROUP") => Err(error),
            _ => Ok(client),
        }
    }

    pub(crate) async fn put_many(&mut self, tasks: usize) -> Result<(), String> {
        let put = ["XADD", "tasks", "*", "task", &"t".repeat(TASK_BYTES)];
        (0..tasks).for_each(|_| self.connection.add(&put));
        for _ in 0..tasks {
            self.reply().await?;
        }
        Ok(())
    }

    /// Takes a task and returns its id.
    pub(crate) async fn take(&mut self) -> Result<String, String> {
        let group = ["XREADGROUP", "GROUP", "workers", &self.name];
        let rest = ["COUNT", "1", "BLOCK", "0", "STREAMS", "tasks", ">"];
        self.connection.add(&[&group[..], &rest[..]].concat());
        // The reply is `[[stream, [[id, fields]]]]`.
        let item = |reply: Reply, index| reply.items().into_iter().nth(index);
        let id = [0, 1, 0, 0].into_iter().try_fold(self.reply().await?, item);
        Ok(id.ok_or("the reply has no task")?.text())
    }

    pub(crate) async fn complete(&mut self, number: &str) -> Result<(), String> {
        self.connection.add(&["XACK", "tasks", "workers", number]);
        self.connection.add(&["XDEL", "tasks", number]);
        match [self.reply().await?, self.reply().await?] {
            [Reply::Integer(1), Reply::Integer(1)] => Ok(()),
            replies => Err(format!("a task could not be completed: {replies:?}")),
        }
    }

    /// Sends the commands that were added, and reads the next reply.
    async fn reply(&mut self) -> Result<Reply, String> {
        self.connection.send().await.map_err(|error| error.to_string())?;
        match self.connection.reply().await.map_err(|error| error.to_string())? {
            Reply::Error(text) => Err(text),
            reply => Ok(reply),
        }
    }
}
