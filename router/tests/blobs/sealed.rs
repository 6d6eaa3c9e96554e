//! Keys and what is stored under them: durable before it is needed, gone when it is destroyed, whatever the disk does in between.

use super::{Hand, TENANT, address, bytes, customer, get, limits, none, put, scaled, seed};
use crate::support::disk::{Hooked, Hooks};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use tidegate_journal::{Disk, DiskFile, FaultyDisk, RealDisk};
use tidegate_model::codec;
use tidegate_model::file::BlobError;
use tidegate_model::ids::{AccountId, ClaimId, CommandId, ConversationId, CustomerId, EventId, SeatId, TenantId};
use tidegate_model::input::{Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::output::Item;
use tidegate_model::port::{ERASED, PortError};
use tidegate_router::blobs::{Store, Swept};
use tidegate_router::cell::Sealer;
use tidegate_router::keys::{EraseError, FILE_SLOTS, Found, Keys, KeysError, Listing, Whom};

fn open(disk: &FaultyDisk, hand: &Hand) -> (Keys, Found) {
    Keys::open(disk.clone(), hand.clock()).expect("the disk is well")
}

fn message(conversation: u128, customer: u64, event: u128, body: &[u8]) -> Input<'_> {
    Input::Inbound(Inbound {
        account: AccountId(1),
        conversation: ConversationId(conversation),
        event: EventId(event),
        customer: CustomerId(customer),
        known_n: 0,
        act: InboundAct::Message { body },
    })
}

/// The body of an entry as the log gets it.
fn logged(keys: &Keys, input: &Input<'_>) -> Result<Vec<u8>, PortError> {
    let mut entry = Vec::new();
    codec::encode(&mut entry, TENANT, input);
    keys.seal(TENANT, input, &mut entry)?;
    match codec::decode(&entry).expect("still an entry").input {
        Input::Inbound(Inbound { act: InboundAct::Message { body }, .. })
        | Input::Seat(SeatInput { act: SeatAct::Send { body, .. }, .. }) => Ok(body.to_vec()),
        _ => Ok(Vec::new()),
    }
}

fn says(keys: &Keys, conversation: u128, customer: u64, event: u128) -> Vec<u8> {
    logged(keys, &message(conversation, customer, event, b"my order is late")).expect("taken")
}

#[test]
fn what_is_said_again_is_the_same_entry_after_a_restart_too() {
    let (disk, hand) = (FaultyDisk::new(seed()), Hand::new());
    let (keys, found) = open(&disk, &hand);
    assert_eq!(found, Found::default());
    let first = says(&keys, 7, 0, 1);
    assert_eq!(first, says(&keys, 7, 0, 1));
    assert_ne!(first, says(&keys, 7, 0, 2), "another event");
    assert_ne!(first, says(&keys, 8, 0, 1), "another conversation");
    assert!(!first.windows(5).any(|five| five == b"order"), "sealed");
    keys.settle().expect("durable");
    // The customer is known now, and the key stays.
    assert_eq!(first, says(&keys, 7, 99, 1));
    keys.settle().expect("durable");
    drop(keys);
    disk.power_cut(1);
    let (keys, found) = open(&disk, &hand);
    assert_eq!(found, Found { keys: 2, broken: 0 });
    assert_eq!(first, says(&keys, 7, 0, 1));
    assert_eq!(keys.text(&first).as_deref(), Some(&b"my order is late"[..]));
    assert_eq!(keys.threads_of(TENANT, Whom::Customer(CustomerId(99))), [ConversationId(7)]);
    assert_eq!(keys.text(b"said before there were keys").as_deref(), Some(&b"said before there were keys"[..]));
}

#[test]
fn whoever_is_erased_is_gone_from_the_disk_and_nobody_else_is() {
    let (disk, hand) = (FaultyDisk::new(seed()), Hand::new());
    let (keys, _) = open(&disk, &hand);
    // A customer on two accounts, somebody unknown, somebody else, and the same number at another tenant.
    let texts: Vec<_> = [(1, 50), (2, 50), (3, 0), (4, 51)].iter().map(|(c, who)| says(&keys, *c, *who, 9)).collect();
    let refused = Input::Seat(SeatInput {
        seat: SeatId(1),
        command: CommandId(1),
        act: SeatAct::Send { claim: ClaimId(77), body: b"under no claim" },
    });
    let nobodys = logged(&keys, &refused).expect("sealed all the same");
    keys.settle().expect("durable");
    assert!(matches!(keys.erase(TenantId(2), Whom::Customer(CustomerId(50))), Err(EraseError::Unknown)), "another tenant's");
    assert!(matches!(keys.erase(TENANT, Whom::Conversation(ConversationId(0))), Err(EraseError::Unknown)), "nobody");
    let slots = || {
        let mut all = vec![0; FILE_SLOTS as usize * 128];
        disk.open("keys-0000").and_then(|file| file.read_full_at(&mut all, 0)).expect("read");
        all.chunks(128).filter(|slot| *slot != b"[unused]".repeat(16) && *slot != b"[erased]".repeat(16)).count()
    };
    assert_eq!(slots(), 5);
    // One of his conversations names him, and the other one with him.
    let mut gone = keys.erase(TENANT, Whom::Conversation(ConversationId(2))).expect("erased");
    gone.sort();
    assert_eq!(gone, [ConversationId(1), ConversationId(2)]);
    disk.power_cut(3);
    assert_eq!(slots(), 2, "his keys are overwritten, and nobody's with them");
    let (keys, _) = open(&disk, &hand);
    let readable = |keys: &Keys| texts.iter().map(|text| keys.text(text).is_some()).collect::<Vec<_>>();
    assert_eq!(readable(&keys), [false, false, true, true]);
    assert_eq!(keys.text(&nobodys), None);
    assert_eq!(*Sealer::open(&keys, TENANT, &Item::FromCustomer, texts[0].clone().into()), *ERASED);
    assert!(matches!(keys.erase(TENANT, Whom::Customer(CustomerId(50))), Err(EraseError::Unknown)), "it was done");
    // He writes again: in the same place of the disk, under another key.
    let again = says(&keys, 1, 50, 9);
    assert!(again != texts[0] && keys.text(&again).is_some());
    assert_eq!(readable(&keys), [false, false, true, true]);
    // Somebody unknown is one conversation.
    assert_eq!(keys.erase(TENANT, Whom::Conversation(ConversationId(3))).expect("erased"), [ConversationId(3)]);
}

#[test]
fn no_power_cut_takes_a_key_that_was_settled_or_gives_back_one_that_was_destroyed() {
    for round in 0..scaled(200, 20_000) {
        let (disk, hand) = (FaultyDisk::new(round), Hand::new());
        let (keys, _) = open(&disk, &hand);
        let mut kept = Vec::new();
        let mut gone = Vec::new();
        disk.halt_after(1 + round % 12);
        for conversation in 1..8_u128 {
            let text = says(&keys, conversation, 0, 1);
            if keys.settle().is_err() {
                break;
            }
            kept.push((conversation, text));
            if conversation % 3 == 0 {
                let (whom, text) = kept.remove(0);
                match keys.erase(TENANT, Whom::Conversation(ConversationId(whom))) {
                    Ok(_) => gone.push(text),
                    // It may be there or not: whoever asked was told so.
                    Err(error) => {
                        assert!(matches!(error, EraseError::Disk(_)), "{error}");
                        break;
                    }
                }
            }
        }
        drop(keys);
        disk.power_cut(round + 1);
        let (keys, found) = open(&disk, &hand);
        assert_eq!(found.broken, 0, "round {round}");
        for (conversation, text) in &kept {
            assert!(keys.text(text).is_some(), "round {round}: conversation {conversation} lost its key");
        }
        assert!(gone.iter().all(|text| keys.text(text).is_none()), "round {round}: somebody came back");
    }
}

#[test]
fn a_disk_that_fails_takes_nobody_new_and_keeps_those_who_are_there() {
    let (disk, hand) = (FaultyDisk::new(seed()), Hand::new());
    let (keys, _) = open(&disk, &hand);
    let old = says(&keys, 1, 0, 1);
    keys.settle().expect("durable");
    says(&keys, 2, 0, 1);
    disk.fail_sync(1);
    assert!(keys.settle().is_err());
    assert!(keys.settle().is_err(), "what failed once is not durable for whoever asks next");
    assert_eq!(logged(&keys, &message(3, 0, 1, b"x")), Err(PortError::LogFailed));
    assert!(keys.text(&old).is_some());
    assert_eq!(says(&keys, 1, 0, 1), old);
}

/// A disk whose next sync waits until it is let, and says when it is done.
struct Gate {
    held: Mutex<Option<Receiver<()>>>,
    begun: SyncSender<()>,
    is_done: AtomicBool,
}

impl Hooks for Arc<Gate> {
    fn sync(&self, file: &impl DiskFile) -> io::Result<()> {
        let Gate { held, begun, is_done } = &**self;
        let held = held.lock().unwrap().take();
        if let Some(let_go) = &held {
            begun.send(()).unwrap();
            let_go.recv().unwrap();
        }
        file.sync_data()?;
        is_done.fetch_or(held.is_some(), Ordering::SeqCst);
        Ok(())
    }
}

/// Files and the log ask for their keys at the same time; neither takes the other's writing for done.
#[test]
fn whoever_asks_while_a_key_is_written_waits_for_it() {
    let (begun, has_begun) = sync_channel(1);
    let gate = Arc::new(Gate { held: Mutex::new(None), begun, is_done: AtomicBool::new(false) });
    let (keys, _) = Keys::open(Hooked(FaultyDisk::new(seed()), Arc::clone(&gate)), Hand::new().clock()).expect("the disk is well");
    says(&keys, 1, 0, 1);
    let (let_go, held) = sync_channel(1);
    *gate.held.lock().unwrap() = Some(held);
    std::thread::scope(|scope| {
        scope.spawn(|| keys.settle().expect("durable"));
        has_begun.recv().unwrap();
        let (asks, is_asking) = sync_channel(1);
        scope.spawn(move || {
            is_asking.recv().unwrap();
            let_go.send(()).unwrap();
        });
        asks.send(()).unwrap();
        keys.settle().expect("durable");
        assert!(gate.is_done.load(Ordering::SeqCst), "it was told before the key was on the disk");
    });
}

#[test]
fn there_are_so_many_keys_and_not_one_more() {
    let (disk, hand) = (FaultyDisk::new(seed()), Hand::new());
    // One file is full of places at once; the limit counts beyond it.
    let limit = FILE_SLOTS + 3;
    let (keys, _) = Keys::open_limited(disk, hand.clock(), limit).expect("opened");
    for conversation in 1..=u128::from(limit) {
        says(&keys, conversation, 0, 1);
    }
    for beyond in [1, u128::from(limit) * 10] {
        let refused = logged(&keys, &message(u128::from(limit) + beyond, 0, 1, b"x"));
        assert!(matches!(refused, Err(PortError::Busy { .. })), "{refused:?}");
    }
    keys.settle().expect("a second file is made for them");
    keys.erase(TENANT, Whom::Conversation(ConversationId(5))).expect("erased");
    says(&keys, 1_000_000, 0, 1);
    assert_eq!(keys.len(), u64::from(limit));
}

#[test]
fn keys_without_what_opens_them_stop_the_start() {
    let (disk, hand) = (FaultyDisk::new(seed()), Hand::new());
    let (keys, _) = open(&disk, &hand);
    let said = says(&keys, 1, 0, 1);
    keys.settle().expect("durable");
    drop(keys);
    disk.rename("wrap.key", "elsewhere").expect("moved");
    assert!(matches!(Keys::open(disk.clone(), hand.clock()), Err(KeysError::Wrap)));
    let other = FaultyDisk::new(9);
    drop(open(&other, &hand));
    let mut wrap = [0; 48];
    other.open("wrap.key").and_then(|file| file.read_full_at(&mut wrap, 0)).expect("read");
    disk.create("wrap.key").and_then(|file| file.write_all_at(&wrap, 0)).expect("written");
    assert!(matches!(Keys::open(disk.clone(), hand.clock()), Err(KeysError::OtherWrap { keys: 1 })));
    // Others' keys open nothing, and do not make anybody look erased.
    let strangers = [9, 10, 11, 12].map(|seed| open(&FaultyDisk::new(seed), &hand).0);
    assert!(strangers.iter().all(|stranger| stranger.text(&said).is_none()));
    let is_lost = |stranger: &&Keys| Sealer::open(*stranger, TENANT, &Item::FromCustomer, said.clone().into()).is_empty();
    // Directories are told apart by ten drawn bits: one stranger in 1,024 is not.
    assert!(strangers.iter().filter(is_lost).count() >= 2, "lost, not erased");
    disk.rename("elsewhere", "wrap.key").expect("back");
    assert_eq!(open(&disk, &hand).1, Found { keys: 1, broken: 0 });
}

fn contents(disk: &FaultyDisk, name: &str) -> Vec<u8> {
    let file = disk.open(name).expect("there");
    let mut bytes = vec![0; file.len().expect("a length") as usize];
    file.read_full_at(&mut bytes, 0).expect("read");
    bytes
}

fn overwrite(disk: &FaultyDisk, name: &str, at: u64, bytes: &[u8]) {
    let file = disk.open(name).or_else(|_| disk.create(name)).expect("a file");
    file.write_all_at(bytes, at).and_then(|()| file.sync_data()).expect("written");
}

fn shown(keys: &Keys, text: &[u8]) -> Vec<u8> {
    Sealer::open(keys, TENANT, &Item::FromCustomer, text.into()).to_vec()
}

#[test]
fn any_missing_key_file_stops_the_start_and_is_named() {
    let (disk, hand) = (FaultyDisk::new(seed()), Hand::new());
    let (keys, _) = open(&disk, &hand);
    let texts: Vec<_> = (1..=u128::from(2 * FILE_SLOTS + 1)).map(|conversation| says(&keys, conversation, 0, 1)).collect();
    keys.settle().expect("durable");
    drop(keys);
    let trailer = |name| String::from_utf8(contents(&disk, name).split_off(1 << 20)).expect("text");
    assert_eq!(trailer("keys-0001"), "tidegate keys, format 2\ncontinued in the next file\n");
    assert_eq!(trailer("keys-0002"), "tidegate keys, format 2\n");
    for name in ["keys-0000", "keys-0001", "keys-0002"] {
        disk.rename(name, "elsewhere").expect("moved");
        let opened = Keys::open(disk.clone(), hand.clock());
        assert!(matches!(&opened, Err(KeysError::Missing { file }) if file == name), "{name}: {opened:?}");
        disk.rename("elsewhere", name).expect("back");
    }
    // An empty file gives its keys up: they are not erased, their slots stay untouched, and the real file can return.
    disk.rename("keys-0001", "elsewhere").expect("moved");
    disk.create("keys-0001").expect("made");
    let (keys, _) = open(&disk, &hand);
    assert_eq!(keys.damaged_files(), [("keys-0001".to_owned(), u64::from(FILE_SLOTS))]);
    let new = says(&keys, 1_000_000, 0, 1);
    keys.settle().expect("durable");
    assert_eq!(shown(&open(&disk, &hand).0, &texts[FILE_SLOTS as usize]), b"");
    disk.rename("elsewhere", "keys-0001").expect("back");
    let (keys, _) = open(&disk, &hand);
    assert!(texts.iter().chain([&new]).all(|text| keys.text(text).is_some()));
}

#[test]
fn a_zeroed_or_outdated_key_file_is_not_taken_for_an_erasure() {
    let (disk, hand) = (FaultyDisk::new(seed()), Hand::new());
    let listing = || Listing::read(&disk, &disk, false).expect("read");
    let (keys, _) = open(&disk, &hand);
    let outdated = contents(&disk, "keys-0000");
    let texts = [1, 2].map(|conversation| says(&keys, conversation, 0, 1));
    keys.settle().expect("durable");
    let before = listing();
    keys.erase(TENANT, Whom::Conversation(ConversationId(1))).expect("erased");
    assert_eq!(before.lost_in(&listing()), []);
    says(&keys, 3, 0, 1);
    keys.settle().expect("durable");
    assert_eq!(before.lost_in(&listing()), [], "the slot of an erased key is used again");
    assert_eq!(shown(&open(&disk, &hand).0, &texts[0]), ERASED);

    overwrite(&disk, "keys-0000", 128, &[0; 128]);
    let (keys, found) = open(&disk, &hand);
    assert_eq!((found.broken, shown(&keys, &texts[1])), (1, Vec::new()));
    assert_eq!(before.lost_in(&listing()), [("keys-0000".to_owned(), 1)]);

    overwrite(&disk, "keys-0000", 0, &outdated);
    let (keys, _) = open(&disk, &hand);
    says(&keys, 4, 0, 1);
    keys.settle().expect("durable");
    assert_eq!(texts.map(|text| shown(&keys, &text)), [b"", b""]);
    assert_eq!(before.lost_in(&listing()), [("keys-0000".to_owned(), 2)]);
}

#[test]
fn creating_and_converting_key_files_survive_a_power_cut_at_any_step() {
    for step in 1..12 {
        let (disk, hand) = (FaultyDisk::new(step), Hand::new());
        disk.halt_after(step);
        drop(Keys::open(disk.clone(), hand.clock()));
        disk.power_cut(step);
        let (keys, found) = open(&disk, &hand);
        assert_eq!(found, Found::default(), "step {step}");
        let texts = [1, 2].map(|conversation| says(&keys, conversation, 0, 1));
        keys.settle().expect("durable");
        // The first format: no trailer, and zeroes in the unused slots and in that of the first customer, who is erased.
        let mut first_format = vec![0; 1 << 20];
        first_format[128..256].copy_from_slice(&contents(&disk, "keys-0000")[128..256]);
        disk.open("keys-0000").and_then(|file| file.set_len(0)).expect("emptied");
        overwrite(&disk, "keys-0000", 0, &first_format);
        let (keys, _) = open(&disk, &hand);
        disk.halt_after(step);
        keys.begin(&[], &|_, _| true);
        disk.power_cut(step);
        let (keys, found) = open(&disk, &hand);
        assert_eq!(found, Found { keys: 1, broken: 0 }, "step {step}");
        assert_eq!(texts.map(|text| shown(&keys, &text)), [ERASED, b"my order is late"], "step {step}");
        keys.begin(&[], &|_, _| true);
        assert!(contents(&disk, "keys-0000").ends_with(b"[erased]tidegate keys, format 2\n"), "step {step}");
    }
}

#[test]
fn an_old_key_goes_only_when_it_is_expired_and_not_in_use() {
    let (disk, hand) = (FaultyDisk::new(seed()), Hand::new());
    let (keys, _) = open(&disk, &hand);
    let texts: Vec<_> = (1..=3).map(|conversation| says(&keys, conversation, 50, 1)).collect();
    keys.settle().expect("durable");
    hand.pass(49 * super::HOUR);
    let young = says(&keys, 4, 0, 1);
    keys.begin(&[], &|_, _| false);
    assert_eq!(keys.len(), 4, "a start destroys nothing");
    let old = |after, max| keys.made_before(TENANT, hand.clock()(), ConversationId(after), max);
    assert_eq!([old(0, 2), old(2, 2)], [vec![ConversationId(1), ConversationId(2)], vec![ConversationId(3)]]);

    let (reports, reported) = sync_channel(2);
    let (reader, text, slots, before) = (keys.clone(), texts[0].clone(), disk.clone(), contents(&disk, "keys-0000"));
    keys.on_destroy(Arc::new(move |tenant, conversations| {
        let is_written = contents(&slots, "keys-0000")[..128] != before[..128];
        reports.send((tenant, conversations.to_vec(), reader.text(&text), is_written)).unwrap();
    }));
    says(&keys, 2, 50, 2);
    assert_eq!(keys.expire(TENANT, &[1, 2, 9].map(ConversationId)).expect("expired"), [ConversationId(1)]);
    assert_eq!(reported.try_iter().collect::<Vec<_>>(), [(TENANT, vec![ConversationId(1)], None, false)]);
    let readable: Vec<_> = texts.iter().chain([&young]).map(|text| keys.text(text).is_some()).collect();
    assert_eq!(readable, [false, true, true, true]);
}

#[test]
fn files_lie_sealed_each_under_its_conversation_and_come_back_as_they_were() {
    let (disk, hand) = (FaultyDisk::new(seed()), Hand::new());
    let (keys, _) = open(&FaultyDisk::new(1), &hand);
    let start = || Store::sealed(disk.clone(), limits(), hand.clock(), Some(keys.clone())).expect("opened");
    let (store, _) = start();
    let part = 64 * 1_024;
    let contents: Vec<_> = [1, 999, part - 1, part, part + 1, 90_000].iter().map(|length| bytes(*length as u64, *length)).collect();
    for content in &contents {
        let facts = put(&store, customer(1), content).expect("stored");
        assert_eq!((facts.hash, facts.name.as_str()), (address(content), "票.png"));
        assert_eq!(&get(&store, facts.hash).expect("read"), content);
        assert_eq!(store.granted(customer(1), facts.hash), Ok(facts));
    }
    // The same for somebody else is his own copy.
    put(&store, customer(2), &contents[5]).expect("stored");
    let names = disk.list().expect("names");
    assert_eq!(names.len(), 2 * 7);
    for name in &names {
        let file = disk.open(name).expect("there");
        let mut stored = vec![0; file.len().expect("a length") as usize];
        file.read_full_at(&mut stored, 0).expect("read");
        // A needle of three bytes would be met by chance once in fifty runs.
        for plain in [&contents[5][..40], "票.png".as_bytes()] {
            assert!(!stored.windows(plain.len()).any(|part| part == plain), "{name} holds plain bytes");
        }
    }
    drop(store);
    let (store, opened) = start();
    assert_eq!((opened.records, opened.broken), (7, 0));
    let hash = address(&contents[5]);
    assert_eq!(get(&store, hash).expect("read"), contents[5]);
    // One who is erased takes his copy with him; the other's stays, and is whole.
    assert_eq!(store.forget(TENANT, &[ConversationId(1)]).expect("forgotten"), Swept { records: 6, blobs: 6 });
    assert_eq!(get(&store, hash).expect("the other's"), contents[5]);
    assert!(matches!(get(&store, address(&contents[1])), Err(BlobError::Unknown)));
    // Damage is told, and a key that is gone leaves nothing.
    let copy = disk.list().expect("names").into_iter().find(|name| name.matches('.').count() == 2).expect("a copy");
    assert!(disk.flip_bit(&copy, 70_000, 2));
    assert!(matches!(get(&store, hash), Err(BlobError::Damaged)));
    assert!(disk.flip_bit(&copy, 70_000, 2));
    keys.erase(TENANT, Whom::Conversation(ConversationId(2))).expect("erased");
    assert!(matches!(get(&store, hash), Err(BlobError::Unknown)));
    assert!(matches!(store.granted(customer(2), hash), Err(BlobError::Unknown)));
    hand.pass(25 * super::HOUR);
    assert_eq!(store.sweep(&none()).expect("swept"), Swept { records: 1, blobs: 1 });
    assert!(disk.list().expect("names").is_empty());
}

#[test]
fn files_from_before_there_were_keys_are_read_and_forgotten_too() {
    let (disk, hand) = (FaultyDisk::new(seed()), Hand::new());
    let content = bytes(3, 5_000);
    let (plain, _) = super::open(disk.clone(), limits(), &hand);
    let hash = put(&plain, customer(1), &content).expect("stored").hash;
    put(&plain, customer(2), &content).expect("stored");
    drop(plain);
    let (keys, _) = open(&FaultyDisk::new(1), &hand);
    let (store, opened): (Arc<Store<_>>, _) = Store::sealed(disk, limits(), hand.clock(), Some(keys)).expect("opened");
    assert_eq!((opened.records, opened.broken), (2, 0));
    assert_eq!(store.granted(customer(1), hash).expect("his").name, "票.png");
    assert_eq!(store.forget(TENANT, &[ConversationId(1)]).expect("forgotten"), Swept { records: 1, blobs: 0 });
    assert_eq!(get(&store, hash).expect("the other's"), content);
    assert_eq!(store.forget(TENANT, &[ConversationId(2)]).expect("forgotten"), Swept { records: 1, blobs: 1 });
    assert!(matches!(get(&store, hash), Err(BlobError::Unknown)));
}

#[test]
fn what_opens_the_keys_may_lie_elsewhere() {
    let (dir, away, hand) = (tempfile::tempdir().expect("a directory"), tempfile::tempdir().expect("another"), Hand::new());
    let start = || Keys::open(RealDisk::open(dir.path()).expect("locked"), hand.clock());
    let (keys, _) = start().expect("opened");
    let said = says(&keys, 1, 0, 1);
    keys.settle().expect("durable");
    drop(keys);
    let (here, there) = (dir.path().join("wrap.key"), away.path().join("wrap.key"));
    std::fs::copy(&here, &there).expect("copied");
    std::fs::remove_file(&here).expect("removed");
    std::os::unix::fs::symlink(&there, &here).expect("linked");
    assert!(start().expect("opened").0.text(&said).is_some());
    std::fs::remove_file(there).expect("unplugged");
    assert!(matches!(start(), Err(KeysError::Wrap)));
}
