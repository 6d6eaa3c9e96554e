//! The webhook kit: a channel is a profile, a file that people write, and no code.
//!
//! ```text
//! profile (TOML) ─ Profile::parse ─► Machine ◄─ Account (secrets, settings)
//! callback ─► Machine::receive ─► events and an answer      message ─► Machine::call ─► answer ─► Machine::judge
//! ```
//!
//! Challenge, signature, digest, where it stands and how it is written, cipher, window, what an event is, the answer, and how
//! messages leave are the axes; [`BUILTIN`] holds the profiles that come with the product, as files to read and copy. The
//! machine has no I/O, no clock and no memory, so that it runs in virtual time and under a fuzzer. It refuses to know any
//! provider by name. `docs/guides/channels/webhooks.md` explains a profile from nothing.
//!
//! Reading order: [`json`], [`request`], `template`, [`account`], [`profile`], `text`, `proof`, [`machine`], [`send`], [`channel`]
//! (the only one with a runtime: it mounts an account on the rim of providers).

pub mod account;
pub mod channel;
mod events;
pub mod faults;
pub mod json;
pub mod machine;
pub(crate) mod probe;
pub mod profile;
mod proof;
pub(crate) mod receipts;
pub mod request;
pub mod send;
mod template;
mod text;
mod text_event;
mod text_send;

pub use account::{Account, AccountError};
pub use channel::{KitAccount, KitConfig};
pub use faults::{Fault, Faults};
pub use machine::{Answer, Event, Machine, Refused, Said, Spot, Verdict};
pub use profile::{Means, MediaType, Profile, Sending};
pub use request::Request;
pub use send::{ApiRequest, Outcome, Outgoing};
pub use text::PROFILE_BYTES_MAX;

/// Profiles that come with the product: name and text.
pub const BUILTIN: &[(&str, &str)] = &[
    ("dingtalk", include_str!("profiles/dingtalk.toml")),
    ("douyin", include_str!("profiles/douyin.toml")),
    ("feishu", include_str!("profiles/feishu.toml")),
    ("messenger", include_str!("profiles/messenger.toml")),
    ("signed", include_str!("profiles/signed.toml")),
    ("telegram", include_str!("profiles/telegram.toml")),
    ("twilio", include_str!("profiles/twilio.toml")),
    ("weibo", include_str!("profiles/weibo.toml")),
    ("whatsapp", include_str!("profiles/whatsapp.toml")),
];

/// Fuzz entry: any text as a profile. Reading is total, each fault names a line that exists, and what is accepted takes nothing
/// without a proof.
pub fn fuzz_profile(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else { return };
    let profile = match Profile::parse("fuzz", text) {
        Ok(profile) => profile,
        Err(Faults(faults)) => {
            let lines = text.bytes().filter(|byte| *byte == b'\n').count() as u32 + 1;
            assert!(!faults.is_empty() && faults.iter().all(|fault| (1..=lines).contains(&fault.line)), "{faults:?}");
            return;
        }
    };
    let secrets: Vec<_> = profile.secrets().iter().map(|name| (name.clone(), vec!["unknown to the text".to_owned()])).collect();
    let settings: Vec<_> = profile.settings().iter().map(|name| (name.clone(), "1".to_owned())).collect();
    let account = Account::new(&profile, "https://callbacks.example/a", &secrets, &settings).expect("it has what it asks for");
    let machine = Machine::new(std::sync::Arc::new(profile), account);
    let headers = axum::http::HeaderMap::new();
    for (method, body) in [("GET", b"".as_slice()), ("POST", b"{}")] {
        let request = Request { method, query: "", headers: &headers, body, now_s: 1_000 };
        assert!(machine.receive(&request).is_err(), "nothing proved this call");
    }
    let message = Outgoing { customer: "c", kept: &[], text: "t", id: "i", token: "k" };
    let _call = machine.call(&message);
    let _outcome = machine.judge(200, &headers, b"{}");
}

/// The text of a profile that comes with the product.
pub fn builtin(name: &str) -> Option<&'static str> {
    BUILTIN.iter().find(|(known, _)| *known == name).map(|(_, text)| *text)
}
