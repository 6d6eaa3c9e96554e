//! Checks a mailbox's settings before anything starts.

use crate::compose::is_address;
use crate::route::LANGUAGES;
use crate::server::{self, Server};
use crate::settings::{Confined, Listener, OAuth, Provider, Sending, Settings};
use crate::{submit, token};
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use tidegate_channels::channel::Check;
use tidegate_model::limits::{BODY_BYTES_MAX, REQUEST_SKILLS_MAX, REQUEST_TAGS_MAX};
use tidegate_model::policy::Closed;

/// The longest name of a secret that the sign-in is to store. A token that is pasted in its place is longer.
const SECRET_NAME_BYTES_MAX: usize = 64;

impl Settings {
    /// The demonstration tenant's mailbox: it listens on `listen`, and writes replies to `sink`.
    pub fn demonstration(name: &str, account: u32, listen: SocketAddr, sink: PathBuf) -> Self {
        Self {
            name: name.to_owned(),
            account,
            address: "support@shop.example".into(),
            display_name: "Harbour Shop".into(),
            weight: 1,
            smtp: Some(Listener { listen, hostname: None, certificate_file: None, key_file: None }),
            send: Sending { directory: Some(sink), per_minute: u16::MAX, retry_s: 1, retry_hours: 48, ..Sending::default() },
            ..Self::default()
        }
    }

    pub(crate) fn domain(&self) -> &str {
        self.address.rsplit('@').next().unwrap_or_default()
    }

    /// Whether mail to `address` reaches this mailbox, with or without a `+detail`.
    pub(crate) fn owns(&self, address: &str) -> bool {
        let forms = [address.to_lowercase(), bare(address)];
        self.aliases.iter().chain([&self.address]).any(|own| forms.contains(&own.to_lowercase()))
    }

    /// The settings with presets and absolute paths, or with what they are confined to. Faults go to `check`.
    pub(crate) fn checked(&self, check: &mut Check<'_>) -> Self {
        let mut own = self.clone();
        own.oauth.iter_mut().for_each(OAuth::apply_preset);
        // Before any file is named: these keys lead to the node's disk.
        if check.is_confined() && own.smtp.take().is_some() {
            check.error("smtp", "only the configuration file can open a listener; this mailbox gets the node's shared one, if any");
        }
        own.resolve_files(check);
        own.check_addresses(check);
        own.check_servers(check);
        own.check_routes(check);
        own
    }

    fn resolve_files(&mut self, check: &mut Check<'_>) {
        let mut confined = Confined { egress: check.egress(), ..Confined::default() };
        confined.ca = self.ca_file.as_ref().filter(|_| check.is_confined()).and_then(|file| check.file("ca_file", file));
        if let Some(file) = self.ca_file.as_mut().filter(|_| !check.is_confined()) {
            if check.optional_file("ca_file", file).is_none() {
                // Reports it, with the remedy.
                check.secret("ca_file", file, "certificates as PEM");
            }
            *file = check.base.join(&*file);
        }
        let may_sign_in = check.is_confined() && self.oauth.as_ref().is_some_and(|oauth| oauth.authorize_url.is_some());
        let mut files = vec![
            ("password_file", self.password_file.as_mut(), "the password on its first line"),
            ("post_token_file", self.post_token_file.as_mut(), "a token of 32 bytes or more on its first line"),
            ("send.password_file", self.send.password_file.as_mut(), "the password on its first line"),
            ("dkim.key_file", self.dkim.as_mut().map(|dkim| &mut dkim.key_file), "a private key as PEM"),
        ];
        if let Some(oauth) = &mut self.oauth {
            files.push(("oauth.client_secret_file", oauth.client_secret_file.as_mut(), "the secret on its first line"));
            files.push(("oauth.refresh_token_file", oauth.refresh_token_file.as_mut(), "the refresh token on its first line"));
        }
        if let Some(smtp) = &mut self.smtp {
            files.push(("smtp.certificate_file", smtp.certificate_file.as_mut(), "certificates as PEM"));
            files.push(("smtp.key_file", smtp.key_file.as_mut(), "a private key as PEM"));
        }
        for (key, file, holds) in files {
            let Some(file) = file else { continue };
            if key == "oauth.refresh_token_file" && may_sign_in {
                let is_name = file.to_str().is_some_and(|name| name.len() <= SECRET_NAME_BYTES_MAX && is_dns_name(name));
                if !is_name || confined.secrets.contains_key(file.as_path()) {
                    check.error(
                        key,
                        format!("must name a secret of its own: 1 to {SECRET_NAME_BYTES_MAX} letters, digits, -, _ or ."),
                    );
                }
                if check.optional_secret(key, file).is_none() {
                    continue;
                }
            }
            let lines = check.secret_lines(key, file, holds);
            if key == "post_token_file" && lines.first().is_some_and(|token| token.len() < 32) {
                check.error(key, "the token must have 32 bytes or more");
            }
            if check.is_confined() {
                confined.secrets.extend(check.optional_secret(key, file).map(|secret| (file.clone(), secret)));
            } else {
                *file = check.base.join(&*file);
            }
        }
        if !check.is_confined() {
            self.send.directory = self.send.directory.as_ref().map(|directory| check.base.join(directory));
            return;
        }
        if self.send.directory.is_some() {
            check.error("send.directory", "only the configuration file can write to the node's disk; use send.server");
        }
        self.confined = Some(confined);
        self.smtp = check.shared_listener("smtp").map(|shared: Listener| Listener {
            listen: shared.listen,
            // The default would show one tenant's domain to the customers of all.
            hostname: shared.hostname.or_else(|| Some("localhost".to_owned())),
            certificate_file: shared.certificate_file.map(|file| check.base.join(file)),
            key_file: shared.key_file.map(|file| check.base.join(file)),
        });
    }

    fn check_addresses(&self, check: &mut Check<'_>) {
        let aliases = self.aliases.iter().enumerate().map(|(at, alias)| (format!("aliases[{at}]"), alias));
        // Whoever has an address gets its `+detail` forms too.
        let own = aliases.clone().chain([("address".to_owned(), &self.address)]).filter(|(_, address)| is_address(address));
        for (address, key) in own.map(|(key, address)| (bare(address), key)).collect::<BTreeMap<_, _>>() {
            check.claim(&key, "address", &address);
        }
        let shared = self.shared_senders.iter().enumerate().map(|(at, sender)| (format!("shared_senders[{at}]"), sender));
        for (key, address) in
            aliases.chain(shared).chain([("address".to_owned(), &self.address)]).filter(|(_, address)| !is_address(address))
        {
            check.error(&key, format!("expected an address such as support@shop.example, found {address:?}"));
        }
        if self.send.plus_address && self.address.len() - self.domain().len() + token::LENGTH > 64 {
            check.error("send.plus_address", "needs an address with at most 13 characters before the @");
        }
        if self.acknowledgement.as_ref().is_some_and(|text| !(1..=BODY_BYTES_MAX).contains(&text.len())) {
            check.error("acknowledgement", format!("must have 1 to {BODY_BYTES_MAX} bytes"));
        }
        let dkim =
            self.dkim.iter().flat_map(|dkim| [("dkim.selector", Some(&dkim.selector)), ("dkim.domain", dkim.domain.as_ref())]);
        let directory = self.oauth.iter().map(|oauth| ("oauth.directory", oauth.directory.as_ref()));
        for (key, name) in dkim.chain(directory).chain(self.smtp.iter().map(|smtp| ("smtp.hostname", smtp.hostname.as_ref()))) {
            if name.is_some_and(|name| !is_dns_name(name)) {
                check.error(key, "expected a DNS name");
            }
        }
    }

    fn check_servers(&self, check: &mut Check<'_>) {
        let are_files_there = check.errors.is_empty();
        self.check_hosts(check);
        let mut report = |key, result: Result<(), String>| result.unwrap_or_else(|problem| check.error(key, problem));
        let require = |holds: bool, problem: &str| if holds { Ok(()) } else { Err(problem.to_owned()) };
        let range = |found: u32, most: u32| require((1..=most).contains(&found), &format!("must be 1 to {most}, found {found}"));
        let receives = self.imap.is_some() || self.smtp.is_some() || self.post_token_file.is_some();
        let remedy = if self.confined.is_some() { "add imap or post_token_file" } else { "add imap, smtp or post_token_file" };
        report("name", require(receives, &format!("this mailbox receives nothing; {remedy}")));
        report("oauth", require(self.oauth.is_none() || self.password_file.is_none(), "use either oauth or password_file"));
        if let Some(oauth) = &self.oauth {
            for (key, url) in [("oauth.token_url", Some(&oauth.token_url)), ("oauth.authorize_url", oauth.authorize_url.as_ref())] {
                report(key, require(url.is_none_or(|url| host_of(url).is_some()), "expected an https:// URL"));
            }
            let is_microsoft = oauth.provider == Some(Provider::Microsoft);
            report("oauth.directory", require(oauth.directory.is_none() || is_microsoft, "needs provider = \"microsoft\""));
            let is_whole = oauth.provider.is_none() || oauth.refresh_token_file.is_some() || oauth.directory.is_some();
            report("oauth", require(is_whole, "needs refresh_token_file, or for Microsoft's client credentials a directory"));
            let has_grant = oauth.client_secret_file.is_some() || oauth.refresh_token_file.is_some();
            report("oauth", require(has_grant, "needs refresh_token_file or client_secret_file"));
        }
        if let Some(imap) = &self.imap {
            report("imap.server", Server::parse(&imap.server, "imap", self).map(drop));
            report("imap.poll_s", range(imap.poll_s.into(), 1_500));
            report("imap", require(self.oauth.is_some() || self.password_file.is_some(), "needs password_file or oauth"));
        }
        let send = &self.send;
        report("send", require(send.server.is_some() != send.directory.is_some(), "needs either server or directory"));
        report("send.server", send.server.iter().try_for_each(|url| Server::parse(url, "smtp", self).map(drop)));
        report("largest_mib", range(self.largest_mib.map_or(1, u32::from), 100));
        report("send.per_minute", range(send.per_minute.into(), u16::MAX.into()));
        report("send.per_day", range(send.per_day.unwrap_or(1), u32::MAX));
        report("send.retry_s", range(send.retry_s.into(), 3_600));
        report("send.retry_hours", range(send.retry_hours.into(), 168));
        if are_files_there {
            report("ca_file", self.authorities().map(drop));
            // The shared listener's files are the operator's matter.
            let mut own = self.smtp.iter().filter(|_| self.confined.is_none());
            report("smtp.certificate_file", own.try_for_each(|smtp| server::listener_tls(smtp).map(drop)));
            report("dkim.key_file", submit::sign(self, b"From: a@b.example\r\n\r\n").map(drop));
        }
    }

    /// Names every host that the mailbox connects to.
    fn check_hosts(&self, check: &mut Check<'_>) {
        let host = |url: &String, protocol| Server::parse(url, protocol, self).ok().map(|server| server.host);
        let hosts = [
            ("imap.server", self.imap.as_ref().and_then(|imap| host(&imap.server, "imap"))),
            ("send.server", self.send.server.as_ref().and_then(|url| host(url, "smtp"))),
            ("oauth.token_url", self.oauth.as_ref().and_then(|oauth| host_of(&oauth.token_url))),
            ("verify.dns_server", self.verify.dns_server.map(|address| address.ip().to_string())),
        ];
        for (key, host) in hosts {
            host.iter().for_each(|host| check.host(key, host));
        }
    }

    fn check_routes(&self, check: &mut Check<'_>) {
        let Some(policy) = check.policy else { return };
        let queues: Vec<_> = policy.queues.iter().map(|queue| queue.name.as_str()).collect();
        let classes: Vec<_> = policy.classes.iter().map(|class| class.name.as_str()).collect();
        let skills: Vec<_> = policy.skills.iter().map(String::as_str).collect();
        let mut used = vec![("queue".to_owned(), self.queue.as_ref().unwrap_or(policy.default_queue))];
        for (at, route) in self.route.iter().enumerate() {
            let key = |field: &str| format!("route[{at}].{field}");
            let languages = LANGUAGES.map(|(code, _)| code);
            let named = [
                ("queue", &route.queue, &queues[..]),
                ("class", &route.class, &classes),
                ("language", &route.language, &languages),
            ];
            let named = named.into_iter().filter_map(|(field, name, known)| Some((field, name.as_ref()?, known)));
            for (field, name, known) in named.chain(route.skills.keys().map(|skill| ("skills", skill, &skills[..]))) {
                if !known.contains(&name.as_str()) {
                    check.error(&key(field), format!("unknown name {name:?}; expected one of {}", known.join(", ")));
                }
            }
            if route.skills.len() > REQUEST_SKILLS_MAX || route.skills.values().any(|level| !(1..=10).contains(level)) {
                check.error(&key("skills"), "at most 4 skills, with levels from 1 to 10");
            }
            if route.tags.len() > REQUEST_TAGS_MAX {
                check.error(&key("tags"), "at most 4 tags");
            }
            used.extend(route.queue.iter().map(|queue| (key("queue"), queue)));
        }
        for (key, name) in used {
            let Some(queue) = policy.queues.iter().find(|queue| queue.name == *name) else { continue };
            if queue.hours.is_some() && queue.closed == Closed::Refuse {
                check.error(&key, "this queue would refuse e-mail outside its opening hours; set closed = \"wait\" in the policy");
            } else if queue.gives_up_after.is_some() {
                check.warnings.push((key, "e-mail that waits longer than this queue's gives_up_after is never answered".into()));
            }
        }
    }
}

/// An address in lower case, without its `+detail`.
pub(crate) fn bare(address: &str) -> String {
    let bare = address.rsplit_once('@').map(|(user, domain)| format!("{}@{domain}", user.split('+').next().unwrap_or(user)));
    bare.unwrap_or_default().to_lowercase()
}

fn is_dns_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
}

/// The host of a URL that may carry secrets: one with TLS, or on loopback.
fn host_of(url: &str) -> Option<String> {
    let uri: axum::http::Uri = url.parse().ok()?;
    let host = uri.host()?.trim_matches(['[', ']']);
    let is_local = host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    matches!((uri.scheme_str()?, is_local), ("https", _) | ("http", true)).then(|| host.to_owned())
}
