//! A reply to a customer: a model, its tools in at most so many rounds, and an end that is always one of three.
//!
//! [`reply`] gives words that say who wrote them, a hand-over to a person that the model asked for, or silence with its reason, after which whoever
//! called hands over by himself. What a model wants is done only by [`Hands`], which belong to one conversation: there is no argument by which
//! a text could reach another one. A refused use is told to the model in our words and counted by name. It refuses to know what is done
//! and who the customer is.

use crate::answer::{ToolUse, Usage};
use crate::client::{Client, NoAnswer};
use crate::prompt::Prompt;
use crate::tools::{Act, HANDOFF, Refused, Toolbox};
use crate::written::{Outward, Unfit, Written};
use futures_util::future::BoxFuture;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;

/// Carries out what a model may want, for one conversation and no other.
pub trait Hands: Send + Sync {
    /// Does it, and gives words for the model.
    ///
    /// # Errors
    /// [`Failed`] when the tool does not work. That nothing was found is an answer.
    fn act(&self, act: Act) -> BoxFuture<'_, Result<String, Failed>>;
}

/// A tool does not work. Whoever knows why has logged it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the tool failed")]
pub struct Failed;

/// Limits of a reply.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Manner {
    /// How often the model is asked.
    pub rounds_max: u32,
    /// For one act.
    pub act_time: Duration,
    /// For everything.
    pub whole_time: Duration,
    /// What may reach the customer.
    pub outward: Outward,
}

impl Default for Manner {
    fn default() -> Self {
        let [act_time, whole_time] = [5, 30].map(Duration::from_secs);
        Self { rounds_max: 4, act_time, whole_time, outward: Outward::default() }
    }
}

/// What comes of it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reply {
    /// Words for the customer, marked as a machine's.
    Said(Written),
    /// The model gives the customer to a person. Its words, for an agent: a machine wrote them.
    Person {
        /// Why.
        reason: String,
        /// Which skill it takes; may be empty.
        skill: String,
        /// What was said so far; may be empty.
        summary: String,
    },
    /// Nothing that a customer should read.
    Silent(Silence),
}

/// Why a machine stays silent.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Silence {
    /// No model answered.
    #[error(transparent)]
    NoAnswer(#[from] NoAnswer),
    /// It answered, but not fit for a customer.
    #[error(transparent)]
    Unfit(#[from] Unfit),
    /// It wanted ever more tools.
    #[error("the model made too many tool calls")]
    Rounds,
    /// A tool does not work.
    #[error(transparent)]
    Tool(#[from] Failed),
}

/// A reply and what it cost.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Told {
    /// The reply.
    pub reply: Reply,
    /// Tokens of all rounds.
    pub usage: Usage,
    /// How often the model was asked.
    pub rounds: u32,
}

/// Replies to the last words of `prompt`, which keeps what tools gave. `draft` is as for [`Client::ask`].
pub async fn reply(
    client: &Client,
    prompt: &mut Prompt,
    toolbox: &Toolbox,
    hands: &dyn Hands,
    manner: &Manner,
    draft: Option<&watch::Sender<String>>,
) -> Told {
    let mut told = Told { reply: Reply::Silent(Silence::Rounds), usage: Usage::default(), rounds: 0 };
    let (usage, rounds) = (&mut told.usage, &mut told.rounds);
    let whole = async {
        while *rounds < manner.rounds_max {
            *rounds += 1;
            let answer = client.ask(prompt, toolbox, draft).await?;
            let Usage { asked, written, total } = answer.usage;
            *usage = Usage { asked: usage.asked + asked, written: usage.written + written, total: usage.total + total };
            if answer.uses.is_empty() {
                if answer.is_short {
                    return Err(Unfit::Long.into());
                }
                return Ok(Reply::Said(manner.outward.check(&answer.text)?));
            }
            let mut used = Vec::new();
            for wanted in answer.uses {
                match acted(client, toolbox, hands, manner, wanted).await? {
                    Done::Used(wanted, given) => used.push((wanted, given)),
                    Done::Person(reply) => return Ok(reply),
                }
            }
            prompt.used(used);
        }
        Err(Silence::Rounds)
    };
    let reply = timeout(manner.whole_time, whole).await.unwrap_or_else(|_| Err(NoAnswer::Late.into()));
    told.reply = reply.unwrap_or_else(Reply::Silent);
    told
}

/// Asks once which tool to use. Nothing is carried out and the model's words are dropped, so it never sees a result.
pub async fn propose(client: &Client, prompt: &Prompt, toolbox: &Toolbox) -> Result<(Option<Act>, Usage), NoAnswer> {
    if client.refuses_tools() {
        return Ok((None, Usage::default()));
    }
    let answer = client.ask_with_optional_tools(prompt, toolbox.offered()).await?;
    let act = answer.uses.iter().find_map(|wanted| checked(client, toolbox, wanted).ok());
    Ok((act, answer.usage))
}

/// Counts what it refuses.
fn checked(client: &Client, toolbox: &Toolbox, wanted: &ToolUse) -> Result<Act, Refused> {
    toolbox.check(wanted).inspect_err(|refused| {
        client.count(match refused {
            Refused::Unknown => "tool_unknown",
            Refused::NotAnObject => "tool_not_an_object",
            Refused::Misfit(_) => "tool_misfit",
        });
    })
}

enum Done {
    Used(ToolUse, String),
    Person(Reply),
}

async fn acted(client: &Client, toolbox: &Toolbox, hands: &dyn Hands, manner: &Manner, wanted: ToolUse) -> Result<Done, Silence> {
    let act = match checked(client, toolbox, &wanted) {
        Ok(act) => act,
        Err(refused) => {
            // What it said is not repeated: some servers fail over arguments that are no JSON, and over names with strange letters.
            let name = if refused == Refused::Unknown { "unknown".to_owned() } else { wanted.name };
            let wanted = ToolUse { name, arguments: "{}".to_owned(), ..wanted };
            return Ok(Done::Used(wanted, format!("refused: {refused}")));
        }
    };
    if act.name == HANDOFF {
        let text = |name: &str| act.arguments.get(name).and_then(|text| text.as_str()).unwrap_or_default().to_owned();
        return Ok(Done::Person(Reply::Person { reason: text("reason"), skill: text("skill"), summary: text("summary") }));
    }
    client.count("tool_used");
    let arguments = serde_json::Value::Object(act.arguments.clone()).to_string();
    let given = timeout(manner.act_time, hands.act(act)).await.unwrap_or(Err(Failed))?;
    Ok(Done::Used(ToolUse { arguments, ..wanted }, given))
}
