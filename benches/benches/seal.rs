//! What sealing costs a message, beside OpenSSL's AES-256-GCM in the same run.
//!
//! A message is sealed as the proposer does it (the key looked up, the entry's text replaced) and opened as a reader of transcripts
//! does it; each is checked once before a speed is printed. OpenSSL encrypts as many bytes under a key that is ready, and does nothing else:
//! a limit that AES-256-GCM-SIV, which makes two keys for each text and reads it twice, cannot reach.
//!
//! `cargo bench -p tidegate-benches --bench seal [-- --quick]`.

use std::hint::black_box;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tidegate_benches::{cpu_ns, load};
use tidegate_journal::FaultyDisk;
use tidegate_model::codec;
use tidegate_model::ids::{AccountId, ConversationId, CustomerId, EventId, TenantId};
use tidegate_model::input::{Inbound, InboundAct, Input};
use tidegate_model::output::Item;
use tidegate_router::cell::Sealer;
use tidegate_router::keys::Keys;

const TENANT: TenantId = TenantId(1);
const THREADS: u128 = 10_000;

fn message(n: u128, body: &[u8]) -> Input<'_> {
    Input::Inbound(Inbound {
        account: AccountId(1),
        conversation: ConversationId(1 + n % THREADS),
        event: EventId(n),
        customer: CustomerId::NONE,
        known_n: 0,
        act: InboundAct::Message { body },
    })
}

/// CPU nanoseconds of one call.
fn measure(span: Duration, mut call: impl FnMut(u128)) -> f64 {
    let (began, cpu) = (Instant::now(), cpu_ns());
    let mut calls = 0_u128;
    while began.elapsed() < span {
        for _ in 0..1_000 {
            calls += 1;
            call(calls);
        }
    }
    (cpu_ns() - cpu) as f64 / calls as f64
}

/// Nanoseconds that OpenSSL takes for so many bytes; nothing where it is not installed.
fn openssl(bytes: usize) -> Option<f64> {
    let bytes_text = bytes.to_string();
    let output =
        Command::new("openssl").args(["speed", "-seconds", "1", "-bytes", &bytes_text, "-evp", "aes-256-gcm"]).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    // The last line ends in thousands of bytes a second, as in "AES-256-GCM     1234567.89k".
    let thousands = text.lines().last()?.split_whitespace().last()?.strip_suffix('k')?.parse::<f64>().ok()?;
    Some(bytes as f64 * 1e6 / thousands)
}

fn main() {
    let span = Duration::from_millis(if std::env::args().any(|argument| argument == "--quick") { 200 } else { 2_000 });
    let (keys, _) = Keys::open(FaultyDisk::new(1), Arc::new(|| 0)).expect("keys in memory");
    println!("load average {}; {THREADS} conversations; nanoseconds of one core a message", load());
    println!("{:>10} {:>10} {:>10} {:>10} {:>22}", "bytes", "encode", "+ seal", "open", "OpenSSL's AES-256-GCM");
    for bytes in [20, 200, 4_096] {
        let text = vec![b'x'; bytes];
        let mut entry = Vec::with_capacity(codec::HEAD_BYTES + 8 + bytes + 64);
        let plain = measure(span, |n| {
            entry.clear();
            codec::encode(&mut entry, TENANT, &message(n, &text));
            black_box(&entry);
        });
        let sealed = measure(span, |n| {
            entry.clear();
            let input = message(n, &text);
            codec::encode(&mut entry, TENANT, &input);
            keys.seal(TENANT, &input, &mut entry).expect("sealed");
            black_box(&entry);
        });
        let body: Arc<[u8]> = entry[codec::HEAD_BYTES + 8..].into();
        assert!(
            *body != *text && *keys.open(TENANT, &Item::FromCustomer, Arc::clone(&body)) == *text,
            "sealed, and opened as it was"
        );
        let open = measure(span, |_| drop(black_box(keys.open(TENANT, &Item::FromCustomer, Arc::clone(&body)))));
        let limit = openssl(bytes).map_or_else(|| "no openssl here".to_owned(), |limit| format!("{limit:.0}"));
        println!("{bytes:>10} {plain:>10.0} {:>10.0} {open:>10.0} {limit:>22}", sealed - plain);
    }
    println!("load average {}", load());
}
