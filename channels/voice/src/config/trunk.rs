//! A checked [`Trunk`].

use super::{check_host, is_number, is_number_pattern, is_user, matches, networks, secret};
use crate::settings::{self, Codec, Keys, Rewrite, Srtp};
use crate::sip::{Authorities, Login, Target, Transport};
use ipnet::IpNet;
use std::time::Duration;
use tidegate_channels::channel::Check;
use tidegate_media::sdp;

const RULES_MAX: usize = 20;
/// No credit, and no permission: faults of the account, which another carrier need not share.
const FAILOVER_STATUSES: [u16; 2] = [402, 403];

#[derive(Clone, PartialEq)]
pub(crate) struct Trunk {
    pub name: String,
    pub settings: settings::Trunk,
    pub networks: Vec<IpNet>,
    pub server: Option<Target>,
    pub login: Option<Login>,
}

impl Trunk {
    /// The request URI of a call to a number, if this trunk carries it.
    pub(crate) fn uri_of(&self, number: &str) -> Option<String> {
        let server = self.server.as_ref().filter(|_| self.settings.dial.is_empty() || matches(&self.settings.dial, number))?;
        Some(server.with_user(&self.settings.rewrite.called_out.to_dial(number)?))
    }

    /// The user in From.
    pub(crate) fn calling_user(&self, caller_id: &str) -> String {
        self.settings.from_user.clone().unwrap_or_else(|| self.settings.rewrite.caller_out.apply(caller_id))
    }

    /// The user of its registration.
    pub(crate) fn registered_user(&self) -> &str {
        self.settings.from_user.as_deref().or_else(|| self.settings.username.as_deref()?.split('@').next()).unwrap_or_default()
    }

    pub(crate) fn timeout(&self) -> Duration {
        Duration::from_secs(self.settings.timeout_s.unwrap_or(4).into())
    }

    /// Whether this refusal is the trunk's own, and says nothing about the number.
    pub(crate) fn fails_over(&self, status: u16) -> bool {
        self.settings.failover_statuses.as_deref().unwrap_or(&FAILOVER_STATUSES).contains(&status)
    }

    pub(crate) fn media(&self) -> sdp::Options {
        media(&self.settings.codecs, self.settings.srtp, self.settings.keys)
    }

    pub(super) fn check_all(tables: &[settings::Trunk], check: &mut Check<'_>) -> Vec<Self> {
        let mut trunks = Vec::<Self>::new();
        for (position, table) in tables.iter().enumerate() {
            let (at, name) = (format!("trunk[{position}]"), table.name.clone().unwrap_or_else(|| format!("trunk{}", position + 1)));
            if trunks.iter().any(|other| other.name == name) {
                check.error(&format!("{at}.name"), "another trunk of this line has this name");
            }
            check_values(table, &at, check);
            trunks.push(Self::check(name, table, &at, check));
        }
        trunks
    }

    fn check(name: String, trunk: &settings::Trunk, at: &str, check: &mut Check<'_>) -> Self {
        let password = secret(check, &format!("{at}.password_file"), trunk.password_file.as_ref());
        let login = trunk.username.clone().zip(password).map(|(username, password)| Login { username, password });
        let key = format!("{at}.ca_file");
        let authorities = trunk.ca_file.as_ref().and_then(|path| check.file(&key, path)).and_then(|file| {
            let found = file.read().ok().and_then(|pem| Authorities::parse(&pem));
            found.ok_or_else(|| check.error(&key, format!("{file}: expected certificates as PEM"))).ok()
        });
        let server = trunk.server.as_deref().and_then(|uri| Target::parse(uri, &check.egress()));
        let server = server.map(|server| Target { authorities, domain: trunk.domain.clone(), ..server });
        let mut require = |key: &str, holds: bool, problem: &str| (!holds).then(|| check.error(&format!("{at}{key}"), problem));
        let networks = networks(&trunk.addresses);
        require(
            ".addresses",
            networks.len() == trunk.addresses.len(),
            "expected addresses such as \"192.0.2.7\" or \"192.0.2.0/24\"",
        );
        require(".server", server.is_some() == trunk.server.is_some(), "expected a URI such as sip:sip.example.net;transport=tcp");
        require(
            "",
            trunk.challenge || trunk.server.is_some() || !trunk.addresses.is_empty(),
            "needs addresses, challenge or server",
        );
        require(".register", !trunk.register || trunk.server.is_some(), "needs server");
        let needs_login = trunk.challenge || trunk.register || trunk.username.is_some() || trunk.password_file.is_some();
        require("", !needs_login || trunk.username.is_some() && trunk.password_file.is_some(), "needs username and password_file");
        require(
            ".username",
            trunk.username.as_deref().is_none_or(|name| name.splitn(2, '@').all(is_user)),
            "expected letters, digits, +, -, _ or ., and at most one @",
        );
        let is_guessable = trunk.challenge && login.as_ref().is_some_and(|login| login.password.expose().len() < 16);
        require(".password_file", !is_guessable, "with challenge, the password must have 16 bytes or more");
        for host in networks.iter().filter(|network| network.prefix_len() == network.max_prefix_len()) {
            check_host(check, &format!("{at}.addresses"), &host.addr().to_string(), false);
        }
        server.iter().for_each(|server| check_host(check, &format!("{at}.server"), &server.host, trunk.password_file.is_some()));
        if trunk.srtp != Srtp::Off && server.as_ref().is_some_and(|server| server.transport != Transport::Tls) {
            check.warnings.push((format!("{at}.srtp"), "its keys travel unencrypted; use TLS for server".into()));
        }
        Self { name, settings: trunk.clone(), networks, server, login }
    }
}

fn check_values(trunk: &settings::Trunk, at: &str, check: &mut Check<'_>) {
    let mut require = |key: &str, holds: bool, problem: &str| (!holds).then(|| check.error(&format!("{at}.{key}"), problem));
    for (key, text) in [("name", &trunk.name), ("from_user", &trunk.from_user)] {
        require(
            key,
            text.as_deref().is_none_or(|text| is_user(text) && text.len() <= 64),
            "expected up to 64 letters, digits, +, -, _ or .",
        );
    }
    require("domain", trunk.domain.as_deref().is_none_or(is_domain), "expected a domain such as ims.example.net");
    require("dial", trunk.dial.iter().all(|text| is_number_pattern(text)), "expected numbers, or beginnings such as \"+1555*\"");
    require("options_s", trunk.options_s <= Some(3_600), "must be 0 to 3600");
    require("calls_per_second", trunk.calls_per_second.is_none_or(|calls| (1..=1_000).contains(&calls)), "must be 1 to 1000");
    let are_refusals = trunk.failover_statuses.iter().flatten().all(|status| (400..700).contains(status));
    require("failover_statuses", are_refusals, "expected SIP statuses from 400 to 699");
    require("timeout_s", trunk.timeout_s.is_none_or(|seconds| (1..=32).contains(&seconds)), "must be 1 to 32");
    for (key, is_set) in
        [("domain", trunk.domain.is_some()), ("dial", !trunk.dial.is_empty()), ("options_s", trunk.options_s > Some(0))]
    {
        require(key, !is_set || trunk.server.is_some(), "needs server");
    }
    require("codecs", (0..trunk.codecs.len()).all(|at| !trunk.codecs[..at].contains(&trunk.codecs[at])), "names a codec twice");
    let Rewrite { caller_in, called_in, caller_out, called_out } = &trunk.rewrite;
    let is_start = |text: &str| matches!(text, "" | "+") || is_number(text);
    for (key, rules) in [("caller_in", caller_in), ("called_in", called_in), ("caller_out", caller_out), ("called_out", called_out)]
    {
        let are_valid = rules.0.len() <= RULES_MAX && rules.0.iter().all(|rule| is_start(&rule.prefix) && is_start(&rule.replace));
        require(
            &format!("rewrite.{key}"),
            are_valid,
            "expected up to 20 rules, whose prefix and replace are digits with an optional +",
        );
    }
}

pub(super) fn is_domain(text: &str) -> bool {
    (1..=253).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte))
}

pub(super) fn media(codecs: &[Codec], srtp: Srtp, keys: Keys) -> sdp::Options {
    let codecs = codecs.iter().map(|codec| match codec {
        Codec::Pcmu => sdp::Codec::Pcmu,
        Codec::Pcma => sdp::Codec::Pcma,
        Codec::G722 => sdp::Codec::G722,
        Codec::Opus => sdp::Codec::Opus,
    });
    let srtp = match srtp {
        Srtp::Off => sdp::Srtp::Off,
        Srtp::Optional => sdp::Srtp::Optional,
        Srtp::Required => sdp::Srtp::Required,
    };
    let keys = match keys {
        Keys::Auto => sdp::Keys::Auto,
        Keys::Events => sdp::Keys::Events,
        Keys::InBand => sdp::Keys::InBand,
    };
    sdp::Options::new(codecs.collect(), srtp, keys)
}
