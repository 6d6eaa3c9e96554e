//! The ports of channels: `Ingress` and `SeatPort` on a node.
//!
//! Limits are checked here, before anything is queued: ids that mean "none", bodies that are empty, too long or no UTF-8. The
//! input is encoded at once and nothing of the caller's is kept. Reading a transcript may go to the disk, so only so many
//! reads are under way; one more is told to wait. It refuses to know what a channel is.

use super::NodeHandle;
use super::archive::Page;
use std::sync::Arc;
use tidegate_cluster::{Desks as _, Hint};
use tidegate_core::LinkedView;
use tidegate_model::file::FileRef;
use tidegate_model::hours::Closure;
use tidegate_model::ids::CustomerId;
use tidegate_model::ids::{AccountId, ConversationId, SeatId, TenantId};
use tidegate_model::input::{Inbound, InboundAct, Input, SeatAct, SeatInput};
use tidegate_model::limits::{ADDRESS_BYTES_MAX, BODY_BYTES_MAX, NAME_BYTES_MAX};
use tidegate_model::name::QueueName;
use tidegate_model::output::Outcome;
use tidegate_model::port::{
    BoxFuture, Catalogue, Egress, HistoryPage, Ingress, OfferContext, OtherConversation, PortError, Replies, SeatPort, SeatSink,
    SeatSnapshot, SeatStatus, Standing, TranscriptItem, Watch,
};
use tidegate_model::time::{Millis, Timestamp};

/// What a read of transcripts is told when too many are under way.
pub(super) const READ_AGAIN: Millis = Millis(50);

impl NodeHandle {
    pub(super) fn accept_allowed(&self, tenant: TenantId, inbound: Inbound<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        match self.blocks_input(tenant, &inbound) {
            Ok(false) => self.timed(self.submit(tenant, &Input::Inbound(inbound))),
            blocked => Box::pin(std::future::ready(blocked.map(|_| super::blocking::BLOCKED))),
        }
    }

    pub(super) fn command_allowed(&self, tenant: TenantId, input: SeatInput<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        let taken = self.timed(match self.cluster() {
            Some(cluster) => cluster.command(tenant, input),
            None => self.submit(tenant, &Input::Seat(input)),
        });
        self.report_sent(tenant, &input, taken)
    }

    /// Lets admission control see how long an answer takes.
    fn timed<T: 'static>(&self, answer: BoxFuture<T>) -> BoxFuture<T> {
        let Some(timing) = self.admission().and_then(|admission| admission.time_input()) else { return answer };
        Box::pin(async move {
            let _timing = timing;
            answer.await
        })
    }

    /// A transcript from this node's log, or from another node's.
    async fn logged_transcript(&self, Page { tenant, conversation, after, max }: Page) -> Result<Vec<TranscriptItem>, PortError> {
        let read = async || {
            // The read keeps its permit to its end, whether or not the caller waits for it.
            let Ok(permit) = Arc::clone(&self.inner.reads).try_acquire_owned() else {
                return Err(PortError::Busy { retry_after: READ_AGAIN });
            };
            let cell = self.inner.cell.clone();
            let read = self.inner.runtime.spawn_blocking(move || {
                let _permit = permit;
                cell.transcript(tenant, conversation, after, max)
            });
            read.await.map_err(|_| PortError::Closed)
        };
        let found = read().await?;
        let (Err(PortError::AskAgain { .. }), Some(cluster)) = (&found, self.cluster()) else { return found };
        // What is missing is a key, or the text itself.
        let again = if cluster.home(tenant).fetch_key(tenant, conversation).await { read().await? } else { found };
        match again {
            Err(PortError::AskAgain { .. }) => cluster.transcript(tenant, conversation, after, max).await,
            read => read,
        }
    }
}

impl Ingress for NodeHandle {
    fn check_active(&self, tenant: TenantId) -> Result<(), PortError> {
        self.check_lifecycle(tenant)
    }

    fn admit(&self, tenant: TenantId, account: AccountId, conversation: ConversationId) -> Result<(), Millis> {
        match self.admission() {
            Some(admission) if !self.inner.live.has_contact(tenant, conversation) => admission.admit(tenant, account),
            _ => Ok(()),
        }
    }

    fn accept(&self, tenant: TenantId, inbound: Inbound<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        match check_inbound(&inbound).and_then(|()| self.check_inbound_allowed(tenant, &inbound.act)) {
            Ok(()) => self.accept_allowed(tenant, inbound),
            Err(PortError::Suspended) => self.submit_for_call(tenant, &Input::Inbound(inbound)),
            Err(error) => Box::pin(std::future::ready(Err(error))),
        }
    }

    fn commit(&self, tenant: TenantId, inbound: Inbound<'_>) -> BoxFuture<Result<(), PortError>> {
        if let Err(error) = check_inbound(&inbound).and_then(|()| self.check_inbound_allowed(tenant, &inbound.act)) {
            return Box::pin(std::future::ready(Err(error)));
        }
        if let blocked @ (Ok(true) | Err(_)) = self.blocks_input(tenant, &inbound) {
            return Box::pin(std::future::ready(blocked.map(drop)));
        }
        let committed = match self.cluster() {
            Some(cluster) => cluster.commit(tenant, &Input::Inbound(inbound)),
            None => Box::pin(self.inner.cell.commit(tenant, &Input::Inbound(inbound))),
        };
        Box::pin(async move { committed.await.map(drop) })
    }

    fn transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> BoxFuture<Result<Vec<TranscriptItem>, PortError>> {
        let (node, page) = (self.at(tenant), Page { tenant, conversation, after, max });
        // Most reads ask for what was written a moment ago.
        let recent = node.inner.cell.recent_transcript(tenant, conversation, after, max);
        Box::pin(async move {
            let logged = match recent {
                Some(read) => read,
                None => node.logged_transcript(page).await,
            };
            node.completed(page, logged).await
        })
    }

    fn is_blocked(&self, tenant: TenantId, conversation: ConversationId, customer: CustomerId) -> bool {
        // A yes would drop their message for good. While the blocks cannot be read, `accept` tells them to try again.
        self.blocks(tenant, conversation, customer) == Ok(true)
    }

    fn catch_up(&self, _: TenantId) -> BoxFuture<Result<(), PortError>> {
        let Some(cluster) = self.cluster().cloned() else { return Box::pin(std::future::ready(Ok(()))) };
        Box::pin(async move { cluster.catch_up_all().await })
    }

    fn logic_version(&self, tenant: TenantId) -> BoxFuture<Result<u32, PortError>> {
        Box::pin(self.query(tenant, |machine| machine.version()))
    }

    fn conversations_of(&self, tenant: TenantId, customer: CustomerId) -> BoxFuture<Result<Vec<ConversationId>, PortError>> {
        let keys = self.beside(self.atlas().and_then(|atlas| atlas.home(tenant))).keys().cloned();
        let found =
            self.inner.runtime.spawn_blocking(move || keys.map_or(Ok(Vec::new()), |keys| keys.newest_threads_of(tenant, customer)));
        Box::pin(async move {
            found.await.ok().and_then(Result::ok).ok_or(PortError::Busy { retry_after: tidegate_model::Millis(1_000) })
        })
    }

    fn watch(&self, tenant: TenantId, conversation: ConversationId, egress: Arc<dyn Egress>) -> Box<dyn Watch> {
        self.inner.live.watch(tenant, conversation, egress)
    }

    fn standing(&self, tenant: TenantId, conversation: ConversationId) -> Option<Standing> {
        self.inner.live.standing(tenant, conversation)
    }

    fn closure(&self, tenant: TenantId, account: AccountId, queue: QueueName) -> BoxFuture<Result<Option<Closure>, PortError>> {
        let now = self.at(tenant).inner.cell.log_time();
        Box::pin(self.query(tenant, move |machine| {
            let own = || machine.accounts().iter().find(|view| view.account == account).map_or(queue, |view| view.queue);
            Closure::of(
                machine.policy()?.view(),
                if queue.is_none() { own() } else { queue },
                now.shifted(machine.clock_offset_ms()),
            )
        }))
    }

    fn is_staffed(&self, tenant: TenantId, account: AccountId, queue: QueueName) -> BoxFuture<Result<bool, PortError>> {
        let now = self.at(tenant).inner.cell.log_time();
        Box::pin(self.query(tenant, move |machine| {
            let Some(policy) = machine.policy() else { return false };
            let own = || machine.accounts().iter().find(|view| view.account == account).map_or(queue, |view| view.queue);
            let named = |name: QueueName| policy.queues.iter().find(|queue| QueueName::of(&queue.name) == name);
            let first = named(if queue.is_none() { own() } else { queue }).or_else(|| named(QueueName::of(&policy.default_queue)));
            let now = now.shifted(machine.clock_offset_ms());
            let takers = std::iter::successors(first, |queue| {
                let is_closed = policy.hours.iter().any(|hours| queue.hours.as_ref() == Some(&hours.name) && !hours.is_open(now));
                let overflows = is_closed && queue.closed == tidegate_model::policy::Closed::Overflow;
                named(QueueName::of(queue.overflow.as_ref().filter(|_| overflows)?))
            });
            takers.take(policy.queues.len()).last().is_some_and(|queue| machine.is_staffed(QueueName::of(&queue.name)))
        }))
    }

    fn typing(&self, tenant: TenantId, conversation: ConversationId) {
        self.show_everywhere(tenant, conversation, Hint::CustomerTypes);
    }

    fn introduce(&self, tenant: TenantId, conversation: ConversationId, name: &str) {
        if name.len() <= NAME_BYTES_MAX {
            self.show_everywhere(tenant, conversation, Hint::Name(name.to_owned()));
        }
    }

    fn replies(&self, tenant: TenantId, conversation: ConversationId, replies: Replies) {
        self.show_everywhere(tenant, conversation, Hint::Replies(replies));
    }
}

impl SeatPort for NodeHandle {
    fn command(&self, tenant: TenantId, input: SeatInput<'_>) -> BoxFuture<Result<Outcome, PortError>> {
        match check_seat(&input).and_then(|()| self.check_command_allowed(tenant, &input.act)) {
            Ok(()) => self.command_allowed(tenant, input),
            Err(PortError::Suspended) => self.submit_for_call(tenant, &Input::Seat(input)),
            Err(error) => Box::pin(std::future::ready(Err(error))),
        }
    }

    fn status(&self, tenant: TenantId, seat: SeatId) -> BoxFuture<Result<SeatStatus, PortError>> {
        if let Err(busy) = self.check_past_start(tenant) {
            return Box::pin(std::future::ready(Err(busy)));
        }
        Box::pin(self.query(tenant, move |machine| {
            let access = machine.seat_access(seat);
            let mut status = SeatStatus::new(access.generation, machine.is_linked(seat));
            status.removals = access.removals;
            status.is_in_call = super::lifecycle::is_in_call(machine, seat);
            status.with_away(machine.is_away(seat))
        }))
    }

    fn snapshot(&self, tenant: TenantId, seat: SeatId) -> BoxFuture<Result<SeatSnapshot, PortError>> {
        let query = self.query(tenant, move |machine| machine.seat_snapshot(seat));
        Box::pin(async move { query.await?.ok_or(PortError::Unknown) })
    }

    fn watch(&self, tenant: TenantId, seat: SeatId, sink: Arc<dyn SeatSink>) -> Box<dyn Watch> {
        self.announce_desk(tenant, seat);
        self.inner.live.watch_seat(tenant, seat, sink)
    }

    fn is_assignee(&self, tenant: TenantId, seat: SeatId, conversation: ConversationId) -> BoxFuture<Result<bool, PortError>> {
        Box::pin(self.query(tenant, move |machine| machine.is_assignee(seat, conversation)))
    }

    fn has_team_access(&self, tenant: TenantId, seat: SeatId, conversation: ConversationId) -> BoxFuture<Result<bool, PortError>> {
        Box::pin(self.query(tenant, move |machine| machine.has_team_access(seat, conversation)))
    }

    fn may_read_past(
        &self,
        tenant: TenantId,
        seat: SeatId,
        conversation: ConversationId,
        at: Option<tidegate_model::Timestamp>,
    ) -> BoxFuture<Result<bool, PortError>> {
        let node = self.clone();
        Box::pin(async move { node.may_look_up(tenant, seat, conversation, at).await })
    }

    fn list_versions(&self, tenant: TenantId, seat: SeatId) -> BoxFuture<Result<(u64, u64), PortError>> {
        let beside = self.inner.beside_lists.get().map_or(0, |version| version(tenant, seat));
        Box::pin(self.query(tenant, move |machine| {
            let (mine, unassigned) = super::seat_views::list_versions(machine, seat);
            (mine ^ beside, unassigned)
        }))
    }

    fn clock(&self, tenant: TenantId) -> BoxFuture<Result<(Timestamp, i64), PortError>> {
        let now = self.at(tenant).inner.cell.log_time();
        Box::pin(self.query(tenant, move |machine| (now, machine.clock_offset_ms())))
    }

    fn context(&self, tenant: TenantId, conversation: ConversationId) -> BoxFuture<Option<OfferContext>> {
        Box::pin(self.inner.live.context(tenant, conversation))
    }

    fn history(
        &self,
        tenant: TenantId,
        seat: SeatId,
        conversation: ConversationId,
    ) -> BoxFuture<Result<Vec<OtherConversation>, PortError>> {
        let node = self.clone();
        Box::pin(async move {
            let mut others = Vec::new();
            for LinkedView { conversation, account, by } in node.other_conversations(tenant, seat, conversation).await? {
                let n = match node.inner.cell.transcript_head(tenant, conversation) {
                    0 => node.archived_head(tenant, conversation).await?,
                    n => n,
                };
                others.push(OtherConversation { conversation, account, by, n });
            }
            Ok(others)
        })
    }

    fn history_page(
        &self,
        tenant: TenantId,
        seat: SeatId,
        conversation: ConversationId,
        page: HistoryPage,
    ) -> BoxFuture<Result<Vec<TranscriptItem>, PortError>> {
        let node = self.clone();
        Box::pin(async move {
            let others = node.other_conversations(tenant, seat, conversation).await?;
            if others.iter().all(|other| other.conversation != page.of) {
                return Err(PortError::Unknown);
            }
            node.any_transcript(tenant, page.of, page.after, page.max).await
        })
    }

    fn catalogue(&self, tenant: TenantId, seat: SeatId) -> BoxFuture<Option<Catalogue>> {
        let node = self.clone();
        Box::pin(async move { Self::catalogue(&node, tenant, seat).await })
    }

    fn typing(&self, tenant: TenantId, seat: SeatId, conversation: ConversationId) {
        self.show_everywhere(tenant, conversation, Hint::AgentTypes(seat));
    }
}

impl NodeHandle {
    /// Has the other nodes close an earlier desk of the seat.
    pub(super) fn announce_desk(&self, tenant: TenantId, seat: SeatId) {
        if let Some(cluster) = self.cluster() {
            cluster.share_hint(tenant, ConversationId::NONE, Hint::DeskOpened(seat, std::time::SystemTime::now()));
        }
    }

    fn show_everywhere(&self, tenant: TenantId, conversation: ConversationId, hint: Hint) {
        self.cluster().into_iter().for_each(|cluster| cluster.share_hint(tenant, conversation, hint.clone()));
        self.inner.live.show(tenant, conversation, hint);
    }
}

pub(crate) fn check_inbound(inbound: &Inbound<'_>) -> Result<(), PortError> {
    named("account", inbound.account.is_none())?;
    named("conversation", inbound.conversation.is_none())?;
    named("event", inbound.event.is_none())?;
    match inbound.act {
        InboundAct::Message { body }
        | InboundAct::LateMessage { body, .. }
        | InboundAct::Reply { body, .. }
        | InboundAct::Annotate { body, .. } => check_body(body),
        InboundAct::File { file, .. } | InboundAct::Recording { file, .. } => check_file(&file),
        InboundAct::Task(task) if !task.body.is_empty() => check_body(task.body),
        InboundAct::Call(call) if !call.text.is_empty() => check_body(call.text),
        InboundAct::Mail { mail, .. } => check_body(mail.text),
        InboundAct::Address { address } if address.len() > ADDRESS_BYTES_MAX => {
            Err(PortError::Invalid { what: format!("address: {} bytes; expected at most {ADDRESS_BYTES_MAX}", address.len()) })
        }
        InboundAct::Address { address } => check_body(address),
        InboundAct::Step(_) => Err(PortError::Invalid { what: "act: only the leader logs a behaviour's step".to_owned() }),
        InboundAct::Answer { contact, .. } => named("contact", contact.is_none()),
        InboundAct::Undelivered { n, .. } => named("n", n == 0),
        InboundAct::Flag { rule, .. } => named("rule", rule.is_none()),
        InboundAct::Explain { of, body, .. } => named("of", of == 0).and_then(|()| check_body(body)),
        InboundAct::Prove { identity, .. } | InboundAct::Disprove { identity } => named("identity", identity.is_none()),
        _ => Ok(()),
    }
}

fn check_seat(input: &SeatInput<'_>) -> Result<(), PortError> {
    named("seat", input.seat.is_none())?;
    named("command", input.command.is_none())?;
    match input.act {
        SeatAct::Accept { offer } | SeatAct::Decline { offer, .. } => named("offer", offer.is_none()),
        SeatAct::End { claim } | SeatAct::WrapUp { claim, .. } | SeatAct::Transfer { claim, .. } => named("claim", claim.is_none()),
        SeatAct::TimeOut { claim }
        | SeatAct::Snooze { claim, .. }
        | SeatAct::Close { claim, .. }
        | SeatAct::HandOver { claim, .. }
        | SeatAct::HandOverAs { claim, .. } => named("claim", claim.is_none()),
        SeatAct::Send { claim, body } | SeatAct::HandOverWithMessage { claim, body, .. } => {
            named("claim", claim.is_none()).and_then(|()| check_body(body))
        }
        SeatAct::SendMail { claim, mail } | SeatAct::ForwardMail { claim, mail } => {
            named("claim", claim.is_none()).and_then(|()| check_body(mail.text))
        }
        SeatAct::Pick { conversation } | SeatAct::Take { conversation, .. } => named("conversation", conversation.is_none()),
        SeatAct::Order { claim, note: b"", .. } => named("claim", claim.is_none()),
        SeatAct::Order { claim, note, .. } => named("claim", claim.is_none()).and_then(|()| check_body(note)),
        SeatAct::SendFile { claim, file } => named("claim", claim.is_none()).and_then(|()| check_file(&file)),
        _ => Ok(()),
    }
}

fn named(field: &str, is_none: bool) -> Result<(), PortError> {
    if is_none { Err(PortError::Invalid { what: format!("{field}: 0 means none; expected an id") }) } else { Ok(()) }
}

fn check_file(file: &FileRef<'_>) -> Result<(), PortError> {
    file.check().map_err(|what| PortError::Invalid { what: format!("file: {what}") })
}

/// A body is 1 to [`BODY_BYTES_MAX`] bytes of UTF-8.
fn check_body(body: &[u8]) -> Result<(), PortError> {
    let what = if body.is_empty() {
        "body: empty; expected at least 1 byte".to_owned()
    } else if body.len() > BODY_BYTES_MAX {
        format!("body: {} bytes; expected at most {BODY_BYTES_MAX}", body.len())
    } else if let Err(error) = std::str::from_utf8(body) {
        format!("body: invalid UTF-8 at byte {}", error.valid_up_to())
    } else {
        return Ok(());
    };
    Err(PortError::Invalid { what })
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_model::ids::{AccountId, ClaimId, CommandId, CustomerId, EventId, OfferId};
    use tidegate_model::name::ReasonName;

    fn inbound(act: InboundAct<'_>) -> Inbound<'_> {
        Inbound {
            account: AccountId(1),
            conversation: ConversationId(2),
            event: EventId(3),
            customer: CustomerId::NONE,
            known_n: 0,
            act,
        }
    }

    #[test]
    fn bodies_are_tested_at_their_limit_and_above() {
        let check = |bytes: usize| check_inbound(&inbound(InboundAct::Message { body: &vec![b'x'; bytes] }));
        assert_eq!(check(1), Ok(()));
        assert_eq!(check(BODY_BYTES_MAX), Ok(()));
        for bytes in [0, BODY_BYTES_MAX + 1, BODY_BYTES_MAX * 10] {
            assert!(matches!(check(bytes), Err(PortError::Invalid { what }) if what.starts_with("body: ")), "{bytes}");
        }
        let broken = check_inbound(&inbound(InboundAct::Message { body: b"ok\xff" }));
        assert_eq!(broken, Err(PortError::Invalid { what: "body: invalid UTF-8 at byte 2".to_owned() }));
    }

    #[test]
    fn ids_that_mean_none_are_refused_by_name() {
        let check = |change: fn(&mut Inbound<'_>), field: &str| {
            let mut input = inbound(InboundAct::Leave);
            change(&mut input);
            let refused = check_inbound(&input);
            assert!(matches!(&refused, Err(PortError::Invalid { what }) if what.starts_with(field)), "{field}: {refused:?}");
        };
        check(|i| i.account = AccountId::NONE, "account");
        check(|i| i.conversation = ConversationId::NONE, "conversation");
        check(|i| i.event = EventId::NONE, "event");
        let seat = |act| check_seat(&SeatInput { seat: SeatId(1), command: CommandId(1), act });
        assert_eq!(seat(SeatAct::SignIn), Ok(()));
        for act in [
            SeatAct::Accept { offer: OfferId::NONE },
            SeatAct::Decline { offer: OfferId::NONE, reason: ReasonName::NONE },
            SeatAct::End { claim: ClaimId::NONE },
            SeatAct::WrapUp { claim: ClaimId::NONE, code: ReasonName::NONE },
            SeatAct::Send { claim: ClaimId::NONE, body: b"x" },
            SeatAct::Send { claim: ClaimId(1), body: b"" },
        ] {
            assert!(matches!(seat(act), Err(PortError::Invalid { .. })), "{act:?}");
        }
        let command = SeatInput { seat: SeatId(1), command: CommandId::NONE, act: SeatAct::Ready };
        assert!(check_seat(&command).is_err());
        assert!(check_seat(&SeatInput { seat: SeatId::NONE, command: CommandId(1), act: SeatAct::Ready }).is_err());
    }
}
