//! Checks the `[http]` section.

use super::check::Faults;
use super::layers::Path as Field;
use std::path::{Path, PathBuf};
use tidegate_listener::{HttpSettings, drain_delay_s, network, read_tls};

/// The part that a reload cannot change.
pub(super) fn fixed(http: &HttpSettings) -> HttpSettings {
    let mut fixed = http.clone();
    fixed.certificate_file = http.certificate_file.as_ref().map(|_| PathBuf::new());
    fixed.key_file = None;
    fixed.trusted_proxies.clear();
    fixed
}

/// The path of a node's public URL, such as `/support`, or empty. None if it is not such a URL.
pub(crate) fn sub_path(url: &str) -> Option<&str> {
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"))?.trim_end_matches('/');
    let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let is_plain = |part: &str| {
        !matches!(part, "" | "." | "..") && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte))
    };
    (!host.is_empty() && !host.contains([' ', '?', '#']) && path.split('/').skip(1).all(is_plain)).then_some(path)
}

/// Reports what is wrong, and resolves the paths.
pub(super) fn read_http(base: &Path, mut http: HttpSettings, faults: &mut Faults<'_>) -> HttpSettings {
    let section = Field::key("http");
    http.certificate_file.iter_mut().chain(&mut http.key_file).for_each(|file| *file = base.join(&*file));
    if let Err(problem) = read_tls(&http) {
        faults.add(&section.then("certificate_file"), "http", problem);
    }
    for (index, text) in http.trusted_proxies.iter().enumerate().filter(|(_, text)| network(text).is_none()) {
        let problem = format!("{text:?}: expected an IP address or a network such as 10.0.0.0/8");
        faults.add(&section.then("trusted_proxies").at(index), "http.trusted_proxies", problem);
    }
    if http.public_url.as_ref().is_some_and(|url| sub_path(url).is_none()) {
        faults.add(&section.then("public_url"), "http.public_url", "expected http(s)://HOST[:PORT][/PATH]");
    }
    let ranges = [
        ("max_connections", http.max_connections, 0, 1 << 24, "connections"),
        ("reserved_files", http.reserved_files, 0, 1 << 20, "files"),
        ("idle_timeout_s", http.idle_timeout_s, 1, 86_400, "seconds"),
        ("client_timeout_s", http.client_timeout_s, 1, 3_600, "seconds"),
        ("drain_delay_s", drain_delay_s(&http).unwrap_or(0), 0, 600, "seconds"),
    ];
    for (key, found, low, high, unit) in ranges {
        if !(low..=high).contains(&found) {
            let at = section.then(key);
            faults.add(&at, &at.to_string(), format!("must be {low} to {high} ({unit}), found {found}"));
        }
    }
    http
}
