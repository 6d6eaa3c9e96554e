//! Audio between SIP peers: troubled networks, keys as tones, other codecs and encryption.

use super::path::played;
use super::phone::Phone;
use super::{Centre, LOOPBACK, dial, phones, prompt, site};
use crate::support::sip::{AGENT, Audio, CALLER, COLLEAGUE, Listener, Program, SUPERVISOR, frames_with, tone, until, wav};
use serde_json::json;
use std::fs;
use std::net::{SocketAddr, UdpSocket};
use std::time::Duration;
use tidegate_harness::lease_ports;

/// Takes a phone's packets on their way to the node.
struct Network {
    socket: UdpSocket,
    node: SocketAddr,
}

/// A baresip with one codec, which sends a tone and keeps what it decodes.
struct Softphone {
    program: Program,
    port: u16,
}

impl Network {
    fn behind(phone: &Phone) -> Self {
        let socket = UdpSocket::bind("127.0.0.1:0").expect("a port");
        socket.set_read_timeout(Some(Duration::from_secs(60))).expect("a limit");
        let node = phone.audio.wire().to.replace(socket.local_addr().expect("bound")).expect("a call");
        Self { socket, node }
    }

    fn take(&self) -> Option<[u8; 172]> {
        let mut packet = [0; 172];
        self.socket.recv(&mut packet).ok().map(|_| packet)
    }

    /// Sends every further packet from another socket.
    fn leave_by(self, socket: &UdpSocket) {
        let socket = socket.try_clone().expect("a handle");
        std::thread::spawn(move || while self.take().is_some_and(|packet| socket.send_to(&packet, self.node).is_ok()) {});
    }
}

impl Softphone {
    /// `account` has parameters of its account. It calls the line of `centre`, if there is one.
    fn start(codec: &str, hertz: f32, account: &str, centre: Option<&Centre>) -> Self {
        let (dir, port) = (tempfile::tempdir().expect("a directory"), lease_ports(10));
        // Opus is in stereo at a high bit rate, which is the furthest from what the node mixes.
        let (rate, channels) = if codec == "opus" { (48_000_u32, 2) } else { (16_000, 1) };
        let second = tone(hertz * 8e3 / rate as f32, 0..rate as usize);
        let mut file = wav(&second.into_iter().flat_map(|sample| vec![sample; channels]).collect::<Vec<_>>().repeat(60));
        file[24..32].copy_from_slice(&[rate, rate * 2 * channels as u32].map(u32::to_le_bytes).concat());
        (file[22], file[32]) = (channels as u8, 2 * channels as u8);
        let path = dir.path().display();
        let config = format!(
            "sip_listen 127.0.0.1:{port}\nnet_interface 127.0.0.1\nrtp_ports 61000-65000\naudio_source aufile,{path}/tone.wav\n\
             snd_path {path}\nmodule_path /usr/lib/baresip/modules\nmodule {codec}.so\nmodule srtp.so\nmodule aufile.so\n\
             module sndfile.so\nmodule_tmp account.so\nmodule_app menu.so\n"
        );
        let accounts = format!("<sip:15550123@127.0.0.1>;regint=0;answermode=auto{account}\n");
        for (name, bytes) in [("tone.wav", file), ("config", config.into()), ("accounts", accounts.into())] {
            fs::write(dir.path().join(name), bytes).expect("written");
        }
        let call = centre.map(|centre| format!(" -e dsip:15550100@{}", centre.node.line["sip"].as_str().expect("a listener")));
        let program = Program::start(dir, "baresip", &format!("-f DIR{}", call.unwrap_or_default()));
        until("baresip's listener", || std::net::TcpStream::connect(("127.0.0.1", port)).ok());
        Self { program, port }
    }

    fn uri(&self) -> String {
        format!("sip:15550123@127.0.0.1:{}", self.port)
    }
}

impl Listener for Softphone {
    /// One sample in every 125 µs.
    fn samples(&self) -> Vec<i16> {
        let files = fs::read_dir(self.program.dir.path()).expect("a directory").map(|entry| entry.expect("an entry").path());
        let file = files.filter(|file| file.to_string_lossy().ends_with("-dec.wav")).max();
        let bytes = file.map(|file| fs::read(file).expect("read")).unwrap_or_default();
        let Some((head, data)) = bytes.split_first_chunk::<44>() else { return Vec::new() };
        let step = u32::from_le_bytes([head[28], head[29], head[30], head[31]]) as usize / 8_000;
        data.chunks_exact(step).map(|frame| i16::from_le_bytes([frame[0], frame[1]])).collect()
    }
}

fn frames(samples: &[i16], hertz: f32) -> usize {
    frames_with(samples, hertz).into_iter().filter(|has| *has).count()
}

/// Only the keys 1, 1 and # lead to the queue `billing`.
fn menus() -> String {
    let all = [("main", "1.menu = 'b'"), ("b", "1.menu = 'c'"), ("c", "1.queue = 'sales', '#'.queue = 'billing'")];
    all.map(|(name, keys)| format!("[tenant.voice.menu.{name}]\nprompt = 'menu.wav'\ntimeout_s = 60\nkeys = {{ {keys} }}\n"))
        .concat()
}

#[test]
fn with_a_tenth_of_the_packets_swapped_all_of_a_tone_is_relayed_mixed_and_recorded() {
    let (mut agent, mut supervisor) = (Phone::new(AGENT), Phone::new(SUPERVISOR));
    let site = site("record = true", &phones(&[agent.uri(), supervisor.uri()]));
    prompt(&site, "prompts/en/consent", 0.0, 20);
    let centre = Centre::of(site);
    centre.ready(1);
    let caller = centre.call();
    agent.answers();
    agent.hears(&[CALLER]);
    centre.act(2, &json!({ "act": "sign_in" }));
    centre.act(2, &json!({ "act": "join", "conversation": centre.conversation(), "role": "monitor" }));
    supervisor.answers();
    supervisor.hears(&[CALLER, AGENT]);
    let network = Network::behind(&caller);
    caller.audio.wire().speech = tone(COLLEAGUE, 0..100 * 160);
    for count in 0..100 {
        let first = network.take();
        for packet in (count % 9 == 4).then(|| network.take()).into_iter().chain([first]) {
            caller.audio.socket.send_to(&packet.expect("a packet"), network.node).expect("sent");
        }
    }
    network.leave_by(&caller.audio.socket);
    agent.hears(&[CALLER]);
    supervisor.hears(&[CALLER, AGENT]);
    centre.control(1, "pause_recording");
    assert_eq!([&agent, &supervisor].map(|phone| frames(&phone.samples(), COLLEAGUE)), [100; 2]);
    until("the whole tone in the recording", || {
        played(&centre, 1, "recording_started").filter(|all| frames(all, COLLEAGUE) == 100)
    });
}

#[test]
fn audio_goes_on_both_ways_when_a_nat_changes_the_port() {
    let (_centre, caller, agent) = Centre::talking("", Phone::new(AGENT), &[]);
    let new_port = Audio::new(0.0);
    Network::behind(&caller).leave_by(&new_port.socket);
    caller.audio.wire().hertz = COLLEAGUE;
    agent.hears(&[COLLEAGUE]);
    new_port.hears(&[AGENT]);
}

#[test]
fn a_trunk_may_send_audio_from_another_of_its_hosts() {
    let mut agent = Phone::new(AGENT);
    let centre =
        Centre::open("", &format!("[[tenant.voice.trunk]]\naddresses = ['127.0.0.1', '127.0.0.2']\n{}", phones(&[agent.uri()])));
    centre.ready(1);
    let caller = centre.call();
    Network::behind(&caller).leave_by(&UdpSocket::bind("127.0.0.2:0").expect("a port"));
    agent.answers();
    agent.hears(&[CALLER]);
    caller.hears(&[AGENT]);
}

#[test]
fn a_key_that_comes_as_an_event_and_as_info_counts_once() {
    let centre = Centre::open("", &menus());
    let mut caller = centre.call();
    for key in ["1", "1", "#"] {
        caller.presses(key);
        let info = caller.ask("INFO", "Content-Type: application/dtmf-relay\r\n", &format!("Signal={key}\r\nDuration=100\r\n"));
        assert_eq!(info.status(), 200);
    }
    centre.told("queued");
    assert_eq!(centre.contacts()[0]["queue"], "billing");
}

#[test]
fn keys_are_heard_and_sent_as_tones_on_an_inband_trunk() {
    let mut agent = Phone::new(AGENT);
    let centre = Centre::open("", &format!("{LOOPBACK}keys = 'inband'\n{}{}", menus(), phones(&[agent.uri()])));
    let (caller, answer) = dial(&centre.node, Phone::new(0.0), "");
    assert!(answer.0.contains("RTP/AVP 0\r\n"), "{}", answer.0);
    let key = |(low, high)| std::iter::zip(tone(low, 0..560), tone(high, 0..560)).map(|(low, high)| low + high).chain([0; 560]);
    caller.hears(&[super::MENU]);
    caller.audio.wire().speech = [(697.0, 1_209.0), (697.0, 1_209.0), (941.0, 1_477.0)].into_iter().flat_map(key).collect();
    centre.told("queued");
    assert_eq!(centre.contacts()[0]["queue"], "billing");
    centre.ready(1);
    agent.answers();
    caller.hears(&[AGENT]);
    let before = caller.samples().len();
    agent.presses("9");
    until("the tones of 9", || ([852.0, 1_477.0].map(|hertz| frames(&caller.samples()[before..], hertz)) == [5; 2]).then_some(()));
    assert!(caller.keys().is_empty());
}

#[test]
fn baresip_calls_in_g722_and_in_opus_and_talks_to_a_g711_phone() {
    for codec in ["g722", "opus"] {
        let mut agent = Phone::new(AGENT);
        let centre = Centre::open("", &phones(&[agent.uri()]));
        let caller = Softphone::start(codec, CALLER, "", Some(&centre));
        caller.hears_music();
        centre.ready(1);
        agent.answers();
        agent.hears(&[CALLER]);
        caller.hears(&[AGENT]);
    }
}

#[test]
fn baresip_calls_and_is_called_with_srtp_and_a_plain_call_is_refused() {
    const ENCRYPTED: &str = ";mediaenc=srtp-mand";
    for (codec, srtp) in [("g722", "required"), ("opus", "optional")] {
        let agent = Softphone::start(codec, AGENT, if srtp == "required" { ENCRYPTED } else { ";mediaenc=srtp" }, None);
        let phone = format!("{}srtp = '{srtp}'\ncodecs = ['opus', 'g722']\n", phones(&[agent.uri()]));
        let centre = Centre::open("", &format!("{LOOPBACK}srtp = 'required'\n{phone}"));
        assert_eq!(dial(&centre.node, Phone::new(0.0), "").1.status(), 488);
        centre.ready(1);
        let caller = Softphone::start("opus", CALLER, ENCRYPTED, Some(&centre));
        agent.hears(&[CALLER]);
        caller.hears(&[AGENT]);
        for output in [caller, agent].map(|phone| phone.program.read("output")) {
            assert!(output.contains("SRTP is Enabled") && !output.contains("failed to decrypt"), "{output}");
        }
    }
}
