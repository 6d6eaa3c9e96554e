//! SIPp as callers, baresip as agents, and Kamailio as proxy and registrar.

use super::{Centre, LOOPBACK, metric, phones, site};
use crate::support::sip::{
    AGENT, Baresip, CALLER, COLLEAGUE, Listener, Program, SippCaller, sipp, sipp_offer, sipp_request, until,
};
use serde_json::json;
use tidegate_harness::lease_ports;

const MENU: &str = "[tenant.voice.menu.main]\nprompt = 'menu.wav'\ntimeout_s = 60\nkeys.2.queue = 'billing'\n";
const PASSWORD: &str = "a-password-of-some-length";
const LOGIN: &str = "username = 'shop'\npassword_file = 'trunk.password'\n";

/// It records its route. The line registers at it with a login, and its agents are the numbers 201 and 202.
fn kamailio(port: u16, agents: &[Baresip; 2]) -> Program {
    let modules = ["tm", "sl", "rr", "pv", "textops", "siputils", "usrloc", "registrar", "auth"]
        .map(|name| format!("loadmodule \"{name}.so\"\n"));
    let config = format!(
        "listen=udp:127.0.0.1:{port}\nchildren=1\ndisable_tcp=yes\nauto_aliases=no\n{}request_route {{
          if (has_totag()) {{ if (loose_route() || t_check_trans()) t_relay(); else sl_send_reply(\"404\", \"No route\"); exit; }}
          if (is_method(\"CANCEL\")) {{ t_relay(); exit; }}
          if (is_method(\"REGISTER\")) {{
            if (!pv_www_authenticate(\"carrier\", \"{PASSWORD}\", \"0\")) www_challenge(\"carrier\", \"1\"); else save(\"location\");
            exit;
          }}
          if ($rU =~ \"^20\" && !pv_proxy_authenticate(\"carrier\", \"{PASSWORD}\", \"0\")) {{ proxy_challenge(\"carrier\", \"1\"); exit; }}
          record_route();
          if ($rU == \"201\") $ru = \"sip:agent@127.0.0.1:{}\";
          else if ($rU == \"202\") $ru = \"sip:agent@127.0.0.1:{}\";
          else if (!lookup(\"location\", \"sip:shop@127.0.0.1\")) {{ sl_send_reply(\"404\", \"Not registered\"); exit; }}
          t_relay();
        }}\n",
        modules.concat(),
        agents[0].port,
        agents[1].port
    );
    let dir = tempfile::tempdir().expect("a directory");
    std::fs::write(dir.path().join("proxy.cfg"), config).expect("written");
    Program::start(dir, "/usr/sbin/kamailio", "-f DIR/proxy.cfg -DD -E -Y DIR -w DIR")
}

fn talk_hold_and_transfer(centre: &Centre, server: &str, [agent, colleague]: &[Baresip; 2]) {
    let caller = SippCaller::call(server, '2');
    caller.audio.hears_music();
    assert_eq!(centre.contacts()[0]["queue"], "billing");
    centre.ready(1);
    for _ in 0..2 {
        caller.audio.hears(&[AGENT]);
        agent.hears(&[CALLER]);
        centre.control(1, "hold");
        caller.audio.hears_music();
        agent.hears(&[]);
        centre.control(1, "resume");
    }
    centre.ready(2);
    centre.act(1, &json!({ "act": "transfer", "claim": centre.first(1, "claims")["claim"], "to": { "seat": "2" } }));
    caller.audio.hears(&[COLLEAGUE]);
    colleague.hears(&[CALLER]);
    centre.control(2, "hang_up");
    caller.ends_well();
    centre.is_clean();
    centre.told("ended served");
}

#[test]
fn sipp_presses_a_key_and_talks_to_baresip_before_and_after_hold_and_transfer() {
    let agents = [AGENT, COLLEAGUE].map(Baresip::start);
    let uris = [format!("sip:agent@127.0.0.1:{}", agents[0].port), format!("sip:agent@127.0.0.1:{};transport=tcp", agents[1].port)];
    let centre = Centre::open("", &format!("{MENU}{}", phones(&uris)));
    talk_hold_and_transfer(&centre, centre.node.line["sip"].as_str().expect("a listener"), &agents);
}

#[test]
fn the_same_works_through_kamailio_at_which_the_line_registers() {
    let (agents, port) = ([AGENT, COLLEAGUE].map(Baresip::start), lease_ports(10));
    let trunk = format!("[[tenant.voice.trunk]]\nserver = 'sip:127.0.0.1:{port}'\nregister = true\n{LOGIN}");
    let (site, _proxy) = (site("", &format!("{trunk}{MENU}{}", phones(&["201".into(), "202".into()]))), kamailio(port, &agents));
    std::fs::write(site.path("trunk.password"), "wrong").expect("written");
    let centre = Centre::of(site);
    let account = |centre: &Centre| centre.get("/v1/status")["accounts"][0].to_string();
    until("the refusal", || account(&centre).contains("check username and password_file").then_some(()));
    centre.node.kill();
    std::fs::write(centre.site.path("trunk.password"), PASSWORD).expect("written");
    let (centre, mut probe) = (Centre::of(centre.site), super::phone::Phone::new(0.0));
    probe.peer = ([127, 0, 0, 1], port).into();
    until("the registration", || (probe.ask("OPTIONS", "", "").status() == 200).then_some(()));
    talk_hold_and_transfer(&centre, &format!("127.0.0.1:{port}"), &agents);
}

#[test]
fn a_trunk_without_an_address_proves_its_login() {
    let site = site("", &format!("[[tenant.voice.trunk]]\nchallenge = true\n{LOGIN}"));
    std::fs::write(site.path("trunk.password"), PASSWORD).expect("written");
    let centre = Centre::of(site);
    for (password, status) in [("a-guess", 403), (PASSWORD, 200)] {
        let scenario = [
            &sipp_request("INVITE", 1, &sipp_offer("[media_port]")),
            "<recv response=\"401\" auth=\"true\"/>",
            &sipp_request(
                "INVITE",
                2,
                &format!("[authentication username=shop password={password}]\n{}", sipp_offer("[media_port]")),
            ),
            &format!("<recv response=\"100\" optional=\"true\"/><recv response=\"{status}\"/>"),
        ];
        let mut caller =
            sipp(&scenario.concat(), &format!("-s 15550100 -m 1 {}", centre.node.line["sip"].as_str().expect("a listener")));
        assert!(caller.child.wait().expect("a status").success(), "{}", caller.read("messages"));
        assert_eq!(centre.contacts().len(), usize::from(status == 200));
    }
}

/// Callers and agents lose 5 % of their packets. A fifth of the callers cancel, and the others hang up at a random time.
fn lossy_calls(count: u64) {
    const AGENTS: u64 = 40;
    let (dir, port) = (tempfile::tempdir().expect("a directory"), lease_ports(10));
    let _phones = Program::start(
        dir,
        "sipp",
        &format!("-sn uas -i 127.0.0.1 -p {port} -mp {} -cp {} -ci 127.0.0.1 -lost 5 -nostdin", port + 2, port + 8),
    );
    let site = site(
        "sip.media_timeout_s = 8\nsip.calls_max = 4000",
        &format!("{LOOPBACK}{}", phones(&vec![format!("sip:agent@127.0.0.1:{port}"); AGENTS as usize])),
    );
    (4..=AGENTS)
        .for_each(|seat| super::append(&site, "tidegate.toml", &format!("[[tenant.agent]]\nseat = {seat}\nname = 'A{seat}'\n")));
    let centre = Centre::of(site);
    (1..=AGENTS).for_each(|seat| centre.ready(seat));
    let invite = sipp_request("INVITE", 1, &sipp_offer("[media_port]"));
    let scenario = [
        // The choice comes first, because SIPp aborts a call whose response arrives at a `nop`.
        "<nop next=\"cancel\" chance=\"0.2\"/>",
        &invite,
        "<recv response=\"100\" optional=\"true\"/><recv response=\"200\" rrs=\"true\"/>",
        &sipp_request("ACK", 1, ""),
        "<pause distribution=\"uniform\" min=\"0\" max=\"2500\"/>",
        &sipp_request("BYE", 2, ""),
        "<recv response=\"200\" next=\"end\"/><label id=\"cancel\"/>",
        &invite,
        "<recv response=\"100\"/>",
        &sipp_request("CANCEL", 1, ""),
        "<recv response=\"200\"/><label id=\"end\"/><nop/>",
    ];
    let server = centre.node.line["sip"].as_str().expect("a listener");
    let mut callers =
        sipp(&scenario.concat(), &format!("-s 15550100 -m {count} -r 100 -l 2000 -lost 5 -recv_timeout 10000 {server}"));
    callers.child.wait().expect("a status");
    centre.is_clean();
    until("every transaction's end", || {
        (metric(&centre.metrics(), "tidegate_queue_length{queue=\"voice_transactions\"") == 0).then_some(())
    });
    let (metrics, answered) = (centre.metrics(), centre.get("/v1/status")["accounts"][0]["inbound"]["answered"].clone());
    let [offered, exited, open] =
        ["offered_total", "exited_total", "open"].map(|name| metric(&metrics, &format!("tidegate_contacts_{name}")));
    println!("{}", metrics.lines().filter(|line| line.starts_with("tidegate_contacts_exited")).collect::<Vec<_>>().join("\n"));
    assert_eq!((json!(offered), exited, open), (answered, offered, 0));
    assert!((count * 9 / 10..=count).contains(&offered), "{offered} of {count}");
    assert!(metric(&metrics, "tidegate_contacts_exited_total{tenant=\"1\",exit=\"served\"") > 0);
    for seat in (1..=AGENTS).map(|seat| centre.seat(seat)) {
        assert_eq!((&seat["offers"], &seat["claims"]), (&json!([]), &json!([])), "{seat}");
    }
}

#[test]
fn lossy_calls_leave_nothing_behind() {
    lossy_calls(500);
}

mod nightly {
    #[test]
    fn ten_thousand_lossy_calls_leave_nothing_behind() {
        super::lossy_calls(10_000);
    }
}
