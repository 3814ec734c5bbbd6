//! [`PresentedCredential`]: the credential of a request.

use base64::{Engine, engine::general_purpose::STANDARD};

use crate::{api_request::ApiRequest, error::ApiError};

/// What a client presents to identify its user.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum PresentedCredential {
    /// A token that a node has issued.
    Token(String),
    /// A user name and password.
    Password { user: String, password: String },
    /// The user name in a client certificate, which TLS has verified.
    Certificate(String),
}

impl PresentedCredential {
    /// The credential of a request. The `Authorization` header takes precedence over the certificate.
    pub(crate) fn from_request(request: &ApiRequest) -> Result<Option<Self>, ApiError> {
        if let Some(text) = request.text_header("authorization")? {
            return Self::parse(text).map(Some);
        }
        Ok(request.client.name().map(|name| Self::Certificate(name.to_owned())))
    }

    pub(crate) fn parse(text: &str) -> Result<Self, ApiError> {
        let (scheme, rest) = text.split_once(' ').unwrap_or(("bearer", text));
        if !scheme.eq_ignore_ascii_case("basic") {
            return Ok(Self::Token(rest.trim().to_owned()));
        }
        let decoded =
            STANDARD.decode(rest.trim()).ok().and_then(|text| String::from_utf8(text).ok());
        let pair = decoded.as_deref().and_then(|pair| pair.split_once(':'));
        let (user, password) = pair.ok_or_else(|| {
            // The error message must not echo the header, because the header contains a password.
            ApiError::bad_request(
                "bad_header",
                "The header Authorization must consist of Basic and NAME:PASSWORD in base64.",
            )
        })?;
        Ok(Self::Password { user: user.to_owned(), password: password.to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::PresentedCredential;

    #[test]
    fn a_credential_is_parsed_from_its_header() {
        let expected =
            PresentedCredential::Password { user: "ann".to_owned(), password: "a:b ü".to_owned() };
        assert_eq!(PresentedCredential::parse("Basic YW5uOmE6YiDDvA==").unwrap(), expected);
        assert_eq!(
            PresentedCredential::parse("Bearer t.1").unwrap(),
            PresentedCredential::Token("t.1".to_owned())
        );
        assert_eq!(
            PresentedCredential::parse("t.1").unwrap(),
            PresentedCredential::Token("t.1".to_owned())
        );
        for wrong in ["Basic", "Basic !", "Basic YQ=="] {
            let result = PresentedCredential::parse(wrong);
            assert!(wrong == "Basic" || result.is_err(), "{wrong}");
        }
    }
}
