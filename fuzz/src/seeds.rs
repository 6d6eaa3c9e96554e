//! The seeds of every target: small good inputs, made by the code that writes the format.
//!
//! They stand as files in `corpus/<target>/`, where libFuzzer and the plain run read them; `TIDEGATE_BLESS=1 cargo test -p
//! tidegate-fuzz` writes those that are missing or old. Inputs that once broke something stand beside them and stay.

use tidegate_core::{payload, policy};
use tidegate_exchange::book::template::template;
use tidegate_exchange::columns::write_table;
use tidegate_exchange::problem::Language;
use tidegate_journal::frame::{self, Seal};
use tidegate_model::call::{Call, CallEvent};
use tidegate_model::codec;
use tidegate_model::file::{FileHash, FileRef};
use tidegate_model::identity::{Evidence, Witness};
use tidegate_model::ids::{
    ClaimId, CommandId, ConversationId, EffectId, EventId, IdentityId, OfferId, SeatId, Seq, TenantId, Term,
};
use tidegate_model::input::{
    Admin, ContactRequest, EffectOutcome, EffectResult, EffectResults, FirstOwner, Inbound, InboundAct, Input, MoveAct, SeatAct,
    SeatInput,
};
use tidegate_model::limits::Limits;
use tidegate_model::output::{About, Gravity, Presence};
use tidegate_model::policy::{AccountProfile, AgentProfile, Delivery, Requirement};
use tidegate_model::provider::Undelivered;
use tidegate_model::survey::{Question, Word};
use tidegate_model::time::{Millis, Timestamp};
use tidegate_model::{AccountId, CellId, ContactId, CustomerId, Level, ReasonName};
use tidegate_model_client::standin::TRANSCRIPTS;
use tidegate_router::events::{Event, EventNo, Fact, encode_record};
use tidegate_router::webhook::{Letter, Pending, Secret, Standing, Subscription, encode_letters};
use tidegate_sim::run::{Alone, Outcome, RunConfig, simulate};
use tidegate_sim::trace::HEADER;
use tidegate_wire::frame::{Answer, Ask, Beat, Done, End, Frame, GiveUp, Hello, Item, Leave, Open, Prefer, Said};

use crate::mutate::Random;
use crate::targets::tenant::POLICIES;

const MAIL_HTML: [&str; 2] = [
    "<table><tr><td colspan=2 dir=rtl><p>a &amp; b<img src='cid:logo' alt=x width=9><ol start=3><li><a hr\
     ef='https://a.example/?a&b'>c</a><img src='data:image/png;base64,AA=='></table>",
    "<script>a('<b>')</script><style>p{}</style><b onclick=a() style='b:url(//t)'><img src=https://t.exam\
     ple/a onerror=a()><a href=' java&#115;cript:a()'>x</a><svg><!--<i>-->&#13;<pre>",
];

const MAIL: &[u8] = b"From: =?gb2312?B?zfU=?= <a@b.example>\r\nSubject: =?utf-8?Q?=E4=BD?=\r\n =?utf-8?B?oA==?= \xc4\xe3\r\n\
    References: <1@b> <2@b>\r\nAuthentication-Results: mx; spf=pass (a) x=\"b\"\r\nContent-Type: multipart/mixed; boundary=m\r\n\r\n\
    --m\r\nContent-Type: text/plain; charset=hz\r\n\r\n~{Dc:C~}\r\n-- \r\nA\r\nOn 2026-12-01, b wrote:\r\n> c\r\n\
    --m\r\nContent-Type: text/html\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n<div><a href=3Da>b=\r\n</a></div>\r\n\
    --m\r\nContent-Type: message/rfc822; name=a.eml\r\nContent-Transfer-Encoding: base64\r\n\r\nVG86IGEKCmI=\r\n--m--\r\n";

const SIP: &str = "INVITE sip:1@a SIP/2.0\r\nv: SIP / 2.0 / UDP [::1] : 5060 ;branch=z9hG4bK1;rport\r\nf: \"W\\\"\" <sip:w@b>\r\n ;tag=1\r\n\
    To: sip:1@a\r\ni: c\r\nCSeq: 1 INVITE\r\nm: <sip:w@b;lr>;q=1, <tel:+1>\r\nRequire: timer\r\nc: application/sdp\r\nl: 3\r\n\r\nv=0";
const SDP: &str = "v=0\r\nc=IN IP4 192.0.2.7\r\nm=video 9 RTP/AVP 31\r\nm=audio 4000 RTP/AVP 96 8 101\r\na=rtpmap:96 PCMU/8000\r\n\
    a=rtpmap:101 telephone-event/8000\r\na=rtcp:4003\r\na=sendonly\r\n";

const TOOL: &str = r#"{"type":"object","required":["a"],"properties":{"a":{"type":["string","null"],"maxLength":3},"b":{"type":"array","items":{"type":"number","minimum":0},"maxItems":2},"c":{"enum":[1,"x"]}}}
{"a":"好","b":[1.0,2e0],"c":1}"#;

/// The seeds of a target, each with the name of its file. Empty for a name that is no target.
#[must_use]
pub fn seeds(target: &str) -> Vec<(String, Vec<u8>)> {
    match target {
        "entry_codec" => entries(),
        "sip_message" => vec![
            ("invite".into(), SIP.into()),
            ("response".into(), SIP.replacen("INVITE sip:1@a SIP/2.0", "SIP/2.0 200 OK", 1).into()),
        ],
        "sdp_offer" => vec![("held".into(), SDP.into())],
        "rtp_packet" => vec![("extended".into(), b"\xb1\x80\0\x01\0\0\0\xa0ssrccsrc\xbe\xde\0\x01wordaudio\0\x02".into())],
        "wav_file" => vec![
            ("pcm".into(), tidegate_media::wav::pcm(&[1, -2, 300, -32_768], 16_000)),
            ("mu-law".into(), tidegate_media::wav::mu_law(b"audio")),
        ],
        "mail_message" => vec![("mixed".into(), MAIL.into())],
        "mail_html" => vec![("allowed".into(), MAIL_HTML[0].into()), ("active".into(), MAIL_HTML[1].into())],
        "mail_post" => vec![
            ("form".into(), b"--x\r\nContent-Disposition: form-data; name=\"email\"\r\n\r\nTo: a\r\n--x--".into()),
            ("encoded".into(), b"a=1&body-mime=To%3A+a".into()),
        ],
        "journal_frames" => vec![("frames".into(), frames())],
        "journal_damage" => vec![
            ("clean".into(), (0..200_u8).collect()),
            ("damaged".into(), (0..400_u32).map(|at| (at * 37 % 251) as u8).collect()),
        ],
        "journal_life" => vec![
            ("cuts".into(), (0..240_u32).map(|at| (at * 73 % 249) as u8).collect()),
            // Append and sync, a failing sync, a cut; then on a full disk with short writes.
            (
                "faults".into(),
                b"\x00\x01\x00\x41\x10\x02\x07\x0B\x00\x00\x00\x00\x42\x08\x01\x07\x0F\x01\x02\x03\x04\x0D\x00\x09\x00\x03\x00"
                    .to_vec(),
            ),
        ],
        "replica_records" => replica_samples("record"),
        "replica_messages" => replica_samples("question").into_iter().chain(replica_samples("answer")).collect(),
        "policy_text" => policies().map(|(name, policy)| (name, policy.into_bytes())).collect(),
        "payloads" => payloads(),
        "tenant_inputs" => (0..8_u64).map(|seed| (format!("day-{seed}"), day(seed))).collect(),
        "bank_trace" => vec![("rows".into(), trace().into_bytes()), ("crlf".into(), trace().replace('\n', "\r\n").into_bytes())],
        "contact_csv" => vec![
            ("utf-8".into(), [b"\x00".as_slice(), CONTACTS.as_bytes()].concat()),
            ("marked".into(), [b"\x00\xef\xbb\xbf".as_slice(), CONTACTS.as_bytes()].concat()),
            // The same in GB18030: a queue of complaints.
            (
                "gb18030".into(),
                b"\x02time,class,outcome,wait_s,handle_s\n2026/11/11 9:05,\xcd\xb6\xcb\xdf,\xbd\xd3\xcd\xa8,12,180\n".to_vec(),
            ),
        ],
        "interval_text" => {
            INTERVALS.iter().map(|(name, first, text)| ((*name).into(), [&[*first], text.as_bytes()].concat())).collect()
        }
        "parquet_files" => {
            let own = write_table(Vec::new(), ROSTER, &["start", "end"]).expect("a table");
            let marked = write_table(Vec::new(), "\u{feff}\u{feff}queue,offered\na,1\n", &[]).expect("a table");
            // Written by others: see the tests of tidegate-exchange.
            let polars = include_bytes!("../../sim/exchange/tests/columns/polars.parquet");
            let duckdb = include_bytes!("../../sim/exchange/tests/columns/duckdb.parquet");
            let older = include_bytes!("../../sim/exchange/tests/columns/fastparquet.parquet");
            [("own", &own[..]), ("marked", &marked), ("polars", polars), ("duckdb", duckdb), ("int96", older)]
                .map(|(name, file)| (name.into(), described_first(file)))
                .into()
        }
        "workbook_parts" => vec![
            ("sheet".into(), [b"\x00".as_slice(), SHEET.as_bytes()].concat()),
            ("whole".into(), [b"\x04".as_slice(), &template(Language::English).expect("a workbook")].concat()),
        ],
        "scenario_text" => vec![
            ("n-model".into(), include_bytes!("../../examples/scenarios/n-model.toml").to_vec()),
            ("hotline".into(), include_bytes!("../../examples/scenarios/hotline.toml").to_vec()),
            ("three-tiers".into(), include_bytes!("../../examples/scenarios/three-tiers.toml").to_vec()),
        ],
        "simulation_results" => vec![("mmcab".into(), simulation())],
        "report_pages" => {
            let head = br#"{"version":"0.1.0","language":"en","file":"mmcab.toml"}"#;
            vec![
                ("data".into(), [head, b"\n".as_slice(), &simulation()].concat()),
                ("page".into(), b"<!doctype html><template id=\"data\">".to_vec()),
            ]
        }
        "faq_files" => vec![
            ("toml".into(), [b"\x00".as_slice(), FAQ.as_bytes()].concat()),
            (
                "csv".into(),
                b"\x01id,question,answer,also\nr,refund?,soon,money back|\nr,my money?,,\n,ship?,today,\n,ship?,later,\n".to_vec(),
            ),
            // 问题,答案 and one row, in GB18030.
            ("gb18030".into(), b"\x01\xce\xca\xcc\xe2,\xb4\xf0\xb0\xb8\n\xcd\xcb\xbf\xee,\xc8\xfd\xcc\xec\n".to_vec()),
        ],
        "customer_text" => ["轉 人 工！！ ＡＧＥＮＴ", "i didn't make this payment", "İ \u{200b}ﬁ 𝐀 ก็ 👍🏽"]
            .iter()
            .enumerate()
            .map(|(at, text)| (format!("message-{at}"), text.as_bytes().to_vec()))
            .collect(),
        "model_answers" => {
            let transcripts = TRANSCRIPTS.iter().filter(|one| one.bytes.len() < 4_096);
            transcripts.map(|one| (one.name.replace('.', "-"), [b"\x05".as_slice(), one.bytes].concat())).collect()
        }
        "tool_schemas" => vec![("order".into(), TOOL.into())],
        "review_rules" => vec![("rules".into(), RULES.into())],
        "roster_csv" => vec![("day".into(), ROSTER.into())],
        "web_frames" => vec![("conversation".into(), WEB.into())],
        "wechat_fields" => WECHAT.iter().map(|(name, body)| ((*name).into(), (*body).into())).collect(),
        "wechat_envelope" => {
            let plain = |length: u8, message: &[u8], padding: u8| {
                let mut plain = [&[7; 16][..], &[0, 0, 0, length], message, b"wx"].concat();
                plain.resize(plain.len() + usize::from(padding), padding);
                plain
            };
            vec![
                ("good".into(), plain(5, b"hello", 5)),
                ("long-padding".into(), plain(10, &[b'x'; 10], 32)),
                ("lying-length".into(), plain(99, b"hello", 5)),
            ]
        }
        "desk_frames" => vec![("shift".into(), DESK.into())],
        "tokens" => vec![("minted".into(), vec![0; 8]), ("edited".into(), b"\x01\x07\x00\x01\x02\x03\x20\x00\x00\x41".to_vec())],
        "kit_callbacks" => {
            let messages = [
                r#"{"event":"im_receive_msg","from_user_id":"w","to_user_id":"1","content":"{\"message_type\":\"text\",\"text\":\"hi\"}"}"#,
                r#"{"entry":[{"changes":[{"value":{"metadata":{"phone_number_id":"1"},"messages":[{"from":"w","id":"m"}]}}]}]}"#,
                "MessageSid=m&From=w&To=1&Body=hi",
            ];
            // The first byte chooses a profile, the second where the query ends.
            let seed = |(at, text): (usize, &&str)| (format!("message-{at}"), [&[[1, 8, 6][at], 0], text.as_bytes()].concat());
            messages.iter().enumerate().map(seed).collect()
        }
        "kit_profiles" => {
            tidegate_channels::kit::BUILTIN.iter().map(|(name, text)| ((*name).into(), text.as_bytes().to_vec())).collect()
        }
        "uploads" => vec![
            ("text".into(), [b"\x03".as_slice(), "你好, plain text\r\n".repeat(600).as_bytes()].concat()),
            ("png".into(), b"\x07\x89PNG\r\n\x1a\n and more".to_vec()),
            ("page".into(), b"\x01<!DOCTYPE html><script>".to_vec()),
        ],
        "event_records" => vec![("record".into(), encode_record(Seq(6), Timestamp(1_000), &events()))],
        "webhook_files" => hook_files(),
        "event_places" => ["0", "4711-2", "18446744073709551615-4294967295", "contact.*", "https://example.com/hook"]
            .into_iter()
            .enumerate()
            .map(|(at, text)| (format!("place-{at}"), text.into()))
            .collect(),
        "file_records" => {
            let facts = FileRef { hash: FileHash([7; 32]), bytes: 4_711, media_type: "image/png", name: "发票.png" };
            let record = tidegate_router::blobs::store::encode_record(facts, 1_000);
            // Without its checksum the target puts one behind it, and a changed content is reached.
            vec![("record".into(), record.clone()), ("content".into(), record[..record.len() - 16].to_vec())]
        }
        "sealed_texts" => vec![
            ("text".into(), "我的订单什么时候发货？".into()),
            ("sealed".into(), [b"\xff\x01".as_slice(), &[0; 60]].concat()),
            ("slot".into(), [b"\x01\0\0\0\x01\0\0\0\x07".as_slice(), &[0; 119]].concat()),
        ],
        "trace_headers" => vec![
            ("parent".into(), b"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01".to_vec()),
            ("later".into(), b"cc-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00-more".to_vec()),
            ("file".into(), b"# headers\nauthorization: Bearer abc\r\nx-shop: a:b\n".to_vec()),
        ],
        "api_tokens" => vec![
            ("whole".into(), format!("tg_0123456789ab_{}", "0f".repeat(32)).into_bytes()),
            ("short".into(), b"tg_0123456789ab_".to_vec()),
        ],
        "audit_records" => vec![("asked".into(), RECORD.into())],
        "masking" => vec![
            ("numbers".into(), "1 3800 1380-00 ID 11010519491231002X, 4111 1111 1111 1111 tg_0123456789ab_00".into()),
            ("words".into(), "lin@shop.example eyJhbGciOiJIUzI1NiJ9.e30.c2ln １３８".into()),
        ],
        "unit_text" => ["1h30m", "4.2/min", "100/30min", "80/20s", "5%", "2分钟"]
            .into_iter()
            .enumerate()
            .map(|(at, text)| (format!("text-{at}"), text.into()))
            .collect(),
        "wire_frames" => vec![("every-kind".into(), wire_frames())],
        "wire_links" => (0..4_u64)
            .map(|seed| {
                let mut random = Random::new(seed);
                (format!("story-{seed}"), (0..3_000).map(|_| random.number() as u8).collect())
            })
            .collect(),
        _ => Vec::new(),
    }
}

/// One frame of every kind between nodes, behind the length of the pieces in which they come.
fn wire_frames() -> Vec<u8> {
    let (link, term, cell, number) = (3, 2, 5, 1);
    let body = bytes::Bytes::from_static(b"body");
    let hello = Hello { version_newest: 1, version_oldest: 1, node: 7, release: "0.1".into(), ..Hello::default() };
    let frames = [
        Frame::Hello(hello),
        Frame::Ask(Ask { number, service: 1, cell, deadline_ms: 500, body: body.clone() }),
        Frame::Answer(Answer { number, refusal: 4, body: body.clone() }),
        Frame::GiveUp(GiveUp { number }),
        Frame::Beat(Beat { said: vec![Said { cell, body: body.clone() }, Said::default()] }),
        Frame::Open(Open { link, cell, term }),
        Frame::Item(Item { link, term, number, body }),
        Frame::Done(Done { link, term, received: 1, done: 1 }),
        Frame::End(End { link, reason: 2, term }),
        Frame::Prefer(Prefer {}),
        Frame::Leave(Leave {}),
    ];
    let mut stream = bytes::BytesMut::from(&[7_u8][..]);
    frames.into_iter().for_each(|frame| frame.write(&mut stream));
    stream.to_vec()
}

/// A result of two short days.
fn simulation() -> Vec<u8> {
    let text = include_str!("../../examples/scenarios/mmcab.toml").replace("length = \"8h\"", "length = \"1h\"");
    let scenario = tidegate_sim::scenario::parse("mmcab", &text).expect("the example is good");
    let policy = scenario.policy_text.clone().expect("its policy is inside");
    let setup = tidegate_sim::floor::Setup::new(scenario, "mmcab", &text, "policy", &policy).expect("the example is good");
    let config = RunConfig { seed: 1, replications: 2, antithetic: false, precision: None, shard: (1, 1) };
    let outcome = Outcome::new(&setup, "00".into(), 1, false, simulate(&setup, &config, &Alone));
    serde_json::to_vec(&outcome).expect("a result is JSON")
}

fn events() -> Vec<Event> {
    let conversation = ConversationId(0xada << 64);
    let facts = [
        Fact::ConversationOpened { conversation, account: AccountId(1) },
        Fact::ContactBegan { conversation, n: 1, contact: ContactId(9) },
        Fact::MessageFromAgent { conversation, n: 2, seat: SeatId(77) },
        Fact::PresenceChanged { seat: SeatId(77), presence: Presence::Ready },
        Fact::PolicyActivated { hash: [7; 32], steps_remapped: 2 },
    ];
    let event = |(index, fact)| {
        let no = EventNo { seq: Seq(7), index: index as u32 };
        Event { no, tenant: TenantId(1), at: Timestamp(1_000), fact }
    };
    facts.into_iter().enumerate().map(event).collect()
}

fn hook_files() -> Vec<(String, Vec<u8>)> {
    let events = events();
    let subscription = Subscription {
        id: 1,
        tenant: TenantId(1),
        url: "https://example.com/hook".into(),
        types: vec!["contact.*".into()],
        include_bodies: true,
        pause: None,
        secrets: vec![Secret { text: "whsec_QUJDREVGR0hJSktMTU5PUFFSU1RVVldY".into(), until_ms: Some(9) }],
        created_ms: 5,
        from: EventNo::START,
    };
    let pending = |event: &Event| Pending { event: *event, again: false, attempts: 1, first_ms: Some(4) };
    let standing = Standing { read: events[4].no, pending: events.iter().map(pending).collect(), ..Standing::default() };
    let letters: Vec<Letter> =
        events.iter().map(|event| Letter { event: *event, attempts: 3, first_ms: 1, last_ms: 2, why: "500".into() }).collect();
    vec![
        ("subscription".into(), subscription.encode()),
        ("standing".into(), standing.encode()),
        ("letters".into(), encode_letters(letters.iter())),
    ]
}

/// A record of the audit, with a tenant and details.
const RECORD: &str = r#"{"n":1,"at_ms":1800000000000,"action":"policy.activate","actor":{"name":"ada","role":"admin","token":"0123456789ab","from":"127.0.0.1"},"tenant":1,"outcome":"asked","of":null,"details":{"path":"/v1/tenants/1/policy"},"prev":"0000000000000000000000000000000000000000000000000000000000000000","hash":"00000000000000000000000000000000000000000000000000000000000000ff"}"#;

/// A Parquet file without its tail, behind the length that this would say.
fn described_first(file: &[u8]) -> Vec<u8> {
    let (body, tail) = file.split_at(file.len() - 8);
    [&tail[..2], body].concat()
}

/// An entry with synonyms, one that answers the same question otherwise, and one without trouble.
const FAQ: &str = "synonyms = [[\"refund\", \"money back\"]]\nelsewhere = [\"rain?\"]\n[[entry]]\nid = \"r\"\nquestions = [\"refund?\", \"退款\"]\n\
    answer = \"soon\"\nperson = true\n[[entry]]\nquestions = [\"退 款\"]\nanswer = \"later\"\n[[entry]]\nquestions = [\"ship?\"]\nanswer = \"today\"\n";
/// Three of the shapes that a rule has.
const RULES: &str = "[phrases]\nhi = [\"hi\", \"name*r\"]\n[[rule]]\nname = \"a\"\nseverity = \"minor\"\nrequire = { by = \"agent\", phrases = [\"@hi\"] }\n\
    within = \"1min\"\n[[rule]]\nname = \"b\"\nseverity = \"major\"\nafter = { by = \"house\" }\nrequire = { by = \"customer\" }\nmessages = 2\n\
    [[rule]]\nname = \"c\"\nseverity = \"notice\"\nsilence = \"30s\"\n";
/// A shift with a break, one over the hour that comes twice, and a name that needs quotes.
const ROSTER: &str = "agent,group,activity,start,end\n\
    Ann,one,work,2026-10-24T09:00+02:00,2026-10-24T12:00+02:00\n\
    Ann,one,break,2026-10-24T12:00+02:00,2026-10-24T12:30+02:00\n\
    Ann,one,work,2026-10-24T12:30+02:00,2026-10-24T17:00+02:00\n\
    \"Li, Lei\",both,work,2026-10-24T22:00+02:00,2026-10-25T02:30+01:00\n\
    \"Li, Lei\",both,training,2026-10-25T02:30+01:00,2026-10-25T03:00+01:00\n\
    \"Li, Lei\",both,work,2026-10-25T03:00+01:00,2026-10-25T06:00+01:00\n";

/// Bodies of callbacks in both formats, and a page of pulled messages.
const WECHAT: [(&str, &str); 4] = [
    (
        "text",
        "<xml><ToUserName><![CDATA[gh]]></ToUserName><FromUserName><![CDATA[o1]]></FromUserName><CreateTime>1348831860</CreateTime>\
         <MsgType><![CDATA[text]]></MsgType><Content><![CDATA[\u{4f60}\u{597d}]]></Content><MsgId>1234567890123456</MsgId></xml>",
    ),
    (
        "event",
        "<?xml version=\"1.0\"?><xml><FromUserName>o1</FromUserName><CreateTime>1</CreateTime><MsgType>event</MsgType><Event>CLICK</Event>\
         <EventKey>K&amp;&#x4e00;</EventKey><A><item><B>1</B></item><item><B>2</B></item></A><C/></xml>",
    ),
    (
        "json",
        r#"{"FromUserName":"o1","CreateTime":1482048670,"MsgType":"image","MediaId":"m","MsgId":1234567890123456,"L":[{"a":1}]}"#,
    ),
    (
        "page",
        r#"{"errcode":0,"next_cursor":"c1","has_more":1,"msg_list":[{"msgid":"m","external_userid":"wm","send_time":1,"origin":3,"msgtype":"text","text":{"content":"x"}}]}"#,
    ),
];

/// A customer's frames, one a line; the last two are refused.
const WEB: &str = r#"{"type":"begin","client_msg_id":"1","queue":"retail","class":"vip","tags":["red"],"skills":{"english":3},"preferred":"2a"}
{"type":"message","client_msg_id":"2","text":"你好 \u0041 \n"}
{"type":"ack","n":2}
{"type":"message","client_msg_id":"6","file":"0707070707070707070707070707070707070707070707070707070707070707","name":"../a.png","media_type":"image/png"}
{"type":"typing"}
{"type":"ping"}
{"type":"request_agent","client_msg_id":"3"}
{"type":"leave","client_msg_id":"4"}
{"type":"message","client_msg_id":"5","text":"","more":[[[1]]]}
{"type":"nothing"
"#;

/// A desk's frames, one a line; the last is refused.
const DESK: &str = r#"{"type":"presence","command_id":"1","state":"ready"}
{"type":"accept","command_id":"2","offer":"1"}
{"type":"send","command_id":"3","claim":"1","text":"您好"}
{"type":"send","command_id":"11","claim":"1","file":"0707070707070707070707070707070707070707070707070707070707070707"}
{"type":"follow","conversation":"00000000000000000000000000000001","after":1}
{"type":"transfer","command_id":"4","claim":"1","to":{"queue":"retail"}}
{"type":"decline","command_id":"5","offer":"2","reason":"busy"}
{"type":"end","command_id":"6","claim":"1"}
{"type":"wrap_up","command_id":"7","claim":"1","code":"solved"}
{"type":"presence","command_id":"8","state":"paused","reason":"tea"}
{"type":"typing","claim":"1"}
{"type":"typing"}
{"type":"sign_out","command_id":"9"}
{"type":"accept","command_id":"10","offer":-1}
"#;

fn policies() -> impl Iterator<Item = (String, String)> {
    POLICIES.iter().enumerate().map(|(at, text)| (format!("policy-{at}"), (*text).to_owned()))
}

fn payloads() -> Vec<(String, Vec<u8>)> {
    let skills = vec![Requirement { skill: "sales".into(), level: Level(7) }];
    let agent = AgentProfile { name: "Mei".into(), skills, units: 3, cost_ms: -5 };
    let account = AccountProfile {
        weight: 2,
        queue: "sales".into(),
        answerable_for: Some(Millis(172_800_000)),
        answers: Some(5),
        ..AccountProfile::new("web", Delivery::Push)
    };
    let policy = policy::WholePolicy::parse("policy.toml", POLICIES[0]).expect("the policy is good");
    vec![
        ("agent".into(), payload::agent(&agent)),
        ("account".into(), payload::account(&account)),
        ("policy".into(), policy.encode(1)),
    ]
}

/// A long sequence of choices: any bytes are one.
fn day(seed: u64) -> Vec<u8> {
    let mut random = Random::new(seed);
    (0..2_400).map(|_| random.number() as u8).collect()
}

/// Rows in the trace's columns, one of each outcome, one that contradicts itself and one that cannot be read.
fn trace() -> String {
    let rows = [
        "1999-05-23,PS,0,0,25000,12,25012,8,AGENT,25020,180,AGENT-A",
        "1999-05-23,NE,2,123456,25100,5,25105,40,HANG,,0,",
        "1999-05-23,IN,1,77,25200,9,,0,PHANTOM,,0,",
        "1999-05-23,PS,0,0,25300,-3,25300,0,AGENT,25200,10,",
        "not,a,row",
    ];
    format!("{HEADER}\n{}\n", rows.join("\n"))
}

fn frames() -> Vec<u8> {
    let seal = Seal::new(7, 3);
    let mut stream = vec![0; frame::HEAD_BYTES];
    frame::set_mark(&mut stream, seal, 0, (3, 0), 0);
    for (index, payload) in [&b""[..], b"a record", &[0xAB; 300]].into_iter().enumerate() {
        let offset = u32::try_from(stream.len()).expect("a few hundred bytes");
        frame::put_record(&mut stream, seal, offset, 1, index as u64, payload);
    }
    stream
}

fn entries() -> Vec<(String, Vec<u8>)> {
    let outcomes = [(1, EffectResult::Sent), (2, EffectResult::Failed(Undelivered::Refused)), (u64::MAX, EffectResult::InDoubt)];
    let packed = codec::pack_effect_results(&outcomes.map(|(id, result)| EffectOutcome { effect: EffectId(id), result }));
    let inbound = |act| {
        let (conversation, event) = (ConversationId(0x1234_5678_9ABC), EventId(u128::MAX - 5));
        Input::Inbound(Inbound { account: AccountId(2), conversation, event, customer: CustomerId(9), known_n: 3, act })
    };
    let seat = |act| Input::Seat(SeatInput { seat: SeatId(77), command: CommandId(1 << 100), act });
    let request = ContactRequest::default();
    let file = FileRef { hash: FileHash([7; 32]), bytes: 9, media_type: "image/png", name: "票.png" };
    let mut encoded = Vec::new();
    FileRef { media_type: "message/rfc822", name: "1.eml", ..file }.encode(&mut encoded);
    let mail = tidegate_model::mail::Mail::new(&encoded, "退款".as_bytes());
    let named: Vec<(&str, Input<'_>)> = vec![
        ("mail", inbound(InboundAct::Mail { mail, origin: tidegate_model::mail::Origin::Program, request, retry_minutes: 60 })),
        ("call", inbound(InboundAct::Call(Call::new(CallEvent::Started, tidegate_model::NodeId(2), SeatId(77), b"+15550123")))),
        ("voicemail", inbound(InboundAct::Recording { file, is_voicemail: true })),
        ("send-mail", seat(SeatAct::SendMail { claim: ClaimId(6), mail })),
        ("begin-queue", inbound(InboundAct::Begin { with: FirstOwner::Queue, request })),
        ("begin-bot", inbound(InboundAct::Begin { with: FirstOwner::Bot, request })),
        ("request-agent", inbound(InboundAct::RequestAgent { request })),
        ("message", inbound(InboundAct::Message { body: "你好, is anyone there?".as_bytes() })),
        ("file", inbound(InboundAct::File { file, late_s: 0 })),
        ("address", inbound(InboundAct::Address { address: b"oia2TjjewbmiOUlr6X-1crbLOvLw" })),
        ("annotate", inbound(InboundAct::Annotate { kind: tidegate_model::annotation::Annotation::Tags, body: b"vip\n" })),
        ("prove", inbound(InboundAct::Prove { identity: IdentityId(11), by: Evidence::Phone, witness: Witness::Platform })),
        ("late-message", inbound(InboundAct::LateMessage { by: Millis(9_000), body: b"first" })),
        ("undelivered", inbound(InboundAct::Undelivered { n: 7, why: Undelivered::TooLate })),
        ("flag", inbound(InboundAct::Flag { rule: ReasonName::of("rude"), gravity: Gravity::Major, shows: [3, 5] })),
        ("explain", inbound(InboundAct::Explain { of: 6, about: About::Wait, body: b"You are number 3 in the queue." })),
        ("disprove", inbound(InboundAct::Disprove { identity: IdentityId(11) })),
        ("leave", inbound(InboundAct::Leave)),
        (
            "answer",
            inbound(InboundAct::Answer { contact: ContactId(3), word: Word::new(Question::Satisfied, 5).expect("up to five") }),
        ),
        ("sign-in", seat(SeatAct::SignIn)),
        ("accept", seat(SeatAct::Accept { offer: OfferId(5) })),
        ("send", seat(SeatAct::Send { claim: ClaimId(6), body: b"Good morning." })),
        ("send-file", seat(SeatAct::SendFile { claim: ClaimId(6), file })),
        ("end", seat(SeatAct::End { claim: ClaimId(6) })),
        ("order", seat(SeatAct::Order { claim: ClaimId(6), kind: ReasonName::of("refund"), urgent: true, note: b"20 back" })),
        ("effects", Input::Effects(EffectResults { packed: &packed })),
        ("limits", Input::Admin(Admin::Limits(Limits::SMALL))),
        ("version", Input::Admin(Admin::Version(1))),
        ("export", Input::Move(MoveAct::Export { number: 1, from: CellId(1), to: CellId(2) })),
        ("import", Input::Move(MoveAct::Import { number: 1, offset: 0, part: &[8, 0] })),
        ("arrive", Input::Move(MoveAct::Arrive { number: 1 })),
        ("release", Input::Move(MoveAct::Release { number: 1 })),
        ("tick", Input::Tick),
        ("hash", Input::Hash),
        ("leader-started", Input::LeaderStarted { term: Term(4), gap: Millis(800) }),
    ];
    named
        .into_iter()
        .map(|(name, input)| {
            let mut bytes = Vec::new();
            codec::encode(&mut bytes, TenantId(1), &input);
            codec::stamp(&mut bytes, Seq(42), Timestamp(1_000_000));
            (name.to_owned(), bytes)
        })
        .collect()
}

/// A record of contacts: one good row of each kind, some bad ones.
const CONTACTS: &str = "time,class,outcome,wait_s,handle_s,agent,customer,priority\n\
    2026-11-11 09:30:00,voice,served,12,180,A01,77,2\n2026-11-11T09:31:00+08:00,voice,abandoned,60,,,78,\n\
    1794398400,chat,left,,,,,\nnoon,voice,served,-1,x,A01,77,2\n\"2026-11-11 10:00\",voice,served,1,2\n";

/// A line or two of each dialect, behind the byte that says what is known beforehand.
const INTERVALS: &[(&str, u8, &str)] = &[
    (
        "generic",
        0,
        "queue,interval_start,interval_s,offered,aht_s\na,2026-10-25T02:30:00+02:00,900,12.5,180\na,2026-10-25 03:30,900,1,9\n",
    ),
    ("chinese", 0, "队列;开始时间;时段_分钟;呼入量;平均处理时长_秒\n退货;2026/11/11 9:30;30;12;250\n"),
    (
        "genesys",
        1,
        "Interval Start UTC Date,Queue,Media Type,Skill Set,Language,Offered,Interactions Handled,Total Handle Time\n\
         2026-11-11T09:30:00Z,a,voice,x|||y,,12,11,1800\n",
    ),
    ("calabrio", 6, "a,20261025 02:45,20261025 03:00,17,179,0,4.05\na,20261025 02:45,20261025 03:00,17,179,0\n"),
    ("iex", 14, "11112026|09:30|America/Chicago|a|12|1800\n10252026|02:30|CT|a|12|1800\n"),
    (
        "connect",
        1,
        "QueueName,QueueId,ChannelType,TimeStamp,IntervalDuration,IncomingContactVolume,AverageHandleTime\n\
         a,1,VOICE,2026-11-11T09:30:00Z,15mins,12,180.5\na,1,VOICE,2026-11-12T00:00:00Z,daily,12,180\n",
    ),
    (
        "report",
        0,
        "sep=;\r\nReport\r\n\r\nDate;Slot;Calls;AHT (min)\r\n4/13/26;9:00-9:30 AM;1.234;4,5\r\n13 Apr 2026;09:30;3;4:10\r\nTotal;;9;\r\n",
    ),
    ("calls", 0, "Day,Clock,Picked up,Ring seconds,Talk,End\n2026-04-06,09:06:18,Y,16,4m 3s,09:11\n46118,0.4,N,,-,\n"),
    (
        "queue-log",
        0,
        "1775466000|1.1|a|NONE|ENTERQUEUE||555|1\n1775466009|1.1|a|b|CONNECT|9|2|3\n1775466099|1.1|a|b|COMPLETEAGENT|9|90|1\n",
    ),
    ("cdr", 0, ",555,1,in,x,PJSIP/t-01,PJSIP/b-02,Queue,a,2026-04-06 09:00:00,,2026-04-06 09:01:39,99,90,ANSWERED,DOCUMENTATION\n"),
    ("roster", 0, "Name,Team,Date,From,To\nA1,day,13.04.2026,22:00,06:00\n"),
    ("forecast", 0, "unique_id,ds,path_id,y\na,2026-11-11 09:30:00,1,12.25\na,2026-11-11 09:30:00,2,9\n"),
];

/// Intervals as a sheet's own XML: a date, a formula.
const SHEET: &str = concat!(
    r#"<worksheet xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"><sheetData><row r="1">"#,
    r#"<c r="A1" t="str"><v>queue</v></c><c r="B1" t="str"><v>interval_start</v></c><c r="C1" t="str"><v>interval_min</v></c>"#,
    r#"<c r="D1" t="str"><v>offered</v></c><c r="E1" t="str"><v>aht_s</v></c></row><row r="2">"#,
    r#"<c r="A2" t="inlineStr"><is><t>a</t></is></c><c r="B2" s="1"><v>46337.5</v></c><c r="C2"><v>30</v></c>"#,
    r#"<c r="D2"><f>1+1</f><v>2</v></c><c r="E2"><v>60</v></c></row></sheetData></worksheet>"#,
);

fn replica_samples(kind: &str) -> Vec<(String, Vec<u8>)> {
    tidegate_replica::formats::samples().into_iter().filter(|(name, _)| name.starts_with(kind)).collect()
}
