//! Tokens with which clients authenticate.
//!
//! ```text
//! user, percent-encoded . login, in seconds since 1970 . proof of the user's record . proof of all before
//! ```
//! Tokens are not stored. They are signed with a secret of the cluster, so every member can verify them. A token
//! expires some days after the login, or when its user changes, because it contains a proof of the user's record. It
//! cannot be renewed, so a stolen token is useless after that. Requests and streams that began before the expiry may
//! continue past it.
//!
//! Members of version 0.1 use other tokens, which expire after minutes and whenever any user changes:
//!
//! ```text
//! user . auth revision . expiry, in seconds since 1970 . HMAC-SHA-256, hexadecimal
//! ```

use std::{
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use bytes::Bytes;
use hmac::Mac;
use notation::percent;

use super::{
    AuthStatus, AuthenticatedUser,
    proof::{decode_hex, encode_hex, hmac_with_key, is_proof, prove},
};

/// Lifetime of a token of version 0.1.
const LIFETIME_V01: Duration = Duration::from_secs(300);

/// The kinds of proof in a token: for the token itself, and for the user's record.
const TOKEN: &str = "token";
const USER: &str = "user";

/// How far the clock of the member that issued a token may be ahead.
const CLOCK_SKEW_MAX_S: u64 = 3600;

/// A token that came with a request, and the time of that request.
#[derive(Clone, Debug)]
pub struct Token {
    text: Arc<str>,
    received_s: u64,
}

/// The user of a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TokenOwner {
    /// The token is valid for this user.
    Known(AuthenticatedUser),
    /// The user has changed since the token was issued, or this node has not applied the user's last change yet.
    Changed,
    /// The token is invalid or has expired.
    Nobody,
}

impl Token {
    /// A token that has arrived now.
    #[must_use]
    pub fn received_now(text: &str) -> Self {
        Self { text: Arc::from(text), received_s: unix_seconds() }
    }

    /// Finds the user of the token. `lifetime` is how long tokens are valid, and `record` returns the stored record of
    /// a user.
    ///
    /// # Errors
    /// The errors of `record`.
    pub fn owner<E>(
        &self,
        status: &AuthStatus,
        lifetime: Duration,
        record: impl FnOnce(&str) -> Result<Option<Bytes>, E>,
    ) -> Result<TokenOwner, E> {
        let Some((payload, proof)) = self.text.rsplit_once('.') else {
            return Ok(TokenOwner::Nobody);
        };
        let mut parts = payload.rsplitn(3, '.');
        let (Some(record_proof), Some(number), Some(user)) =
            (parts.next(), parts.next(), parts.next())
        else {
            return Ok(TokenOwner::Nobody);
        };
        let (Ok(number), Some(user)) = (number.parse::<u64>(), percent::decode(user)) else {
            return Ok(TokenOwner::Nobody);
        };
        if !is_proof(proof, &status.key, TOKEN, payload.as_bytes()) {
            let old_token =
                read_v01(payload, proof, record_proof, number, &user, status, self.received_s);
            return Ok(old_token.map_or(TokenOwner::Nobody, TokenOwner::Known));
        }
        if self.received_s >= number.saturating_add(lifetime.as_secs())
            || number > self.received_s + CLOCK_SKEW_MAX_S
        {
            return Ok(TokenOwner::Nobody);
        }
        let is_same = record(&user)?
            .is_some_and(|record| matches_record(record_proof, &user, &record, status));
        Ok(if is_same {
            TokenOwner::Known(AuthenticatedUser {
                auth_revision: status.revision,
                user: user.into_owned(),
            })
        } else {
            TokenOwner::Changed
        })
    }
}

/// A random key for signing tokens.
pub fn random_key() -> Bytes {
    let parts = [(); 4].map(|()| host_io::random_u64().to_le_bytes());
    Bytes::from(parts.concat())
}

/// Issues a token for a user who has just logged in. `record` is the user's stored record. Also returns when the token
/// expires, in seconds since 1970.
pub(super) fn make(
    user: &str,
    record: &[u8],
    status: &AuthStatus,
    lifetime: Duration,
) -> (String, u64) {
    let login = unix_seconds();
    let record_proof = prove(&status.key, USER, &with_name(user, record));
    let payload = format!("{}.{login}.{record_proof}", percent::encode(user));
    let proof = prove(&status.key, TOKEN, payload.as_bytes());
    (format!("{payload}.{proof}"), login + lifetime.as_secs())
}

fn matches_record(record_proof: &str, user: &str, record: &[u8], status: &AuthStatus) -> bool {
    is_proof(record_proof, &status.key, USER, &with_name(user, record))
}

fn with_name(user: &str, record: &[u8]) -> Vec<u8> {
    [user.as_bytes(), &[0], record].concat()
}

/// Issues a token of version 0.1.
pub(super) fn make_v01(caller: &AuthenticatedUser, status: &AuthStatus) -> (String, u64) {
    let ends = unix_seconds() + LIFETIME_V01.as_secs();
    let payload = format!("{}.{}.{ends}", percent::encode(&caller.user), caller.auth_revision);
    let mut hmac = hmac_with_key(&status.key_of_version_0_1);
    hmac.update(payload.as_bytes());
    (format!("{payload}.{}", encode_hex(&hmac.finalize().into_bytes())), ends)
}

fn read_v01(
    payload: &str,
    proof: &str,
    ends: &str,
    auth_revision: u64,
    user: &str,
    status: &AuthStatus,
    now: u64,
) -> Option<AuthenticatedUser> {
    let mut hmac = hmac_with_key(&status.key_of_version_0_1);
    hmac.update(payload.as_bytes());
    hmac.verify_slice(&decode_hex(proof)?).ok()?;
    let ends: u64 = ends.parse().ok()?;
    let is_valid = now < ends && auth_revision >= status.revision;
    is_valid.then(|| AuthenticatedUser { auth_revision, user: user.to_owned() })
}

/// Clock skew between members is tolerated as long as it is less than the lifetime of a token.
fn unix_seconds() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

#[cfg(test)]
mod tests {
    use std::{convert::Infallible, time::Duration};

    use super::{
        AuthStatus, AuthenticatedUser, Bytes, Token, TokenOwner, make, make_v01, unix_seconds,
    };

    const LIFETIME: Duration = Duration::from_secs(1000);
    const USER_NAME: &str = "ann.a ü%";

    fn auth_status(revision: u64) -> AuthStatus {
        let key = Bytes::from("a key");
        let key_of_version_0_1 = Bytes::from("an earlier key");
        AuthStatus { is_enabled: true, revision, key, key_of_version_0_1 }
    }

    fn read_at(
        received_s: u64,
        token: &str,
        revision: u64,
        record: Option<&'static str>,
    ) -> TokenOwner {
        let token = Token { received_s, ..Token::received_now(token) };
        let record = |_: &str| Ok::<_, Infallible>(record.map(Bytes::from));
        let Ok(owner) = token.owner(&auth_status(revision), LIFETIME, record);
        owner
    }

    fn read(token: &str, revision: u64, record: Option<&'static str>) -> TokenOwner {
        read_at(unix_seconds(), token, revision, record)
    }

    fn known_user(auth_revision: u64) -> TokenOwner {
        TokenOwner::Known(AuthenticatedUser { auth_revision, user: USER_NAME.to_owned() })
    }

    #[test]
    fn a_token_is_valid_until_its_user_changes() {
        let (token, _) = make(USER_NAME, b"record", &auth_status(7), LIFETIME);
        assert!(token.bytes().all(|byte| byte.is_ascii_graphic()), "{token}");
        assert_eq!(read(&token, 7, Some("record")), known_user(7));
        assert_eq!(read(&token, 9, Some("record")), known_user(9), "only other users have changed");
        assert_eq!(read(&token, 7, Some("record with a role")), TokenOwner::Changed);
        assert_eq!(
            read(&token, 7, None),
            TokenOwner::Changed,
            "the user was deleted, or this node does not know her yet"
        );
    }

    #[test]
    fn a_token_expires_and_is_not_valid_before_its_login() {
        let (token, ends) = make(USER_NAME, b"", &auth_status(7), LIFETIME);
        assert_eq!(read_at(ends - 1, &token, 7, Some("")), known_user(7));
        assert_eq!(read_at(ends, &token, 7, Some("")), TokenOwner::Nobody);
        assert_eq!(
            read_at(ends - 5000, &token, 7, Some("")),
            TokenOwner::Nobody,
            "issued in the future"
        );
    }

    #[test]
    fn a_token_made_with_another_key_or_changed_is_invalid() {
        let other = AuthStatus { key: Bytes::from("another key"), ..auth_status(7) };
        assert_eq!(read(&make("anna", b"", &other, LIFETIME).0, 7, Some("")), TokenOwner::Nobody);
        let (token, _) = make("anna", b"", &auth_status(7), LIFETIME);
        assert_eq!(read(&token.replace("anna", "root"), 7, Some("")), TokenOwner::Nobody);
        for length in 0..token.len() {
            assert_eq!(read(&token[..length], 7, Some("")), TokenOwner::Nobody, "cut at {length}");
        }
        assert_eq!(read("anna.7.9999999999.", 7, Some("")), TokenOwner::Nobody);
    }

    #[test]
    fn tokens_of_version_0_1_are_valid_until_they_expire() {
        let caller = AuthenticatedUser { auth_revision: 7, user: USER_NAME.to_owned() };
        let (token, ends) = make_v01(&caller, &auth_status(7));
        assert_eq!(read(&token, 7, None), known_user(7));
        // This member has not yet reached the revision at which the token was issued.
        assert_eq!(read(&token, 6, None), known_user(7));
        assert_eq!(read(&token, 8, None), TokenOwner::Nobody);
        assert_eq!(read_at(ends, &token, 7, None), TokenOwner::Nobody);
        assert_eq!(read(&token.replace("ann", "bob"), 7, None), TokenOwner::Nobody);
    }
}
