//! Known vectors both ways, and an envelope wrong in every part that has one.

use super::*;
use serde_json::Value;

const TOKEN: &str = "QDG6eK";
const AES: &str = "jWmYm7qr5nMoAUwZRjGtBxmz3KA1tkAj3ykkR6q2B2C";
const RECEIVER: &str = "wx5823bf96d3bd56c7";
const TIMESTAMP: &str = "1409659813";
const NONCE: &str = "1372623149";

fn key() -> Key {
    Key::new(TOKEN, AES, RECEIVER).expect("a public key")
}

#[track_caller]
fn check_vector(key: &Key, random: [u8; 16], [timestamp, nonce]: [&str; 2], plain: &str, encrypt: &str, signature: &str) {
    assert_eq!(key.open(signature, timestamp, nonce, encrypt).as_deref(), Ok(plain.as_bytes()), "{plain}");
    assert_eq!(key.open(signature, timestamp, "0", encrypt), Err(OpenError::Signature), "{plain}");
    let sealed = key.seal(random, timestamp, nonce, plain.as_bytes());
    assert_eq!((sealed.encrypt.as_str(), sealed.signature.as_str()), (encrypt, signature), "{plain}");
}

/// Vectors from Tencent's samples and from wechatpy.
#[test]
fn public_vectors_are_opened_and_sealed() {
    let path = std::env::var_os("TIDEGATE_DATA").map(|root| std::path::Path::new(&root).join("wechat/crypto_vectors.json"));
    let Some(path) = path.filter(|path| path.exists()) else {
        return println!("SKIPPED: TIDEGATE_DATA names no directory with wechat/crypto_vectors.json");
    };
    let vectors: Vec<Value> = serde_json::from_slice(&std::fs::read(path).expect("readable")).expect("JSON");
    assert_eq!(vectors.len(), 3);
    for vector in &vectors {
        let of = |field: &str| vector[field].as_str().unwrap_or_else(|| panic!("{field} of {vector}"));
        let key = Key::new(of("token"), of("key"), of("receiver")).expect("a public key");
        let random = of("random16").as_bytes().try_into().expect("16 bytes");
        check_vector(&key, random, [of("timestamp"), of("nonce")], of("plaintext"), of("encrypt"), of("signature"));
    }
}

fn invented_key() -> Key {
    Key::new("token", "TidegateTestKey0123456789abcdefghijklmnopqr", "wx001").expect("a valid key")
}

/// Invented messages with paddings of 1, 32 and 31 bytes, encrypted by `openssl enc -aes-256-cbc -nopad`. The last two tell a
/// padding of 32 from one of 16, and the random bytes are not text.
#[test]
fn invented_vectors_are_opened_and_sealed() {
    let random = std::array::from_fn(|at| 0xf0 + at as u8);
    for (plain, encrypt, signature) in [
        ("你好", "/Xjuz3g8YEm1TkzucHsLAH9bMBpSwagan/UT4U0oarM=", "ea8748a93d631674873a1fc7613bd7ce1548eb2c"),
        (
            "你好!",
            "/Xjuz3g8YEm1TkzucHsLAJaNp/OIb72I4PtXwa2MzGRaD766LEWEuGTAp/9YnLmsOoBDzYN/FVDYL7U9yxbvGA==",
            "2c30103a910d8f6f4598bf4ad6d19f8d6c3595e7",
        ),
        (
            "你好!!",
            "/Xjuz3g8YEm1TkzucHsLAKe7ipj56gGjUe4qXlrcUj9fl19sd62wNv/pKTIr3wka7U7q4Np4HwjlWqoyWQjbMg==",
            "676776f8c6a89ccdfb7f6a806ce6e653964029b9",
        ),
    ] {
        check_vector(&invented_key(), random, ["1700000000", "42"], plain, encrypt, signature);
    }
}

/// A push without encryption. The signature is `printf 170000000042token | sha1sum`.
#[test]
fn the_plain_vector_is_signed() {
    let key = invented_key();
    let signature = "7b168527e6c8e8e22b5d3ad62002daf6ebc5c284";
    assert_eq!(key.sign("1700000000", "42"), signature);
    assert!(key.is_signed(signature, "1700000000", "42") && key.is_signed(&signature.to_uppercase(), "1700000000", "42"));
    for (signature, timestamp, nonce) in [
        ("", "1700000000", "42"),
        (&signature[1..], "1700000000", "42"),
        (signature, "1700000001", "42"),
        (signature, "1700000000", "43"),
    ] {
        assert!(!key.is_signed(signature, timestamp, nonce), "{signature} {timestamp} {nonce}");
    }
}

/// Encrypts and signs any plaintext, as somebody who knows the secrets and means no good.
fn forged(plain: &[u8]) -> Envelope {
    let key = key();
    let mut bytes = plain.to_vec();
    let (blocks, rest) = Array::slice_as_chunks_mut(&mut bytes);
    assert!(rest.is_empty(), "a whole number of blocks");
    cbc::Encryptor::<Aes256>::new(&key.key.into(), &key.iv().into()).encrypt_blocks(blocks);
    let encrypt = LENIENT.encode(&bytes);
    let signature = sign([TOKEN, TIMESTAMP, NONCE, &encrypt]);
    Envelope { encrypt, signature }
}

fn plain(length: u32, message: &[u8], receiver: &str) -> Vec<u8> {
    [&[7; 16][..], &length.to_be_bytes(), message, receiver.as_bytes()].concat()
}

#[track_caller]
fn check(padded: &[u8], expected: Result<&[u8], OpenError>) {
    let Envelope { encrypt, signature } = forged(padded);
    assert_eq!(key().open(&signature, TIMESTAMP, NONCE, &encrypt).as_deref(), expected.as_ref().copied());
}

fn padded(mut bytes: Vec<u8>, padding: &[u8]) -> Vec<u8> {
    bytes.extend_from_slice(padding);
    bytes
}

#[test]
fn whatever_is_wrong_behind_the_signature_is_one_error() {
    let wrong = Err(OpenError::Content);
    // 16 + 4 + 2 + 18 = 40 bytes: 24 of padding.
    let good = || plain(2, b"ok", RECEIVER);
    check(&padded(good(), &[24; 24]), Ok(b"ok"));
    for length in [3, 20, 21, u32::MAX] {
        check(&padded(plain(length, b"ok", RECEIVER), &[24; 24]), wrong);
    }
    for (length, receiver) in [(2, "wx5823bf96d3bd56c8"), (1, RECEIVER), (2, "wx5823bf96d3bd56c"), (2, "")] {
        let bytes = plain(length, b"ok", receiver);
        let padding = 32 - bytes.len() % 32;
        check(&padded(bytes, &vec![padding as u8; padding]), wrong);
    }
    // Paddings: none, too long a one, one that is not whole, one that eats the message, and a whole block of it.
    for last in [0, 33, 255] {
        let mut padding = [24; 24];
        padding[23] = last;
        check(&padded(good(), &padding), wrong);
    }
    let mut mixed = [24; 24];
    mixed[0] = 23;
    check(&padded(good(), &mixed), wrong);
    check(&[32; 32], wrong);
    // Half a padded block: whole for the cipher, and none of the platform's.
    check(&[16; 16], wrong);
    check(&padded(plain(2, b"ok", RECEIVER), &[8; 8]), wrong);
    check(&padded(plain(26, &[b'x'; 26], RECEIVER), &[32; 32]), Ok(&[b'x'; 26]));
    check(&[], wrong);
}

#[test]
fn what_is_no_ciphertext_is_the_same_error_and_an_altered_one_never_gets_there() {
    let key = key();
    for encrypt in ["", "x", "????", "QUJD", &"A".repeat(43), "RypEvHKD8QQKFhvQ6QleEB4J58tiPdvo+rtK1I9qca6=\n"] {
        let signature = sign([TOKEN, TIMESTAMP, NONCE, encrypt]);
        assert_eq!(key.open(&signature, TIMESTAMP, NONCE, encrypt), Err(OpenError::Content), "{encrypt}");
    }
    let Envelope { encrypt, signature } = key.seal([1; 16], TIMESTAMP, NONCE, b"hello");
    for at in 0..encrypt.len() {
        let mut altered = encrypt.clone().into_bytes();
        altered[at] ^= 1;
        let altered = String::from_utf8(altered).expect("ASCII");
        assert_eq!(key.open(&signature, TIMESTAMP, NONCE, &altered), Err(OpenError::Signature), "at {at}");
    }
}

#[test]
fn keys_are_whole_and_their_last_bits_mean_nothing() {
    assert_eq!(Key::new(TOKEN, &AES[1..], RECEIVER), Err(KeyError::Key));
    assert_eq!(Key::new(TOKEN, &format!("{AES}="), RECEIVER), Err(KeyError::Key));
    assert_eq!(Key::new(TOKEN, &AES.replace('7', "-"), RECEIVER), Err(KeyError::Key));
    assert_eq!(Key::new("", AES, RECEIVER), Err(KeyError::Token));
    assert_eq!(Key::new(TOKEN, AES, ""), Err(KeyError::Receiver));
    // A to D differ in the two bits that mean nothing.
    let others = ['A', 'B', 'C', 'D'].map(|last| Key::new(TOKEN, &format!("{}{last}", &AES[..42]), RECEIVER).expect("a key").key);
    assert!(others.iter().all(|other| *other == others[0]));
    assert_eq!(format!("{:?}", key()), "Key { receiver: \"wx5823bf96d3bd56c7\", .. }", "no secret is shown");
}
