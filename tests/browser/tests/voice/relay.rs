//! Browsers at home, behind a NAT that passes no UDP: three network namespaces, with the node and coturn in the office.

use super::sip::{AGENT, CALLER, Program, until};
use super::{TAP, accept, hears, with_microphone};
use crate::controls::shop::is_isolated;
use crate::support::{chat, desk, says};
use std::net::TcpStream;
use std::process::Command;
use tidegate_browser::{Browser, CONFIG, Cutter, Node, patient};

const SECRET: &str = "0123456789abcdef0123456789abcdef";

/// The test's own namespace is the home. The office has no route to it, so only translated packets are answered.
const NETWORK: &str = "ip netns add router; ip netns add office
    ip link add name eth0 type veth peer name lan netns router
    ip -n router link add name wan type veth peer name eth0 netns office
    ip address add 192.168.1.2/24 dev eth0; ip link set eth0 up
    ip -n router address add 192.168.1.1/24 dev lan; ip -n router link set lan up
    ip -n router address add 192.0.2.1/24 dev wan; ip -n router link set wan up
    ip -n office address add 192.0.2.10/24 dev eth0; ip -n office address add 192.0.2.20/24 dev eth0
    ip -n office link set eth0 up; ip -n office link set lo up
    ip route add default via 192.168.1.1
    ip netns exec router sh -c 'echo 1 > /proc/sys/net/ipv4/ip_forward'
    ip netns exec router nft 'table ip nat { chain out { type nat hook postrouting priority 100; oif wan masquerade random; }; }'
    ip netns exec router nft 'table ip wall { chain through { type filter hook forward priority 0; meta l4proto udp drop; }; }'";

const IS_RELAYED: &str = "peer.getStats().then((all) => {
    const pair = all.get([...all.values()].find((one) => one.type === 'transport').selectedCandidatePairId);
    return all.get(pair.localCandidateId).relayProtocol === 'tcp';
})";
const IS_LIVE: &str = "document.querySelector('.calling[data-state=live]')";

fn shell(script: &str) {
    let ran = Command::new("sh").args(["-exc", script]).output().expect("a shell");
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
}

/// The pages come through a forwarder on localhost, where a browser gives them the microphone without HTTPS.
async fn office(ice: &str) -> (Node, Cutter) {
    tidegate_harness::require(&["nft"]);
    shell(NETWORK);
    let config = format!(
        "{CONFIG}\n[[tenant.voice]]\nname = 'hotline'\naccount = 50\nnumbers = ['100']\nsip.listen = '192.0.2.10:0'\n\
         click_to_call = ['shop']\n{ice}\n[[tenant.voice.trunk]]\naddresses = ['127.0.0.1']\n"
    );
    let node = Node::in_namespace("office", "192.0.2.10:0", &config, &patient(), &[("turn.secret", SECRET)]).await;
    let pages = Cutter::before(node.address()).await;
    (node, pages)
}

async fn customer(node: &Node, pages: &Cutter) -> Browser {
    let browser = with_microphone(node, CALLER, 390).await;
    chat(&browser, pages.base()).await;
    browser.run(TAP, vec![]).await;
    browser
}

#[tokio::test(flavor = "multi_thread")]
async fn without_udp_an_agent_and_a_customer_hear_each_other_through_coturn() {
    tidegate_harness::require(&["turnserver"]);
    if !is_isolated() {
        return;
    }
    let (node, pages) = office("ice = { urls = ['turn:192.0.2.20:3478?transport=tcp'], secret_file = 'turn.secret' }").await;
    let arguments = format!(
        "netns exec office turnserver -n --listening-ip=192.0.2.20 --relay-ip=192.0.2.20 --realm=turn.example.com \
         --use-auth-secret --static-auth-secret={SECRET} --no-tcp-relay --denied-peer-ip=0.0.0.0-255.255.255.255 \
         --allowed-peer-ip=192.0.2.10 --no-cli --no-tls --no-dtls --log-file=stdout --pidfile=DIR/pid --db=DIR/users"
    );
    let _coturn = Program::start(tempfile::tempdir().expect("a directory"), "ip", &arguments);
    until("coturn's listener", || TcpStream::connect("192.0.2.20:3478").ok());
    let (agent, customer) = (with_microphone(&node, AGENT, 1440).await, customer(&node, &pages).await);
    desk(&agent, pages.base(), node.agent(0)).await;
    agent.run(TAP, vec![]).await;
    agent.press("#ready").await;
    customer.press("#call").await;
    agent.until(super::RINGS).await;
    accept(&agent).await;
    for (browser, other) in [(&agent, CALLER), (&customer, AGENT)] {
        hears(browser, other).await;
        assert_eq!(browser.ask(IS_RELAYED).await, true);
    }
    agent.end().await;
    customer.end().await;
}

/// The browser takes 15 seconds to give up.
mod nightly {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn without_turn_a_call_fails_until_the_nat_passes_udp() {
        if !is_isolated() {
            return;
        }
        let (node, pages) = office("").await;
        let customer = customer(&node, &pages).await;
        let was_live = customer.watch(IS_LIVE).await;
        customer.press("#call").await;
        customer.until(&says("body", "The call could not connect")).await;
        assert_eq!(customer.ask(was_live).await, false);
        shell("ip netns exec router nft delete table ip wall");
        // The node may still be ending the first call.
        customer.until(&format!("document.querySelector('#call')?.click() ?? {IS_LIVE}")).await;
        assert_eq!(customer.ask(IS_RELAYED).await, false);
        customer.end().await;
    }
}
