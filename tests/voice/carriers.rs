//! Strict carriers, played by SIPp. A scenario fails on any message that it does not expect.

use super::phone::{Phone, Sip};
use super::{Centre, LOOPBACK, phones, site};
use crate::serve::configured::Site;
use crate::support::sip::{AGENT, Audio, CALLER, Listener, Program, sipp, sipp_at, sipp_offer, sipp_request, tone, until};
use serde_json::json;
use tidegate_harness::lease_ports;

const CONTACT: &str = "[local_ip]:[local_port];transport=[transport]";
const ANSWERED: &str = r#"<recv response="100" optional="true"/><recv response="200" rrs="true"/>"#;
/// Keeps what later responses and requests need of an INVITE.
const INVITED: &str = r#"<recv request="INVITE" rrs="true"><action>
    <ereg regexp=".*" search_in="hdr" header="Via:" assign_to="via"/><ereg regexp=".*" search_in="hdr" header="CSeq:" assign_to="cseq"/>
    <ereg regexp=".*" search_in="hdr" header="From:" assign_to="from"/><ereg regexp=".*" search_in="hdr" header="To:" assign_to="to"/>
    </action></recv>"#;
const ACK: &str = r#"<recv request="ACK"/>"#;
const PASSWORD: &str = "a-password-of-some-length";

fn send(head: &str, more: &str) -> String {
    // SIPp drops the headers that follow a length of zero.
    let (headers, body) = more.split_once("\n\n").unwrap_or((more, ""));
    let head = format!("{head}\nCall-ID: [call_id]\nContact: <sip:far@{CONTACT}>\n{headers}");
    format!("<send><![CDATA[\n{}\nContent-Length: [len]\n\n{body}\n]]></send>\n", head.trim_end())
}

/// A response to the last request.
fn reply(status: &str, more: &str) -> String {
    send(&format!("SIP/2.0 {status}\n[last_Via:]\n[last_From:]\n[last_To:]\n[last_CSeq:]"), more)
}

/// A response to the INVITE.
fn progress(status: &str, more: &str) -> String {
    send(&format!("SIP/2.0 {status}\nVia:[$via]\nFrom:[$from]\nTo:[$to];tag=far\nCSeq:[$cseq]"), more)
}

/// A request of the called side, and the status that it must get.
fn asks(method: &str, number: u32, more: &str, status: u16) -> String {
    let via = "Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch]";
    let head = format!("{method} [next_url] SIP/2.0\n{via}\nFrom:[$to];tag=far\nTo:[$from]\nCSeq: {number} {method}");
    format!("{}<recv response=\"{status}\"/>", send(&head, more))
}

fn accepts(method: &str) -> String {
    format!("<recv request=\"{method}\"/>{}", reply("200 OK", ""))
}

fn sdp(audio: &Audio) -> String {
    audio.wire().kind = 8;
    sipp_offer(&audio.port().to_string())
}

/// A call to the node, up to its ACK.
fn calls(more: &str) -> String {
    [&sipp_request("INVITE", 1, more), ANSWERED, &sipp_request("ACK", 1, "")].concat()
}

/// The newest message in SIPp's log that has this text.
#[track_caller]
fn logged(sipp: &Program, text: &str) -> Sip {
    until(text, || {
        let log = sipp.read("messages");
        Some(Sip(log.rsplit("----------").find(|entry| entry.contains(text))?.split_once("\n\n")?.1.to_owned()))
    })
}

#[track_caller]
fn passes(sipp: &mut Program) {
    assert!(until("SIPp's end", || sipp.child.try_wait().expect("a status")).success(), "{}", sipp.read("messages"));
}

fn call_in(centre: &Centre, scenario: &str) -> Program {
    sipp(scenario, &format!("-s 15550100 -m 1 {}", centre.node.line["sip"].as_str().expect("a listener")))
}

/// A site whose one trunk has these further keys, and the phone of its seat 1.
fn site_with(keys: &str, trunk: &str) -> (Site, Phone) {
    let agent = Phone::new(AGENT);
    let dial = if trunk.contains("server") { "dial = ['+1555*']" } else { "" };
    let site = site(&format!("{dial}\n{keys}"), &format!("{LOOPBACK}{trunk}\n{}", phones(&[agent.uri()])));
    std::fs::write(site.path("trunk.password"), PASSWORD).expect("written");
    (site, agent)
}

/// An agent's call to a customer behind SIPp.
struct Dialled {
    centre: Centre,
    agent: Phone,
    carrier: Program,
}

impl Dialled {
    fn to(scenario: &[&str]) -> Self {
        let port = lease_ports(10);
        let (site, agent) =
            site_with("", &format!("server = 'sip:127.0.0.1:{port}'\nusername = 'shop'\npassword_file = 'trunk.password'"));
        Self::over(sipp_at(port, &scenario.concat(), "-m 1"), Centre::of(site), agent)
    }

    fn over(carrier: Program, centre: Centre, mut agent: Phone) -> Self {
        centre.act(1, &json!({ "act": "sign_in" }));
        let answer = centre.desk(1, "lines/hotline/calls", &json!({ "id": "a", "number": "+15550123" }));
        assert!(answer.status < 300, "{}", answer.text);
        agent.answers();
        Self { centre, agent, carrier }
    }

    #[track_caller]
    fn talks_to(&self, customer: &Audio) {
        self.centre.told("answered");
        customer.send_to(&logged(&self.carrier, "o=tidegate").0);
        customer.hears(&[AGENT]);
        self.agent.hears(&[CALLER]);
    }

    #[track_caller]
    fn ends(&mut self) {
        self.agent.hangs_up();
        passes(&mut self.carrier);
        self.centre.is_clean();
    }
}

#[test]
fn responses_go_to_the_port_in_via_unless_it_asks_for_rport() {
    let (centre, mut listener) = (Centre::open("", ""), Phone::new(0.0));
    let port = listener.socket.local_addr().expect("bound").port();
    let invite = sipp_request("INVITE", 1, &sipp_offer("[media_port]")).replace("[local_port];branch", &format!("{port};branch"));
    passes(&mut call_in(&centre, &(invite.replace(";branch", ";rport;branch") + ANSWERED)));
    assert!(!listener.has("SIP/2.0"));
    for (number, status) in [("15550199", "SIP/2.0 404"), ("15550100", "SIP/2.0 200")] {
        passes(&mut call_in(&centre, &invite.replace(" retrans=\"500\"", "").replace("[service]", number)));
        assert!(!listener.expect(status).header("Via").contains("rport"));
    }
}

#[test]
fn requests_in_a_dialog_go_to_the_port_in_contact_or_in_the_first_route() {
    let ((site, mut agent), mut listener) = (site_with("", ""), Phone::new(0.0));
    let (centre, audio, at) = (Centre::of(site), Audio::new(0.0), listener.socket.local_addr().expect("bound"));
    centre.ready(1);
    for (scenario, uri) in [
        (calls(&sdp(&audio)).replace(CONTACT, &at.to_string()), format!("sip:wei@{at}")),
        (calls(&format!("Record-Route: <sip:{at};lr>\n{}", sdp(&audio))), "sip:wei@127.0.0.1".to_owned()),
        (calls(&format!("Record-Route: <sip:strict@{at}>\n{}", sdp(&audio))), format!("sip:strict@{at}")),
    ] {
        passes(&mut call_in(&centre, &scenario));
        agent.answers();
        audio.hears(&[AGENT]);
        agent.hangs_up();
        let bye = listener.expect(&format!("BYE {uri}"));
        listener.reply(&bye, "200 OK", "");
        centre.is_clean();
    }
}

#[test]
fn a_caller_may_require_reliable_responses() {
    let centre = Centre::open("", "");
    let call = calls(&format!("Require: 100rel\n{}", sipp_offer("[media_port]")));
    passes(&mut call_in(&centre, &[&call, &sipp_request("BYE", 2, ""), r#"<recv response="200"/>"#].concat()));
}

#[test]
fn each_reliable_response_gets_one_prack() {
    let customer = Audio::new(CALLER);
    let first = progress("183 Session Progress", &format!("Require: 100rel\nRSeq: 7\n{}", sdp(&customer)));
    let (second, prack) = (progress("180 Ringing", "Require: 100rel\nRSeq: 8"), accepts("PRACK"));
    let mut call = Dialled::to(&[INVITED, &first, &prack, &first, &second, &prack, &progress("200 OK", ""), ACK, &accepts("BYE")]);
    call.talks_to(&customer);
    call.ends();
    assert!(logged(&call.carrier, "INVITE sip:").header("Supported").contains("100rel"));
    for (text, sequence) in [("RAck: 7 1 INVITE", "2 PRACK"), ("RAck: 8 1 INVITE", "3 PRACK"), ("BYE sip:", "4 BYE")] {
        assert_eq!(logged(&call.carrier, text).header("CSeq"), sequence);
    }
}

#[test]
fn the_description_in_183_holds_when_200_has_none() {
    let customer = Audio::new(CALLER);
    let mut call =
        Dialled::to(&[INVITED, &progress("183 Session Progress", &sdp(&customer)), &progress("200 OK", ""), ACK, &accepts("BYE")]);
    call.talks_to(&customer);
    call.ends();
}

#[test]
fn an_update_while_ringing_moves_the_audio_once_our_offer_is_answered() {
    let (announcement, customer) = (Audio::new(0.0), Audio::new(CALLER));
    let mut call = Dialled::to(&[
        INVITED,
        &progress("180 Ringing", ""),
        &asks("UPDATE", 1, "", 200),
        &asks("UPDATE", 2, &sdp(&customer), 491),
        &progress("183 Session Progress", &sdp(&announcement)),
        &asks("UPDATE", 3, &sdp(&customer), 200),
        &progress("200 OK", &sdp(&announcement)),
        ACK,
        &accepts("BYE"),
    ]);
    call.talks_to(&customer);
    call.ends();
}

#[test]
fn ringing_after_early_media_is_heard_and_can_be_cancelled() {
    let mut call = Dialled::to(&[
        INVITED,
        &progress("183 Session Progress", &sipp_offer("[media_port]")),
        &progress("180 Ringing", ""),
        &accepts("CANCEL"),
        &progress("487 Request Terminated", ""),
        ACK,
    ]);
    logged(&call.carrier, "180 Ringing");
    call.agent.hears(&[]);
    call.agent.hears_music();
    call.ends();
}

const MENU: &str = "[tenant.voice.menu.main]\nprompt = 'menu.wav'\ntimeout_s = 60\nkeys.2.queue = 'billing'\n";

#[test]
fn keys_count_under_our_payload_number_when_the_answer_names_another() {
    let (centre, caller) = (Centre::open("", MENU), Phone::new(0.0));
    let answer = sdp(&caller.audio).replace("AVP 8 0", "AVP 8 96\na=rtpmap:96 telephone-event/8000");
    let mut carrier = call_in(&centre, &[&sipp_request("INVITE", 1, ""), ANSWERED, &sipp_request("ACK", 1, &answer)].concat());
    passes(&mut carrier);
    caller.audio.send_to(&logged(&carrier, "a=rtpmap:101 telephone-event").0);
    caller.hears(&[super::MENU]);
    caller.presses("2");
    centre.told("queued");
    assert_eq!(centre.contacts()[0]["queue"], "billing");
}

#[test]
fn an_ims_caller_has_tel_uris_an_asserted_number_and_keys_as_tones() {
    let (centre, audio) = (Centre::open("", MENU), Audio::new(0.0));
    let identity = "P-Asserted-Identity: <sip:jo@ims.carrier.example>, <tel:+1-555-0142;cpc=ordinary>";
    let scenario = calls(&format!("{identity}\nP-Called-Party-ID: <tel:+1-555-0100>\n{}", sdp(&audio)));
    let scenario = scenario.replace("<sip:[service]@[remote_ip]>", "<tel:0177;phone-context=+1555>").replace("[service]", "pilot");
    let mut carrier = call_in(&centre, &scenario);
    passes(&mut carrier);
    audio.send_to(&logged(&carrier, "o=tidegate").0);
    audio.hears(&[super::MENU]);
    audio.wire().speech = tone(697.0, 0..960).into_iter().zip(tone(1_336.0, 0..960)).map(|(low, high)| low + high).collect();
    assert_eq!(centre.told("queued")[0], "started +15550142\nWei");
    assert_eq!(centre.contacts()[0]["queue"], "billing");
}

#[test]
fn a_name_that_lacks_its_quotes_is_taken() {
    let centre = Centre::open("", "");
    for (count, (written, name)) in
        (1..).zip([("ROE, JO", "ROE, JO"), ("Jo (Mobile)", "Jo (Mobile)"), (r#""Jo "JR" Roe""#, "Jo JR Roe")])
    {
        let scenario = calls(&sipp_offer("[media_port]")).replace("Contact:", "Contact: \"Wei\"").replace("\"Wei\"", written);
        passes(&mut call_in(&centre, &scenario));
        until("its conversation", || (centre.conversations().len() == count).then_some(()));
        assert_eq!(centre.told("queued")[0], format!("started +15550123\n{name}"));
    }
}

#[test]
fn an_ims_trunk_registers_and_calls_along_its_service_route() {
    const LOGIN: &str = "861055500142@ims.carrier.example";
    const PUBLIC: &str = "<sip:+861055500142@ims.carrier.example>";
    let (port, customer) = (lease_ports(10), Audio::new(CALLER));
    let verified = format!(
        r#"<recv request="REGISTER"><action><verifyauth assign_to="right" username="{LOGIN}" password="{PASSWORD}"/></action></recv>
        <nop test="right" next="right"/><recv request="NEVER" timeout="1"/><label id="right"/>"#
    );
    let scenario = [
        r#"<recv request="REGISTER" optional="true" next="register"/>"#,
        INVITED,
        &progress("200 OK", &sdp(&customer)),
        ACK,
        &accepts("BYE"),
        r#"<nop next="end"/><label id="register"/>"#,
        &reply("401 Unauthorized", r#"WWW-Authenticate: Digest realm="ims.carrier.example",nonce="bm9uY2U=",qop="auth,auth-int""#),
        &verified,
        &reply("200 OK", "Service-Route: <sip:edge.ims.carrier.example;lr>, <sip:orig@core.ims.carrier.example;lr>"),
        r#"<label id="end"/><nop/>"#,
    ];
    let trunk = format!(
        "server = 'sip:127.0.0.1:{port}'\ndomain = 'ims.carrier.example'\nfrom_user = '+861055500142'\nidentity = 'asserted'\n\
         register = true\nusername = '{LOGIN}'\npassword_file = 'trunk.password'"
    );
    let (carrier, (site, agent)) = (sipp_at(port, &scenario.concat(), "-m 2"), site_with("", &trunk));
    let centre = Centre::of(site);
    logged(&carrier, "Service-Route");
    assert_eq!(logged(&carrier, "REGISTER sip:ims.carrier.example SIP").header("To"), PUBLIC);
    let mut call = Dialled::over(carrier, centre, agent);
    call.talks_to(&customer);
    call.ends();
    let invite = logged(&call.carrier, "INVITE sip:+15550123@ims.carrier.example");
    let route: Vec<_> = invite.0.lines().filter_map(|line| line.strip_prefix("Route: ")).collect();
    assert_eq!(route, ["<sip:edge.ims.carrier.example;lr>", "<sip:orig@core.ims.carrier.example;lr>"]);
    assert!(invite.header("From").starts_with(PUBLIC) && invite.header("Contact").starts_with("<sip:+861055500142@"), "{invite:?}");
    assert_eq!(invite.header("P-Asserted-Identity"), "<sip:+15550100@ims.carrier.example>");
    assert_eq!(logged(&call.carrier, "BYE sip:").header("Route"), "");
}

#[test]
fn a_call_survives_a_longer_session_interval_and_two_challenges() {
    let customer = Audio::new(CALLER);
    let refuses = |status, more| [INVITED, &progress(status, more), ACK].concat();
    let mut call = Dialled::to(&[
        &refuses("422 Session Interval Too Small", "Min-SE: 3600"),
        &refuses("407 Proxy Authentication Required", r#"Proxy-Authenticate: Digest realm="edge", nonce="1", qop="auth""#),
        &refuses("401 Unauthorized", r#"WWW-Authenticate: Digest realm="core", nonce="2""#),
        INVITED,
        &progress("200 OK", &sdp(&customer)),
        ACK,
        &accepts("BYE"),
    ]);
    call.talks_to(&customer);
    call.ends();
    let invite = logged(&call.carrier, "INVITE sip:");
    assert_eq!([invite.header("Min-SE"), invite.header("Session-Expires")], ["3600", "3600;refresher=uac"]);
    assert!(invite.header("Proxy-Authorization").contains("nc=00000002") && invite.header("Authorization").contains("core"));
    assert_eq!(logged(&call.carrier, "ACK sip:").header("Authorization"), invite.header("Authorization"));
}

#[test]
fn a_login_that_was_used_is_challenged_again() {
    let centre = Centre::of(site_with("", "challenge = true\nusername = 'shop'\npassword_file = 'trunk.password'").0);
    let scenario = [
        &sipp_request("INVITE", 1, &sipp_offer("[media_port]")),
        r#"<recv response="401" auth="true"/>"#,
        &sipp_request("INVITE", 2, &format!("[authentication username=shop password={PASSWORD}]\n{}", sipp_offer("[media_port]"))),
        ANSWERED,
    ];
    let mut carrier = call_in(&centre, &scenario.concat());
    passes(&mut carrier);
    let first = logged(&carrier, "Authorization:");
    let again = Phone { call_id: first.header("Call-ID").to_owned(), ..Phone::new(0.0) };
    let (_, response) = super::dial(&centre.node, again, &format!("Authorization: {}\r\n", first.header("Authorization")));
    assert_eq!(response.status(), 401);
}

/// A trunk over TLS. SIPp has the first port, the relay in front of it the second, and the node may listen on the last.
fn behind_tls(port: u16, keys: &str) -> (Program, Centre, Phone) {
    let (site, agent) = site_with(keys, &format!("server = 'sips:127.0.0.1:{}'\nca_file = 'certificate.pem'", port + 1));
    let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=sip -keyout key.pem -out certificate.pem \
                   -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";
    let [scratch, dir] = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
    let mut openssl = Program::start(scratch, "openssl", request);
    assert!(openssl.child.wait().expect("a status").success());
    for name in ["certificate.pem", "key.pem"] {
        [site.path(name), dir.path().join(name)].iter().for_each(|path| std::fs::write(path, openssl.read(name)).expect("written"));
    }
    std::fs::write(dir.path().join("relay.py"), include_str!("tls_relay.py")).expect("written");
    let relay = Program::start(dir, "python3", &format!("relay.py {} {port} {}", port + 1, port + 9));
    until("the relay", || relay.read("output").contains("listening").then_some(()));
    (relay, Centre::of(site), agent)
}

#[test]
fn a_closed_tls_connection_of_ours_is_opened_again_so_that_the_carrier_can_hang_up() {
    let (port, offer) = (lease_ports(10), sipp_offer("[media_port]"));
    let refreshed = format!("<recv request=\"INVITE\"/>{}{ACK}", reply("200 OK", &offer));
    let carrier =
        sipp_at(port, &[INVITED, &progress("200 OK", &offer), ACK, &refreshed, &asks("BYE", 1, "", 200)].concat(), "-m 1");
    let (_relay, centre, agent) = behind_tls(port, "");
    let mut call = Dialled::over(carrier, centre, agent);
    passes(&mut call.carrier);
    call.agent.is_hung_up_on();
    call.centre.told("ended customer");
}

#[test]
fn a_call_outlives_the_carriers_tls_connection_and_ends_on_a_new_one() {
    let (port, audio) = (lease_ports(10), Audio::new(0.0));
    let keys =
        format!("sip.tls_listen = '127.0.0.1:{}'\nsip.certificate_file = 'certificate.pem'\nsip.key_file = 'key.pem'", port + 9);
    let (relay, centre, mut agent) = behind_tls(port, &keys);
    let scenario = (calls(&sdp(&audio)) + &accepts("BYE")).replace(CONTACT, "[remote_ip]:[remote_port];transport=tls");
    let mut carrier = sipp_at(port, &scenario, &format!("-s 15550100 -m 1 127.0.0.1:{}", port + 1));
    until("the connection's end", || relay.read("output").contains("closed").then_some(()));
    centre.ready(1);
    agent.answers();
    audio.hears(&[AGENT]);
    agent.hangs_up();
    passes(&mut carrier);
    centre.is_clean();
}
