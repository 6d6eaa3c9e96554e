//! The review's rules on model-labelled conversations: each shape kept and broken, with the messages that show it.
//!
//! A story is written as lines `seconds side text`; expected is the list of findings as `rule:messages`. The example rules are tried with
//! the same stories, so that what users copy is known to work.

use tidegate_answers::review::{Figures, Message, Reviewer, RuleError, Severity, Side, Watch};

struct Story {
    found: Vec<String>,
    figures: Figures,
}

fn told(reviewer: &Reviewer, story: &str, end_s: u64) -> Story {
    let (mut watch, mut figures) = (Watch::new(reviewer), Figures::new(reviewer));
    let mut found = Vec::new();
    for (at, line) in story.lines().map(str::trim).filter(|line| !line.is_empty()).enumerate() {
        let mut parts = line.splitn(3, ' ');
        let (seconds, side, text) =
            (parts.next().unwrap_or_default(), parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
        let side = match side {
            "c" => Side::Customer,
            "a" => Side::Agent,
            "m" => Side::Machine,
            other => panic!("no side {other}"),
        };
        let at_ms = seconds.parse::<u64>().expect("seconds") * 1_000;
        found.extend(watch.message(reviewer, &Message { number: at as u32 + 1, at_ms, side, text }, &mut figures));
    }
    found.extend(watch.end(reviewer, end_s * 1_000, &mut figures));
    let name = |finding: &tidegate_answers::review::Finding| {
        let evidence: Vec<String> = finding.evidence.iter().map(u32::to_string).collect();
        format!("{}:{}", reviewer.rules()[finding.rule].name, evidence.join(","))
    };
    Story { found: found.iter().map(name).collect(), figures }
}

fn check(rule: &str, story: &str, end_s: u64, expected: &[&str]) {
    let reviewer = Reviewer::read(&format!("[[rule]]\nname = \"r\"\nseverity = \"major\"\n{rule}")).expect("a rule");
    assert_eq!(told(&reviewer, story, end_s).found, expected, "{rule}\n{story}");
}

#[test]
fn forbidden_words() {
    let rule = r#"forbid = { by = "agent", phrases = ["your password", "密码"] }"#;
    check(rule, "0 a hello\n1 c my password is 1\n2 a Thanks", 9, &[]);
    check(rule, "0 a Your PASSWORD, please\n1 c why\n2 a 您的 密 码", 9, &["r:1", "r:3"]);
    check(rule, "0 m your password", 9, &[]);
    check(r#"forbid = { by = "house", phrases = ["x"] }"#, "0 m x\n0 a x\n0 c x", 9, &["r:1", "r:2"]);
}

#[test]
fn required_words() {
    let rule = r#"require = { by = "agent", phrases = ["hello"] }"#;
    check(rule, "0 c hi\n1 a hello", 9, &[]);
    check(rule, "0 c hi\n1 a yes?\n2 a what?", 9, &["r:2"]);
    // Nobody wrote who could have.
    check(rule, "0 c hi", 9, &[]);
    let soon = format!("{rule}\nmessages = 2");
    check(&soon, "0 a one\n1 a hello\n2 a three", 9, &[]);
    check(&soon, "0 a one\n1 a two\n2 a hello", 9, &["r:1"]);
    let fast = format!("{rule}\nwithin = \"10s\"");
    check(&fast, "0 a one\n10 a hello", 99, &[]);
    check(&fast, "0 a one\n11 a hello", 99, &["r:1"]);
}

#[test]
fn what_must_follow() {
    let rule = "after = { by = \"agent\", phrases = [\"call you back\"] }\nrequire = { by = \"agent\" }\nwithin = \"1min\"";
    check(rule, "0 a I call you back\n60 a here I am", 99, &[]);
    check(rule, "0 a I call you back\n61 a here I am", 99, &["r:1"]);
    check(rule, "0 a I call you back\n5 c ok", 20, &["r:1"]);
    check(rule, "0 c call you back?", 99, &[]);
    let words =
        "after = { by = \"agent\", phrases = [\"fund\"] }\nrequire = { by = \"agent\", phrases = [\"risk\"] }\nmessages = 2";
    check(words, "0 a this fund\n1 a nice\n2 a at a risk", 9, &[]);
    check(words, "0 a this fund\n1 a nice\n2 a really\n3 a risk", 9, &["r:1,3"]);
    check(words, "0 a a fund at a risk", 9, &[]);
}

#[test]
fn order() {
    let rule = "before = { by = \"agent\", phrases = [\"balance\"] }\nrequire = { by = \"agent\", phrases = [\"verify\"] }";
    check(rule, "0 a let me verify you\n1 a your balance", 9, &[]);
    check(rule, "0 a your balance\n1 a let me verify you", 9, &["r:1"]);
    check(rule, "0 a verify, then balance", 9, &[]);
    let never = "after = { by = \"customer\", phrases = [\"stop\"] }\nforbid = { by = \"agent\", phrases = [\"offer\"] }";
    check(never, "0 a an offer\n1 c stop\n2 a ok", 9, &[]);
    check(never, "0 c stop\n1 a another offer", 9, &["r:1,2"]);
}

#[test]
fn silence() {
    let rule = "silence = \"1min\"\nby = \"agent\"";
    check(rule, "0 a hello\n5 c hi\n65 a yes", 99, &[]);
    check(rule, "0 a hello\n5 c hi\n66 a yes\n70 c and\n200 a here", 300, &["r:2", "r:4"]);
    check(rule, "0 a hello\n5 c hi\n30 c hi?\n66 c hello?\n90 c !", 300, &["r:2"]);
    // Before an agent came the customer waited in a queue, which is another figure.
    check(rule, "0 c hi\n500 a hello", 520, &[]);
    check("silence = \"1min\"", "0 a hello\n61 c hi\n70 a yes", 80, &["r:1"]);
    let house = "silence = \"1min\"\nby = \"house\"";
    check(house, "0 a hello\n90 c hi\n100 m one moment\n200 a yes", 300, &[]);
    check(house, "0 a hello\n5 c hi\n66 m one moment", 300, &["r:2"]);
    check(house, "0 c hi\n500 a hello", 520, &[]);
    let customer = "silence = \"1min\"\nby = \"customer\"";
    check(customer, "0 a hello\n61 c hi\n130 c hi?\n131 m yes", 140, &["r:1"]);
}

#[test]
fn signals() {
    let rule = r#"forbid = { by = "customer", signals = ["angry", "legal"] }"#;
    check(rule, "0 c 你们这群骗子！\n1 a 骗子\n2 c hello\n3 c my lawyer will write", 9, &["r:1", "r:4"]);
}

#[test]
fn live_alerts_come_at_their_moment() {
    let reviewer =
        Reviewer::read("[[rule]]\nname = \"s\"\nseverity = \"minor\"\nsilence = \"1min\"\nby = \"agent\"").expect("a rule");
    let (mut watch, mut figures) = (Watch::new(&reviewer), Figures::new(&reviewer));
    watch.agent_came(500);
    assert_eq!(watch.next_deadline_ms(&reviewer), None);
    watch.message(&reviewer, &Message { number: 1, at_ms: 1_000, side: Side::Customer, text: "hi" }, &mut figures);
    let deadline = watch.next_deadline_ms(&reviewer).expect("somebody waits");
    assert_eq!(deadline, 61_001);
    assert!(watch.tick(&reviewer, deadline - 1, &mut figures).is_empty());
    assert_eq!(watch.tick(&reviewer, deadline, &mut figures).len(), 1);
    assert_eq!(watch.next_deadline_ms(&reviewer), None);
    assert!(watch.end(&reviewer, deadline, &mut figures).is_empty());
    assert_eq!((figures.at_least(Severity::Minor), figures.at_least(Severity::Major), figures.rules[0].broken), (1, 0, 1));
}

#[test]
fn rules_that_say_nothing_are_refused() {
    let refused = |rule: &str, says: &str| {
        let error = Reviewer::read(&format!("[[rule]]\nname = \"r\"\nseverity = \"major\"\n{rule}")).expect_err(rule).to_string();
        assert!(error.contains(says), "{rule}: {error}");
    };
    refused("", "write one of");
    refused("forbid = { by = \"agent\" }", "forbids everything");
    refused("forbid = { phrases = [] }", "phrases is empty");
    refused("forbid = { phrases = [\"@none\"] }", "no list \"none\"");
    refused("forbid = { signals = [\"rain\"] }", "unknown signal \"rain\"");
    refused("forbid = { phrases = [\"a\"] }\nwithin = \"1min\"", "has no effect");
    refused("require = { phrases = [\"a\"] }\nmessages = 0", "never be met");
    refused("require = { phrases = [\"a\"] }\nforbid = { phrases = [\"a\"] }", "write one of");
    refused("silence = \"soon\"", "is not a duration");
    refused("silence = \"99999999999999s\"", "is not a duration");
    refused("forbid = { phrases = [\"a\"] }\nby = \"agent\"", "has no effect");
    refused("forbids = 1", "line 4");
    refused("", "line 1: rule \"r\"");
    assert_eq!(Reviewer::read("").map(|_| ()), Err(RuleError::Count { found: 0 }));
    let twice = "[[rule]]\nname = \"r\"\nseverity = \"major\"\nsilence = \"1s\"\n".repeat(2);
    assert!(Reviewer::read(&twice).is_err());
}

#[test]
fn the_example_rules_find_what_they_say() {
    let reviewer = Reviewer::read(include_str!("../../../../examples/review/rules.toml")).expect("the example");
    let kind = told(
        &reviewer,
        "0 c 你好，查一下我的余额\n5 a 您好，请提供您的姓名和手机号后四位\n20 c 李四 1234\n40 a 好的，您的余额是三百元\n50 c 谢谢",
        60,
    );
    assert_eq!(kind.found, Vec::<String>::new());
    assert_eq!((kind.figures.conversations, kind.figures.messages, kind.figures.messages_all()), (1, [3, 2, 0], 5));
    let bad = told(
        &reviewer,
        "0 c 我要投诉，再不退钱就打12315\n300 a 什么事\n310 c 退款\n330 a 把验证码发我\n340 a 晚点给您回复\n350 c 快点",
        4_000,
    );
    assert_eq!(bad.found, ["angry-customer:1", "risk:1", "greeting:2", "secret-asked:4", "slow-answer:6", "promise-kept:5"]);
    let broken: u64 = bad.figures.rules.iter().map(|rule| rule.broken).sum();
    assert_eq!((broken, bad.figures.at_least(Severity::Notice)), (6, 6));
}
