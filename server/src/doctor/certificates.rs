//! The certificates that the node shows: key, dates, name and issuer. Those of other servers are checked by connecting to them.

use super::finding::{Finding, Topic};
use super::installation::Installation;
use axum::http::Uri;
use std::path::Path;
use tidegate_http::tls;
use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use x509_cert::Certificate;
use x509_cert::der::Decode;

/// ACME clients renew before this.
const RENEW_S: u64 = 14 * 86_400;
const REPLACE: &str = "install a certificate chain and its own key, both as PEM";

pub(super) fn check(node: &Installation) -> Vec<Finding> {
    let http = &node.checked.http;
    let url = http.public_url.as_ref().and_then(|url| url.parse::<Uri>().ok());
    let host = url.as_ref().and_then(Uri::host).map(|host| host.trim_matches(['[', ']']).to_owned());
    let mut listeners = vec![("http", http.certificate_file.clone(), http.key_file.clone(), host)];
    listeners.extend(node.sip().into_iter().map(|sip| ("sip", sip.certificate_file, sip.key_file, None)));
    listeners.extend(node.smtp().into_iter().map(|smtp| ("smtp", smtp.certificate_file, smtp.key_file, smtp.hostname)));
    let mut findings = Vec::new();
    for (protocol, file, key, name) in listeners {
        let Some(file) = file else { continue };
        let topic = Topic::new("certificate", format!("{protocol} {}", file.display()));
        findings.extend(public(&topic, &file, key.as_deref(), name).unwrap_or_else(|error| vec![topic.failed(error, REPLACE)]));
    }
    // Nodes trust listed keys, whatever the name and the issuer. Reading the configuration has matched the key.
    if let Some((file, _)) = node.checked.cluster.as_ref().map(|own| &own.key_files) {
        let topic = Topic::new("certificate", format!("cluster {}", file.display()));
        let found = tls::certificates(file)
            .and_then(|chain| dates(&topic, &chain[0], "replace the node's key with one from `tidegate cluster keys`"));
        findings.push(found.unwrap_or_else(|error| topic.failed(error, REPLACE)));
    }
    findings
}

/// A wrong name or issuer is only a warning: the client may be a proxy, or have a CA of its own.
fn public(topic: &Topic, file: &Path, key: Option<&Path>, name: Option<String>) -> Result<Vec<Finding>, String> {
    tls::server(Some(file), key)?;
    let chain = tls::certificates(file)?;
    let own = ParsedCertificate::try_from(&chain[0]).map_err(|error| error.to_string())?;
    let covers = |name: &str| ServerName::try_from(name).is_ok_and(|name| verify_server_name(&own, &name).is_ok());
    let named = match name {
        Some(name) if covers(&name) => topic.ok(format!("the certificate covers {name}")),
        Some(name) => topic.warning(format!("the certificate does not cover {name}"), "get a certificate for this name"),
        None => topic.not_checked(
            "the configuration has no host name for this listener",
            "make sure that the certificate has the name that clients use",
        ),
    };
    let (mut roots, algorithms) = (RootCertStore::empty(), tidegate_http::client::tls_provider().signature_verification_algorithms);
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    let trusted = match verify_server_cert_signed_by_trust_anchor(&own, &roots, &chain[1..], UnixTime::now(), algorithms.all) {
        Ok(()) => topic.ok("this machine trusts the chain"),
        Err(error) => topic.warning(
            format!("this machine does not trust the chain: {error}"),
            "put the whole, current chain into the file, or give clients your CA",
        ),
    };
    Ok(vec![dates(topic, &chain[0], "renew the certificate")?, named, trusted])
}

fn dates(topic: &Topic, certificate: &CertificateDer<'_>, renew: &str) -> Result<Finding, String> {
    let validity = *Certificate::from_der(certificate).map_err(|error| error.to_string())?.tbs_certificate().validity();
    let (from, until, now_s) = (validity.not_before, validity.not_after, UnixTime::now().as_secs());
    if now_s < from.to_unix_duration().as_secs() {
        return Ok(topic.failed(format!("the certificate is not valid before {from}"), "correct the clock, or wait until then"));
    }
    let valid = format!("the certificate matches its key, and expires at {until}");
    Ok(match until.to_unix_duration().as_secs().checked_sub(now_s) {
        None => topic.failed(format!("the certificate expired at {until}"), renew),
        Some(..RENEW_S) => topic.warning(valid, renew),
        Some(_) => topic.ok(valid),
    })
}
