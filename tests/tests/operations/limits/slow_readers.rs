//! A client that reads slowly gets the end of a long reply, which TLS buffers while the socket is full.

use std::{path::Path, sync::Arc};

use harness::{Folder, TIMEOUT};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpSocket,
    time::timeout,
};
use tokio_rustls::TlsConnector;

use crate::support::steady::start_up_with_tls;

/// Sends texts of many lengths, which the server has to return, each on a connection with a small window.
async fn expect_echoes(folder: &Path, port: u16, request: fn(&str) -> String) {
    let config = tls::client_config(&folder.join("certs/ca.crt"), None).unwrap();
    for length in (50_000..300_000).step_by(17_000) {
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_recv_buffer_size(4096).unwrap();
        let socket = socket.connect(([127, 0, 0, 1], port).into()).await.unwrap();
        let connector = TlsConnector::from(Arc::clone(&config));
        let mut stream = connector.connect("127.0.0.1".try_into().unwrap(), socket).await.unwrap();
        stream.write_all(request(&("x".repeat(length) + "END")).as_bytes()).await.unwrap();
        stream.flush().await.unwrap();
        let mut reply = Vec::new();
        while !reply.ends_with(b"END\r\n") {
            let read = timeout(TIMEOUT, stream.read_buf(&mut reply)).await;
            assert!(matches!(read, Ok(Ok(1..))), "{} of {length} bytes: {read:?}", reply.len());
        }
    }
}

#[tokio::test]
async fn a_redis_client_gets_the_end_of_a_long_reply() {
    let folder = Folder::new("slow-redis");
    let up = start_up_with_tls("redis", &folder.join("data"), 1, &[]);
    let request = |text: &str| format!("*2\r\n$4\r\necho\r\n${}\r\n{text}\r\n", text.len());
    expect_echoes(&folder.join("data"), up.port + 3378, request).await;
}

#[tokio::test]
async fn a_beanstalkd_client_gets_the_end_of_a_long_job() {
    let folder = Folder::new("slow-beanstalkd");
    let up = start_up_with_tls("queue", &folder.join("data"), 1, &["--request-timeout-ms=600000"]);
    // Each job has a tube of its own, because it becomes ready again when its client leaves.
    let request = |text: &str| {
        let length = text.len();
        format!("use t{length}\r\nwatch t{length}\r\nput 0 0 600 {length}\r\n{text}\r\nreserve\r\n")
    };
    expect_echoes(&folder.join("data"), up.port + 8299, request).await;
}
