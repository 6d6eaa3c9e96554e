//! Requests within a call: their order, their offers, refreshes, and the BYE after a crash.

use crate::support::sip::{AGENT, CALLER, Listener, until};
use crate::voice::phone::Phone;
use crate::voice::{Centre, dial};
use std::net::UdpSocket;
use std::path::Path;
use std::time::Duration;

/// The paths of the drafts below a directory.
fn draft_names(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    let names = entries.flat_map(|path| draft_names(&path).into_iter().chain([path.display().to_string()]));
    names.filter(|name| name.ends_with(".draft")).collect()
}

#[test]
fn the_carrier_and_the_phone_get_a_bye_after_a_crash() {
    let mut agent = Phone::new(AGENT);
    let centre = Centre::open("", &crate::voice::phones(&[agent.uri()]));
    let mut caller = centre.call();
    let drafts = || draft_names(&centre.site.path("data"));
    until("the first draft", || drafts().pop());
    centre.ready(1);
    agent.answers();
    caller.hears(&[AGENT]);
    // Each change of the call is saved. The phone's dialog is in the draft that follows this hold, at the latest.
    let before = drafts();
    centre.control(1, "hold");
    until("a newer draft", || drafts().into_iter().find(|name| !before.contains(name)));
    centre.node.kill();
    let _centre = Centre::of(centre.site);
    for phone in [&mut caller, &mut agent] {
        let bye = phone.expect(&format!("BYE {} ", phone.uri()));
        let tag = |value: &str| value.split_once(";tag=").map(|(_, tag)| tag.to_owned());
        assert_eq!(bye.header("Call-ID"), phone.call_id);
        assert_eq!([bye.header("From"), bye.header("To")].map(tag), [&phone.remote, &phone.local].map(|value| tag(value)));
        assert_eq!(bye.header("CSeq"), "1000001 BYE");
    }
}

#[test]
fn a_refresh_that_meets_a_server_error_is_repeated_before_the_session_ends() {
    let centre = Centre::open("sip.session_min_s = 2", "");
    let (mut caller, _) = dial(&centre.node, Phone::new(CALLER), "Supported: timer\r\nSession-Expires: 8;refresher=uas\r\n");
    let refused = caller.expect("INVITE");
    caller.reply(&refused, "503 Service Unavailable\r\nRetry-After: 1", "");
    let began = std::time::Instant::now();
    caller.expect("INVITE");
    assert!((Duration::from_millis(900)..Duration::from_millis(3_900)).contains(&began.elapsed()), "{:?}", began.elapsed());
}

#[test]
fn a_request_that_was_overtaken_gets_500() {
    let centre = Centre::open("", "");
    let mut caller = centre.call();
    for (last, status) in [(9, 200), (4, 500), (10, 200)] {
        caller.number = last;
        assert_eq!(caller.ask("INFO", "", "").status(), status, "after {last}");
    }
}

#[test]
fn a_re_invite_may_have_no_offer_remove_the_audio_or_ask_for_longer_packets() {
    let centre = Centre::open("", "");
    let mut caller = centre.call();
    // Or the audio would follow the phone's packets.
    caller.audio.wire().to = None;
    let mut change = |edit: &dyn Fn(String) -> String, answers: bool| {
        let own = caller.sdp("sendrecv");
        let response = caller.ask("INVITE", "", &edit(own.clone()));
        assert_eq!(response.status(), 200, "{}", response.0);
        caller.send(&caller.text("ACK", "", if answers { &own } else { "" }));
        response.0
    };
    let offer = change(&|_| String::new(), true);
    assert!(offer.contains("RTP/AVP 0 8 101\r"), "{offer}");
    let with_port = |sdp: String, port: u16| {
        let (head, rest) = sdp.split_once("m=audio ").expect("audio");
        format!("{head}m=audio {port} {}", rest.split_once(' ').expect("a port").1)
    };
    let removed = change(&|sdp| with_port(sdp, 0), false);
    assert!(removed.ends_with("m=audio 0 RTP/AVP 0\r\n"), "{removed}");
    let socket = UdpSocket::bind("127.0.0.1:0").expect("a port");
    socket.set_read_timeout(Some(Duration::from_secs(20))).expect("a limit");
    let port = socket.local_addr().expect("bound").port();
    let answer = change(&|sdp| with_port(sdp, port).replace("a=sendrecv", "a=ptime:40\r\na=recvonly"), false);
    assert!(answer.contains("a=ptime:40\r"), "{answer}");
    let mut packet = [0; 1_500];
    let lengths = [(); 3].map(|()| socket.recv(&mut packet).expect("audio"));
    assert_eq!(lengths, [12 + 320; 3]);
}

/// Of the node's process, in ticks of 10 ms.
fn cpu_time(centre: &Centre) -> u64 {
    let stat = std::fs::read_to_string(format!("/proc/{}/stat", centre.node.pid())).expect("a process");
    stat.rsplit(") ").next().expect("fields").split(' ').skip(11).take(2).map(|ticks| ticks.parse::<u64>().expect("ticks")).sum()
}

#[test]
fn the_first_national_number_does_not_load_the_numbering_plans() {
    let centre = Centre::open("country = 'GB'", "");
    let at_start = cpu_time(&centre);
    let _caller = centre.call_from(Phone { local: "<sip:02079460000@carrier.example>;tag=1".into(), ..Phone::new(0.0) });
    let for_call = cpu_time(&centre) - at_start;
    assert!(for_call * 4 < at_start, "{for_call} after {at_start}");
}
