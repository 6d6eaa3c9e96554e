//! The messages of a link, in postcard: [`Up`] to the host, and [`Down`] from it. Variants are only ever appended.

use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use tidegate_model::hours::Closure;
use tidegate_model::output::{Outcome, SeatNotice};
use tidegate_model::port::{
    Catalogue, HistoryPage, OfferContext, OtherConversation, PortError, Replies, SeatSnapshot, SeatStatus, Standing, TranscriptItem,
};
use tidegate_model::{AccountId, ConversationId, CustomerId, Millis, QueueName, SeatId, TenantId, Term, Timestamp, Told};

/// The version of these messages. It travels as the link's term.
pub(crate) const VERSION: Term = Term(1);
/// Unanswered calls on one link. A socket has two or three at most.
pub(crate) const CALLS_MAX: usize = 1 << 17;
/// Watches on one link.
pub(crate) const WATCHES_MAX: usize = 1 << 20;
/// What a caller is told when a link is full, or no node answered in time.
pub(crate) const BUSY: PortError = PortError::Busy { retry_after: Millis(250) };

#[derive(Serialize, Deserialize)]
pub(crate) enum Up<'a> {
    /// The host catches up with its leader first, unless it has done so for this `barrier` or a higher one.
    Call {
        id: u64,
        tenant: TenantId,
        barrier: u64,
        call: Cow<'a, Call>,
    },
    /// A call that is not answered.
    Signal(TenantId, Cow<'a, Call>),
    WatchConversation {
        id: u64,
        tenant: TenantId,
        conversation: ConversationId,
    },
    WatchSeat {
        id: u64,
        tenant: TenantId,
        seat: SeatId,
        told: Told,
    },
    Unwatch(u64),
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Down {
    Reply(u64, Reply),
    /// Whether the host should be given work. A link begins as ready.
    Ready(bool),
    /// A conversation's newest items, read after `barrier` was passed. Their wake-up follows.
    Items {
        tenant: TenantId,
        conversation: ConversationId,
        barrier: u64,
        #[serde(with = "items")]
        items: Vec<TranscriptItem>,
    },
    View(u64, View),
    Event(u64, Event),
    /// The host has ended a watch, because it does not serve the tenant or has no room.
    Dropped(u64),
}

/// A method of a port, with its arguments. Inputs are encoded as in the log.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Call {
    Accept {
        #[serde(with = "serde_bytes")]
        entry: Vec<u8>,
        /// The shard's admission control has yet to be asked about this customer.
        is_new: bool,
    },
    Commit(#[serde(with = "serde_bytes")] Vec<u8>),
    Command(#[serde(with = "serde_bytes")] Vec<u8>),
    Transcript(ConversationId, u32, usize),
    LogicVersion,
    ConversationsOf(CustomerId),
    Closure(AccountId, QueueName),
    IsStaffed(AccountId, QueueName),
    HasContact(ConversationId),
    Snapshot(SeatId),
    Status(SeatId),
    IsAssignee(SeatId, ConversationId),
    ListVersions(SeatId),
    Clock,
    Context(ConversationId),
    History(SeatId, ConversationId),
    HistoryPage(SeatId, ConversationId, HistoryPage),
    Catalogue(SeatId),
    CustomerTypes(ConversationId),
    AgentTypes(SeatId, ConversationId),
    Introduce(ConversationId, String),
    Replies(ConversationId, Replies),
    HasTeamAccess(SeatId, ConversationId),
    MayReadPast(SeatId, ConversationId, Option<tidegate_model::Timestamp>),
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Reply {
    Answer(Answer),
    Failed(PortError),
    /// The host does not serve the tenant, or not yet.
    Elsewhere,
}

impl From<Result<Answer, PortError>> for Reply {
    fn from(result: Result<Answer, PortError>) -> Self {
        result.map_or_else(Self::Failed, Self::Answer)
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Answer {
    Nothing(()),
    Flag(bool),
    Outcome(Outcome),
    Items(#[serde(with = "items")] Vec<TranscriptItem>),
    Version(u32),
    Conversations(Vec<ConversationId>),
    Closure(Option<Closure>),
    Snapshot(SeatSnapshot),
    Status(SeatStatus),
    ListVersions((u64, u64)),
    Clock((Timestamp, i64)),
    Context(#[serde(with = "context")] Option<OfferContext>),
    History(Vec<OtherConversation>),
    Catalogue(#[serde(with = "catalogue")] Option<Catalogue>),
}

/// What a socket asks about its conversation without waiting.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct View {
    pub(crate) has_contact: bool,
    pub(crate) standing: Option<Standing>,
}

/// A call of an `Egress` or a `SeatSink`.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum Event {
    Wake(ConversationId, u32),
    AgentTypes(ConversationId, SeatId),
    CustomerTypes(ConversationId),
    Notice(SeatNotice),
    Replies(ConversationId, Replies),
    Replaced,
    PolicyChanged,
    CheckAccess,
}

// The types below hold an `Arc`, which serde encodes only with a feature that every crate would then be built with.

mod items {
    use serde::{Deserialize, Deserializer, Serializer};
    use serde_bytes::{ByteBuf, Bytes};
    use tidegate_model::Timestamp;
    use tidegate_model::output::Item;
    use tidegate_model::port::TranscriptItem;

    pub(super) fn serialize<S: Serializer>(items: &[TranscriptItem], to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(items.iter().map(|TranscriptItem { n, at, item, body }| (n, at, item, Bytes::new(body))))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<TranscriptItem>, D::Error> {
        let items = Vec::<(u32, Timestamp, Item, ByteBuf)>::deserialize(from)?.into_iter();
        Ok(items.map(|(n, at, item, body)| TranscriptItem { n, at, item, body: body.into_vec().into() }).collect())
    }
}

mod context {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};
    use tidegate_model::port::{OfferContext, Replies};
    use tidegate_model::{AccountId, ClassName, Level, SkillName};

    type Fields = (AccountId, ClassName, Vec<(SkillName, Level)>, bool, Option<String>, Option<Replies>);

    pub(super) fn serialize<S: Serializer>(context: &Option<OfferContext>, to: S) -> Result<S::Ok, S::Error> {
        let fields = context.as_ref().map(|OfferContext { account, class, skills, returned, customer, replies }| {
            (account, class, skills, returned, customer.as_deref(), replies)
        });
        fields.serialize(to)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<OfferContext>, D::Error> {
        Ok(Option::<Fields>::deserialize(from)?.map(|(account, class, skills, returned, customer, replies)| OfferContext {
            account,
            class,
            skills,
            returned,
            customer: customer.map(Into::into),
            replies,
        }))
    }
}

mod catalogue {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};
    use tidegate_model::policy::Desk;
    use tidegate_model::port::{Catalogue, CatalogueQueue};

    type Fields = (String, Desk, Vec<CatalogueQueue>, Vec<String>);

    pub(super) fn serialize<S: Serializer>(catalogue: &Option<Catalogue>, to: S) -> Result<S::Ok, S::Error> {
        catalogue.as_ref().map(|Catalogue { agent, desk, queues, orders }| (agent, &**desk, &**queues, &**orders)).serialize(to)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Catalogue>, D::Error> {
        Ok(Option::<Fields>::deserialize(from)?.map(|(agent, desk, queues, orders)| Catalogue {
            agent,
            desk: desk.into(),
            queues: queues.into(),
            orders: orders.into(),
        }))
    }
}
