//! Compares a model's answer with the sources that it cites. An answer in [`Doubt`] is read by a person first.
//!
//! The word lists here say what is harmless, so wording that they lack costs a draft and never reaches a customer unseen.

mod figures;

use figures::figures;
use std::collections::BTreeSet;
use tidegate_answers::signals::wants_person;
use tidegate_answers::text::{is_han, plain};
use tidegate_model_client::written::links;

/// Words from which greetings, thanks, apologies and offers of more help are made, but no promise.
const COURTESY_WORDS: &str = "a about additional again am and any anything apologies apologise apologize are ask asking assist \
    assistance be can concerns contact contacting course d day dear do don else enjoy feel for free further glad good great happy have \
    hear hello help helpful helps here hesitate hi hope how i if inconvenience is just know let like lovely m me more need nice no of \
    other out patience please question questions reach reaching really s so sorry sure t thank thanks that the there this to today \
    trouble understanding us very welcome with wonderful would yes you your";
const COURTESY_PHRASES: &str = "您好 你好 亲爱的 亲 尊敬的 顾客 客户 好的 是的 可以 当然 谢谢 感谢 非常 十分 很 抱歉 对不起 不好意思 给您 带来 \
    不便 理解 支持 咨询 耐心 谅解 见谅 敬请 请问 请 如果 如 若 还有 有 还 其他 其它 任何 更多 什么 问题 疑问 需要 进一步 帮助 帮到 帮 欢迎 随时 \
    继续 联系我们 联系我 告诉我们 告诉我 问我 我 希望 以上 这些 这 信息 对您 有所 能 祝 生活 购物 愉快 高兴 为您服务 您 你 的 和 与 吗 呢 哦 哈 呀";

/// Why a person should read an answer first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Doubt {
    #[error("it has a figure that no cited source has")]
    Figure,
    #[error("it has a statement without a citation")]
    Uncited,
    #[error("it speaks of a human agent, and no cited source does")]
    Person,
}

/// `parts` is the answer, cut at each citation. `sources` are the titles and texts of what it cites.
pub(crate) fn doubt(parts: &[String], sources: &[&str]) -> Option<Doubt> {
    let sources: Vec<_> = sources.iter().map(|source| without_links(source)).collect();
    let answer = without_links(&parts.concat());
    let known: Vec<_> = sources.iter().flat_map(|source| figures(source)).collect();
    if figures(&answer).iter().any(|figure| !known.iter().any(|known| known.supports(figure))) {
        return Some(Doubt::Figure);
    }
    let (tail, cited) = parts.split_last()?;
    let known: BTreeSet<_> = sources.iter().flat_map(|source| terms(source)).collect();
    // Models often cite once for several sentences. The earlier ones count as cited if they are mostly in the sources' words.
    let is_covered = |sentence: &&str| {
        let own = terms(sentence);
        is_courtesy(sentence) || own.iter().filter(|term| known.contains(*term)).count() * 3 >= own.len().max(1) * 2
    };
    let is_cited = |part: &String| sentences(&without_links(part)).iter().rev().skip(1).all(is_covered);
    if !is_courtesy(&without_links(tail)) || !cited.iter().all(is_cited) {
        return Some(Doubt::Uncited);
    }
    (wants_person(&answer) && !sources.iter().any(|source| wants_person(source))).then_some(Doubt::Person)
}

/// Links are checked apart, and their digits are no figures.
fn without_links(text: &str) -> String {
    links(text).into_iter().fold(text.to_owned(), |text, link| text.replacen(link, " ", 1))
}

/// Those that have words. A line that ends in a colon belongs to the next.
fn sentences(text: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut start = 0;
    let is_item_number = |before: &str| before.lines().last().is_some_and(|line| line.trim().parse::<u8>().is_ok());
    for (at, letter) in text.char_indices() {
        let end = at + letter.len_utf8();
        let is_end = match letter {
            '.' => text[end..].starts_with(char::is_whitespace) && !is_item_number(&text[..at]),
            '\n' => !text[..at].trim_end().ends_with([':', '：']),
            _ => "!?。！？".contains(letter),
        };
        if is_end {
            found.push(&text[start..end]);
            start = end;
        }
    }
    found.push(&text[start..]);
    found.retain(|sentence| sentence.contains(char::is_alphabetic));
    found
}

fn words(plain: &str) -> impl Iterator<Item = &str> {
    plain.split(|letter: char| !letter.is_alphanumeric() || is_han(letter)).filter(|word| !word.is_empty())
}

/// Words, and pairs of Chinese characters.
fn terms(text: &str) -> Vec<String> {
    let text = plain(text);
    let letters: Vec<_> = text.chars().collect();
    let pairs = letters.windows(2).filter(|pair| pair.iter().copied().all(is_han)).map(String::from_iter);
    words(&text).map(|word| word.trim_end_matches('s').to_owned()).chain(pairs).collect()
}

fn is_courtesy(text: &str) -> bool {
    let text = plain(text);
    let is_chinese_courtesy = |mut rest: &str| {
        while let Some(after) = COURTESY_PHRASES.split(' ').filter_map(|one| rest.strip_prefix(one)).min_by_key(|after| after.len())
        {
            rest = after;
        }
        rest.is_empty()
    };
    words(&text).all(|word| COURTESY_WORDS.split(' ').any(|known| known == word))
        && text.split(|letter| !is_han(letter)).all(is_chinese_courtesy)
}
