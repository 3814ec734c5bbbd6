//! [`ConnectOptions`]: TLS configuration and login, with which a client connects.

use std::{fmt, io, path::Path, sync::Arc};

use base64::{Engine, prelude::BASE64_STANDARD};
use tls::ClientConfig;
use tokio::net::TcpStream;
use tokio_rustls::{TlsConnector, client::TlsStream};
use tokio_util::either::Either;

use crate::error::Error;

/// A connection with or without TLS.
pub type Stream = Either<TcpStream, Box<TlsStream<TcpStream>>>;

/// How a client connects to a cluster. The default uses neither TLS nor a login.
#[derive(Clone, Default)]
pub struct ConnectOptions {
    /// The trusted authority and the client's certificate; `None` for connections without TLS.
    config: Option<Arc<ClientConfig>>,
    login: Option<Arc<Login>>,
    /// An `authorization` header line that replaces that of the login.
    authorization: Option<Arc<str>>,
}

/// A user name with its password.
pub struct Login {
    /// The name of the user.
    pub user: String,
    /// The password.
    pub password: String,
    /// The `authorization` header line of a request.
    header: String,
}

impl ConnectOptions {
    /// Uses this TLS configuration.
    #[must_use]
    pub fn with_config(self, config: Arc<ClientConfig>) -> Self {
        Self { config: Some(config), ..self }
    }

    /// Uses TLS, and trusts nodes whose certificate is signed by the `authority` in that file. `client_certificate` has
    /// the files of the client's own certificate and of its key.
    ///
    /// # Errors
    /// [`Error::Invalid`] names the invalid file.
    pub fn with_tls(
        self,
        authority: &Path,
        client_certificate: Option<(&Path, &Path)>,
    ) -> Result<Self, Error> {
        Ok(self.with_config(
            tls::client_config(authority, client_certificate).map_err(Error::Invalid)?,
        ))
    }

    /// Sends this user name and password with each request.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the name contains a colon.
    pub fn with_login(self, user: &str, password: &str) -> Result<Self, Error> {
        if user.contains(':') {
            return Err(Error::Invalid("A user name cannot contain a colon.".to_owned()));
        }
        let basic = BASE64_STANDARD.encode(format!("{user}:{password}"));
        let header = format!("authorization: Basic {basic}\r\n");
        let login = Login { user: user.to_owned(), password: password.to_owned(), header };
        Ok(Self { login: Some(Arc::new(login)), ..self })
    }

    /// Sends this `authorization` header value with each request, for example a token that was issued to somebody else.
    ///
    /// # Errors
    /// [`Error::Invalid`] if `value` is not a valid header value.
    pub fn with_authorization(self, value: &str) -> Result<Self, Error> {
        if value.chars().any(char::is_control) {
            return Err(Error::Invalid("The credential contains a control character.".to_owned()));
        }
        Ok(Self { authorization: Some(format!("authorization: {value}\r\n").into()), ..self })
    }

    /// True if connections use TLS.
    #[must_use]
    pub const fn is_secure(&self) -> bool {
        self.config.is_some()
    }

    /// The user name and password, if they are set.
    #[must_use]
    pub fn login(&self) -> Option<&Login> {
        self.login.as_deref()
    }

    /// The header lines for each request, with their line ends.
    #[must_use]
    pub fn headers(&self) -> &str {
        let login = self.login.as_ref().map_or("", |login| login.header.as_str());
        self.authorization.as_deref().unwrap_or(login)
    }

    /// Connects to `address`, `host:port`. With TLS, `protocol` is the ALPN name if the protocol is not HTTP/1.1.
    ///
    /// # Errors
    /// An I/O error or a failed TLS handshake; [`describe_io_error`] describes it.
    pub async fn connect(&self, address: &str, protocol: Option<&str>) -> io::Result<Stream> {
        let socket = TcpStream::connect(address).await?;
        socket.set_nodelay(true)?;
        let Some(config) = &self.config else {
            return Ok(Either::Left(socket));
        };
        let mut config = Arc::clone(config);
        if let Some(protocol) = protocol {
            Arc::make_mut(&mut config).alpn_protocols = vec![protocol.into()];
        }
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        let server_name =
            host.trim_matches(['[', ']']).to_owned().try_into().map_err(io::Error::other)?;
        let session = TlsConnector::from(config).connect(server_name, socket).await?;
        Ok(Either::Right(Box::new(session)))
    }
}

/// The output leaves out the login, since it contains a password.
impl fmt::Debug for ConnectOptions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(if self.is_secure() {
            "ConnectOptions with TLS"
        } else {
            "ConnectOptions"
        })
    }
}

/// Describes a connection error. If the other side refused the TLS handshake, it says why.
#[must_use]
pub fn describe_io_error(error: &io::Error) -> String {
    tls::describe_error(error).unwrap_or_else(|| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::ConnectOptions;

    #[test]
    fn credentials_are_in_each_request_and_not_in_debug_output() {
        let options = ConnectOptions::default().with_login("ann", "a:b").unwrap();
        assert_eq!(options.headers(), "authorization: Basic YW5uOmE6Yg==\r\n");
        assert_eq!(format!("{options:?}"), "ConnectOptions");
        assert!(ConnectOptions::default().with_login("ann:a", "b").is_err());
    }
}
