//! The results of SPF, DKIM and DMARC. They speak of a domain, never of a person.

use crate::message::Message;
use crate::settings::Verify;
use mail_auth::dmarc::verify::DmarcParameters;
use mail_auth::hickory_resolver::config::{NameServerConfig, ResolverConfig, ResolverOpts};
use mail_auth::spf::verify::SpfParameters;
use mail_auth::{AuthenticatedMessage, DkimResult, DmarcResult, MessageAuthenticator, SpfOutput, SpfResult};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use std::sync::OnceLock;
use std::time::Duration;

/// How long all look-ups for one message may take.
const TIME_MAX: Duration = Duration::from_secs(5);
/// A message with more signatures is not checked.
const SIGNATURES_MAX: usize = 8;

/// One result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    Pass,
    Fail,
    /// The domain publishes nothing, or the message is not signed.
    None,
    /// It could not be checked here.
    #[default]
    Unknown,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Results {
    pub spf: Verdict,
    pub dkim: Verdict,
    pub dmarc: Verdict,
}

impl Results {
    /// Whether the sender's domain disowns the message.
    pub fn is_forged(self) -> bool {
        self.dmarc == Verdict::Fail || self.spf == Verdict::Fail && self.dmarc != Verdict::Pass
    }
}

/// The SMTP client, when it is not one of the operator's own relays.
#[derive(Clone, Debug)]
pub struct Client {
    pub ip: IpAddr,
    pub helo: String,
    pub sender: String,
}

pub struct Verifier {
    settings: Verify,
    resolver: OnceLock<Option<MessageAuthenticator>>,
}

impl Verifier {
    pub const fn new(settings: Verify) -> Self {
        Self { settings, resolver: OnceLock::new() }
    }

    pub async fn check(&self, raw: &[u8], message: &Message, client: Option<&Client>) -> Results {
        if let Some(trusted) = &self.settings.trusted_header {
            let header = message.authentication_results.first().filter(|header| header.starts_with(trusted.as_str()));
            return header.map(|header| read_header(header)).unwrap_or_default();
        }
        tokio::time::timeout(TIME_MAX, self.look_up(raw, client)).await.ok().flatten().unwrap_or_default()
    }

    async fn look_up(&self, raw: &[u8], client: Option<&Client>) -> Option<Results> {
        let head = crate::header::split(raw).0.split(|byte| *byte == b'\n');
        let signatures =
            head.filter(|line| line.get(..14).is_some_and(|name| name.eq_ignore_ascii_case(b"dkim-signature"))).count();
        if signatures == 0 && client.is_none() {
            return Some(Results { dkim: Verdict::None, ..Results::default() });
        }
        let resolver = self.resolver.get_or_init(|| self.new_resolver()).as_ref().filter(|_| signatures <= SIGNATURES_MAX)?;
        let message = AuthenticatedMessage::parse(raw)?;
        let dkim = resolver.verify_dkim(&message).await;
        let (spf, domain) = match client {
            Some(Client { ip, helo, sender }) => {
                let sender = if sender.is_empty() { format!("postmaster@{helo}") } else { sender.clone() };
                let domain = sender.rsplit('@').next().unwrap_or_default().to_owned();
                (resolver.verify_spf(SpfParameters::verify_mail_from(*ip, helo, "", &sender)).await, domain)
            }
            None => (SpfOutput::new(String::new()), String::new()),
        };
        let dmarc = resolver.verify_dmarc(DmarcParameters::new(&message, &dkim, &domain, &spf)).await;
        let any = |is: fn(&DkimResult) -> bool| dkim.iter().any(|signature| is(signature.result()));
        let spf = match spf.result() {
            SpfResult::Pass => Verdict::Pass,
            SpfResult::Fail => Verdict::Fail,
            SpfResult::None | SpfResult::Neutral | SpfResult::SoftFail if client.is_some() => Verdict::None,
            _ => Verdict::Unknown,
        };
        let dkim = match () {
            () if dkim.is_empty() => Verdict::None,
            () if any(|result| *result == DkimResult::Pass) => Verdict::Pass,
            () if any(|result| matches!(result, DkimResult::TempError(_))) => Verdict::Unknown,
            () => Verdict::Fail,
        };
        let results = [dmarc.spf_result(), dmarc.dkim_result()];
        let dmarc = match () {
            () if results.contains(&&DmarcResult::Pass) => Verdict::Pass,
            () if results.iter().any(|result| matches!(result, DmarcResult::TempError(_))) => Verdict::Unknown,
            () if dmarc.dmarc_record().is_none() => Verdict::None,
            // The check that could not be made might have passed.
            () if spf == Verdict::Unknown || dkim == Verdict::Unknown => Verdict::Unknown,
            () => Verdict::Fail,
        };
        Some(Results { spf, dkim, dmarc })
    }

    fn new_resolver(&self) -> Option<MessageAuthenticator> {
        let made = self.settings.dns_server.map_or_else(MessageAuthenticator::new_system_conf, |address| {
            let mut server = NameServerConfig::udp_and_tcp(address.ip());
            server.connections.iter_mut().for_each(|connection| connection.port = address.port());
            MessageAuthenticator::new(ResolverConfig::from_name_servers(vec![server]), ResolverOpts::default())
        });
        made.inspect_err(|error| tracing::warn!(%error, "no DNS resolver, so SPF, DKIM and DMARC are not checked")).ok()
    }
}

/// Reads the value of an `Authentication-Results` header.
pub fn read_header(header: &str) -> Results {
    // Comments and quoted strings repeat what the sender chose, such as an address with a semicolon.
    let (mut depth, mut is_quoted, mut is_escaped) = (0_u32, false, false);
    let is_plain = |c: &char| {
        match (std::mem::take(&mut is_escaped), c) {
            (true, _) => return false,
            (_, '\\') => is_escaped = true,
            (_, '"') if depth == 0 => is_quoted = !is_quoted,
            (_, '(') if !is_quoted => depth += 1,
            (_, ')') if !is_quoted => depth = depth.saturating_sub(1),
            _ => {}
        }
        depth == 0 && !is_quoted && *c != ')'
    };
    let header = header.chars().filter(is_plain).collect::<String>().to_lowercase();
    let verdict = |method: &str| {
        let said: Vec<_> = header.split(';').filter_map(|part| part.split_whitespace().next()?.strip_prefix(method)).collect();
        let known = [("pass", Verdict::Pass), ("fail", Verdict::Fail), ("none", Verdict::None), ("softfail", Verdict::None)];
        known.into_iter().find(|(word, _)| said.contains(word)).map_or(Verdict::Unknown, |(_, verdict)| verdict)
    };
    Results { spf: verdict("spf="), dkim: verdict("dkim="), dmarc: verdict("dmarc=") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Verdict::{Fail, Pass, Unknown};

    #[test]
    fn a_senders_text_cannot_change_a_trusted_header() {
        let header = "mx.example; dkim=fail; dkim=pass header.d=a; spf=fail (for x;spf=pass y) smtp.mailfrom=\"a;dmarc=pass b\"@a";
        assert_eq!(read_header(header), Results { spf: Fail, dkim: Pass, dmarc: Unknown });
    }

    /// Answers each question with the text record that `zone` gives for its name.
    async fn dns(zone: impl Fn(&[u8]) -> Option<&'static str> + Send + 'static) -> std::net::SocketAddr {
        let socket = tokio::net::UdpSocket::bind("127.0.0.1:0").await.expect("a port");
        let address = socket.local_addr().expect("an address");
        tokio::spawn(async move {
            let mut query = [0; 512];
            while let Ok((_, from)) = socket.recv_from(&mut query).await {
                let end = 12 + query[12..].iter().position(|byte| *byte == 0).expect("a name");
                let text = zone(&query[12..end].to_ascii_lowercase());
                let flags = [0x85, if text.is_some() { 0x80 } else { 0x83 }, 0, 1, 0, text.is_some().into(), 0, 0, 0, 0];
                let mut answer = [&query[..2], &flags, &query[12..end + 5]].concat();
                if let Some(text) = text {
                    answer.extend([0xc0, 12, 0, 16, 0, 1, 0, 0, 0, 60, 0, text.len() as u8 + 1, text.len() as u8]);
                    answer.extend(text.bytes());
                }
                socket.send_to(&answer, from).await.expect("sent");
            }
        });
        address
    }

    #[tokio::test]
    async fn spf_and_dmarc_follow_the_senders_dns() {
        let zone = |name: &[u8]| match name {
            b"\x04bank\x07example" => Some("v=spf1 ip4:192.0.2.1 -all"),
            b"\x06_dmarc\x04bank\x07example" => Some("v=DMARC1; p=reject"),
            _ => None,
        };
        let verifier = Verifier::new(Verify { trusted_header: None, dns_server: Some(dns(zone).await) });
        let raw = b"From: wei@bank.example\r\n\r\nx\r\n";
        for (ip, verdict) in [([192, 0, 2, 1], Pass), ([192, 0, 2, 2], Fail)] {
            let client = Client { ip: ip.into(), helo: "mx.bank.example".into(), sender: "wei@bank.example".into() };
            let results = verifier.look_up(raw, Some(&client)).await;
            assert_eq!(results, Some(Results { spf: verdict, dkim: Verdict::None, dmarc: verdict }));
        }
    }

    #[tokio::test]
    #[ignore = "needs a peer"]
    async fn a_signature_by_dkimpy_passes_until_the_text_changes() {
        if !std::path::Path::new("/usr/bin/dkimsign").exists() {
            return println!("SKIPPED: python3-dkim is not installed");
        }
        let script = r#"key=$(mktemp) && trap 'rm "$key"' EXIT && openssl genrsa -traditional -out "$key" 1024 &&
            openssl pkey -in "$key" -pubout -outform DER | base64 -w 0 && echo &&
            printf 'From: wei@bank.example\r\n\r\nPay 10\r\n' | dkimsign tide bank.example "$key""#;
        let made = std::process::Command::new("sh").args(["-c", script]).output().expect("a shell");
        assert!(made.status.success(), "{made:?}");
        let made = String::from_utf8(made.stdout).expect("text");
        let (key, signed) = made.split_once('\n').expect("a key and a message");
        let record: &str = format!("v=DKIM1; p={key}").leak();
        let zone = move |name: &[u8]| match name {
            b"\x04tide\x0a_domainkey\x04bank\x07example" => Some(record),
            b"\x06_dmarc\x04bank\x07example" => Some("v=DMARC1; p=reject"),
            _ => None,
        };
        let verifier = Verifier::new(Verify { trusted_header: None, dns_server: Some(dns(zone).await) });
        assert_eq!(verifier.look_up(signed.as_bytes(), None).await, Some(Results { spf: Unknown, dkim: Pass, dmarc: Pass }));
        let changed = signed.replace("Pay 10", "Pay 99");
        assert_eq!(verifier.look_up(changed.as_bytes(), None).await, Some(Results { spf: Unknown, dkim: Fail, dmarc: Unknown }));
    }
}
