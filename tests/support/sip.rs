//! Telephone peers on loopback: Debian's SIPp and baresip, and a line that sends a tone and listens for others.
//!
//! Nothing here uses the node's own SIP or audio code.

use std::fs;
use std::net::{SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tidegate_harness::{lease_ports, require};

/// Tones above everything in the music on hold.
pub const CALLER: f32 = 1_700.0;
pub const AGENT: f32 = 2_100.0;
pub const COLLEAGUE: f32 = 2_500.0;
pub const SUPERVISOR: f32 = 2_900.0;
/// Samples that one judgement is made on.
const WINDOW: usize = 2_400;

/// Asks until there is an answer.
#[track_caller]
pub fn until<T>(what: &str, mut ask: impl FnMut() -> Option<T>) -> T {
    let (began, mut answer) = (Instant::now(), ask());
    while answer.is_none() {
        assert!(began.elapsed() < Duration::from_secs(90), "waited in vain for {what}");
        std::thread::park_timeout(Duration::from_millis(20));
        answer = ask();
    }
    answer.expect("an answer")
}

pub fn tone(hertz: f32, samples: std::ops::Range<usize>) -> Vec<i16> {
    samples.map(|at| ((std::f64::consts::TAU * f64::from(hertz) * at as f64 / 8_000.0).sin() * 6_000.0) as i16).collect()
}

pub fn write_wav(path: &Path, samples: &[i16]) {
    fs::write(path, wav(samples)).expect("written");
}

pub fn wav(samples: &[i16]) -> Vec<u8> {
    let words =
        [36 + samples.len() as u32 * 2, 16, 0x1_0001, 8_000, 16_000, 0x10_0002, samples.len() as u32 * 2].map(u32::to_le_bytes);
    let head = [&b"RIFF"[..], &words[0], b"WAVEfmt ", &words[1..6].concat(), b"data", &words[6]].concat();
    head.into_iter().chain(samples.iter().flat_map(|sample| sample.to_le_bytes())).collect()
}

/// G.711 by its definition: payload type 0 is µ-law, 8 is A-law.
pub fn expand(kind: u8, byte: u8) -> i16 {
    let bits = if kind == 0 { !byte } else { byte ^ 0x55 };
    let (exponent, mantissa) = (i32::from(bits >> 4 & 7), i32::from(bits & 15));
    let size = if kind == 0 {
        4 * (((2 * mantissa + 33) << exponent) - 33)
    } else {
        8 * ((2 * mantissa + 1 + 32 * exponent.min(1)) << (exponent - 1).max(0))
    };
    (if (bits > 127) == (kind == 0) { -size } else { size }) as i16
}

pub fn compress(kind: u8, samples: &[i16]) -> Vec<u8> {
    let mut codes: Vec<_> = (0..=255).map(|byte| (expand(kind, byte), byte)).collect();
    codes.sort_unstable();
    samples.iter().map(|sample| codes[codes.partition_point(|(value, _)| value < sample).min(255)].1).collect()
}

/// For each 20 ms, whether it has a tone.
pub fn frames_with(samples: &[i16], hertz: f32) -> Vec<bool> {
    let (sine, cosine): (Vec<_>, Vec<_>) =
        (0..160_u8).map(|at| (std::f32::consts::TAU * hertz * f32::from(at) / 8_000.0).sin_cos()).unzip();
    let dot = |frame: &[i16], wave: &[f32]| frame.iter().zip(wave).map(|(sample, wave)| f32::from(*sample) * wave).sum::<f32>();
    samples.as_chunks::<160>().0.iter().map(|frame| dot(frame, &sine).hypot(dot(frame, &cosine)) / 80.0 > 600.0).collect()
}

/// Whoever can be asked what they have heard.
pub trait Listener {
    fn samples(&self) -> Vec<i16>;

    /// Waits for new audio that has these tones nearly throughout, and none of the other three.
    #[track_caller]
    fn hears(&self, wanted: &[f32]) {
        let before = self.samples().len();
        until(&format!("the tones {wanted:?} alone"), || {
            let all = self.samples();
            let window = all.get(all.len().checked_sub(WINDOW)?.max(before)..).filter(|window| window.len() == WINDOW)?;
            let count = |hertz: f32| frames_with(window, hertz).into_iter().filter(|has| *has).count();
            let is_right = |hertz: f32| if wanted.contains(&hertz) { count(hertz) >= 12 } else { count(hertz) == 0 };
            let is_heard = wanted.iter().chain(&[CALLER, AGENT, COLLEAGUE, SUPERVISOR]).all(|hertz| is_right(*hertz));
            is_heard.then_some(())
        });
    }

    /// Waits for new audio that is loud, and has nobody's tone.
    #[track_caller]
    fn hears_music(&self) {
        until("music", || {
            self.hears(&[]);
            self.samples().iter().rev().take(WINDOW).any(|sample| sample.unsigned_abs() > 500).then_some(())
        });
    }
}

#[derive(Default)]
pub struct Wire {
    pub to: Option<SocketAddr>,
    /// The payload type, and the tone; 0 for silence.
    pub kind: u8,
    pub hertz: f32,
    /// Said before the tone.
    pub speech: Vec<i16>,
    pub heard: Vec<i16>,
    /// The timestamp and the event of each key packet that came.
    pub keys: Vec<(u32, u8)>,
    pub reports: Vec<Vec<u8>>,
    pub sequence: u16,
    pub timestamp: u32,
}

/// An RTP port that sends a packet every 20 ms once it knows where to.
pub struct Audio {
    pub socket: UdpSocket,
    pub wire: Arc<Mutex<Wire>>,
}

pub fn rtp(kind: u8, sequence: u16, timestamp: u32, payload: &[u8]) -> Vec<u8> {
    [&[0x80, kind][..], &sequence.to_be_bytes(), &timestamp.to_be_bytes(), b"peer", payload].concat()
}

impl Audio {
    pub fn new(hertz: f32) -> Self {
        let (socket, wire) =
            (UdpSocket::bind("127.0.0.1:0").expect("a port"), Arc::new(Mutex::new(Wire { hertz, ..Wire::default() })));
        let (own, shared) = (socket.try_clone().expect("a handle"), Arc::downgrade(&wire));
        std::thread::spawn(move || {
            let (mut due, mut packet) = (Instant::now(), [0; 2_048]);
            while let Some(wire) = shared.upgrade() {
                own.set_read_timeout(Some(due.saturating_duration_since(Instant::now()).max(Duration::from_micros(100))))
                    .expect("a limit");
                let length = own.recv(&mut packet).unwrap_or(0);
                let mut wire = wire.lock().expect("not poisoned");
                match packet[1] & 0x7f {
                    _ if length < 13 => {}
                    kind @ (0 | 8) => wire.heard.extend(packet[12..length].iter().map(|byte| expand(kind, *byte))),
                    101 => wire.keys.push((u32::from_be_bytes([packet[4], packet[5], packet[6], packet[7]]), packet[12])),
                    _ => wire.reports.push(packet[..length].to_vec()),
                }
                if Instant::now() >= due {
                    due += Duration::from_millis(20);
                    let Some(to) = wire.to else { continue };
                    (wire.sequence, wire.timestamp) = (wire.sequence.wrapping_add(1), wire.timestamp + 160);
                    let (at, spoken) = (wire.timestamp as usize, wire.speech.len().min(160));
                    let mut samples: Vec<_> = wire.speech.drain(..spoken).collect();
                    samples.extend(tone(wire.hertz, at + spoken..at + 160));
                    drop(own.send_to(&rtp(wire.kind, wire.sequence, wire.timestamp, &compress(wire.kind, &samples)), to));
                }
            }
        });
        Self { socket, wire }
    }

    pub fn wire(&self) -> std::sync::MutexGuard<'_, Wire> {
        self.wire.lock().expect("not poisoned")
    }

    pub fn port(&self) -> u16 {
        self.socket.local_addr().expect("bound").port()
    }

    /// Sends to the address in a description.
    pub fn send_to(&self, sdp: &str) {
        let port = sdp.split("m=audio ").nth(1).and_then(|rest| rest.split(' ').next()?.parse().ok());
        self.wire().to = Some(([127, 0, 0, 1], port.unwrap_or_else(|| panic!("no audio in {sdp}"))).into());
    }
}

impl Listener for Audio {
    fn samples(&self) -> Vec<i16> {
        self.wire().heard.clone()
    }
}

/// A program with a directory of its own. It is killed when dropped.
pub struct Program {
    pub child: Child,
    pub dir: tempfile::TempDir,
}

impl Program {
    /// `DIR` in an argument is the directory.
    pub fn start(dir: tempfile::TempDir, name: &str, arguments: &str) -> Self {
        require(&[name]);
        let (log, mut command) = (fs::File::create(dir.path().join("output")).expect("a file"), Command::new(name));
        command.args(arguments.split(' ').map(|argument| argument.replace("DIR", &dir.path().to_string_lossy())));
        command.current_dir(dir.path()).stdin(Stdio::null()).stdout(log.try_clone().expect("a handle")).stderr(log);
        Self { child: command.spawn().unwrap_or_else(|error| panic!("{name}: {error}")), dir }
    }

    pub fn read(&self, name: &str) -> String {
        String::from_utf8_lossy(&fs::read(self.dir.path().join(name)).unwrap_or_default()).into_owned()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        if self.child.try_wait().is_ok_and(|status| status.is_none()) {
            // Kamailio ends its workers only on this signal.
            drop(Command::new("sh").args(["-c", &format!("kill {0}; sleep 0.3; kill -9 {0} 2>&-", self.child.id())]).status());
        }
        drop(self.child.wait());
        if std::thread::panicking() {
            let output = self.read("output");
            eprintln!("{}", &output[output.floor_char_boundary(output.len().saturating_sub(3_000))..]);
        }
    }
}

/// The lines that SIPp's requests share.
pub fn sipp_request(method: &str, number: u32, more: &str) -> String {
    let is_first = matches!(method, "INVITE" | "CANCEL");
    let (uri, route) = if is_first { ("sip:[service]@[remote_ip]:[remote_port]", "") } else { ("[next_url]", "[routes]\n") };
    let (branch, tag) =
        if is_first { (format!("z9hG4bK-[pid]-[call_number]-{number}"), "") } else { ("[branch]".into(), "[peer_tag_param]") };
    let again = if method == "ACK" { "" } else { " retrans=\"500\"" };
    format!(
        "<send{again}><![CDATA[\n{method} {uri} SIP/2.0\nVia: SIP/2.0/[transport] [local_ip]:[local_port];branch={branch}\n{route}\
         From: \"Wei\" <sip:+15550123@[local_ip]>;tag=[pid]-[call_number]\nTo: <sip:[service]@[remote_ip]>{tag}\nCall-ID: [call_id]\n\
         CSeq: {number} {method}\nContact: <sip:wei@[local_ip]:[local_port];transport=[transport]>\nMax-Forwards: 70\n\
         Content-Length: [len]\n{more}\n]]></send>\n"
    )
}

pub fn sipp_offer(port: &str) -> String {
    format!(
        "Content-Type: application/sdp\n\nv=0\no=- 1 1 IN IP4 127.0.0.1\ns=-\nc=IN IP4 127.0.0.1\nt=0 0\nm=audio {port} RTP/AVP 8 0\n"
    )
}

pub fn sipp(scenario: &str, arguments: &str) -> Program {
    sipp_at(lease_ports(10), scenario, arguments)
}

/// SIPp on the first of ten leased ports.
pub(crate) fn sipp_at(port: u16, scenario: &str, arguments: &str) -> Program {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("calls.xml"), format!("<?xml version=\"1.0\"?>\n<scenario>\n{scenario}</scenario>\n"))
        .expect("written");
    let own = format!("-i 127.0.0.1 -p {port} -mp {} -cp {} -ci 127.0.0.1", port + 2, port + 8);
    Program::start(dir, "sipp", &format!("-sf calls.xml {own} -nostdin -trace_msg -message_file messages {arguments}"))
}

/// SIPp calls, presses a key and waits to be hung up on. It cannot listen, so its description names our own port.
pub struct SippCaller {
    sipp: Program,
    pub audio: Audio,
}

impl SippCaller {
    pub fn call(server: &str, key: char) -> Self {
        let audio = Audio::new(CALLER);
        let scenario = [
            &sipp_request("INVITE", 1, &sipp_offer(&audio.port().to_string())),
            "<recv response=\"100\" optional=\"true\"/><recv response=\"200\" rrs=\"true\"/>",
            &sipp_request("ACK", 1, ""),
            &sipp_request("INFO", 2, &format!("Content-Type: application/dtmf-relay\n\nSignal={key}\nDuration=100")),
            "<recv response=\"200\"/><recv request=\"BYE\"/><send><![CDATA[\nSIP/2.0 200 OK\n[last_Via:]\n[last_From:]\n[last_To:]\n\
             [last_Call-ID:]\n[last_CSeq:]\nContent-Length: 0\n]]></send>",
        ];
        let sipp = sipp(&scenario.concat(), &format!("-s 15550100 -m 1 {server}"));
        let answer = until("an answer", || {
            Some(sipp.read("messages").split_once("o=tidegate")?.1.to_owned()).filter(|sdp| sdp.contains("a=ptime"))
        });
        audio.wire().kind = 8;
        audio.send_to(&answer);
        Self { sipp, audio }
    }

    /// Waits until the node has hung up, and asserts that SIPp saw nothing unexpected.
    pub fn ends_well(mut self) {
        assert!(until("SIPp's end", || self.sipp.child.try_wait().expect("a status")).success(), "{}", self.sipp.read("messages"));
    }
}

/// A phone that answers by itself and sends a tone.
pub struct Baresip {
    program: Program,
    pub port: u16,
}

impl Baresip {
    pub fn start(hertz: f32) -> Self {
        let (dir, port) = (tempfile::tempdir().expect("a directory"), lease_ports(10));
        write_wav(&dir.path().join("tone.wav"), &tone(hertz, 0..8_000).repeat(200));
        let (path, modules) = (
            dir.path().display(),
            "module g711.so\nmodule aufile.so\nmodule sndfile.so\nmodule_tmp account.so\nmodule_app menu.so",
        );
        let config =
            format!("sip_listen 127.0.0.1:{port}\nnet_interface 127.0.0.1\naudio_source aufile,{path}/tone.wav\nsnd_path {path}\n");
        // Its default range for audio includes the leased ports.
        fs::write(
            dir.path().join("config"),
            format!("{config}rtp_ports 61000-65000\nmodule_path /usr/lib/baresip/modules\n{modules}\n"),
        )
        .expect("written");
        fs::write(dir.path().join("accounts"), "<sip:agent@127.0.0.1>;regint=0;answermode=auto\n").expect("written");
        let program = Program::start(dir, "baresip", "-f DIR");
        until("baresip's listener", || std::net::TcpStream::connect(("127.0.0.1", port)).ok());
        Self { program, port }
    }
}

impl Listener for Baresip {
    /// Of its newest call.
    fn samples(&self) -> Vec<i16> {
        let files = fs::read_dir(self.program.dir.path()).expect("a directory").map(|entry| entry.expect("an entry").path());
        let newest: Option<PathBuf> = files.filter(|file| file.to_string_lossy().ends_with("-dec.wav")).max();
        let bytes = newest.map(|file| fs::read(file).expect("read")).unwrap_or_default();
        bytes.get(44..).unwrap_or_default().as_chunks().0.iter().map(|pair| i16::from_le_bytes(*pair)).collect()
    }
}
