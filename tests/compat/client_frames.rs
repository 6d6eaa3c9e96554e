//! The frames that a released chat page or desk may send are still accepted, and their fields still read.
//!
//! The samples have every frame type, field and listed value. Leaving out one field at a time shows which are required.

use super::facts::Facts;
use super::schema::entries;
use serde_json::Value;
use tidegate_channels::{NameTable, desk, web};

const CHAT: &str = r#"
{"type":"hello","token":"t","after":7}
{"type":"begin","client_msg_id":"m","with":"bot","queue":"q","class":"c","preferred":"1f","tags":["t"],"skills":{"s":5}}
{"type":"begin","client_msg_id":"m","with":"queue"}
{"type":"request_agent","client_msg_id":"m","queue":"q","class":"c","preferred":"1f","tags":["t"],"skills":{"s":5}}
{"type":"message","client_msg_id":"m","text":"您好"}
{"type":"message","client_msg_id":"m","file":"HASH","name":"a.png","media_type":"image/png"}
{"type":"call_back","client_msg_id":"m","after_ms":60000}
{"type":"leave","client_msg_id":"m"}
{"type":"answer","client_msg_id":"m","contact":3,"question":"solved","value":1}
{"type":"answer","client_msg_id":"m","contact":3,"question":"satisfied","value":5}
{"type":"answer","client_msg_id":"m","contact":3,"question":"recommends","value":10}
{"type":"ack","n":7}
{"type":"message","client_msg_id":"m","text":"Yes","reply_to":4}
{"type":"availability","queue":"q"}
{"type":"typing"}
{"type":"ping"}
"#;

const DESK: &str = r#"
{"type":"sign_in","token":"t","resume":"r","after":{"0000000000000000000000000000002a":7}}
{"type":"presence","command_id":"c","state":"ready"}
{"type":"presence","command_id":"c","state":"paused","reason":"lunch"}
{"type":"accept","command_id":"c","offer":"1f"}
{"type":"decline","command_id":"c","offer":"1f","reason":"busy"}
{"type":"send","command_id":"c","claim":"a","text":"您好","draft":3}
{"type":"send","command_id":"c","claim":"a","file":"HASH","name":"a.png","media_type":"image/png"}
{"type":"whisper","command_id":"c","claim":"a","text":"您好"}
{"type":"transfer","command_id":"c","claim":"a","to":{"queue":"q"}}
{"type":"transfer","command_id":"c","claim":"a","to":{"seat":"2"}}
{"type":"invite","command_id":"c","claim":"a","seat":"2","role":"consult"}
{"type":"invite","command_id":"c","claim":"a","seat":"2","role":"conference"}
{"type":"order","command_id":"c","claim":"a","kind":"refund","urgency":"urgent","text":"Call back"}
{"type":"order","command_id":"c","claim":"a","kind":"refund","urgency":"normal"}
{"type":"end","command_id":"c","claim":"a"}
{"type":"wrap_up","command_id":"c","claim":"a","code":"sold"}
{"type":"snooze","command_id":"c","claim":"a","for_ms":60000}
{"type":"snooze","command_id":"c","claim":"a","until":"2030-01-31T09:00:00+08:00"}
{"type":"take","command_id":"c","conversation":"0000000000000000000000000000002a","contact":3}
{"type":"take","command_id":"c","conversation":"0000000000000000000000000000002a","contact":"4"}
{"type":"pick","command_id":"c","conversation":"0000000000000000000000000000002a"}
{"type":"close","command_id":"c","claim":"a","reason":"spam"}
{"type":"close","command_id":"c","claim":"a","reason":"no_reply_needed"}
{"type":"away","command_id":"c","away":true}
{"type":"away","command_id":"c","away":false}
{"type":"watch_lists"}
{"type":"sign_out","command_id":"c"}
{"type":"follow","conversation":"0000000000000000000000000000002a","after":3}
{"type":"dismiss","claim":"a","n":3}
{"type":"typing","claim":"a"}
{"type":"ping"}
"#;

fn describe<T: PartialEq>(facts: &mut Facts, client: &str, samples: &str, decode: impl Fn(&[u8]) -> Option<T>) {
    let read = |frame: &Value| decode(frame.to_string().as_bytes());
    let mut seen = Vec::new();
    for sample in samples.trim().lines() {
        let frame: Value = serde_json::from_str(&sample.replace("HASH", &"9f".repeat(32))).expect("JSON");
        let whole = read(&frame).unwrap_or_else(|| panic!("the {client} frame {sample} is refused"));
        assert!(!seen.contains(&whole), "the {client} frame {sample} is read as an earlier sample");
        let subject = format!("{client} {sample}");
        for (field, _) in entries(&frame) {
            let mut shorter = frame.clone();
            shorter.as_object_mut().expect("an object").remove(field);
            let without = read(&shorter);
            if without.is_none() {
                facts.add(&subject, format!("!requires {field}"));
            }
            // Leaving out a field changes nothing only if the sample has its default.
            facts.add(&subject, format!("{} {field}", if without.as_ref() == Some(&whole) { "default" } else { "reads" }));
        }
        seen.push(whole);
    }
}

#[test]
fn released_client_frames_are_still_read() {
    let (mut facts, names) = (Facts::default(), NameTable::default());
    describe(&mut facts, "chat", CHAT, |bytes| web::frame::decode(bytes).ok());
    describe(&mut facts, "desk", DESK, |bytes| desk::frame::decode(bytes, &names).ok());
    facts.assert_compatible("client-frames");
}
