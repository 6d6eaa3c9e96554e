//! The room for recordings: its default, the warning before it is full, and what shows when it is.

use crate::serve::configured::Site;
use crate::serve::mail::{Smtp, WEI, letter};
use crate::support::run::tidegate_in;
use crate::support::sip::{AGENT, Listener, until};
use crate::voice::phone::Phone;
use crate::voice::{Centre, append, metric, phones, prompt, site, story};
use serde_json::{Value, json};

/// What `doctor` says of the room.
fn finding(site: &Site) -> Value {
    let config = site.path("tidegate.toml");
    let ran = tidegate_in(["doctor", "--json", "--timeout=120", "-c", config.to_str().expect("UTF-8")], &[("PATH", "")]);
    let report: Value = serde_json::from_str(&ran.out).expect("JSON");
    report["findings"].as_array().expect("findings").iter().find(|one| one["subject"] == "recordings/1").expect("a finding").clone()
}

fn line_status(centre: &Centre) -> Value {
    let status = centre.get("/v1/status");
    status["accounts"].as_array().expect("accounts").iter().find(|one| one.to_string().contains("hotline")).expect("a line").clone()
}

#[test]
fn the_default_quota_is_half_of_the_disk() {
    let centre = Centre::open("record = true", "");
    let disk = rustix::fs::statvfs(centre.site.path("")).expect("a disk");
    let bytes = (disk.f_blocks * disk.f_frsize / 2).max(10 << 30);
    assert_eq!(metric(&centre.metrics(), "tidegate_queue_limit{queue=\"file_bytes\""), bytes);
    let finding = finding(&centre.site);
    assert!(finding["status"] == "ok" && finding.to_string().contains(&format!("quota of {} MiB", bytes >> 20)), "{finding}");
}

#[test]
fn a_filling_quota_is_announced_and_a_lost_recording_is_marked() {
    let mut agent = Phone::new(AGENT);
    let site = site("record = true", &phones(&[agent.uri()]));
    prompt(&site, "prompts/en/consent", 0.0, 20);
    let mailbox = "[[tenant.email]]\nname = 'mail'\naccount = 25\naddress = 'support@shop.example'\nqueue = 'billing'\n\
                   smtp.listen = '127.0.0.1:0'\nsend.directory = 'sent'";
    append(&site, "tidegate.toml", &format!("\n{mailbox}\n[files]\nlargest_mib = 2\ntenant_mib = 5\n"));
    let centre = Centre::of(site);
    let long = letter(WEI, "long", &[], &"a line of text\n".repeat(70_000));
    assert!(Smtp::connect(centre.node.line["smtp"].as_str().expect("a listener")).send(WEI, &long).starts_with("250"));
    let warned = until("the warning", || Some(line_status(&centre)).filter(|line| line.to_string().contains("about 3 more days")));
    assert_eq!(warned["state"], "ok");
    let finding = finding(&centre.site);
    assert!(finding["status"] == "warning" && finding.to_string().contains("about 3 more days"), "{finding}");

    let set_quota = |mib: u32| {
        let body = json!({ "settings": { "files_mib": mib } }).to_string();
        let answer =
            centre.node.admin_request("PUT", "/v1/tenants/1/resources/quotas/default", Site::ADMIN, "application/json", &body);
        assert!(answer.status < 300, "{}", answer.text);
    };
    let mut call = || {
        let mut caller = centre.call();
        let conversation = until("the call", || {
            let mut all = centre.conversations().into_iter();
            all.find(|id| {
                story(&centre.items(id)).last().is_some_and(|last| last == "queued") && centre.items(id)[0]["item"] == "call"
            })
        });
        centre.act(1, &json!({ "act": "assign", "conversation": conversation }));
        agent.answers();
        caller.hears(&[AGENT]);
        caller.hangs_up();
        agent.is_hung_up_on();
        until("its end", || Some(story(&centre.items(&conversation))).filter(|story| story.contains(&"ended customer".to_owned())))
    };
    centre.act(1, &json!({ "act": "sign_in" }));
    set_quota(1);
    until("the quota", || line_status(&centre).to_string().contains("about 0 more days").then_some(()));
    let lost = call();
    assert!(
        lost.ends_with(&["recording_started", "recording_lost", "ended served", "ended customer"].map(str::to_owned)),
        "{lost:?}"
    );
    let line = line_status(&centre);
    assert!(line["state"] == "failing" && line.to_string().contains("file quota of 1 MiB is full"), "{line}");
    assert_eq!(line["inbound"]["recordings_lost"], 1);

    set_quota(1_000);
    until("the quota", || (!line_status(&centre).to_string().contains("more day")).then_some(()));
    let kept = call();
    assert!(kept.ends_with(&["recording_started", "recording", "ended served", "ended customer"].map(str::to_owned)), "{kept:?}");
    assert_eq!(line_status(&centre)["state"], "ok");
}
