//! TLS settings from PEM files, for channels with listeners and peers of their own. Errors are for the operator.

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::path::Path;
use std::sync::Arc;

/// The certificates in a file.
pub fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let found = CertificateDer::pem_file_iter(file).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    found.ok().filter(|found| !found.is_empty()).ok_or_else(|| format!("{}: expected certificates as PEM", file.display()))
}

/// The private key in a file.
pub fn private_key(file: &Path) -> Result<PrivateKeyDer<'static>, String> {
    PrivateKeyDer::from_pem_file(file).map_err(|_| format!("{}: expected an unencrypted private key as PEM", file.display()))
}

/// A client that trusts the certificates in `ca_file`, or without one the system's.
pub fn client(ca_file: Option<&Path>) -> Result<Arc<rustls::ClientConfig>, String> {
    let Some(file) = ca_file else { return Ok(Arc::new(crate::client::tls())) };
    let mut roots = rustls::RootCertStore::empty();
    roots.add_parsable_certificates(certificates(file)?);
    let builder = rustls::ClientConfig::builder_with_provider(crate::client::tls_provider());
    let builder = builder.with_safe_default_protocol_versions().map_err(|error| error.to_string())?;
    Ok(Arc::new(builder.with_root_certificates(roots).with_no_client_auth()))
}

/// A listener's settings; none if it has neither file.
pub fn server(certificate_file: Option<&Path>, key_file: Option<&Path>) -> Result<Option<Arc<rustls::ServerConfig>>, String> {
    let (chain, key) = match (certificate_file, key_file) {
        (Some(chain), Some(key)) => (certificates(chain)?, private_key(key)?),
        (None, None) => return Ok(None),
        _ => return Err("needs both certificate_file and key_file".into()),
    };
    let builder = rustls::ServerConfig::builder_with_provider(crate::client::tls_provider());
    let config =
        builder.with_safe_default_protocol_versions().and_then(|with| with.with_no_client_auth().with_single_cert(chain, key));
    config.map(|config| Some(Arc::new(config))).map_err(|error| error.to_string())
}
