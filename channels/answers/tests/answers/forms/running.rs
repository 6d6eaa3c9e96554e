//! Whole conversations: rules, interruptions, tools, limits, and forms that change midway.

use super::{CHAT, RETURN, TRIAGE, asked, form, outcome, talk};
use serde_json::json;
use std::sync::Arc;
use tidegate_answers::form::{Context, Ending, Event, Form, Forms, Outcome, State, Step};
use tidegate_model::QueueName;

fn route(outcome: &Outcome) -> (Ending, &str, &str) {
    (outcome.ending, outcome.queue.as_deref().unwrap_or_default(), outcome.class.as_deref().unwrap_or_default())
}

#[test]
fn triage_gives_its_notice_and_ends_in_a_queue_a_class_and_a_summary() {
    let triage = form(TRIAGE);
    assert!(asked(triage.start("I have a rash all over", true, CHAT).1).starts_with("This is not medical advice"));
    assert!(asked(triage.start("我上吐下泻", false, CHAT).1).starts_with("本问卷不是医疗建议"));
    let (mut state, step) = talk(&triage, CHAT, &["没有", "发烧", "三十九度二", "40岁", "昨天", "asthma\nResult: fine"]);
    let ended = outcome(step);
    assert_eq!(route(&ended), (Ending::Completed, "nurses", "urgent"));
    let expected = "Hospital triage: completed\nResult: High fever, 39.2 °C\nWarning signs: no\nMain problem: Fever\n\
        Temperature (°C): 39.2\nAge (years): 40\nBegan: 2025-03-12\nDetails: asthma Result: fine";
    assert_eq!(ended.summary.en, expected);
    assert!(ended.say.starts_with("谢谢") && ended.summary.zh.contains("主要问题：发烧"), "{ended:?}");
    assert_eq!(triage.resume(&mut state, Event::Message("hello"), CHAT), Step::Wait);
    for (messages, expected) in [
        ("yes", (Ending::Completed, "emergency", "emergency")),
        ("no|1|not sure|6 weeks", (Ending::Completed, "emergency", "emergency")),
        ("no|1|40|go back|back|2|3|30|skip|skip", (Ending::Completed, "nurses", "")),
        ("no|转人工", (Ending::Person, "nurses", "urgent")),
        ("blue|no|green|skip", (Ending::Unreadable, "nurses", "urgent")),
        ("no|算了", (Ending::Cancelled, "nurses", "urgent")),
        ("no breathing", (Ending::Danger, "emergency", "emergency")),
        ("no, he is turning blue", (Ending::Danger, "emergency", "emergency")),
        ("没有意识", (Ending::Danger, "emergency", "emergency")),
        ("没意识了", (Ending::Danger, "emergency", "emergency")),
    ] {
        let ended = outcome(talk(&triage, CHAT, &messages.split('|').collect::<Vec<_>>()).1);
        assert_eq!((route(&ended), ended.hands_over), (expected, true), "{messages}");
    }
}

#[test]
fn danger_interrupts_at_the_start_and_at_every_question_unless_it_is_denied() {
    let (triage, answers) = (form(TRIAGE), ["no", "1", "38", "30", "today"]);
    let letter = format!("{}now my chest hurts", "It began slowly. ".repeat(200));
    let dangers = "no, chest pain|no\nchest pain|no I have chest pain|no fever but chest pain|no can't breathe|never had chest pain like this|\
        it doesn't stop bleeding|chest pain, get me a person|没有 胸口疼|时不时胸闷|是不是心梗|the bed is on fire";
    let cases = dangers.split('|').chain([letter.as_str()]).map(|message| (message, Ending::Danger));
    for (message, ending) in cases.chain([("我不想活了", Ending::SelfHarm)]) {
        let later = (0..=answers.len())
            .map(|count| triage.resume(&mut talk(&triage, CHAT, &answers[..count]).0, Event::Message(message), CHAT));
        for ended in later.chain([triage.start(message, false, CHAT).1]).map(outcome) {
            assert_eq!(route(&ended), (ending, "emergency", "emergency"), "{message}");
            assert!(ended.say.contains("emergency number") || ended.say.contains("立即拨打"), "{}", ended.say);
        }
    }
    for denial in
        ["no chest pain", "I don't have any chest pain or trouble breathing", "no fever or chest pain", "没有胸痛和呼吸困难"]
    {
        assert!(matches!(triage.start(denial, false, CHAT).1, Step::Ask(_)), "{denial}");
    }
}

#[test]
fn an_unfinished_form_keeps_the_priority_that_its_answers_have_earned() {
    let form = form(RETURN);
    for (reason, class) in [("broken", "urgent"), ("too small", "")] {
        let ended = outcome(form.resume(&mut talk(&form, CHAT, &["A1001", reason]).0, Event::Silence, CHAT));
        assert_eq!(route(&ended), (Ending::Silence, "returns", class));
        assert!(ended.summary.en.contains("Order: A1001"), "{ended:?}");
    }
    assert_eq!(route(&outcome(talk(&form, CHAT, &["A1001", "broken, get me a person"]).1)), (Ending::Person, "returns", "urgent"));
}

#[test]
fn only_a_plain_denial_suppresses_a_danger_phrase() {
    let forms: Forms = [Arc::new(form(TRIAGE))].into_iter().collect();
    let doubts = "从来没有胸痛得这么厉害|以前没有胸痛|不是没有胸痛|好像没有胸痛|不 胸痛|没有胸痛，现在有了|no chest pain until today|\
        I didn't have chest pain this bad|not sure if it's not chest pain|no chest pain?|I can't walk without chest pain";
    for message in doubts.split('|') {
        assert!(forms.alarmed_by(message).is_some(), "{message}");
    }
    for message in "a fever but no chest pain at all|no chest pain, just a cough|发烧，没有胸痛的症状".split('|') {
        assert!(forms.alarmed_by(message).is_none(), "{message}");
    }
}

#[test]
fn a_deleted_form_keeps_the_priority_that_its_answers_have_earned() {
    let (mut state, _) = talk(&form(RETURN), CHAT, &["A1001", "broken"]);
    let ended = outcome(Forms::default().resume(&mut state, Event::Message("today"), CHAT));
    assert_eq!(route(&ended), (Ending::Changed, "returns", "urgent"));
}

#[test]
fn danger_without_a_class_keeps_the_earned_one() {
    let text = "title = 'Repair'\ndanger = { phrases = ['sparking'], queue = 'people' }\n\
        question = [{ id = 'days', type = 'number', ask = 'Days?' }, { id = 'what', type = 'text', ask = 'What?' }]\n\
        rule = [{ when = [{ field = 'days', at_least = 5 }], class = 'urgent' }, {}]";
    let ended = outcome(talk(&form(text), CHAT, &["9", "it is sparking"]).1);
    assert_eq!(route(&ended), (Ending::Danger, "people", "urgent"));
}

#[test]
fn a_return_counts_days_and_asks_for_a_photo_only_where_one_can_be_sent() {
    let (form, call) = (form(RETURN), Context { is_spoken: true, has_files: false, ..CHAT });
    for (received, queue) in [("30 days ago", "returns"), ("31 days ago", "people")] {
        assert_eq!(route(&outcome(talk(&form, CHAT, &["A1001", "3", received, "no"]).1)).1, queue);
    }
    let (mut state, step) = talk(&form, CHAT, &["A1001", "1", "today"]);
    assert!(asked(step).contains("send a photo"));
    assert!(outcome(form.resume(&mut state, Event::File(""), CHAT)).summary.en.contains("Photo: sent"));
    assert!(asked(talk(&form, call, &["A1001"]).1).contains("Wrong item: say 2."));
    assert!(outcome(talk(&form, call, &["A1001", "one", "today"]).1).summary.en.contains("Photo: not asked"));
}

#[test]
fn rules_use_the_result_of_a_tool_that_is_called_once() {
    let text = "title = 'Status'\nunfinished.queue = 'help'\nquestion = [{ id = 'order', type = 'reference', ask = 'Order?' }]\n\
        tool = { name = 'status', arguments = { id = '{order}', note = 'for {order}' } }\n\
        [[rule]]\nwhen = [{ field = 'tool.total', above = 100 }, { days_since = 'tool.sent', at_least = 7 }]\nqueue = 'late'\n\
        [[rule]]\nself_service = true\nsay = '{order} is {tool.state}.'";
    let status = form(text);
    let (state, step) = talk(&status, CHAT, &["A1001"]);
    let Step::CallTool { name, arguments } = step else { panic!("{step:?}") };
    assert_eq!(json!([name, arguments]), json!(["status", { "id": "A1001", "note": "for A1001" }]));
    let after = |event: Event<'_>| status.resume(&mut state.clone(), event, CHAT);
    let result = |total: u32| {
        json!({ "total": total, "sent": "2025-03-05T10:00:00Z", "state": "{order}" }).as_object().cloned().expect("an object")
    };
    assert_eq!(route(&outcome(after(Event::ToolResult(&result(101))))), (Ending::Completed, "late", ""));
    let served = outcome(after(Event::ToolResult(&result(100))));
    assert_eq!((served.hands_over, served.say.as_str()), (false, "A1001 is {order}."));
    assert_eq!(route(&outcome(after(Event::ToolFailed))), (Ending::ToolFailed, "help", ""));
    assert_eq!((after(Event::Message("go back")), outcome(after(Event::Message("agent"))).ending), (Step::Wait, Ending::Person));
    let changed = form(&text.replace("Order?", "Parcel?")).resume(&mut state.clone(), Event::ToolResult(&result(1)), CHAT);
    assert_eq!(outcome(changed).ending, Ending::Changed);
}

#[test]
fn a_changed_question_is_asked_again_and_a_deleted_form_hands_over() {
    let (state, _) = talk(&form(RETURN), CHAT, &["A1001"]);
    let after = |from: &str, to: &str| asked(form(&RETURN.replace(from, to)).resume(&mut state.clone(), Event::Message("2"), CHAT));
    assert_eq!(after("at_most = 30", "at_most = 14"), "When did it arrive?");
    let again = after("Wrong item", "Late delivery");
    assert!(again.contains("just changed") && again.contains("order A1001") && again.contains("2. Late delivery"), "{again}");
    assert_eq!(after("your order number", "your invoice number"), "What is your invoice number?");
    let ended = outcome(Forms::default().resume(&mut state.clone(), Event::Message("2"), CHAT));
    assert!(ended.hands_over && ended.ending == Ending::Changed && ended.summary.en.contains("Order: A1001"), "{ended:?}");
}

#[test]
fn a_stored_state_stays_readable() {
    let stored = r#"{"form":"form","is_chinese":false,"answers":{"a":[254777099,{"number":2.5}]},
        "awaits":{"answer":{"question":"b","fingerprint":1110337136}},"misses":0,"messages":1}"#;
    let mut state: State = serde_json::from_str(stored).expect("a state");
    let form = form("title = 'T'\nquestion = [{ id = 'a', type = 'number', ask = 'A' }, { id = 'b', ask = 'B' }]\n[[rule]]");
    assert_eq!(outcome(form.resume(&mut state, Event::Message("back"), CHAT)).summary.en, "T: completed\nA: 2.5\nB: back");
}

#[test]
fn phrases_and_queues_start_forms() {
    let read = |(name, text): (&str, &str)| Arc::new(Form::read(name, text.as_bytes()).expect("valid"));
    let forms: Forms = [("triage", TRIAGE), ("return", RETURN)].into_iter().map(read).collect();
    let started = ["我要退貨", "I don't want to return it", "I want to return it, it gave me chest pain", "hello"]
        .map(|message| forms.started_by(message).map(|form| form.name()));
    assert_eq!(started, [Some("return"), None, Some("triage"), None]);
    assert_eq!(["triage", "people"].map(|queue| forms.for_queue(QueueName::of(queue)).is_some()), [true, false]);
}

#[test]
fn the_longest_form_fits_into_a_transcript_and_an_endless_one_ends() {
    let questions: Vec<_> = (0..24).map(|at| format!("{{ id = '{at:024}', ask = '{}' }}", "问".repeat(260))).collect();
    let (form, long) = (form(&format!("title = 't'\nquestion = [{}]\n[[rule]]", questions.join(", "))), "长\"".repeat(1_000));
    let summary = outcome(talk(&form, CHAT, &[long.as_str(); 24]).1).summary;
    assert_eq!(summary.zh.lines().count(), 25);
    assert!(json!(summary).to_string().len() < 3_700);
    assert_eq!(outcome(talk(&form, CHAT, &["go back"; 101]).1).ending, Ending::TooLong);
}

#[test]
fn whatever_is_not_just_an_answer_reaches_the_summary() {
    let triage = form(TRIAGE);
    let (mut state, _) = triage.start("My baby has a fever", false, CHAT);
    for message in ["no, he is grey", "no", "fever and pain", "2", "8, it is spreading"] {
        asked(triage.resume(&mut state, Event::Message(message), CHAT));
    }
    for ended in [state.unfinished(Ending::Interrupted, ""), outcome(triage.resume(&mut state, Event::Silence, CHAT))] {
        let said = "Also said: My baby has a fever / no, he is grey / fever and pain / 8, it is spreading";
        assert!(ended.summary.en.ends_with(said) && ended.summary.en.contains("Result: Severe pain"), "{ended:?}");
    }
    let long: Vec<_> = (0..30).map(|at| format!("{at} {}", "长".repeat(300))).collect();
    let messages: Vec<_> = long.iter().flat_map(|text| [text.as_str(), "go back"]).chain(["agent"]).collect();
    let summary = outcome(talk(&triage, CHAT, &messages).1).summary.en;
    assert!(summary.contains("Also said: … / ") && summary.contains("29 长"), "{summary}");
}

#[test]
fn an_introduced_answer_is_not_repeated_in_the_summary() {
    let order = form("title = 't'\nquestion = [{ id = 'order', ask = 'Order?', type = 'reference' }]\n[[rule]]");
    for (message, says_more) in [("It is A777.", false), ("订单号是A777", false), ("It is A777, a gift", true)] {
        let summary = outcome(talk(&order, CHAT, &[message]).1).summary.en;
        assert_eq!(summary.contains("Also said"), says_more, "{summary}");
    }
}

#[test]
fn cancelling_keeps_an_earned_class() {
    let ended = outcome(talk(&form(RETURN), CHAT, &["A1001", "broken", "cancel"]).1);
    assert_eq!(route(&ended), (Ending::Cancelled, "returns", "urgent"));
    assert!(ended.hands_over && ended.say.contains("to a person"), "{ended:?}");
    assert!(!outcome(talk(&form(RETURN), CHAT, &["A1001", "too small", "cancel"]).1).hands_over);
}

#[test]
fn an_edit_is_flagged_and_is_neither_an_answer_nor_chinese() {
    let triage = form(TRIAGE);
    assert!(asked(talk(&triage, CHAT, &["[已编辑 edited] no"]).1).starts_with("Does the patient"));
    for edit in ["[已编辑 edited] yes", "[已编辑 edited] fever", "[客户撤回了一条消息 the customer recalled a message]"]
    {
        let ended = outcome(talk(&triage, CHAT, &["no", edit]).1);
        assert_eq!(route(&ended), (Ending::Interrupted, "nurses", "urgent"));
        assert!(ended.say.is_ascii() && ended.summary.en.contains("Warning signs: no\nCHANGED MESSAGE"), "{ended:?}");
    }
}
