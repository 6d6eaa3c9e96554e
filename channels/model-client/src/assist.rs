//! Help for an agent in a conversation: an answer drafted from sources that are named, and a summary for the wrap-up.
//!
//! Sources are entries that somebody found (a FAQ's nearest, best first); the model may write only what they say, with the number of each behind
//! it. [`suggest`] believes no number that was not given and gives nothing without one: a draft without a source is a guess. What comes is a draft
//! for a person, who answers for it. It refuses to know how sources are found, and what the agent makes of them.

use crate::answer::Usage;
use crate::client::{Client, NoAnswer};
use crate::compose::{Outcome, Request, compose};
use crate::prompt::{Instructions, Prompt};
use crate::written::{Outward, Unfit, Written};

/// Sources of one draft; more are left out.
pub const SOURCES_MAX: usize = 8;
/// Characters of one source.
pub const SOURCE_CHARS_MAX: usize = 1_500;

/// A FAQ entry or a passage. The model gets it as data, outside its instructions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Source<'a> {
    /// Its name, as it comes back in [`Draft::sources`].
    pub id: &'a str,
    /// What it is about.
    pub title: &'a str,
    /// What it says.
    pub text: &'a str,
}

/// A draft for an agent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Draft {
    /// Its words, without the numbers.
    pub text: Written,
    /// The names of the sources that it stands on, in their order there.
    pub sources: Vec<String>,
}

/// What came of a question to a model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Costly<T> {
    /// It.
    pub value: T,
    /// What it cost, used or not.
    pub usage: Usage,
}

/// Somebody's words in a conversation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Line<'a> {
    /// The customer's.
    Customer(&'a str),
    /// An agent's, or a machine's without its label.
    House(&'a str),
}

/// Drafts an answer to the last of the lines. None where the sources do not answer it, as far as the model says so, or it names none.
///
/// # Errors
/// [`NoAnswer`] when no model answers.
pub async fn suggest(
    client: &Client,
    sources: &[Source<'_>],
    lines: &[Line<'_>],
    outward: &Outward,
) -> Result<Costly<Option<Draft>>, NoAnswer> {
    if sources.is_empty() {
        return Ok(Costly { value: None, usage: Usage::default() });
    }
    let Costly { value, usage } = compose(client, Request { sources, lines, outward, guidance: "" }).await?;
    let Outcome::Answer(answer) = value else { return Ok(Costly { value: None, usage }) };
    let sources = answer.sources.into_iter().map(|place| sources[place].id.to_owned()).collect();
    Ok(Costly { value: Some(Draft { text: answer.text, sources }), usage })
}

/// Sums a conversation up for its record: the customer's wish, what was done, what is left. For people of the house only. The value is [`Unfit`]
/// where what the model says is no summary.
///
/// # Errors
/// [`NoAnswer`] when no model answers.
pub async fn summary(client: &Client, lines: &[Line<'_>]) -> Result<Costly<Result<Written, Unfit>>, NoAnswer> {
    let operator = "Sum up the conversation for the record of customer service, in its language and in three short lines: what the customer wanted, \
                    what was done, what is left to do. Do not answer the customer. Add nothing.";
    let mut prompt = Prompt::new(Instructions::for_task(operator));
    // One text: a model that sees turns goes on with them.
    let said: Vec<String> = lines
        .iter()
        .map(|line| match line {
            Line::Customer(text) => format!("customer: {text}"),
            Line::House(text) => format!("agent: {text}"),
        })
        .collect();
    prompt.customer(&last_chars(&said.join("\n"), crate::prompt::TEXT_CHARS_MAX));
    let answer = client.ask_without_tools(&prompt).await?;
    let outward = Outward { chars_max: 1_000, hosts: Vec::new() };
    let value = if answer.is_short { Err(Unfit::Long) } else { outward.check(&answer.text) };
    Ok(Costly { value, usage: answer.usage })
}

/// The end of a text.
fn last_chars(text: &str, chars_max: usize) -> String {
    let from = text.char_indices().rev().take(chars_max).last().map_or(0, |(at, _)| at);
    text[from..].to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_keeps_its_end() {
        assert_eq!((last_chars("abc好", 2), last_chars("好", 9), last_chars("", 1)), ("c好".into(), "好".into(), String::new()));
    }
}
