//! [`Attempts`]: sends one request to the nodes of a cluster, until one of them gives a definite response.
//!
//! ```text
//! node 1 ├─────────── silent for a second ─ ─ ─ ─ ─ ─ ─ ─    it may still respond first
//! node 2             ├──┤ fails: no leader
//! node 3                ├─────────┤ responds                 the attempt at node 1 is given up
//! ```
//!
//! A hung node still accepts connections, so it can only be detected by the lack of a response.
//!
//! Each run of a short-lived program uses a new idempotency key, so a cluster may run out of room for keys. A write is
//! then sent without its key, and is retried on the next node only if it was certainly not executed.

use std::{
    future::{Future, poll_fn},
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::Poll,
    time::Duration,
};

use tokio::time::{Instant, sleep_until};

use crate::{
    cluster::{Cluster, ExchangeError, SendError},
    error::Error,
    request::{Reply, Request},
};

/// After this long without a response, the next node is tried too.
const SILENCE_MAX: Duration = Duration::from_secs(1);
/// The minimum expected transfer rate of a request, in bytes per second.
const BYTES_PER_SECOND_MIN: usize = 1 << 20;
/// The longest time that a node may take to respond. It is longer than a node's own timeout.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// An election takes less time than this.
const ELECTION_MAX: Duration = Duration::from_secs(2);
/// Another attempt needs at least this much time.
const LAST_ATTEMPT_MIN: Duration = Duration::from_millis(100);
/// The pause before all nodes are tried again.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The error code for a retried request whose response was too large to be stored.
const FORGOTTEN: &str = "forgotten";

type Response = Result<(Reply, Vec<u8>), ExchangeError>;

/// A request that a node has not responded to yet.
struct Attempt<'a> {
    /// The index of the node's address.
    node: usize,
    response: Pin<Box<dyn Future<Output = Response> + Send + 'a>>,
}

/// The attempts to get a response to one request.
pub(crate) struct Attempts<'a> {
    cluster: &'a Cluster,
    request: &'a Request<'a>,
    /// The header lines of the idempotency key.
    headers: &'a str,
    /// How much longer a node may take, for long polling.
    wait: Duration,
    started: Instant,
    /// The attempts in flight, at most one per node.
    running: Vec<Attempt<'a>>,
    /// The number of attempts that were started.
    count: usize,
    /// The node of the latest attempt.
    latest_node: usize,
    /// False once there is no time for another attempt.
    may_start: bool,
    notify: Option<fn(&str)>,
    may_have_happened: bool,
    /// True if a copy of the request was sent on an idle connection that then failed.
    has_lost_copy: Arc<AtomicBool>,
    failure: Failure,
}

/// What went wrong.
enum Failure {
    /// No attempt has ended yet.
    None,
    /// A node could not be reached.
    Unreachable(String),
    /// A node did not respond.
    Silent(String),
    /// TLS failed, for example because one side refused the certificate of the other.
    Tls(String),
    /// A node responded that it cannot do this now.
    Refused(String),
}

impl Failure {
    fn text(&self) -> &str {
        match self {
            Self::None => "",
            Self::Unreachable(text)
            | Self::Silent(text)
            | Self::Tls(text)
            | Self::Refused(text) => text,
        }
    }

    /// How informative this failure is. The most informative failure is reported.
    const fn weight(&self) -> u8 {
        match self {
            Self::None => 0,
            Self::Unreachable(_) => 1,
            Self::Silent(_) => 2,
            Self::Tls(_) => 3,
            Self::Refused(_) => 4,
        }
    }

    /// True if the request reached a node, whether or not that node responded.
    const fn is_reached(&self) -> bool {
        matches!(self, Self::Silent(_) | Self::Refused(_))
    }
}

impl<'a> Attempts<'a> {
    pub(crate) fn new(
        cluster: &'a Cluster,
        request: &'a Request<'a>,
        headers: &'a str,
        wait: Duration,
    ) -> Self {
        Self {
            cluster,
            request,
            headers,
            wait,
            started: Instant::now(),
            running: Vec::with_capacity(1),
            count: 0,
            latest_node: 0,
            may_start: true,
            notify: cluster.notify(),
            may_have_happened: false,
            has_lost_copy: Arc::default(),
            failure: Failure::None,
        }
    }

    /// Returns the first definite response.
    pub(crate) async fn run(mut self) -> Result<(Reply, Vec<u8>), Error> {
        let upload_s = (self.request.body.len() / BYTES_PER_SECOND_MIN) as u64;
        let silence_max = SILENCE_MAX + Duration::from_secs(upload_s) + self.wait;
        let mut next_start = self.started;
        loop {
            let next_node = self.next_node();
            tokio::select! {
                biased;
                (node, response) = next_response(&mut self.running), if !self.running.is_empty() => {
                    let drops_key = self.may_drop_key(&response);
                    if let Some(response) = self.accept(node, response) {
                        self.cluster.prefer(node);
                        return Ok(response);
                    }
                    if drops_key {
                        self.headers = "";
                        self.start(node);
                    } else if node == self.latest_node {
                        next_start = Instant::now() + self.pause();
                    }
                }
                () = sleep_until(next_start), if next_node.is_some() => {
                    self.start(next_node.expect("this branch needs a node"));
                    next_start = Instant::now() + silence_max;
                }
                else => return Err(self.error()),
            }
        }
    }

    /// True if the cluster cannot store the idempotency key, and no copy with the key can still take effect.
    fn may_drop_key(&self, response: &Response) -> bool {
        response
            .as_ref()
            .is_ok_and(|(reply, _)| reply.status == 503 && reply.body["keyRefused"] == true)
            && !self.may_take_effect()
            && !self.has_lost_copy.load(Ordering::Relaxed)
    }

    /// True if the request may have taken effect or may still do so: an attempt is running, or has ended with an
    /// unknown outcome.
    const fn may_take_effect(&self) -> bool {
        self.may_have_happened || !self.running.is_empty()
    }

    fn is_idempotent(&self) -> bool {
        self.request.is_read() || !self.headers.is_empty()
    }

    /// The next node that has no running attempt.
    fn next_node(&self) -> Option<usize> {
        if !self.may_start || !self.is_idempotent() && self.may_take_effect() {
            return None;
        }
        let nodes = self.cluster.addresses().len();
        let first = match self.count {
            0 => self.cluster.preferred(),
            _ => self.latest_node + 1,
        };
        let is_free = |node: &usize| self.running.iter().all(|attempt| attempt.node != *node);
        (first..first + nodes).map(|node| node % nodes).find(is_free)
    }

    fn start(&mut self, node: usize) {
        let remaining = self.remaining();
        // Start no attempt that has too little time for a response: it could only make the outcome unknown.
        if remaining.is_zero() || self.count > 0 && remaining < LAST_ATTEMPT_MIN {
            self.may_start = false;
            return;
        }
        let cluster = self.cluster;
        let address = &cluster.addresses()[node];
        let bytes = cluster.encode(address, self.request, self.headers);
        let timeout = remaining.min(RESPONSE_TIMEOUT) + self.wait;
        let is_idempotent = self.is_idempotent();
        let has_lost_copy = Arc::clone(&self.has_lost_copy);
        let may_resend = move || {
            has_lost_copy.store(true, Ordering::Relaxed);
            is_idempotent
        };
        let response =
            Box::pin(async move { cluster.exchange(address, &bytes, timeout, may_resend).await });
        self.running.push(Attempt { node, response });
        self.latest_node = node;
        self.count += 1;
    }

    fn remaining(&self) -> Duration {
        (self.cluster.timeout() + self.wait).saturating_sub(self.started.elapsed())
    }

    /// Returns a response if it is definite, and otherwise records why there is none.
    fn accept(&mut self, node: usize, response: Response) -> Option<(Reply, Vec<u8>)> {
        let address = &self.cluster.addresses()[node];
        let failure = match response {
            // The cluster has executed the request, but could not store its response. Keep waiting, because an attempt
            // that is still running may deliver that response.
            Ok((reply, _)) if reply.code() == FORGOTTEN && !self.running.is_empty() => {
                self.may_have_happened = true;
                Failure::Refused(format!("{address} responded: {}", reply.error()))
            }
            Ok((reply, body)) if !matches!(reply.status, 500 | 503 | 504 | 507) => {
                return Some((reply, body));
            }
            Ok((reply, _)) => {
                self.may_have_happened |=
                    reply.status == 504 || reply.status == 500 && !self.is_idempotent();
                Failure::Refused(format!("{address} responded: {}", reply.error()))
            }
            Err(ExchangeError::Tls(error)) => {
                Failure::Tls(format!("{address} cannot be reached ({error})."))
            }
            Err(ExchangeError::Other(SendError::NotSent(error))) => {
                Failure::Unreachable(format!("{address} cannot be reached ({error})."))
            }
            Err(ExchangeError::Other(SendError::Lost(error))) => {
                self.may_have_happened |= !self.request.is_read();
                Failure::Silent(format!("{address} did not respond ({error})."))
            }
        };
        // An error from one node is more informative than another node's silence.
        if failure.weight() >= self.failure.weight() {
            self.failure = failure;
        }
        None
    }

    /// The pause before the next attempt. It is zero until every node that is not hanging has failed once more.
    fn pause(&mut self) -> Duration {
        let failed_nodes = self.cluster.addresses().len() - self.running.len();
        if !self.count.is_multiple_of(failed_nodes) {
            return Duration::ZERO;
        }
        let seconds = self.remaining().as_secs();
        if (!self.failure.is_reached() || self.started.elapsed() > ELECTION_MAX)
            && seconds > 0
            && let Some(notify) = self.notify.take()
        {
            notify(&format!("{} Retrying for {seconds} s.", self.failure.text()));
        }
        RETRY_PAUSE
    }

    fn error(&self) -> Error {
        let reason = self.failure.text();
        let has_lost_write = !self.request.is_read() && self.has_lost_copy.load(Ordering::Relaxed);
        if self.may_have_happened || has_lost_write {
            return Error::Unknown(format!(
                "The outcome is unknown: the request may have taken effect, or may still do so. Read the data to \
                 find out. {reason}"
            ));
        }
        let seconds = self.cluster.timeout().as_secs_f64();
        if self.failure.is_reached() {
            return Error::Unavailable(format!("Not done within {seconds} s. {reason}"));
        }
        let addresses = self.cluster.addresses().join(", ");
        Error::unreachable(format!("Not done within {seconds} s. {reason}"), &addresses)
    }
}

/// Waits until one of the attempts has ended, and removes it.
async fn next_response(attempts: &mut Vec<Attempt<'_>>) -> (usize, Response) {
    poll_fn(|context| {
        for index in 0..attempts.len() {
            if let Poll::Ready(response) = attempts[index].response.as_mut().poll(context) {
                return Poll::Ready((attempts.swap_remove(index).node, response));
            }
        }
        Poll::Pending
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
        time::{Instant, sleep},
    };
    use tokio_rustls::rustls::{ClientConfig, RootCertStore, crypto::ring};

    use super::SILENCE_MAX;
    use crate::{Cluster, ConnectOptions, Error, Request};

    const HOUR: Duration = Duration::from_secs(3600);

    /// A server that responds with `response` after `delay`; never if it is `None`.
    async fn server(response: Option<(Duration, &'static str)>) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::spawn(async move {
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                tokio::spawn(async move {
                    let _ = stream.read(&mut [0; 4096]).await;
                    match response {
                        Some((delay, response)) => {
                            // Sleep: the delay of the response is an input of the test.
                            sleep(delay).await;
                            let _ = stream.write_all(response.as_bytes()).await;
                        }
                        None => std::future::pending().await,
                    }
                });
            }
        });
        address
    }

    const OK: &str = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}";
    const NO_LEADER: &str =
        "HTTP/1.1 503 Unavailable\r\ncontent-length: 20\r\n\r\n{\"error\":\"No one.\"}\n";

    const UNKNOWN: &str = "HTTP/1.1 504 Timeout\r\ncontent-length: 2\r\n\r\n{}";
    const KEY_REFUSED: &str =
        "HTTP/1.1 503 Unavailable\r\ncontent-length: 19\r\n\r\n{\"keyRefused\":true}";
    const DISCONNECT: &str = "";

    /// Sends a write to a node with these responses. Returns whether each attempt had a key, and the result.
    async fn write_to_node(responses: &[&str]) -> (Vec<bool>, Result<u16, Error>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let cluster =
            Cluster::new(vec![listener.local_addr().unwrap().to_string()]).with_timeout(HOUR);
        let request = Request::post("/kv", "{}");
        let mut keys = Vec::new();
        let node = async {
            let mut stream = listener.accept().await.unwrap().0;
            let mut bytes = [0; 4096];
            for response in responses.iter().chain([&OK; 2]) {
                let length = stream.read(&mut bytes).await.unwrap();
                keys.push(String::from_utf8_lossy(&bytes[..length]).contains("x-serial"));
                stream.write_all(response.as_bytes()).await.unwrap();
                if *response == DISCONNECT {
                    drop(stream);
                    stream = listener.accept().await.unwrap().0;
                }
            }
        };
        let result = tokio::select! {
            result = cluster.send(&request) => result.map(|reply| reply.status),
            () = node => panic!("the write is repeated after its response"),
        };
        (keys, result)
    }

    #[tokio::test]
    async fn a_write_is_retried_without_a_refused_idempotency_key_unless_its_outcome_is_unknown() {
        let (keys, result) = write_to_node(&[KEY_REFUSED, NO_LEADER]).await;
        assert_eq!((keys, result.unwrap()), (vec![true, false, false], 200));
        for end in [UNKNOWN, DISCONNECT] {
            let (keys, result) = write_to_node(&[KEY_REFUSED, end]).await;
            assert_eq!(keys, [true, false]);
            assert!(matches!(result, Err(Error::Unknown(_))), "{result:?}");
        }
    }

    #[tokio::test]
    async fn a_write_keeps_its_key_while_an_earlier_copy_may_take_effect() {
        for lost in [UNKNOWN, DISCONNECT] {
            assert_eq!(write_to_node(&[NO_LEADER, lost, KEY_REFUSED]).await.0, [true; 4]);
        }
    }

    /// The node stops after it has received the write, so the client cannot connect again.
    #[tokio::test]
    async fn a_write_that_is_lost_on_an_idle_connection_has_an_unknown_outcome() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let cluster = Cluster::new(vec![listener.local_addr().unwrap().to_string()]);
        let node = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            drop(listener);
            assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
            stream.write_all(OK.as_bytes()).await.unwrap();
            assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
        };
        let client = async {
            cluster.send(&Request::get("/status")).await.unwrap();
            cluster.with_timeout(SILENCE_MAX).send(&Request::post("/kv", "{}")).await
        };
        let (result, ()) = tokio::join!(client, node);
        assert!(matches!(result, Err(Error::Unknown(_))), "{result:?}");
    }

    #[tokio::test]
    async fn the_member_list_of_an_isolated_node_is_used_only_as_a_last_resort() {
        const FENCED: &str = "HTTP/1.1 200 OK\r\nconnection: close\r\n\
                              content-length: 22\r\n\r\n{\"isolation\":\"fenced\"}";
        const HEALTHY: &str = "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 2\r\n\r\n{}";
        let fenced = server(Some((Duration::ZERO, FENCED))).await;
        let healthy = server(Some((Duration::ZERO, HEALTHY))).await;
        let isolation = async |addresses| {
            let reply =
                Cluster::new(addresses).with_timeout(HOUR).send(&Request::get("/members")).await;
            reply.unwrap().body["isolation"].clone()
        };
        assert!(isolation(vec![fenced.clone(), healthy]).await.is_null());
        assert_eq!(isolation(vec![fenced]).await, "fenced");
    }

    #[tokio::test]
    async fn a_hanging_node_is_skipped() {
        for request in [Request::get("/kv/a"), Request::post("/kv", "{}")] {
            let hanging = [server(None).await, server(None).await];
            let healthy = server(Some((Duration::ZERO, OK))).await;
            let addresses = hanging.into_iter().chain([healthy]).collect();
            let cluster = Cluster::new(addresses).with_timeout(HOUR);
            assert_eq!(cluster.send(&request).await.unwrap().status, 200);
        }
    }

    #[tokio::test]
    #[ignore = "measures time: `cargo xtask soak` runs it"]
    async fn benchmark_a_node_that_hangs_delays_only_one_request_by_a_second() {
        let addresses = vec![server(None).await, server(Some((Duration::ZERO, OK))).await];
        let cluster = Cluster::new(addresses);
        // The second request begins at the node that has responded.
        for limit in [2 * SILENCE_MAX, SILENCE_MAX] {
            let start = Instant::now();
            assert_eq!(cluster.send(&Request::post("/kv", "{}")).await.unwrap().status, 200);
            assert!(start.elapsed() < limit, "{:?}", start.elapsed());
        }
    }

    /// The slow node responds only after the client has turned to the other one.
    #[tokio::test]
    async fn a_slow_node_may_still_respond_first() {
        let slow = server(Some((SILENCE_MAX * 3 / 2, OK))).await;
        let cluster = Cluster::new(vec![slow, server(None).await]).with_timeout(HOUR);
        assert_eq!(cluster.send(&Request::get("/status")).await.unwrap().status, 200);
    }

    #[tokio::test]
    async fn nodes_without_a_leader_are_asked_again_while_another_one_hangs() {
        let addresses = vec![server(None).await, server(Some((Duration::ZERO, NO_LEADER))).await];
        let cluster = Cluster::new(addresses).with_timeout(Duration::from_secs(3));
        let start = Instant::now();
        let error = cluster.send(&Request::get("/kv/a")).await.unwrap_err();
        assert!(error.to_string().contains("No one."), "{error}");
        assert!(start.elapsed() > Duration::from_millis(2800));
        assert!(matches!(error, Error::Unavailable(_)) && !error.is_unreachable(), "{error}");
    }

    /// The first node responds once without TLS, and then hangs. The second one hangs from the start.
    #[tokio::test]
    #[expect(deprecated, reason = "nodes use the same provider")]
    async fn a_tls_error_is_reported_although_later_attempts_time_out() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addresses = vec![listener.local_addr().unwrap().to_string(), server(None).await];
        let config = ClientConfig::builder_with_provider(ring::default_provider().into());
        let config = config.with_safe_default_protocol_versions().unwrap();
        let config = config.with_root_certificates(RootCertStore::empty()).with_no_client_auth();
        let options = ConnectOptions::default().with_config(config.into());
        let cluster = Cluster::new(addresses).with_connect_options(options);
        let cluster = cluster.with_timeout(Duration::from_millis(2800));
        let respond_once = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            stream.write_all(OK.as_bytes()).await.unwrap();
            stream
        };
        let request = Request::post("/kv", "{}");
        let (result, _stream) = tokio::join!(cluster.send(&request), respond_once);
        let error = result.unwrap_err();
        assert!(error.to_string().contains("TLS") && error.is_unreachable(), "{error}");
    }

    #[tokio::test]
    async fn a_cluster_that_does_not_run_is_told_apart_from_one_without_a_majority() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        drop(listener);
        let cluster = Cluster::new(vec![address]).with_timeout(Duration::from_millis(500));
        let error = cluster.send(&Request::post("/kv", "{}")).await.unwrap_err();
        assert!(error.is_unreachable(), "{error}");
    }
}
