//! A node's identity: its key, in a certificate that it signed itself.
//!
//! Nobody certifies a node. Its key's hash ([`KeyId`]) stands in the allow-lists of its peers ([`crate::trust`]), and that is the
//! whole of its authority; the certificate around it carries the span in which it is good. [`KeyFiles::make`] draws a key,
//! [`KeyFiles::write`] puts it into two PEM files, [`Identity::read`] reads them back. No secret is ever shown by `Debug`.

use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;
use sha2::{Digest, Sha256};
use std::fmt;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::{NodeId, Timestamp};

/// Where the bytes of a key cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KeyError {
    /// A file cannot be read, made or written.
    #[error("{}: {source}", path.display())]
    File {
        /// Which.
        path: PathBuf,
        /// What the system said.
        source: std::io::Error,
    },
    /// The text is no certificate or private key in PEM.
    #[error("{what}: no {expected} in PEM was found in it")]
    Pem {
        /// The file, or "text".
        what: String,
        /// "certificate" or "private key".
        expected: &'static str,
    },
    /// Certificate and key cannot be used, or do not belong together.
    #[error("certificate and private key cannot be used together: {0}")]
    Mismatch(rustls::Error),
    /// The text is not 64 hexadecimal digits.
    #[error("a key fingerprint must have 64 hexadecimal digits")]
    Name,
    /// The certificate's span begins or ends after the year 9999.
    #[error("a certificate must expire before the year 10000")]
    Span,
    /// No key could be drawn.
    #[error("the key could not be generated: {0}")]
    Drawing(rcgen::Error),
}

/// The name of a key: the SHA-256 hash of its public half as certificates carry it (`SubjectPublicKeyInfo`). It stands in
/// allow-lists, and is no secret.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyId(pub [u8; 32]);

impl KeyId {
    /// The name of the key in a certificate; nothing when it cannot be read.
    #[must_use]
    pub fn of(certificate: &CertificateDer<'_>) -> Option<Self> {
        let parsed = ParsedCertificate::try_from(certificate).ok()?;
        Some(Self(Sha256::digest(parsed.subject_public_key_info().as_ref()).into()))
    }

    /// The node that is founded with this key: the first eight bytes. A later key of the same node keeps the first one's.
    #[must_use]
    pub fn founded_node(self) -> NodeId {
        let (head, _) = self.0.split_first_chunk().expect("32 bytes");
        NodeId(u64::from_be_bytes(*head).max(1))
    }
}

impl fmt::Display for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        data_encoding::HEXLOWER.encode_write(&self.0, f)
    }
}

impl fmt::Debug for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "KeyId({self})")
    }
}

impl FromStr for KeyId {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Self, KeyError> {
        let bytes = data_encoding::HEXLOWER_PERMISSIVE.decode(text.as_bytes()).map_err(|_| KeyError::Name)?;
        bytes.try_into().map(Self).map_err(|_| KeyError::Name)
    }
}

/// A fresh key and its certificate, as texts in PEM.
pub struct KeyFiles {
    /// The key's name, for the allow-lists.
    pub id: KeyId,
    /// The certificate: no secret.
    pub certificate: String,
    /// The private key.
    pub private_key: String,
}

impl KeyFiles {
    /// Draws an Ed25519 key with a certificate that is good from `from` on for so many days.
    ///
    /// # Errors
    /// [`KeyError::Span`]; [`KeyError::Drawing`] when the system gives no randomness.
    pub fn make(from: Timestamp, days: u32) -> Result<Self, KeyError> {
        let pair = rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519).map_err(KeyError::Drawing)?;
        let mut parameters = rcgen::CertificateParams::default();
        let after_1970 = |span: Duration| {
            let span = span.try_into().ok()?;
            rcgen::date_time_ymd(1970, 1, 1).checked_add(span)
        };
        let from = Duration::from_millis(from.0);
        parameters.not_before = after_1970(from).ok_or(KeyError::Span)?;
        parameters.not_after = after_1970(from + Duration::from_secs(86_400) * days).ok_or(KeyError::Span)?;
        parameters.distinguished_name = rcgen::DistinguishedName::new();
        parameters.distinguished_name.push(rcgen::DnType::CommonName, "tidegate node");
        let certificate = parameters.self_signed(&pair).map_err(KeyError::Drawing)?;
        let id = KeyId::of(certificate.der()).ok_or(KeyError::Drawing(rcgen::Error::CouldNotParseCertificate))?;
        Ok(Self { id, certificate: certificate.pem(), private_key: pair.serialize_pem() })
    }

    /// Writes `NAME.crt` and `NAME.key` into a directory, the key readable by its owner alone. A file that is there is never
    /// written over.
    ///
    /// # Errors
    /// [`KeyError::File`] by file; when the second one fails the first one is taken away again.
    pub fn write(&self, directory: &Path, name: &str) -> Result<(PathBuf, PathBuf), KeyError> {
        let certificate = directory.join(format!("{name}.crt"));
        let private_key = directory.join(format!("{name}.key"));
        create(&private_key, &self.private_key, 0o600)?;
        if let Err(error) = create(&certificate, &self.certificate, 0o644) {
            // What it says is the second file's fault; a key without its certificate would only be in the way.
            let _ = std::fs::remove_file(&private_key);
            return Err(error);
        }
        Ok((certificate, private_key))
    }

    /// The identity that these texts are.
    ///
    /// # Errors
    /// As [`Identity::from_pem`].
    pub fn identity(&self) -> Result<Identity, KeyError> {
        Identity::from_pem(&self.certificate, &self.private_key)
    }
}

impl fmt::Debug for KeyFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeyFiles").field("id", &self.id).finish_non_exhaustive()
    }
}

fn create(path: &Path, text: &str, mode: u32) -> Result<(), KeyError> {
    let mut options = std::fs::OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, mode);
    let written = options.open(path).and_then(|mut file| file.write_all(text.as_bytes()).and_then(|()| file.sync_all()));
    written.map_err(|source| KeyError::File { path: path.to_owned(), source })
}

/// What a node shows to its peers. Cheap to clone.
#[derive(Clone)]
pub struct Identity {
    key: KeyId,
    pub(crate) certified: Arc<CertifiedKey>,
}

impl Identity {
    /// The key's name.
    #[must_use]
    pub fn key(&self) -> KeyId {
        self.key
    }

    /// Reads the two files that [`KeyFiles::write`] wrote.
    ///
    /// # Errors
    /// [`KeyError`] by cause, with the file's name.
    pub fn read(certificate: &Path, private_key: &Path) -> Result<Self, KeyError> {
        let text = |path: &Path| std::fs::read_to_string(path).map_err(|source| KeyError::File { path: path.to_owned(), source });
        let named = |error: KeyError, path: &Path| match error {
            KeyError::Pem { expected, .. } => KeyError::Pem { what: path.display().to_string(), expected },
            other => other,
        };
        let (certificate_text, key_text) = (text(certificate)?, text(private_key)?);
        let certificate = parse_certificate(&certificate_text).map_err(|error| named(error, certificate))?;
        let key = parse_key(&key_text).map_err(|error| named(error, private_key))?;
        Self::of(certificate, key)
    }

    /// The identity of a certificate and its private key, both in PEM.
    ///
    /// # Errors
    /// [`KeyError`] by cause.
    pub fn from_pem(certificate: &str, private_key: &str) -> Result<Self, KeyError> {
        Self::of(parse_certificate(certificate)?, parse_key(private_key)?)
    }

    fn of(certificate: CertificateDer<'static>, key: PrivateKeyDer<'static>) -> Result<Self, KeyError> {
        let id = KeyId::of(&certificate).ok_or(KeyError::Pem { what: "text".into(), expected: "certificate" })?;
        let certified = CertifiedKey::from_der(vec![certificate], key, &provider()).map_err(KeyError::Mismatch)?;
        Ok(Self { key: id, certified: Arc::new(certified) })
    }
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Identity").field("key", &self.key).finish_non_exhaustive()
    }
}

fn parse_certificate(text: &str) -> Result<CertificateDer<'static>, KeyError> {
    let fault = || KeyError::Pem { what: "text".into(), expected: "certificate" };
    CertificateDer::from_pem_slice(text.as_bytes()).map_err(|_| fault())
}

fn parse_key(text: &str) -> Result<PrivateKeyDer<'static>, KeyError> {
    let fault = || KeyError::Pem { what: "text".into(), expected: "private key" };
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| fault())
}

/// The one provider of cryptography, named where it is used: no process-wide default is looked for.
pub(crate) fn provider() -> Arc<CryptoProvider> {
    #[expect(deprecated, reason = "ring has no post-quantum key exchange, but the other provider needs a second C build")]
    Arc::new(rustls::crypto::ring::default_provider())
}
