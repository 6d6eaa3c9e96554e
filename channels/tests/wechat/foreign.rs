//! Round trips against two implementations that we did not write: they seal and we open, we seal and they open.
//!
//! wechatpy (Python) and @wecom/crypto (Node) run beside the test, one process each for all messages. `./verify` installs them
//! and names them in TIDEGATE_WECHATPY and TIDEGATE_WECOM_CRYPTO. Every length modulo 32 has its turn: that is where paddings
//! differ.

use crate::contract::random::Random;
use crate::contract::support::scaled;
use serde_json::{Value, json};
use std::ffi::OsStr;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use tidegate_channels::wechat::crypto::{Envelope, Key};

const KEY: &str = "jWmYm7qr5nMoAUwZRjGtBxmz3KA1tkAj3ykkR6q2B2C";

struct Trip {
    key: Key,
    token: String,
    receiver: String,
    timestamp: String,
    nonce: String,
    message: String,
}

/// A message of exactly so many bytes, of one to four bytes a character.
fn text(random: &mut Random, bytes: usize) -> String {
    const CHARACTERS: [char; 8] = ['a', '<', '&', 'é', '潮', '闸', '😀', '\n'];
    let mut text = String::new();
    while text.len() < bytes {
        let character = CHARACTERS[random.below(CHARACTERS.len())];
        text.push(if text.len() + character.len_utf8() <= bytes { character } else { 'x' });
    }
    text
}

/// So many messages of each class of lengths.
fn trips(seed: u64, each: usize) -> Vec<Trip> {
    let mut random = Random::new(seed);
    let trip = |n: usize| {
        // Every class of lengths in turn, up to some four thousand bytes.
        let length = n % 32 + 32 * random.below(128);
        let receiver = format!("wx{:016x}", random.next());
        let token = format!("t{}", random.next());
        Trip {
            key: Key::new(&token, KEY, &receiver).expect("a good key"),
            token,
            receiver,
            timestamp: (1_700_000_000 + random.below(99_999_999)).to_string(),
            nonce: random.next().to_string(),
            message: text(&mut random, length),
        }
    };
    (0..32 * each).map(trip).collect()
}

/// Sends every question and reads as many answers.
fn ask(mut command: Command, questions: Vec<Value>) -> Vec<Value> {
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("the peer starts");
    let mut input = child.stdin.take().expect("its input");
    let count = questions.len();
    let writer = std::thread::spawn(move || {
        for question in questions {
            writeln!(input, "{question}").expect("the peer reads");
        }
    });
    let output = BufReader::new(child.stdout.take().expect("its output"));
    let answers: Vec<Value> = output.lines().map(|line| serde_json::from_str(&line.expect("text")).expect("JSON")).collect();
    writer.join().expect("everything was asked");
    assert!(child.wait().expect("it ends").success());
    assert_eq!(answers.len(), count);
    answers
}

fn round_trips(peer: &str, command: impl Fn() -> Command) {
    // In rounds, because each holds all of its messages in memory: 10,000 of a class at night.
    let (rounds, each) = (scaled(1, 50), scaled(10, 200));
    for round in 0..rounds {
        round_trip(peer, &command, trips(618 + round as u64, each));
    }
    println!("{peer}: {} messages of each class each way", rounds * each);
}

fn round_trip(peer: &str, command: impl Fn() -> Command, trips: Vec<Trip>) {
    let known = |trip: &Trip| {
        json!({
            "token": trip.token, "key": KEY, "receiver": trip.receiver, "timestamp": trip.timestamp, "nonce": trip.nonce,
        })
    };
    let with = |trip: &Trip, field: &str, value: &str| {
        let mut question = known(trip);
        question[field] = value.into();
        question
    };
    let theirs = ask(command(), trips.iter().map(|trip| with(trip, "message", &trip.message)).collect());
    for (trip, sealed) in trips.iter().zip(&theirs) {
        let (signature, encrypt) = (sealed["signature"].as_str().expect("text"), sealed["encrypt"].as_str().expect("text"));
        let opened = trip.key.open(signature, &trip.timestamp, &trip.nonce, encrypt);
        assert_eq!(opened.as_deref(), Ok(trip.message.as_bytes()), "{peer} sealed {} bytes", trip.message.len());
    }
    let mut random = Random::new(11);
    let ours: Vec<Envelope> =
        trips.iter().map(|trip| trip.key.seal(random.bytes(), &trip.timestamp, &trip.nonce, trip.message.as_bytes())).collect();
    let opened = ask(command(), trips.iter().zip(&ours).map(|(trip, ours)| with(trip, "encrypt", &ours.encrypt)).collect());
    for ((trip, ours), opened) in trips.iter().zip(&ours).zip(&opened) {
        assert_eq!(opened["signature"], ours.signature.as_str(), "{peer}");
        assert_eq!(opened["message"], trip.message.as_str(), "{peer} opened {} bytes", trip.message.len());
    }
}

fn script(name: &str) -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/wechat").join(name)
}

#[test]
#[ignore = "needs a peer"]
fn wechatpy_opens_ours_and_we_open_its() {
    let Some(python) = std::env::var_os("TIDEGATE_WECHATPY").filter(|python| Path::new(python).exists()) else {
        println!("SKIPPED: TIDEGATE_WECHATPY names no Python with wechatpy (./verify installs one)");
        return;
    };
    round_trips("wechatpy", || {
        let mut command = Command::new(&python);
        command.arg(script("foreign.py"));
        command
    });
}

#[test]
#[ignore = "needs a peer"]
fn wecom_crypto_opens_ours_and_we_open_its() {
    let Some(modules) = std::env::var_os("TIDEGATE_WECOM_CRYPTO").filter(|modules| Path::new(modules).exists()) else {
        println!("SKIPPED: TIDEGATE_WECOM_CRYPTO names no directory with @wecom/crypto (./verify installs one)");
        return;
    };
    round_trips("@wecom/crypto", || {
        let mut command = Command::new(OsStr::new("node"));
        command.arg(script("foreign.js")).env("NODE_PATH", &modules);
        command
    });
}
