//! Danger that a customer reports after a form, while waiting for a person, and customers who leave.

use super::{Customer, Site, example_site, get, ok, until, waits_for_ai};
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn a_danger_phrase_in_the_queue_gets_the_forms_class_queue_and_advice_once() {
    let site = example_site();
    waits_for_ai(&site);
    let node = site.start();
    let mut patient = Customer::visitor(&node).await;
    patient.asks(&node, "I need to see a doctor", "not medical advice").await;
    for (answer, next) in [("no", "main problem"), ("4", "How old"), ("30", "When did"), ("skip", "What else"), ("skip", "")] {
        patient.asks(&node, answer, next).await;
    }
    assert_eq!(patient.handed_over(&node), ["form", "nurses", "regular"]);
    patient.says(&node, "no chest pain").await;
    patient.asks(&node, "Why is nobody here?", "in the queue").await;
    assert_eq!(patient.handed_over(&node), ["form", "nurses", "regular"]);

    patient.asks(&node, "now I have chest pain and cannot breathe", "This may be an emergency").await;
    assert_eq!(patient.handed_over(&node), ["form", "emergency", "emergency"]);
    patient.says(&node, "the chest pain is worse").await;
    patient.asks(&node, "are you a robot?", "automatic").await;
    assert_eq!(patient.transcript(&node).to_string().matches("POSSIBLE DANGER").count(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn leaving_a_form_logs_its_summary_and_priority_answers_become_one_task() {
    let site = example_site();
    waits_for_ai(&site);
    // The second start hears the first customer's end again.
    for temperature in ["40", "37"] {
        let node = site.start();
        let mut patient = Customer::visitor(&node).await;
        patient.asks(&node, "I need to see a doctor", "not medical advice").await;
        for (answer, next) in [("no", "main problem"), ("Fever", "temperature"), (temperature, "How old")] {
            patient.asks(&node, answer, next).await;
        }
        ok(&node, &patient.token, "POST", "web/leave", json!({ "client_msg_id": "bye" }));
        until("the summary", || patient.transcript(&node).to_string().contains("stopped answering").then_some(()));
        let open = get(&node, Site::ADMIN, "~/contacts?queue=nurses")["contacts"].take();
        assert_eq!(open.as_array().expect("a list").len(), 1, "{open}");
        assert_eq!(open[0]["class"], "urgent");
        node.kill();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_person_is_promised_only_if_the_closed_queue_takes_the_contact() {
    let open_day = (jiff::Timestamp::now() + jiff::SignedDuration::from_hours(48)).strftime("%a").to_string().to_lowercase();
    for (setting, is_promised) in [("async = true", true), ("", false)] {
        let site = example_site();
        waits_for_ai(&site);
        let hours = format!("name = 'people'\nhours = 'later'\n{setting}\nwrap_up");
        site.edit("policy.toml", "name = \"people\"\nwrap_up", &hours);
        site.edit(
            "policy.toml",
            "[desk]",
            &format!("[[hours]]\nname = 'later'\nzone = 'UTC'\nopen = {{ {open_day} = '09:00-10:00' }}\n[desk]"),
        );
        let node = site.start();
        let customer = Customer::visitor(&node).await;
        customer.says(&node, "充电宝冒烟了").await;
        let transcript =
            until("the hand-over", || Some(customer.transcript(&node).to_string()).filter(|all| all.contains("handed_over")));
        assert_eq!([transcript.contains("正在为您转接"), !transcript.contains("refused")], [is_promised; 2], "{transcript}");
    }
}
