//! Choices, embeddings, tools and forms of entries, and the passages of documents. The texts are model-written.

use std::sync::Arc;
use tidegate_answers::answer::Answers;
use tidegate_answers::faq::{Action, Faq, Format};
use tidegate_answers::{Document, Meanings, PassageIndex, Splitter, Thresholds, Vector, entries, match_entries, other_matters};

fn learnt(text: &str, format: Format) -> Arc<Answers> {
    Arc::new(Answers::new(Faq::read(text.as_bytes(), format).expect("a FAQ").0))
}

#[test]
fn a_vague_question_gets_choices_in_its_language_and_an_unrelated_one_gets_none() {
    let faqs = [include_str!("../../../../examples/faq/shop.en.toml"), include_str!("../../../../examples/faq/shop.zh.toml")];
    let faqs = faqs.map(|text| learnt(text, Format::Toml));
    for question in ["something about a refund", "退款的事"] {
        let choices = match_entries(&faqs, question, None, 8).choices;
        assert!(choices.len() <= 3 && choices.iter().any(|one| one.entry.id == "refund-time"), "{question}: {choices:?}");
        assert!(choices.iter().all(|one| one.title().is_ascii() == question.is_ascii()), "{choices:?}");
    }
    for question in ["Who won the election?", "how do I boil an egg", "今天天气怎么样", "hello", "???", ""] {
        assert!(match_entries(&faqs, question, None, 8).choices.is_empty(), "{question}");
    }
    assert_eq!(match_entries(&faqs, "how do I do it with my order", None, 8).nearest.len(), 8);
}

#[test]
fn embeddings_answer_only_with_a_lead_and_in_the_language_of_the_question() {
    let english = "elsewhere = ['Hiring?']\n[[entry]]\nquestions = ['Refunds']\nanswer = 'a'\n[[entry]]\nquestions = ['Parking']\nanswer = 'b'";
    let faqs = [learnt(english, Format::Toml), learnt("id,question,answer\nzh,退款,c", Format::Csv)];
    let known: Arc<[Vector]> =
        [[1., 0., 0., 0.], [0., 1., 0., 0.], [1., 0., 0., 0.], [0., 0., 1., 0.]].map(|one| Vector::new(&one)).into();
    let ask = |text: &str, vector: &[f32]| {
        let meanings = Meanings { question: Vector::new(vector), known: Arc::clone(&known), thresholds: Thresholds::default() };
        let found = match_entries(&faqs, text, Some(&meanings), 8);
        (found.sure.map(|sure| sure.entry.answer.as_str()), found.choices.len())
    };
    assert_eq!(ask("cash", &[0.9, 0.1, 0., 0.]), (Some("a"), 1));
    assert_eq!(ask("现金", &[0.9, 0.1, 0., 0.]), (Some("c"), 1));
    assert_eq!(ask("cash", &[0.7, 0.65, 0., 0.]), (None, 2), "no lead");
    assert_eq!(ask("cash", &[0.2, 0., 0., 0.9]), (None, 0), "not similar");
    assert_eq!(ask("jobs", &[0.6, 0., 0.8, 0.]), (None, 0), "nearer to what stays unanswered");
    assert_eq!(ask("cash", &[1., 0.]), (None, 0), "another model's vector");
    assert_eq!(ask("parking?", &[1., 0., 0., 0.]).0, Some("b"), "an entry's own phrasing");
    for report in ["The notes were torn", "钱都发霉了", "it arrived broken, what now?"] {
        assert_eq!(ask(report, &[0.9, 0.1, 0., 0.]), (None, 1), "{report} has the entry's topic, and asks something else");
    }
}

#[test]
fn a_second_matter_is_told_from_background() {
    let faqs = [include_str!("../../../../examples/faq/shop.en.toml"), include_str!("../../../../examples/faq/shop.zh.toml")];
    let faqs = faqs.map(|text| learnt(text, Format::Toml));
    for (asked, message, expected) in [
        ("怎么退货", "怎么退货？另外杯子是碎的", Some("另外杯子是碎的")),
        ("退款多久到账", "退款几天能到，还有我地址填错了", Some("还有我地址填错了")),
        ("什么时候发货", "怎么开发票 什么时候发货", Some("怎么开发票")),
        ("什么时候发货", "你好，我昨晚下的单，什么时候发货？谢谢", None),
        ("How much is delivery?", "How much is delivery? Please delete my account.", Some("Please delete my account.")),
        ("How much is delivery?", "How much is delivery and can I get an invoice?", Some("and can I get an invoice?")),
        ("How much is delivery?", "Hi, I live in Leeds. How much is delivery for 1,200.50 g?", None),
    ] {
        let entry = match_entries(&faqs, asked, None, 0).sure.expect(asked).entry;
        assert_eq!(other_matters(&faqs, entry, message), Vec::from_iter(expected), "{message}");
    }
}

#[test]
fn tools_forms_and_keys_stay_with_their_entries() {
    let toml = "entry = [{ questions = ['dropped'] }, { questions = ['Order?'], tool = 'status' }, { questions = ['Return?'], form = 'rma' }]";
    let csv = "question,answer,tool,表单\nOrder?,,status,\ndropped,,,\nReturn?,Sure.,,rma\n";
    let [toml, csv] = [learnt(toml, Format::Toml), learnt(csv, Format::Csv)].map(|faq| {
        let faqs = [faq];
        entries(&faqs).map(|one| (one.key(), one.action.cloned())).collect::<(Vec<_>, Vec<_>)>()
    });
    assert_eq!(toml.1, [Some(Action::Tool("status".into())), Some(Action::Form("rma".into()))]);
    assert_eq!(toml, csv);
    let both = Faq::read(b"question,answer,tool,form\nOrder?,,a,b", Format::Csv).expect_err("refused");
    assert_eq!(both.to_string(), "line 2: an entry can have a tool or a form, but not both");
}

#[test]
fn passages_keep_all_text_and_are_found_with_their_page() {
    let (mut splitter, long) = (Splitter::default(), "请每月清洗一次滤网。".repeat(100));
    for (page, heading, text) in [(1, "Warranty", "The heating element is covered for three years."), (2, "保养", long.as_str())]
    {
        splitter.page(page);
        splitter.heading(2, heading);
        splitter.paragraph(text);
    }
    let passages = splitter.finish().1;
    assert!(passages[1..].iter().all(|one| one.text.len() <= 1_000 && one.text.ends_with('。') && one.heading == "保养"));
    assert_eq!(passages[1..].iter().map(|one| one.text.as_str()).collect::<String>(), long);
    let document =
        Document { title: "Kettle".into(), url: Some("https://shop.example/k.pdf".into()), passages, ..Document::default() };
    let index = PassageIndex::new(vec![Arc::new(document)]);
    let cite = |text: &str| index.search(text, None, 3).iter().find(|one| one.is_related).map(|one| one.citation(!text.is_ascii()));
    assert_eq!(cite("How long is the warranty?").as_deref(), Some("Source: Kettle, page 1 https://shop.example/k.pdf#page=1"));
    assert_eq!(cite("濾網怎麼清洗").as_deref(), Some("来源：Kettle，第 2 页 https://shop.example/k.pdf#page=2"));
    assert_eq!((cite("Who is the king?"), cite("网上洗车")), (None, None));
}

#[test]
fn a_narrower_question_gets_choices() {
    let faq = "entry = [
        { questions = ['How much is shipping?', 'What does shipping cost?', 'Is shipping free?'], answer = 'Standard shipping is free.' },
        { questions = ['How do I return an item?', 'What is your return policy?'], answer = 'Within a week.' },
        { questions = ['运费多少钱', '运费怎么算', '要运费吗'], answer = '包邮' },
        { questions = ['怎么退货', '退货流程'], answer = '七天内' }]";
    let faqs = [learnt(faq, Format::Toml)];
    for (question, is_answered) in [
        ("hello, how much is shipping please?", true),
        ("How much is standard shipping?", true),
        ("How much is express shipping?", false),
        ("How much is return shipping?", false),
        ("What does shipping cost for a return?", false),
        ("How much is shipping to Canada?", false),
        ("How do I return a fish?", false),
        ("请问运费多少钱", true),
        ("退货的话运费多少钱", false),
        ("海外运费多少钱", false),
    ] {
        let found = match_entries(&faqs, question, None, 8);
        assert_eq!((found.sure.is_some(), found.choices.is_empty()), (is_answered, false), "{question}");
    }
}
