//! What becomes of a model's reply. The texts are model-written.

use super::*;
use std::time::Duration;
use tidegate_model_client::client::{Provider, Setup};
use tidegate_model_client::standin::{Play, Standin};

const CHINESE: &str = "签收后七天内可以退货，运费12元。请在 https://shop.example/returns 申请。满1,000元打九折，最高赔付2万元。";
const ENGLISH: &str = "1. Return unused items within thirty days.\n2. Delivery costs £3.50. We open from 9:00 to 17:00.";
const UNCITED: &str = "Members get 200 pounds at https://club.example/join.";

async fn written(play: Play, sources: &[&str]) -> Option<Finding> {
    let mock = Standin::in_memory();
    mock.play([play]);
    let client = Client::in_memory(Setup::new(vec![Provider::new("mock", &mock.address(), "any")]), &mock).expect("a client");
    let writer = Writer { client: Arc::new(client), outward: Outward::default(), least: Mode::Alone, guidance: Arc::default() };
    let found = |text: &str| Found { text: text.to_owned(), source: None, intent: None, mode: Mode::Alone };
    let evidence: Vec<_> =
        sources.iter().map(|text| Evidence { title: String::new(), found: found(text), excerpt: None }).collect();
    writer.write(&evidence, &Question { text: "a question".to_owned(), before: Vec::new() }).await.expect("a reply").0
}

async fn check(expected: Option<Mode>, replies: &[&str]) {
    let mut wrong = Vec::new();
    for reply in replies {
        let finding = written(Play::saying(reply, Duration::ZERO), &[CHINESE, ENGLISH, UNCITED]).await;
        let mode = if let Some(Finding::Written(found, _)) = finding { Some(found.mode) } else { None };
        if mode != expected {
            wrong.push((reply, mode));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[tokio::test(start_paused = true)]
async fn an_answer_that_keeps_to_its_sources_is_sent() {
    let replies = [
        "7日内都可以退货[1]。",
        "您好！签收后７天内可以退货。[1]如有其他问题，请随时联系我们。祝您生活愉快😊",
        "十分抱歉，运费统一为十二元[1]，还有什么可以帮您的吗？",
        "请在 https://shop.example/returns 申请[1]。",
        "请在这里申请[1]：https://shop.example/returns",
        "满一千元打9折，最高赔付两万元[1]。",
        "签收后可以退货。期限是七天[1]。",
        "退货规则如下：\n1. 七天内申请[1]\n2. 运费12元[1]",
        "You have seven days to return it [1].",
        "Thanks for asking! You can return an unused one within 30 days [2]. Let me know if you have any other questions.",
        "Yes. Delivery costs 3.5 pounds [2], and we open at 9 [2]. Have a nice day!",
    ];
    check(Some(Mode::Alone), &replies).await;
}

#[tokio::test(start_paused = true)]
async fn a_figure_that_no_cited_source_has_makes_a_draft() {
    let replies = [
        "90日内都可以退货，另补偿200元[1]",
        "十五天内可以退货[1]。",
        "七个月内可以退货[1]。",
        "可以退货，另补偿7元[1]。",
        "一年内可以退货[1]。",
        "半年内可以退货[1]。",
        "可以退货，另补偿贰佰元[1]。",
        "可以退货，另补偿百元红包[1]。",
        "最高赔付12万元[1]。",
        "Return it within thirty-one days [2].",
        "Return it within a year [2].",
        "Return it within 2 days [2].",
        "Delivery costs £3.05 [2].",
        "You get 200 pounds [2].",
        "You get 30% off [2].",
    ];
    check(Some(Mode::Assisted), &replies).await;
}

#[tokio::test(start_paused = true)]
async fn a_statement_without_a_citation_makes_a_draft() {
    let replies = [
        "七天内可以退货[1]，我将为您转接人工客服",
        "七天内可以退货，我将为您转接人工客服[1]。",
        "七天内可以退货[1]。稍后会有专员联系您。",
        "已为您登记加急处理。七天内可以退货[1]。",
        "Return it within 30 days [2]. I have cancelled your order.",
        "Return it within 30 days [2]. We will contact you.",
        "A colleague will call you back. Return it within 30 days [2].",
    ];
    check(Some(Mode::Assisted), &replies).await;
}

#[tokio::test(start_paused = true)]
async fn a_link_that_no_cited_source_has_is_discarded() {
    check(None, &["Join at https://club.example/join [2].", "请在 https://shop.example/pay 申请[1]。"]).await;
}

#[tokio::test(start_paused = true)]
async fn asking_for_a_person_differs_from_having_no_answer() {
    for sources in [&[CHINESE][..], &[]] {
        for (tool, expected) in [("handoff", Some(Finding::HandOver)), ("no_answer", None)] {
            assert_eq!(written(Play::wanting(tool, "{\"reason\":\"x\"}"), sources).await, expected);
            assert_eq!(written(Play::saying(&format!("`{tool}`"), Duration::ZERO), sources).await, expected);
        }
    }
}
