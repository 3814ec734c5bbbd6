//! The old names of methods. Programs that use them keep compiling, but the documentation does not show them.

use std::{path::Path, time::Duration};

use serde_json::Value;

use crate::{
    CacheCounts, Cluster, ConnectOptions, Error, Queue, Reply, Request, SendError, Store,
    StoreReply,
};

#[doc(hidden)]
impl Cluster {
    #[must_use]
    pub fn with_entry(self, options: ConnectOptions) -> Self {
        self.with_connect_options(options)
    }

    #[must_use]
    pub fn with_patience(self, timeout: Duration) -> Self {
        self.with_timeout(timeout)
    }

    #[must_use]
    pub fn with_news(self, notify: fn(&str)) -> Self {
        self.on_slow_request(notify)
    }

    #[must_use]
    pub const fn entry(&self) -> &ConnectOptions {
        self.connect_options()
    }

    #[must_use]
    pub const fn patience(&self) -> Duration {
        self.timeout()
    }

    pub async fn ask(&self, request: &Request<'_>) -> Result<Reply, Error> {
        self.send(request).await
    }

    pub async fn ask_exactly(&self, request: &Request<'_>) -> Result<(Reply, Vec<u8>), Error> {
        self.send_raw(request).await
    }

    pub async fn ask_waiting(&self, request: &Request<'_>, wait: Duration) -> Result<Reply, Error> {
        self.send_long_poll(request, wait).await
    }

    pub async fn ask_one(
        &self,
        address: &str,
        request: &Request<'_>,
        wait: Duration,
    ) -> Result<Reply, SendError> {
        self.send_to(address, request, wait).await
    }

    pub async fn ask_one_exactly(
        &self,
        address: &str,
        request: &Request<'_>,
        wait: Duration,
    ) -> Result<(Reply, Vec<u8>), SendError> {
        self.send_raw_to(address, request, wait).await
    }
}

#[doc(hidden)]
impl ConnectOptions {
    pub fn inside_tls(
        self,
        authority: &Path,
        certificate: Option<(&Path, &Path)>,
    ) -> Result<Self, Error> {
        self.with_tls(authority, certificate)
    }
}

#[doc(hidden)]
impl Reply {
    pub fn done(self) -> Result<Self, Error> {
        self.error_for_status()
    }
}

#[doc(hidden)]
impl Queue {
    #[must_use]
    pub const fn of(cluster: Cluster) -> Self {
        Self::new(cluster)
    }

    pub async fn left(&self, queue: &str) -> Result<u64, Error> {
        self.count_unfinished(queue).await
    }

    pub async fn look_at(&self, id: &str) -> Result<Value, Error> {
        self.peek(id).await
    }
}

#[doc(hidden)]
impl Store {
    #[must_use]
    pub fn with_entry(self, options: ConnectOptions) -> Self {
        self.with_connect_options(options)
    }

    #[must_use]
    pub fn remembering(self) -> Self {
        self.with_cache()
    }

    pub async fn compare_one_in(&self, count: u64) {
        self.verify_one_in(count).await;
    }

    pub async fn counts(&self) -> CacheCounts {
        self.cache_counts().await
    }

    pub async fn ask(&self, args: &[&[u8]]) -> Result<StoreReply, Error> {
        self.send(args).await
    }
}

#[cfg(test)]
mod tests {
    use std::{io, path::Path, time::Duration};

    use crate::{
        Cluster, Entry, Error, NoAnswer, Placed, Queue, Reply, Request, Store, Wants, json, said,
    };

    #[test]
    fn a_program_with_the_old_names_compiles_and_gets_the_same_settings() {
        let entry = Entry::default().with_login("ann", "secret").unwrap();
        let cluster = Cluster::at("node1").unwrap().with_entry(entry.clone()).with_news(|_| ());
        let cluster = cluster.with_patience(Duration::from_secs(7));
        assert_eq!((cluster.patience().as_secs(), cluster.timeout().as_secs()), (7, 7));
        assert_eq!(cluster.entry().headers(), entry.headers());
        assert!(matches!(
            entry.clone().inside_tls(Path::new("none.crt"), None),
            Err(Error::Invalid(_))
        ));
        assert_eq!(said(&io::Error::other("no")), "no");
        let refusal = Reply { status: 429, revision: None, body: json!({ "code": "full" }) };
        assert!(refusal.done().unwrap_err().is("full"));
        let store = Store::at("node1").unwrap().with_entry(entry).remembering();
        // These only have to compile. The compatibility promise tests use the old names against a real node.
        let _requests = async move {
            let request = Request::get("/");
            let wait = Duration::ZERO;
            let _ = (cluster.ask(&request).await, cluster.ask_exactly(&request).await);
            let _ = cluster.ask_waiting(&request, wait).await;
            let _: Result<_, NoAnswer> = cluster.ask_one("node1", &request, wait).await;
            let _: Result<_, NoAnswer> = cluster.ask_one_exactly("node1", &request, wait).await;
            let queue = Queue::of(cluster);
            let _ = (
                queue.left("a").await,
                queue.look_at("1").await,
                queue.take(&Wants::default()).await,
            );
            let _: Result<Placed, _> = queue.put_once(&crate::NewTask::new("a", 1)).await;
            store.compare_one_in(2).await;
            let _ = (store.counts().await, store.ask(&[b"ping"]).await);
        };
    }
}
