//! The one way to a mailbox's secrets, certificates and network.
//!
//! A mailbox of the configuration file reads the node's files, each time that it needs them. One from the API is confined to what
//! was stored with it, and to the addresses that the operator allows.

use crate::settings::Settings;
use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::path::Path;
use tidegate_channels::channel::{Contents, Egress};

const HIDDEN: &str = "<secret>";

impl Settings {
    /// Where it may connect.
    pub(crate) fn egress(&self) -> Egress {
        self.confined.as_ref().map(|confined| confined.egress.clone()).unwrap_or_default()
    }

    fn contents(&self, file: &Path) -> Result<Contents, String> {
        let Some(confined) = &self.confined else { return Ok(Contents::on_disk(file)) };
        confined.secrets.get(file).cloned().ok_or_else(|| "the secret is not stored".to_owned())
    }

    /// The first line of a secret.
    pub(crate) fn secret(&self, file: &Path) -> Result<String, String> {
        let contents = self.contents(file)?;
        let text = contents.text().map_err(|error| format!("{contents}: {error}"))?;
        Ok(text.lines().map(str::trim).find(|line| !line.is_empty()).unwrap_or_default().to_owned())
    }

    pub(crate) fn private_key(&self, file: &Path) -> Result<PrivateKeyDer<'static>, String> {
        let contents = self.contents(file)?;
        let key = contents.read().ok().and_then(|pem| PrivateKeyDer::from_pem_slice(&pem).ok());
        key.ok_or_else(|| format!("{contents}: expected an unencrypted private key as PEM"))
    }

    /// What `ca_file` holds; none if the system's certificates are trusted.
    pub(crate) fn authorities(&self) -> Result<Option<Vec<CertificateDer<'static>>>, String> {
        let contents = match &self.confined {
            Some(confined) => confined.ca.clone(),
            None => self.ca_file.as_ref().map(Contents::on_disk),
        };
        let Some(contents) = contents else { return Ok(None) };
        let found = contents.read().ok().and_then(|pem| CertificateDer::pem_slice_iter(&pem).collect::<Result<Vec<_>, _>>().ok());
        found.filter(|found| !found.is_empty()).map(Some).ok_or_else(|| format!("{contents}: expected certificates as PEM"))
    }

    /// Whether its refresh token is still to come from the sign-in.
    pub(crate) fn awaits_sign_in(&self) -> bool {
        self.oauth.as_ref().and_then(|oauth| oauth.refresh_token_file.as_deref()).is_some_and(|file| self.contents(file).is_err())
    }
}

/// A server's text without a secret that it repeats, in any form in which it was sent.
pub(crate) fn without_secret(text: &str, secret: &str) -> String {
    if secret.is_empty() {
        return text.to_owned();
    }
    let holds_secret = |word: &&str| {
        let decoded = BASE64_STANDARD_NO_PAD.decode(word);
        decoded.is_ok_and(|bytes| bytes.windows(secret.len()).any(|part| part == secret.as_bytes()))
    };
    let in_base64 = text.split(|c: char| !c.is_ascii_alphanumeric() && !"+/".contains(c)).filter(holds_secret).map(str::to_owned);
    let quoted = secret.replace('\\', "\\\\").replace('"', "\\\"");
    let forms = in_base64.chain([quoted, utf8_percent_encode(secret, NON_ALPHANUMERIC).to_string(), secret.to_owned()]);
    forms.fold(text.to_owned(), |text, form| text.replace(&form, HIDDEN))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_secret_is_hidden_in_each_form() {
        let plain = base64::prelude::BASE64_STANDARD.encode("\0wei\0pa\"ss-1");
        let said = format!("no: pa\"ss-1, \"pa\\\"ss-1\", pa%22ss%2D1, AUTH PLAIN {plain}");
        assert_eq!(without_secret(&said, "pa\"ss-1"), "no: <secret>, \"<secret>\", <secret>, AUTH PLAIN <secret>");
    }
}
