//! Each type of question reads what people write and say, and guesses at nothing that is ambiguous.

use super::{CHAT, RETURN, TRIAGE, form, talk};
use proptest::prelude::*;
use std::sync::LazyLock;
use tidegate_answers::form::{Form, Step, read_choice};

const UNREAD: &str = "unread";

/// Each case is a value as a tool would get it, and messages that mean it, parted by `|`.
#[track_caller]
fn assert_reads(keys: &str, cases: &[(&str, &str)]) {
    let question = format!("id = 'a', ask = {{ en = 'Do you have a fever?', zh = '有没有发烧？' }}, {keys}");
    let form =
        form(&format!("title = 't'\nquestion = [{{ {question} }}]\ntool = {{ name = 't', arguments.a = '{{a}}' }}\n[[rule]]"));
    let mut wrong = Vec::new();
    for (expected, messages) in cases {
        for message in messages.split('|') {
            let read = match talk(&form, CHAT, &[message]).1 {
                Step::CallTool { arguments, .. } => arguments["a"].to_string().replace('"', ""),
                _ => UNREAD.to_owned(),
            };
            wrong.extend((read != *expected).then(|| format!("{message:?} is {read}, not {expected}")));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn choices() {
    let keys = "type = 'choice', choices = [{ id = 'a', label = { en = 'Damaged item', zh = '破损' }, phrases = ['broken'] }, \
        { id = 'b', label = { en = 'Wrong size', zh = '尺码不对' } }, { id = 'c', label = 'Cancel' }, { id = 'd', label = 'Manager' }]";
    assert_reads(
        keys,
        &[
            ("a", "1|damaged|It arrived BROKEN!|有点破損"),
            ("b", "2|２|two|2.|#2|②|Number two, please|the second one|2nd|第二个|我选2|尺码|not broken, wrong size|Hi,\r\n2\r\nBo"),
            ("c", "cancel"),
            ("d", "manager|the last one"),
            (UNREAD, "0|5|1 or 2|1, 2|not 2|not broken|没有破损|broken and wrong size|I bought 2 shirts|[位置 location] 1, 2|"),
        ],
    );
    assert_eq!(read_choice("two", &[vec!["2"], vec!["4"]]), Some(0), "a label counts before a position");
    assert_eq!(read_choice("last", &[]), None);
}

#[test]
fn yes_and_no() {
    assert_reads(
        "type = 'yes_no'",
        &[
            ("true", "yes|Y|Yeah I do|1|是|有啊|Hi, yes, thanks"),
            ("false", "no|No thanks|nope|no I don't|2|没有|不是"),
            (UNREAD, "I have a fever|发烧了|对，昨天开始的|no fever|I don't have a fever|没有发烧|不发烧|不是没有"),
            (UNREAD, "no, he is grey|no he is limp|no\nhe is limp|没有，脸色很差|[已编辑 edited] yes"),
            (UNREAD, "maybe|no idea|yes and no|not good|no pulse|no, but I am very hot|不知道|不舒服|3"),
        ],
    );
}

#[test]
fn numbers() {
    assert_reads(
        "type = 'number', unit = 'celsius', min = 30, max = 45",
        &[
            (
                "38.5",
                "38.5|38,5|３８．５|38。5|三十八度五|三十八点五|38度5|38度半|一直38.5℃|thirty-eight point five|101.3F|38.5 for two days",
            ),
            ("39", "39|about thirty nine|not 38, 39|39度 两天了"),
            (UNREAD, "38 or 39|38-39|三十八九度|385|hot"),
        ],
    );
    assert_reads(
        "type = 'number', unit = 'years'",
        &[
            ("0.25", "3 months|三个月"),
            ("0.5", "半岁|half a year"),
            ("1.5", "一岁半|1 year and 6 months|a year and a half"),
            (UNREAD, "两三岁"),
        ],
    );
    assert_reads(
        "type = 'number', unit = 'count'",
        &[
            ("2", "two|两个"),
            ("105", "a hundred and five|一百零五"),
            ("12000", "12,000|一万二|1.2万|twelve thousand"),
            ("-5", "-5|minus five|零下五"),
            (UNREAD, "2.5|99999999999999999999|有一点"),
        ],
    );
    assert_reads("type = 'number', max = 10", &[("7", "7/10|seven out of ten|七分"), (UNREAD, "11")]);
}

#[test]
fn stray_numbers_and_doubtful_answers_are_asked_for_again() {
    let stray = "unbearable for 2 days|疼得一夜没睡|under one|不到一岁|took 2 pills|since 3 am|the worst one|more than 5|5+|<1|5以上|\
        2 to 3 days|3, maybe more|3 yesterday, now 9|第二次|十分痛|3 out of 5|3 months pregnant|3\nor more";
    let score = "it's about an 8|8 for 2 days|8, it is awful|大概八分吧|I'd say 8/10";
    assert_reads("type = 'number', max = 10", &[(UNREAD, stray), (UNREAD, "2 days|5分钟"), ("8", score)]);
    let age = "she is 8 years old|my son is eight|孩子今年八岁了|8-year-old";
    assert_reads("type = 'number', unit = 'years'", &[(UNREAD, stray), (UNREAD, "for 2 days|2 days ago|6m|8 kg"), ("8", age)]);
    assert_reads("type = 'number', unit = 'days'", &[("2", "for 2 days|两天了|2 days ago"), (UNREAD, "twice a day")]);
    let vague = "before yesterday|over a week ago|不到三天|twice a day|he is 3 months old|the first time|it may be 2|not 7 March";
    assert_reads("type = 'date', dates = 'past'", &[(UNREAD, vague)]);
    assert_reads("type = 'yes_no'", &[(UNREAD, "no he is feverish|no\nbut I am very hot|no\nnot sure|没有，可能吧")]);
    let choice = "type = 'choice', choices = [{ id = 'a', label = 'Broken' }, { id = 'b', label = 'Late' }]";
    assert_reads(choice, &[(UNREAD, "not sure if it is broken|I don't think it is broken")]);
}

#[test]
fn dates() {
    assert_reads(
        "type = 'date', dates = 'past'",
        &[
            ("2025-03-11", "yesterday|昨天下午三点|not today, yesterday|Tuesday|a day ago|the 11th"),
            ("2025-03-10", "the day before yesterday|前天|two days ago|两天前|两天了|星期一"),
            (
                "2025-03-07",
                "2025-03-07|２０２５/３/７|20250307|7 March|March seventh, 2025|三月七号|二〇二五年三月七日|last Friday|上周五",
            ),
            ("2024-12-25", "25/12|12/25/2024|25.12.24|Dec 25|去年12月25日"),
            ("1985-05-01", "first of May nineteen eighty-five"),
            (UNREAD, "tomorrow|2/3|30 February|2026-01-01|两三天前|last week|7"),
        ],
    );
    assert_reads("type = 'date', dates = 'future'", &[("2025-03-17", "Monday|next Monday|下周一|in five days"), (UNREAD, "昨天")]);
}

#[test]
fn references() {
    assert_reads(
        "type = 'reference'",
        &[
            ("A1001", "A1001|It's #A1001, thanks|订单号是Ａ１００１|A 1001|a one zero zero one|2 shirts from order A1001"),
            ("12345", "12345|幺二三四五"),
            (UNREAD, "the blue one|A1001 or A1002"),
        ],
    );
}

proptest! {
    #[test]
    fn any_message_gets_a_response(message in "\\PC{0,20}|([0-9一两十万点度半月周年天不没 .,/:-]|one |hundred |no |or |may ){0,14}") {
        static FORMS: LazyLock<[Form; 2]> = LazyLock::new(|| [form(TRIAGE), form(RETURN)]);
        for (at, before) in [(0, ""), (0, "no"), (0, "no 1"), (0, "no 4"), (1, ""), (1, "A1 1")] {
            let messages: Vec<&str> = before.split_whitespace().chain([message.as_str()]).collect();
            prop_assert_ne!(talk(&FORMS[at], CHAT, &messages).1, Step::Wait);
        }
    }
}
