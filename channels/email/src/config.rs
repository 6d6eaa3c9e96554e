//! Checks a mailbox's settings before anything starts.

use crate::compose::is_address;
use crate::route::LANGUAGES;
use crate::server::{self, Server};
use crate::settings::{Listener, Sending, Settings};
use crate::{submit, token};
use std::net::SocketAddr;
use std::path::PathBuf;
use tidegate_channels::channel::Check;
use tidegate_model::limits::{BODY_BYTES_MAX, REQUEST_SKILLS_MAX, REQUEST_TAGS_MAX};
use tidegate_model::policy::Closed;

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
        let bare = address.rsplit_once('@').map(|(user, domain)| format!("{}@{domain}", user.split('+').next().unwrap_or(user)));
        let forms = [address.to_lowercase(), bare.unwrap_or_default().to_lowercase()];
        self.aliases.iter().chain([&self.address]).any(|own| forms.contains(&own.to_lowercase()))
    }

    /// The settings with absolute paths. Faults go to `check`.
    pub(crate) fn checked(&self, check: &mut Check<'_>) -> Self {
        let mut own = self.clone();
        own.resolve_files(check);
        own.check_addresses(check);
        own.check_servers(check);
        own.check_routes(check);
        own
    }

    fn resolve_files(&mut self, check: &mut Check<'_>) {
        let mut files = vec![
            ("password_file", self.password_file.as_mut(), "the password on its first line"),
            ("post_token_file", self.post_token_file.as_mut(), "a token of 32 bytes or more on its first line"),
            ("ca_file", self.ca_file.as_mut(), "certificates as PEM"),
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
            let lines = check.secret_lines(key, file, holds);
            if key == "post_token_file" && lines.first().is_some_and(|token| token.len() < 32) {
                check.error(key, "the token must have 32 bytes or more");
            }
            *file = check.base.join(&*file);
        }
        self.send.directory = self.send.directory.as_ref().map(|directory| check.base.join(directory));
    }

    fn check_addresses(&self, check: &mut Check<'_>) {
        let aliases = self.aliases.iter().enumerate().map(|(at, alias)| (format!("aliases[{at}]"), alias));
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
        for (key, name) in dkim.chain(self.smtp.iter().map(|smtp| ("smtp.hostname", smtp.hostname.as_ref()))) {
            if name.is_some_and(|name| name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))) {
                check.error(key, "expected a DNS name");
            }
        }
    }

    fn check_servers(&self, check: &mut Check<'_>) {
        let are_files_there = check.errors.is_empty();
        let mut report = |key, result: Result<(), String>| result.unwrap_or_else(|problem| check.error(key, problem));
        let require = |holds: bool, problem: &str| if holds { Ok(()) } else { Err(problem.to_owned()) };
        let range = |found: u32, most: u32| require((1..=most).contains(&found), &format!("must be 1 to {most}, found {found}"));
        let receives = self.imap.is_some() || self.smtp.is_some() || self.post_token_file.is_some();
        report("name", require(receives, "this mailbox receives nothing; add imap, smtp or post_token_file"));
        report("oauth", require(self.oauth.is_none() || self.password_file.is_none(), "use either oauth or password_file"));
        if let Some(oauth) = &self.oauth {
            let is_local = ["http://127.0.0.1", "http://localhost"].iter().any(|start| oauth.token_url.starts_with(start));
            report("oauth.token_url", require(oauth.token_url.starts_with("https://") || is_local, "expected an https:// URL"));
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
            report("ca_file", self.ca_file.iter().try_for_each(|file| tidegate_http::tls::client(Some(file)).map(drop)));
            report("smtp.certificate_file", self.smtp.iter().try_for_each(|smtp| server::listener_tls(smtp).map(drop)));
            report("dkim.key_file", submit::sign(self, b"From: a@b.example\r\n\r\n").map(drop));
        }
    }

    fn check_routes(&self, check: &mut Check<'_>) {
        let Some(policy) = check.policy else { return };
        let queues: Vec<_> = policy.queues.iter().map(|queue| queue.name.as_str()).collect();
        let classes: Vec<_> = policy.classes.iter().map(|class| class.name.as_str()).collect();
        let skills: Vec<_> = policy.skills.iter().map(String::as_str).collect();
        let mut used = vec![("queue".to_owned(), self.queue.as_ref().unwrap_or(&policy.default_queue))];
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
