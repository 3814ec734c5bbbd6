//! A client for beanstalkd's protocol.

use std::fmt::Write;

use super::worker::{Connection, TASK_BYTES};

#[derive(Debug)]
pub(crate) struct Client {
    connection: Connection,
}

impl Client {
    pub(crate) const fn new(connection: Connection) -> Self {
        Self { connection }
    }

    pub(crate) async fn put_many(&mut self, tasks: usize) -> Result<(), String> {
        let put = format!("put 65536 0 120 {TASK_BYTES}\r\n{}\r\n", "t".repeat(TASK_BYTES));
        self.connection.send(put.repeat(tasks).as_bytes()).await?;
        for _ in 0..tasks {
            expect("INSERTED ", &self.connection.line().await?)?;
        }
        Ok(())
    }

    /// Reserves a job and returns its id.
    pub(crate) async fn take(&mut self) -> Result<String, String> {
        self.connection.send(b"reserve\r\n").await?;
        let line = self.connection.line().await?;
        let mut fields = expect("RESERVED ", &line)?.split(' ');
        let job = fields.next().unwrap_or_default();
        let bytes = fields.next().unwrap_or_default();
        self.connection.body(bytes.parse().map_err(|_| line.clone())?).await?;
        Ok(job.to_owned())
    }

    pub(crate) async fn complete(&mut self, job: &str) -> Result<(), String> {
        let mut delete = String::with_capacity(32);
        write!(delete, "delete {job}\r\n").expect("writing to a string never fails");
        self.connection.send(delete.as_bytes()).await?;
        expect("DELETED", &self.connection.line().await?).map(drop)
    }
}

/// Returns the rest of a line that must begin with `prefix`.
fn expect<'a>(prefix: &str, line: &'a str) -> Result<&'a str, String> {
    line.strip_prefix(prefix).ok_or_else(|| format!("{prefix:?} was expected, not {line:?}"))
}
