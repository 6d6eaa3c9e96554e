//! Mistakes in profiles: each with its line, its field and a remedy.

use tidegate_channels::kit::{Account, AccountError, BUILTIN, PROFILE_BYTES_MAX, Profile};

/// A profile with one line changed.
fn with(from: &str, to: &str) -> String {
    const GOOD: &str = r#"name = "shop"
title = "Shop"
secrets = ["key"]
[settings]
api = "https://shop.example"
[signature]
digest = "hmac-sha256"
key = "{secret.key}"
of = ["{header.time}", "{body}"]
encoding = "hex"
found_in = "{header.signature}"
[time]
found_in = "{header.time}"
unit = "s"
past_s = 600
ahead_s = 60
[answer]
repeated_for_s = 600
[[event]]
id = ["{json.id}"]
customer = ["{json.from}"]
text = ["{json.text}"]
keep = { room = "{json.room}" }
[send]
url = "{setting.api}/messages"
json = { to = "{customer}", room = "{kept.room}", text = "{text}", id = "{id}" }
promise = "at-least-once"
per_second = 5
text_bytes = 1000
"#;
    assert!(Profile::parse("shop.toml", GOOD).is_ok());
    assert!(GOOD.contains(from), "{from}");
    GOOD.replacen(from, to, 1)
}

#[track_caller]
fn check(from: &str, to: &str, expected: &str) {
    let faults = Profile::parse("shop.toml", &with(from, to)).expect_err(to).to_string();
    assert!(faults.lines().any(|line| line.starts_with(expected)), "{to}\n expected {expected}\n found {faults}");
}

#[test]
fn each_mistake_is_told_at_its_place() {
    check("title =", "titel =", "shop.toml:2:1: profile: unknown field `titel`");
    check(
        "name = \"shop\"",
        "name = \"Shop!\"",
        "shop.toml:1:8: name: \"Shop!\" is not a valid name (1 to 40 of a-z, 0-9, _ and -)",
    );
    check(
        "hmac-sha256",
        "md5",
        "shop.toml:7:10: signature.digest: unknown value \"md5\" (valid: sha1, sha256, hmac-sha1, hmac-sha256)",
    );
    check("{secret.key}", "{secret.kay}", "shop.toml:8:7: signature.key: the secret `kay` is not declared; add it to `secrets`");
    check("{secret.key}", "fixed", "shop.toml:6:1: signature: uses no secret, so anyone could sign (use {secret.NAME})");
    check(
        "\"{header.time}\", \"{body}\"",
        "\"{body}\"",
        "shop.toml:13:12: time.found_in: is not signed, so anyone could change it",
    );
    check("past_s = 600", "past_s = 599", "shop.toml:15:10: time.past_s: the provider repeats a callback for 600 s");
    check("{json.id}", "{jsn.id}", "shop.toml:20:7: event.id: `jsn` is unknown; available here: method, url, body");
    check("{json.id}", "{json.id", "shop.toml:20:7: event.id: `{json.id` has no closing brace");
    check("{json.id}", "{json.ids[]}", "shop.toml:20:7: event.id: `ids[]` names every element");
    check("{json.id}", "fixed", "shop.toml:19:1: event.id: is the same for every callback");
    check("text = [\"{json.text}\"]", "", "shop.toml:19:1: event.text: neither text nor media");
    check("{json.text}", "{text}", "shop.toml:22:9: event.text: `text` is not available here");
    check("{setting.api}/messages", "{kept.room}", "shop.toml:25:7: send.url: has no fixed host");
    check("{kept.room}", "{kept.rom}", "shop.toml:26:8: send.json: no event keeps `rom`");
    check("text = \"{text}\"", "text = \"hi\"", "shop.toml:24:1: send: the text is not part of it");
    check(", id = \"{id}\"", "", "shop.toml:27:11: send.promise: a message may be sent twice");
    check("{customer}", "{token}", "shop.toml:24:1: send: {token} is used and no [token] fetches one");
    check("per_second = 5", "per_second = 0", "shop.toml:28:14: send.per_second: must be 1 or more");
    check("per_second = 5", "per_second = \"5\"", "shop.toml:28:14: profile: invalid type");
    let error = "text_bytes = 1000\n[[send.error]]\nmeans = \"busy\"";
    check("text_bytes = 1000", error, "shop.toml:31:9: send.error: would match every response");
    check("text_bytes = 1000", &format!("{error}\ncodes = [7]"), "shop.toml:24:1: send.code: is missing");
    let route = "text_bytes = 1000\n[[send.route]]\nwhen = [\"kept.room\"]\nurl = \"{kept.room}\"\njson = { text = \"{text}\" }";
    check("text_bytes = 1000", route, "shop.toml:32:7: send.route.url: has no fixed host");
    check("keep =", "part = [{ each = \"header.a\" }]\nkeep =", "shop.toml:23:18: event.part.each: must be");
    check("[settings]", "body_kib = 5000\n[settings]", "shop.toml:4:12: body_kib: must be 1 to 4096");
}

#[test]
fn what_anybody_could_call_is_refused() {
    let open = "name = \"a\"\ntitle = \"A\"\n[[event]]\nid = [\"{json.id}\"]\ncustomer = [\"{json.c}\"]\ntext = [\"{json.t}\"]\n";
    let faults = Profile::parse("a", open).expect_err("open to all").to_string();
    assert!(faults.starts_with("a:1:8: profile: callbacks are not authenticated (add a [signature]"), "{faults}");
    let itself = format!("secrets = [\"s\"]\nchecks = [\"secret.s == {{secret.s}}\"]\n{open}");
    assert!(Profile::parse("a", &itself).is_err(), "a secret that is compared with itself proves nothing");
    let asked = format!(
        "secrets = [\"s\"]\nchecks = [\"header.a == {{secret.s}}\"]\n{open}[[challenge]]\nwhen = [\"query.x == y\"]\nanswer = \"{{query.x}}\"\n"
    );
    let faults = Profile::parse("a", &asked).expect_err("answers all").to_string();
    assert!(faults.contains("challenge: is not authenticated"), "{faults}");
}

#[test]
fn every_fault_is_told_at_once_in_order_of_lines() {
    let text = with("hmac-sha256", "md5").replace("{json.id}", "{jsn.id}").replace("per_second = 5", "per_second = 0");
    let faults = Profile::parse("shop.toml", &text).expect_err("three faults").0;
    assert_eq!(faults.iter().map(|fault| fault.line).collect::<Vec<_>>(), [7, 20, 28]);
}

#[test]
fn a_profile_has_a_limit() {
    let padded = |bytes: usize| {
        let text = with("", "");
        format!("{text}{}", "#".repeat(bytes - text.len()))
    };
    assert!(Profile::parse("a", &padded(PROFILE_BYTES_MAX)).is_ok());
    for bytes in [PROFILE_BYTES_MAX + 1, 10 * PROFILE_BYTES_MAX] {
        assert!(Profile::parse("a", &padded(bytes)).expect_err("too long").to_string().contains("bytes; at most"));
    }
}

#[test]
fn an_account_has_what_its_profile_asks_for() {
    let profile = Profile::parse("shop.toml", &with("", "")).expect("good");
    let key = |values: &[&str]| vec![("key".to_owned(), values.iter().map(|value| (*value).to_owned()).collect::<Vec<_>>())];
    let api = vec![("api".to_owned(), "https://a.example".to_owned())];
    let account = |secrets: &[(String, Vec<String>)], settings: &[(String, String)]| {
        Account::new(&profile, "https://c.example", secrets, settings).map(|_| ()).map_err(|error: AccountError| error.to_string())
    };
    assert_eq!(account(&key(&["a"]), &[]), Ok(()), "a setting with a default may be left out");
    assert_eq!(account(&key(&["new", "old"]), &api), Ok(()));
    assert_eq!(account(&[], &api), Err("the profile needs secret `key`".to_owned()));
    let other = vec![("kez".to_owned(), vec!["a".to_owned()])];
    assert_eq!(account(&other, &api), Err("the profile has no secret `kez`; it has key".to_owned()));
    for values in [vec![], vec![""], vec!["a", "b", "c"], vec![&*"x".repeat(1_025)]] {
        assert!(account(&key(&values), &api).expect_err("bad").starts_with("secret `key` must have one value, or two"));
    }
}

/// The comment at the head says what to do at the provider; uncertain facts are named.
#[test]
fn the_products_profiles_explain_themselves() {
    for (name, text) in BUILTIN {
        let profile = Profile::parse(name, text).unwrap_or_else(|faults| panic!("{faults}"));
        assert_eq!(profile.name(), *name);
        assert!(text.starts_with("# "), "{name}");
        assert!(profile.sending().is_some(), "{name} is answered");
    }
}
