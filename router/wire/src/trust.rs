//! Whom a node believes, and what it shows: both replaceable while connections stand.
//!
//! [`AllowList`] maps keys to nodes. A node may have several keys at once, which is how one is replaced: peers learn the new key,
//! the node starts to show it, peers revoke the old one. `Trust` is what TLS asks at each handshake; it believes no authority,
//! only listed keys in certificates that are good today. Sessions are never resumed, since a resumed one would not be asked
//! again. It refuses to know addresses.

use crate::keys::{Identity, KeyId, provider};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::verify_tls13_signature;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::sign::CertifiedKey;
use rustls::{DigitallySignedStruct, DistinguishedName, OtherError, RootCertStore, SignatureScheme};
use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};
use tidegate_model::NodeId;

/// The protocol's name in the handshake. It never changes; versions are agreed on behind it.
const PROTOCOL: &[u8] = b"tidegate";
/// Offered beside it by a caller that only checks the way to a node.
pub(crate) const PROBE_PROTOCOL: &[u8] = b"tidegate-probe";
/// Nodes have no names in TLS; QUIC asks for one.
pub(crate) const NAME: &str = "tidegate";

/// What is known of a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Standing {
    Allowed(NodeId),
    Revoked(NodeId),
}

/// Keys and the nodes that they prove.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AllowList {
    keys: BTreeMap<KeyId, Standing>,
}

impl AllowList {
    /// A list that believes nobody.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// The same list with one more key of a node.
    #[must_use]
    pub fn allow(mut self, key: KeyId, node: NodeId) -> Self {
        self.keys.insert(key, Standing::Allowed(node));
        self
    }

    /// The same list without a key, which is kept by name: its holder is told that it was revoked, not that he is unknown.
    #[must_use]
    pub fn revoke(mut self, key: KeyId) -> Self {
        if let Some(standing) = self.keys.get_mut(&key) {
            let (Standing::Allowed(node) | Standing::Revoked(node)) = *standing;
            *standing = Standing::Revoked(node);
        }
        self
    }

    /// Whose key it is.
    ///
    /// # Errors
    /// [`Distrust`] for a key that is unknown or revoked.
    pub fn node_of(&self, key: KeyId) -> Result<NodeId, Distrust> {
        match self.keys.get(&key) {
            Some(Standing::Allowed(node)) => Ok(*node),
            Some(Standing::Revoked(node)) => Err(Distrust::Revoked { key, node: *node }),
            None => Err(Distrust::Unknown { key }),
        }
    }
}

/// Why a certificate is not believed. The text goes to the log of both sides.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Distrust {
    /// On no list.
    #[error("key {key} is not on this cluster's allow-list")]
    Unknown {
        /// The key.
        key: KeyId,
    },
    /// Taken off the list.
    #[error("key {key} of node {node} was revoked")]
    Revoked {
        /// The key.
        key: KeyId,
        /// Whose it was.
        node: NodeId,
    },
    /// Not good now, by the clock of the node that says so.
    #[error("the certificate of key {key} of node {node}: {why}")]
    NotGood {
        /// The key.
        key: KeyId,
        /// Whose it is.
        node: NodeId,
        /// Expired or not yet valid, with times.
        why: String,
    },
    /// No certificate that can be read.
    #[error("the certificate cannot be read")]
    Unreadable,
}

impl From<Distrust> for rustls::Error {
    fn from(why: Distrust) -> Self {
        // This variant shows the text as it is, and so the peer reads it.
        Self::Other(OtherError(Arc::new(why)))
    }
}

/// The allow-list and the identity of a running node.
#[derive(Debug)]
pub(crate) struct Trust {
    list: RwLock<Arc<AllowList>>,
    identity: RwLock<Identity>,
    algorithms: rustls::crypto::WebPkiSupportedAlgorithms,
}

impl Trust {
    pub fn new(identity: Identity, list: AllowList) -> Arc<Self> {
        let algorithms = provider().signature_verification_algorithms;
        Arc::new(Self { list: RwLock::new(Arc::new(list)), identity: RwLock::new(identity), algorithms })
    }

    pub fn list(&self) -> Arc<AllowList> {
        self.list.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub fn set_list(&self, list: AllowList) {
        *self.list.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(list);
    }

    pub fn identity(&self) -> Identity {
        self.identity.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub fn set_identity(&self, identity: Identity) {
        *self.identity.write().unwrap_or_else(PoisonError::into_inner) = identity;
    }

    fn check(&self, certificate: &CertificateDer<'_>, now: UnixTime) -> Result<(), Distrust> {
        let key = KeyId::of(certificate).ok_or(Distrust::Unreadable)?;
        let node = self.list().node_of(key)?;
        // The certificate stands for itself: what is verified is its own signature and its span.
        let not_good = |why: rustls::Error| Distrust::NotGood { key, node, why: why.to_string() };
        let mut anchor = RootCertStore::empty();
        anchor.add(certificate.clone().into_owned()).map_err(not_good)?;
        let parsed = rustls::server::ParsedCertificate::try_from(certificate).map_err(not_good)?;
        rustls::client::verify_server_cert_signed_by_trust_anchor(&parsed, &anchor, &[], now, self.algorithms.all).map_err(not_good)
    }

    /// TLS as the side that dials.
    pub fn client(self: &Arc<Self>) -> Result<rustls::ClientConfig, rustls::Error> {
        let mut config = rustls::ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(self.clone())
            .with_client_cert_resolver(self.clone());
        config.alpn_protocols = vec![PROTOCOL.to_vec()];
        config.resumption = rustls::client::Resumption::disabled();
        config.enable_sni = false;
        Ok(config)
    }

    /// TLS as the side that is dialled.
    pub fn server(self: &Arc<Self>) -> Result<rustls::ServerConfig, rustls::Error> {
        let mut config = rustls::ServerConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .with_client_cert_verifier(self.clone())
            .with_cert_resolver(self.clone());
        config.alpn_protocols = vec![PROBE_PROTOCOL.to_vec(), PROTOCOL.to_vec()];
        config.session_storage = Arc::new(rustls::server::NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Ok(config)
    }
}

impl ServerCertVerifier for Trust {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        self.check(end_entity, now)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(rustls::Error::General("QUIC requires TLS 1.3".into()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

impl ClientCertVerifier for Trust {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        self.check(end_entity, now)?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        ServerCertVerifier::verify_tls12_signature(self, message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

impl rustls::server::ResolvesServerCert for Trust {
    fn resolve(&self, _: rustls::server::ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.identity().certified)
    }
}

impl rustls::client::ResolvesClientCert for Trust {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        Some(self.identity().certified)
    }

    fn has_certs(&self) -> bool {
        true
    }
}
