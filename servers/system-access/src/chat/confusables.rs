//! Confusable nicknames (UTS 39). A new nickname must not look like one that has a password, so that nobody can pose as
//! its owner.
//!
//! Unicode's tables of confusable letters grow with each version, and all replicas must agree. So the node that
//! receives the request checks the nickname, before anything is written to the log.

use bytes::Bytes;
use chat::{Query, Response};
use framework::{error::ApiError, outcome};
use http::StatusCode;
use kernel::ClientId;
use unicode_security::{confusable_detection::skeleton, mixed_script::AugmentedScriptSet};

use crate::chat::client::ChatClient;

/// The most nicknames with which one nickname is compared.
const CANDIDATES_MAX: usize = 256;

/// Letters that look alike, each group with the prototype that stands for it in Unicode's tables. Nicknames are
/// case-insensitive, and a capital `i` looks like a small `l`.
const CONFUSABLE_LETTERS: [(&str, &[&str]); 3] =
    [("l", &["l", "i", "1", "|"]), ("O", &["o", "0"]), ("rn", &["m", "rn"])];

impl ChatClient {
    /// Refuses a nickname that looks like another, password-protected nickname. The current owner of a nickname is
    /// never refused: either the password proves ownership, or the nickname still belongs to this `client`.
    pub(crate) async fn check_confusable(
        &self,
        name: &Bytes,
        client: Option<ClientId>,
    ) -> Result<(), ApiError> {
        let Ok(text) = str::from_utf8(name) else {
            return Ok(());
        };
        let view = self.service.local_view().await?;
        let find = |name: Bytes| {
            let person = Query::NickOwner { name }.respond(&view);
            person.map_err(|fault| outcome::storage_error(&fault))
        };
        if client.is_some()
            && let Response::NickOwner { password_hash, client: owner, .. } = find(name.clone())?
            && (!password_hash.is_empty() || client == Some(owner))
        {
            return Ok(());
        }
        if mixes_scripts(text) {
            let message = "Not done: a nickname may not mix letters of several scripts, so that nobody can pose as \
                           somebody else.";
            return Err(ApiError::bad_request("bad_name", message));
        }
        for candidate in confusable_names(text) {
            if let Response::NickOwner { name, password_hash: password, .. } =
                find(candidate.into())?
                && !password.is_empty()
            {
                let message = format!(
                    "Not done: that nickname looks like {}, which has a password. Choose another one.",
                    String::from_utf8_lossy(&name)
                );
                return Err(ApiError::new(StatusCode::CONFLICT, "taken", message));
            }
        }
        Ok(())
    }
}

/// The ASCII nicknames, in lower case, that look like `name`.
fn confusable_names(name: &str) -> Vec<String> {
    let mut names = vec![String::new()];
    let mut buffer = [0; 4];
    for letter in name.chars() {
        let prototype: String = skeleton(letter.encode_utf8(&mut buffer)).collect();
        if !prototype.is_ascii() {
            return Vec::new();
        }
        let lowercase = prototype.to_ascii_lowercase();
        let unchanged = [lowercase.as_str()];
        let found =
            CONFUSABLE_LETTERS.iter().find(|(letter_prototype, _)| *letter_prototype == prototype);
        let letters = found.map_or(&unchanged[..], |(_, letters)| letters);
        // If there would be too many candidates, only the most likely letters are tried.
        let used_letters = (CANDIDATES_MAX / names.len()).clamp(1, letters.len());
        names = names
            .iter()
            .flat_map(|name| {
                letters[..used_letters].iter().map(move |letter| format!("{name}{letter}"))
            })
            .collect();
    }
    let joined: Vec<String> = names
        .iter()
        .filter(|name| name.contains("rn"))
        .map(|name| name.replace("rn", "m"))
        .collect();
    names.extend(joined);
    names.retain(|other| !other.eq_ignore_ascii_case(name));
    names.sort();
    names.dedup();
    names
}

/// True if a name mixes scripts that are not written together. ASCII letters may stand beside Chinese, Japanese and
/// Korean, because none of those looks like them.
fn mixes_scripts(name: &str) -> bool {
    let other_letters: String =
        name.chars().filter(|letter| !letter.is_ascii_alphabetic()).collect();
    let other_scripts = AugmentedScriptSet::for_str(&other_letters);
    let has_ascii = other_letters.len() < name.len();
    let allows_ascii = other_scripts.hanb || other_scripts.jpan || other_scripts.kore;
    AugmentedScriptSet::for_str(name).is_empty() && !(has_ascii && allows_ascii)
}

#[cfg(test)]
mod tests {
    use super::{CANDIDATES_MAX, confusable_names, mixes_scripts};

    #[test]
    fn confusable_letters_are_found_in_any_script() {
        for name in ["аlice", "alіce", "ａｌｉｃｅ", "aIice", "a1ice", "ΑLICE", "𝐚lice"]
        {
            assert!(
                confusable_names(name).contains(&"alice".to_owned()),
                "{name}: {:?}",
                confusable_names(name)
            );
        }
        assert!(
            confusable_names("rnax").contains(&"max".to_owned())
                && confusable_names("mаx").contains(&"max".to_owned())
        );
        assert!(confusable_names("В0b").contains(&"bob".to_owned()));
        for name in ["anna", "Anna", "Zoë", "李", "Жук"] {
            assert_eq!(confusable_names(name), [""; 0], "{name}");
        }
        assert!(confusable_names(&"l0".repeat(16)).len() <= 2 * CANDIDATES_MAX);
    }

    #[test]
    fn a_name_may_not_mix_scripts() {
        for name in ["anna", "Zoë_1", "Анна", "李", "李Anna", "さくら花", "김철수", "Ανα", "x🐱"]
        {
            assert!(!mixes_scripts(name), "{name}");
        }
        for name in ["аlice", "Aнна", "Ανа", "Анна李"] {
            assert!(mixes_scripts(name), "{name}");
        }
    }
}
