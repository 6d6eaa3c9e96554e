//! What the customers of the demonstration write, and where each of them must end.

/// How a customer's visit ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The AI agent answers; the customer says that it is solved, and says so again when he is asked.
    Confirms,
    /// The AI agent answers, and the customer goes without a word: nobody may call that solved.
    Leaves,
    /// A person goes on, for this reason.
    Person(&'static str),
    /// A person at once: the AI agent is never met.
    Elder,
}

/// A customer.
#[derive(Clone, Copy, Debug)]
pub struct Story {
    /// What the customer writes, each after the answer to the one before.
    pub says: &'static [&'static str],
    /// How it ends.
    pub end: End,
}

impl Story {
    /// What the customer says when he is asked whether it is solved; most say nothing.
    pub fn solved(&self) -> Option<bool> {
        match self.end {
            End::Confirms => Some(true),
            End::Person("mood") => Some(false),
            _ => None,
        }
    }
}

const fn story(says: &'static [&'static str], end: End) -> Story {
    Story { says, end }
}

/// All of them, in both languages.
pub const STORIES: [Story; 14] = [
    story(&["How do I track my order?", "Great, that answers my question"], End::Confirms),
    story(&["运费多少钱", "好的，解决了"], End::Confirms),
    story(&["Do you ship abroad?", "Can I pay with PayPal?", "All sorted, thanks"], End::Confirms),
    story(&["怎么开发票"], End::Leaves),
    story(&["Which size should I take?"], End::Leaves),
    story(&["你好", "怎么查物流"], End::Leaves),
    story(&["Who pays for the return?"], End::Person("approval")),
    story(&["怎么退货"], End::Person("approval")),
    story(&["Who won the match last night?", "What is the capital of Peru?"], End::Person("misses")),
    story(&["什么时候发货", "转人工"], End::Person("asked")),
    story(&["I want to speak to a real person"], End::Person("asked")),
    story(&["你们就是骗子！！！还我钱"], End::Person("mood")),
    story(&["Someone hacked my account"], End::Person("account_security")),
    story(&["退货运费谁出"], End::Elder),
];
