//! Password hashes with bcrypt. They are compatible with etcd, so they can be imported and exported.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, PoisonError},
};

use bytes::Bytes;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use tokio::task::spawn_blocking;

use super::hashing_queue::{HashingQueue, HashingSlot, Login, TooManyLogins};

/// The cost factor of bcrypt, the same as in etcd: 2^10 rounds.
const COST: u32 = 10;

/// Number of bytes of a password that bcrypt uses. Longer ones are refused, not truncated.
const PASSWORD_BYTES_MAX: usize = 72;

/// The number of correct passwords to cache. The same limit applies to wrong passwords.
const CACHED_MAX: usize = 4096;

/// A valid hash that matches no password. Checking it takes as long as checking any other hash.
const DUMMY_HASH: &str = "$2a$10$.....................................................";

/// Checks and hashes passwords, a few at a time, without blocking the server's threads.
#[derive(Clone, Debug)]
pub struct Passwords {
    queue: Arc<HashingQueue>,
    cache: Arc<ResultCache>,
}

/// Remembers results, so that clients that send the same password with each request need only one hash. The entries are
/// useless without the key, which never leaves this process.
#[derive(Debug)]
struct ResultCache {
    key: [u8; 32],
    correct: Mutex<BTreeSet<CacheKey>>,
    wrong: Mutex<BTreeSet<CacheKey>>,
}

/// An HMAC of user, hash and password.
type CacheKey = [u8; 32];

impl Default for Passwords {
    fn default() -> Self {
        Self::new()
    }
}

impl Passwords {
    /// Starts with an empty cache.
    #[must_use]
    pub fn new() -> Self {
        let (correct, wrong) = Default::default();
        let cache = ResultCache { key: host_io::random_secret(), correct, wrong };
        Self { queue: Arc::default(), cache: Arc::new(cache) }
    }

    /// Hashes a new password.
    ///
    /// # Errors
    /// If the password is too long. The message is that of etcd.
    pub async fn hash(&self, password: String) -> Result<Bytes, String> {
        let slot = self.queue.take(Login::default()).await;
        let slot = slot
            .map_err(|TooManyLogins| "too many passwords are waiting to be checked".to_owned())?;
        run_blocking(slot, move || hash(&password)).await
    }

    /// True if the password matches the hash. An unknown user has no hash, but the check takes as long as for a wrong
    /// password, so that nobody can find out which users exist.
    ///
    /// # Errors
    /// [`TooManyLogins`] if too many logins are waiting and the others have failed less often.
    pub async fn verify(
        &self,
        login: Login,
        password: String,
        hash: Bytes,
    ) -> Result<bool, TooManyLogins> {
        let cache_key = self.cache.cache_key(&login.user, &hash, &password);
        if let Some(was_correct) = self.cache.get(&cache_key) {
            return Ok(was_correct);
        }
        let slot = self.queue.take(login.clone()).await?;
        // Another request may have checked the same password meanwhile.
        if let Some(was_correct) = self.cache.get(&cache_key) {
            return Ok(was_correct);
        }
        let verify = move || {
            let text = str::from_utf8(&hash).ok().filter(|text| !text.is_empty());
            let matches = bcrypt::verify(&password, text.unwrap_or(DUMMY_HASH)).unwrap_or(false);
            matches && text.is_some()
        };
        let cache = Arc::clone(&self.cache);
        let queue = Arc::clone(&self.queue);
        let check = move || {
            let is_correct = verify();
            cache.insert(cache_key, is_correct);
            if !is_correct {
                queue.record_failure(&login);
            }
            is_correct
        };
        Ok(run_blocking(slot, check).await)
    }
}

/// Holds the slot until the work is done, even if nobody waits for the result any more.
async fn run_blocking<T: Send + 'static>(
    slot: HashingSlot,
    work: impl FnOnce() -> T + Send + 'static,
) -> T {
    let computed = spawn_blocking(move || {
        let result = work();
        drop(slot);
        result
    });
    computed.await.expect("computing a hash does not panic")
}

/// Hashes a password with a new salt. Takes a twentieth of a second.
///
/// # Errors
/// If the password is too long. The message is that of etcd.
pub fn hash(password: &str) -> Result<Bytes, String> {
    if password.len() > PASSWORD_BYTES_MAX {
        return Err("bcrypt: password length exceeds 72 bytes".to_owned());
    }
    let hash = bcrypt::hash_with_salt(password, COST, host_io::random_secret());
    let hash = hash.map_err(|error| error.to_string())?;
    Ok(Bytes::from(hash.format_for_version(bcrypt::Version::TwoA)))
}

impl ResultCache {
    fn cache_key(&self, user: &str, hash: &Bytes, password: &str) -> CacheKey {
        let mut cache_key =
            Hmac::<Sha256>::new_from_slice(&self.key).expect("HMAC accepts keys of any length");
        for part in [user.as_bytes(), hash, password.as_bytes()] {
            cache_key.update(&(part.len() as u64).to_le_bytes());
            cache_key.update(part);
        }
        cache_key.finalize().into_bytes().into()
    }

    fn get(&self, cache_key: &CacheKey) -> Option<bool> {
        let contains = |keys: &Mutex<BTreeSet<CacheKey>>| {
            keys.lock().unwrap_or_else(PoisonError::into_inner).contains(cache_key)
        };
        if contains(&self.correct) { Some(true) } else { contains(&self.wrong).then_some(false) }
    }

    fn insert(&self, cache_key: CacheKey, is_correct: bool) {
        let keys = if is_correct { &self.correct } else { &self.wrong };
        let mut keys = keys.lock().unwrap_or_else(PoisonError::into_inner);
        if keys.len() >= CACHED_MAX {
            keys.clear();
        }
        keys.insert(cache_key);
    }
}

#[cfg(test)]
mod tests {
    use super::{Bytes, DUMMY_HASH, Login, Passwords};

    fn login(user: &str) -> Login {
        Login { address: None, user: user.to_owned() }
    }

    #[tokio::test]
    async fn a_hash_has_the_format_of_etcd() {
        let passwords = Passwords::new();
        let hash = passwords.hash("secret".to_owned()).await.unwrap();
        assert!(hash.starts_with(b"$2a$10$"), "{hash:?}");
        let is = |password: &str, hash: &Bytes| {
            passwords.verify(login("ann"), password.to_owned(), hash.clone())
        };
        for _ in 0..2 {
            assert_eq!(is("secret", &hash).await, Ok(true));
            assert_eq!(is("Secret", &hash).await, Ok(false));
        }
        assert_eq!(is("secret", &Bytes::new()).await, Ok(false));
        assert!(passwords.hash("x".repeat(73)).await.is_err());
    }

    #[test]
    fn the_dummy_hash_matches_no_password() {
        assert!(!bcrypt::verify("", DUMMY_HASH).unwrap());
    }

    #[tokio::test]
    async fn many_wrong_passwords_do_not_delay_other_users() {
        let passwords = Passwords::new();
        let hash = passwords.hash("secret".to_owned()).await.unwrap();
        let guess = |number: u32| {
            let passwords = passwords.clone();
            let hash = hash.clone();
            tokio::spawn(
                async move { passwords.verify(login("ann"), number.to_string(), hash).await },
            )
        };
        let guesses: Vec<_> = (0..200).map(guess).collect();
        tokio::task::yield_now().await;
        assert_eq!(passwords.verify(login("bob"), "secret".into(), hash).await, Ok(true));
        let mut verified_before = 0;
        for guess in guesses.into_iter().filter(|guess| guess.is_finished()) {
            verified_before += u32::from(guess.await.unwrap() == Ok(false));
        }
        assert!(verified_before < 20, "{verified_before}");
    }
}
