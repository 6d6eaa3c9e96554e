//! A phone registers at one node, and its calls are on another.

use super::stand::Stand;
use crate::support::sip::{AGENT, CALLER, COLLEAGUE, Listener, Program, tone, until, write_wav};
use crate::voice::phone::Phone;
use crate::voice::registrar::{PASSWORD, PHONE, desk_phone, listener, refer, register, result, send};
use crate::voice::{carrier, dial, line};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_phone_at_one_node_rings_and_consults_for_a_call_on_another() {
    let mut expert = Phone::new(COLLEAGUE);
    let stand = Stand::with(&line("weight = 3\ndial = ['+1555*']", &(carrier(&expert) + PHONE)), &[("phone.password", PASSWORD)]);
    let leader = stand.leader();
    let [own, other] = [1, 2].map(|step| stand.node((leader + step) % 3));
    let mut phone = desk_phone("127.0.0.2", listener(own));
    assert_eq!(register(&mut phone, PASSWORD, 120), 200);
    let _desk = own.desk("Lin").await;
    let (caller, _) = until("a call", || Some(dial(other, Phone::new(CALLER), "")).filter(|(_, answer)| answer.status() == 200));
    assert!(phone.answers().header("Contact").contains(&listener(own).to_string()));
    caller.hears(&[AGENT]);
    phone.hears(&[CALLER]);
    assert_eq!(phone.invite("", "sendonly").status(), 200);
    caller.hears_music();
    let first = (phone.call_id.clone(), phone.local.clone(), phone.remote.clone());
    std::thread::scope(|scope| {
        scope.spawn(|| expert.answers());
        assert_eq!(send(&mut phone, ("INVITE", "+15550177"), PASSWORD, "").status(), 200);
    });
    expert.hears(&[AGENT]);
    phone.hangs_up();
    expert.is_hung_up_on();
    (phone.call_id, phone.local, phone.remote) = first;

    // This node has neither the registration nor the call.
    let mut second = desk_phone("127.0.0.2", listener(stand.node(leader)));
    std::thread::scope(|scope| {
        scope.spawn(|| expert.answers());
        assert_eq!(send(&mut second, ("INVITE", "+15550177"), PASSWORD, "").status(), 200);
    });
    second.hears(&[COLLEAGUE]);
    assert_eq!((refer(&mut phone, "+15550177", Some(&second)), result(&mut phone)), (202, 200));
    phone.is_hung_up_on();
    second.is_hung_up_on();
    caller.hears(&[COLLEAGUE]);
    expert.hears(&[CALLER]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn baresip_registers_over_tcp_and_answers_a_call_on_another_node() {
    let stand = Stand::with(&line("weight = 3", PHONE), &[("phone.password", PASSWORD)]);
    let (own, dir) = (stand.leader(), tempfile::tempdir().expect("a directory"));
    write_wav(&dir.path().join("tone.wav"), &tone(AGENT, 0..8_000).repeat(100));
    let config = format!(
        "sip_listen 127.0.0.1:{}\nnet_interface 127.0.0.1\naudio_source aufile,tone.wav\nrtp_ports 61000-65000\n\
         module_path /usr/lib/baresip/modules\nmodule g711.so\nmodule aufile.so\nmodule_tmp account.so\nmodule_app menu.so\n",
        tidegate_harness::lease_ports(10)
    );
    let account = format!("<sip:101@{};transport=tcp>;auth_pass={PASSWORD};answermode=auto\n", listener(stand.node(own)));
    for (name, text) in [("config", config), ("accounts", account)] {
        std::fs::write(dir.path().join(name), text).expect("written");
    }
    let phone = Program::start(dir, "baresip", "-f DIR");
    stand.until(own, "the registration", |status| status["accounts"][0]["peers"][0]["up"] == true);
    let (_desk, other) = (stand.node(own).desk("Lin").await, stand.node((own + 1) % 3));
    let (caller, _) = until("a call", || Some(dial(other, Phone::new(CALLER), "")).filter(|(_, answer)| answer.status() == 200));
    caller.hears(&[AGENT]);
    drop(phone);
    stand.until(own, "the registration's end", |status| status["accounts"][0]["peers"][0]["up"] == false);
}

mod nightly {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_call_outlives_its_phones_node_and_ends_with_the_phones_audio() {
        let mut stand = Stand::with(&line("weight = 3", PHONE), &[("phone.password", PASSWORD)]);
        let leader = stand.leader();
        let own = (leader + 1) % 3;
        let mut phone = desk_phone("127.0.0.2", listener(stand.node(own)));
        assert_eq!(register(&mut phone, PASSWORD, 120), 200);
        let _desk = stand.node(leader).desk("Lin").await;
        let (mut caller, _) =
            until("a call", || Some(dial(stand.node(leader), Phone::new(CALLER), "")).filter(|(_, answer)| answer.status() == 200));
        phone.answers();
        caller.hears(&[AGENT]);
        stand.kill(own);
        caller.hears(&[AGENT]);
        let sink = Phone::new(COLLEAGUE);
        phone.audio.send_to(&sink.sdp("sendrecv"));
        caller.is_hung_up_on();
        let record = until("the call record", || stand.get(leader, "/v1/tenants/1/calls")["calls"].get(0).cloned());
        assert_eq!(record["cause"], "agent");
    }
}
