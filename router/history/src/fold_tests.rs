//! Changes as the deciding code gives them, stored one at a time and then reported.

use crate::change::{Change, Detail, What};
use crate::fold::Changed;
use crate::growth_tests::Node;
use crate::responses::{OpeningHours, ResponseMetrics, open_stories, response_report};
use crate::rows::Contact;
use crate::sql::params;
use crate::stays::stay_report;
use crate::{History, ReportQuery, Retention, Settings, Subject, store};
use std::sync::Arc;
use tidegate_model::call::CallEvent;
use tidegate_model::output::{Item, SeatNotice, Wake};
use tidegate_model::record::{Direction, Exit};
use tidegate_model::{
    AccountId, CellId, ClaimId, ContactId, ConversationId, CustomerId, Millis, QueueName, ReasonName, SeatId, Seq, TenantId,
    Timestamp,
};

const TENANT: TenantId = TenantId(1);
const AGENT: SeatId = SeatId(1);
const REPLY: Item = Item::FromSeat { seat: AGENT };
const SALES: QueueName = QueueName::of("sales");
const SUPPORT: QueueName = QueueName::of("support");

/// A history, and the contact that the next changes are about. All contacts are of one conversation.
struct Script {
    history: History,
    contact: Contact,
    n: u32,
    claim: ClaimId,
    _home: tempfile::TempDir,
}

impl Script {
    fn new() -> Self {
        Self::with(Settings::default())
    }

    fn with(settings: Settings) -> Self {
        let home = tempfile::tempdir().expect("a temporary directory");
        let history = History::new(settings, home.path().into(), 0, b"secret", Arc::new(Node::default()));
        Self { history, contact: Contact::default(), n: 0, claim: ClaimId(0), _home: home }
    }

    /// Each call loads the open rows again, as after a restart.
    fn store(&mut self, at: u64, all: Vec<What>) -> &mut Self {
        let at = Timestamp(at);
        let changes: Vec<_> = all.into_iter().map(|what| Change { tenant: TENANT, seq: Seq(1), logged_at: at, at, what }).collect();
        let written = self.history.shared.write(TENANT, |db| {
            let (mut open, mut changed) = (store::load(db, TENANT, CellId(1))?, Changed::default());
            changes.iter().for_each(|change| open.apply(change, &mut changed));
            store::write(&self.history.shared, db, TENANT, &open, &changed)
        });
        written.expect("written");
        self
    }

    fn items(&mut self, at: u64, items: &[Item]) -> &mut Self {
        let conversation = self.contact.conversation;
        let all = (self.n + 1..).zip(items).map(|(n, &item)| What::Item { conversation, n, item, body: Box::default() }).collect();
        self.n += items.len() as u32;
        self.store(at, all)
    }

    fn begin(&mut self, at: u64, direction: Direction, is_call: bool) -> &mut Self {
        self.open(at, direction, is_call, ContactId::NONE)
    }

    /// An agent undoes the end of the last contact.
    fn reopen(&mut self, at: u64) -> &mut Self {
        self.open(at, Direction::Internal, false, self.contact.id).queue(at, &[], SALES).accept(at)
    }

    /// The customer writes, and the agent accepts at once.
    fn chat(&mut self, at: u64, reopens: ContactId) -> &mut Self {
        self.open(at, Direction::Inbound, false, reopens).queue(at, &[Item::FromCustomer], SALES).accept(at)
    }

    fn open(&mut self, at: u64, direction: Direction, is_call: bool, reopens: ContactId) -> &mut Self {
        let (id, conversation, account) = (ContactId(self.contact.id.0 + 1), ConversationId(1), AccountId(1));
        self.contact = Contact { id, conversation, account, began_at: Timestamp(at), direction, ..Contact::default() };
        let opened = Detail::Opened { direction, reopens, is_call };
        let began = What::Began { conversation, contact: id, account, customer: CustomerId::NONE };
        self.store(at, vec![began, What::Progress(id, opened)]).items(at, &[Item::Began { contact: id }])
    }

    /// `before` are the items of the same entry.
    fn queue(&mut self, at: u64, before: &[Item], queue: QueueName) -> &mut Self {
        self.contact.queue = queue;
        if self.contact.direction == Direction::Inbound {
            self.contact.requested_at.get_or_insert(Timestamp(at));
        }
        self.items(at, &[before, &[Item::Queued { queue }]].concat())
    }

    fn accept(&mut self, at: u64) -> &mut Self {
        self.accept_by(at, AGENT)
    }

    fn accept_by(&mut self, at: u64, seat: SeatId) -> &mut Self {
        self.claim.0 += 1;
        self.contact.assigned_at.get_or_insert(Timestamp(at));
        let notice = SeatNotice::Assigned { claim: self.claim, contact: self.contact.id, conversation: self.contact.conversation };
        self.store(at, vec![What::Seat(seat, notice)]).items(at, &[Item::Assigned { seat }])
    }

    fn release(&mut self, at: u64) -> &mut Self {
        self.store(at, vec![What::Seat(AGENT, SeatNotice::Released { claim: self.claim })])
    }

    fn end(&mut self, at: u64, exit: Exit) -> &mut Self {
        (self.contact.ended_at, self.contact.exit) = (Some(Timestamp(at)), Some(exit));
        let record = self.contact.record().expect("it has ended");
        self.items(at, &[Item::Ended { exit }]).store(at, vec![What::Ended(Box::new(record))]).release(at)
    }

    fn responses(&self) -> ResponseMetrics {
        response_report(&self.history, TENANT, &always(), false, &OpeningHours::default()).expect("read").1
    }

    /// Of each open contact whose customer waits: since when, whether for the first response, and its agent.
    fn waits(&self) -> Vec<(u64, bool, SeatId)> {
        let mut all = Vec::new();
        let read = open_stories(&self.history, TENANT, &always(), |story| {
            all.extend(story.timeline.waits_since().map(|at| (at.0, story.timeline.awaits_first_response(), story.contact.agent)));
        });
        read.expect("read");
        all
    }

    fn lines(&self, sql: &str) -> Vec<String> {
        self.history.read(|db| db.all(sql, params![], |row| row.text(0).to_owned())).expect("read")
    }
}

fn always() -> ReportQuery {
    ReportQuery::new(Subject::Queues, vec![Timestamp(0), Timestamp(1 << 40)])
}

#[test]
fn a_response_counts_for_its_own_agent_and_queue() {
    let colleague = SeatId(2);
    let mut script = Script::new();
    script.chat(0, ContactId::NONE).items(14_000, &[REPLY]).items(20_000, &[Item::FromCustomer]).release(21_000);
    script.queue(21_000, &[Item::Transferred], SUPPORT).accept_by(22_000, colleague);
    script.items(50_000, &[Item::FromSeat { seat: colleague }]);
    let counts = |agent, queue| {
        let query = ReportQuery { agent, queue, ..always() };
        let total = response_report(&script.history, TENANT, &query, false, &OpeningHours::default()).expect("read").1;
        (total.contacts, [total.first_response, total.next_response].map(|times| times.percentile(50, false).map(|time| time.0)))
    };
    assert_eq!(counts(None, None), (1, [Some(14_000), Some(30_000)]));
    assert_eq!([counts(Some(AGENT), None), counts(None, Some(SALES))], [(0, [Some(14_000), None]); 2]);
    assert_eq!([counts(Some(colleague), None), counts(None, Some(SUPPORT))], [(1, [None, Some(30_000)]); 2]);
    assert_eq!(counts(Some(AGENT), Some(SUPPORT)), (0, [None, None]));
}

#[test]
fn a_contact_that_a_timer_closes_has_no_resolution_time() {
    let mut script = Script::new();
    script.chat(0, ContactId::NONE).items(10, &[REPLY]).end(20, Exit::Served);
    script.chat(100, ContactId::NONE).items(110, &[REPLY]);
    let closed = What::Progress(script.contact.id, Detail::ClosedByTimer);
    script.store(172_800_000, vec![closed]).end(172_800_000, Exit::Served);
    let total = script.responses();
    assert_eq!((total.first_response.count(), total.resolution.count()), (2, 1));
    assert_eq!(total.resolution.percentile(90, false), Some(Millis(20)));
}

#[test]
fn campaign_calls_are_neither_demand_nor_contained() {
    let mut script = Script::new();
    script.begin(0, Direction::Outbound, true).end(50, Exit::Served);
    script.begin(100, Direction::Outbound, true).queue(100, &[], SALES).accept(120).release(130);
    script.queue(130, &[Item::Transferred], SUPPORT).end(150, Exit::AbandonedWaiting);
    assert_eq!(script.lines("SELECT automation FROM contacts WHERE automation <> ''"), [""; 0]);
    assert_eq!(script.lines("SELECT cause FROM stays"), ["outbound"; 2]);
    assert_eq!(crate::planning::demand(&script.history, TENANT, &always().boundaries, &[], |_, _| Millis(20)), Ok([].into()));
    assert_eq!(crate::stays::levels_at(&script.history, TENANT, &[Timestamp(110)]).expect("read")[0].waiting, 0);
    for until in [1_000, 1 << 30] {
        assert_eq!(script.history.totals(TENANT, Timestamp(until)).expect("read").ended, []);
    }
}

#[test]
fn dialled_calls_and_menus_change_no_rate_of_the_callers() {
    let (mut script, busy) = (Script::new(), ReasonName::of("busy"));
    script.begin(0, Direction::Inbound, true).queue(50, &[], SALES).end(90, Exit::AbandonedWaiting);
    for (at, exit) in (1..).map(|place| place * 100).zip([Exit::NotConnected(busy); 3].into_iter().chain([Exit::Served])) {
        script.begin(at, Direction::Outbound, true).queue(at, &[], SALES).accept(at).end(at + 10, exit);
    }
    assert_eq!(script.lines("SELECT direction FROM contacts WHERE returned_ms IS NOT NULL"), [""; 0], "the agent called");
    script.begin(900, Direction::Inbound, true).end(950, Exit::AbandonedInMenu);

    let total = script.history.report(TENANT, &always(), Timestamp(1_000)).expect("read").total;
    assert_eq!((total.counts.contacts, total.counts.offered, total.counts.served_within), (6, 1, 0));
    assert_eq!((total.outbound, total.dialled, total.connected, total.not_connected), (4, 4, 1, [(busy, 3)].into()));
    assert_eq!((total.handled, total.outbound_handled, total.outbound_handle_time), (0, 1, Millis(10)));
    assert_eq!((total.abandoned_in_menu, total.judged.containment.had), (1, 0));
    let (_, stays) = stay_report(&script.history, TENANT, &always()).expect("read");
    assert_eq!((stays.causes["outbound"], stays.offered, stays.abandoned, stays.handled), (4, 1, 1, 0));
}

#[test]
fn each_entry_into_a_queue_is_one_stay_and_their_handle_times_add_up() {
    let (mut script, pending) = (Script::new(), [Item::Pending { seat: AGENT, until: None }]);
    let woken = |why, at| [Item::Woken { why, since: Timestamp(at) }];
    script.begin(0, Direction::Inbound, false).queue(0, &[], SUPPORT).queue(5, &[], SALES).queue(7, &[], SALES).accept(10);
    script.queue(30, &[Item::Transferred], SUPPORT).release(30).accept(36).items(40, &pending).release(40);
    script.queue(100, &woken(Wake::Reply, 100), SUPPORT).queue(150, &[], SUPPORT).accept(160).queue(170, &[], SUPPORT).release(170);
    script.accept(180).items(181, &pending).release(181).queue(300, &woken(Wake::Snooze, 300), SUPPORT).accept(300);
    script.end(302, Exit::Served);
    let sql = "SELECT cause || ' ' || wait_ms || ' ' || result || ' ' || COALESCE(talk_ms, '-') FROM stays ORDER BY n";
    assert_eq!(
        script.lines(sql),
        [
            "new 5 moved -",
            "new 5 transferred 20",
            "transfer 6 pending 4",
            "reply 60 requeued 10",
            "requeue 10 pending 1",
            "snooze 0 served 2"
        ]
    );
    let (rows, total) = stay_report(&script.history, TENANT, &always()).expect("read");
    let figures = |queue| (rows[&(0, queue)].offered, rows[&(0, queue)].answered, rows[&(0, queue)].wait_of_answered.0);
    assert_eq!([SALES, SUPPORT].map(figures), [(1, 1, 5), (2, 2, 66)]);
    let contacts = script.history.report(TENANT, &always(), Timestamp(1_000)).expect("read").total;
    assert_eq!((total.handle_time, contacts.talk), (Millis(37), Millis(37)));
}

#[test]
fn an_agents_dialling_is_no_offer_and_its_handle_time_is_apart() {
    let (mut script, busy) = (Script::new(), ReasonName::of("busy"));
    script.chat(0, ContactId::NONE).items(1, &[REPLY]).end(50, Exit::Served);
    script.begin(100, Direction::Outbound, true).queue(100, &[], SALES).accept(100).end(101, Exit::NotConnected(busy));
    script.begin(200, Direction::Outbound, true).queue(200, &[], SALES).accept(200);
    script.queue(230, &[Item::Transferred], SUPPORT).release(230).accept_by(240, SeatId(2)).end(250, Exit::Served);
    let query = ReportQuery::new(Subject::Agents, always().boundaries);
    let total = script.history.report(TENANT, &query, Timestamp(1_000)).expect("read").total;
    assert_eq!((total.offers, total.handled, total.talk), ([2, 2, 0, 0], 1, Millis(50)), "the chat and the transfer were offers");
    assert_eq!((total.dialled, total.connected, total.not_connected), (2, 1, [(busy, 1)].into()));
    assert_eq!((total.outbound_handled, total.outbound_handle_time), (2, Millis(40)));
}

#[test]
fn a_call_that_ends_in_a_queue_or_by_a_fault_is_connected_if_it_was_answered() {
    let answered = Item::Call { event: CallEvent::Answered, seat: SeatId::NONE };
    for (items, connected) in [(&[][..], 0), (&[answered], 2), (&[Item::TaskData { reference: 0 }], 2), (&[Item::Transferred], 2)] {
        let mut script = Script::new();
        for (at, exit) in [(0, Exit::AbandonedWaiting), (100, Exit::Failed)] {
            script.begin(at, Direction::Outbound, true).queue(at, &[], SALES).accept(at).queue(at, items, SALES).end(at + 9, exit);
        }
        for query in [always(), ReportQuery::new(Subject::Agents, always().boundaries)] {
            let total = script.history.report(TENANT, &query, Timestamp(1_000)).expect("read").total;
            assert_eq!((total.dialled, total.connected), (2, connected), "{items:?}");
        }
    }
}

#[test]
fn an_outbound_call_keeps_its_later_agents_disposition() {
    let (later, sold) = (ReasonName::of("later"), ReasonName::of("sold"));
    for (direction, stands) in [(Direction::Outbound, sold), (Direction::Inbound, later)] {
        let mut script = Script::new();
        script.begin(0, direction, true).queue(0, &[], SALES).accept(0).queue(5, &[Item::Transferred], SALES).accept(6);
        script.store(9, vec![What::Disposition(ClaimId(2), sold)]).end(9, Exit::Served);
        script.store(10, vec![What::Disposition(ClaimId(1), later)]);
        let total = script.history.report(TENANT, &always(), Timestamp(1_000)).expect("read").total;
        assert_eq!(total.dispositions, [(stands, 1)].into());
    }
}

#[test]
fn a_contact_counts_once_for_each_agent_in_the_interval_of_their_first_turn() {
    let mut script = Script::new();
    script.chat(0, ContactId::NONE).queue(10, &[Item::Transferred], SUPPORT).release(10).accept_by(20, SeatId(2));
    script.queue(25, &[Item::Transferred], SALES).release(25).accept(200).end(230, Exit::Served);
    script.reopen(300).end(307, Exit::Served);
    let rows = |boundaries: &[u64]| {
        let query = ReportQuery::new(Subject::Agents, boundaries.iter().copied().map(Timestamp).collect());
        let rows = script.history.report(TENANT, &query, Timestamp(1_000)).expect("read").rows;
        let rows = rows.into_iter().filter(|(_, row)| row.handled + row.offers[0] > 0);
        rows.map(|((_, agent), row)| (agent, row.offers[0], row.offers[1], row.handled, row.talk.0)).collect::<Vec<_>>()
    };
    assert_eq!(rows(&[0, 100]), [(1, 1, 1, 1, 40), (2, 1, 1, 1, 5)]);
    assert_eq!(rows(&[100, 400]), [(1, 0, 0, 1, 7)], "only the undone End, which is no offer");
    assert_eq!(rows(&[0, 100, 400]), [rows(&[0, 100]), rows(&[100, 400])].concat());
}

#[test]
fn a_time_out_with_an_agent_was_answered_and_one_in_a_queue_was_not() {
    let mut script = Script::new();
    script.chat(0, ContactId::NONE).items(1, &[REPLY]).end(50, Exit::TimedOut);
    script.chat(100, ContactId::NONE).items(101, &[REPLY]).queue(102, &[Item::Transferred], SUPPORT).end(150, Exit::TimedOut);
    script.begin(200, Direction::Inbound, false).queue(200, &[], SUPPORT).end(250, Exit::TimedOut);
    let counts = script.history.report(TENANT, &always(), Timestamp(1_000)).expect("read").total.counts;
    assert_eq!((counts.offered, counts.served, counts.served_within), (3, 1, 1));
    let (_, stays) = stay_report(&script.history, TENANT, &always()).expect("read");
    assert_eq!((stays.offered, stays.answered), (4, 2));
    assert_eq!((script.responses().resolution.count(), script.responses().unanswered), (1, 1));
    assert_eq!(script.lines("SELECT outcome FROM contacts"), ["timed_out"; 3]);
    // The wall starts from these, whether they ended in the last hour or earlier.
    for now in [1_000, 86_400_000] {
        let ended = script.history.totals(TENANT, Timestamp(now)).expect("read").ended;
        assert_eq!(ended.iter().filter(|(_, _, exit, _)| exit.was_served()).map(|(.., count)| count).sum::<u64>(), 1);
    }
}

#[test]
fn undoing_an_end_goes_on_with_the_wait_which_counts_once() {
    for (exit, unanswered) in [(Exit::Missed, 1), (Exit::Cancelled(ReasonName::of("spam")), 0)] {
        let mut script = Script::new();
        script.chat(10, ContactId::NONE).end(20, exit).reopen(30).end(40, Exit::Missed).reopen(50);
        assert_eq!(script.waits(), [(10, true, AGENT)]);
        script.items(60, &[REPLY]).end(70, Exit::Served);
        let found = script.responses();
        assert_eq!((found.unanswered, found.next_unanswered), (unanswered, 0));
        assert_eq!([found.next_response, found.resolution].map(|all| all.percentile(50, false)), [50, 60].map(Millis).map(Some));
        assert_eq!(script.reopen(80).waits(), []);
    }
}

#[test]
fn an_ignored_follow_up_is_unanswered_unless_it_needed_no_reply() {
    for (exit, expected) in [(Exit::Served, (1, 0)), (Exit::Cancelled(ReasonName::of("no_reply_needed")), (0, 1))] {
        let mut script = Script::new();
        script.chat(0, ContactId::NONE).items(1, &[REPLY]).end(2, Exit::Served).chat(10, ContactId(1)).end(20, exit);
        assert_eq!((script.responses().unanswered, script.responses().resolution.count()), expected);
    }
}

#[test]
fn a_last_message_that_needed_no_reply_is_not_unanswered() {
    for (progress, unanswered) in [(None, 1), (Some(Detail::NoReplyNeeded), 0)] {
        let mut script = Script::new();
        script.chat(0, ContactId::NONE).items(1, &[REPLY]).items(2, &[Item::FromCustomer]);
        script.store(3, progress.into_iter().map(|progress| What::Progress(ContactId(1), progress)).collect()).end(3, Exit::Served);
        let found = script.responses();
        assert_eq!((found.next_unanswered, found.first_response.count(), found.resolution.count()), (unanswered, 1, 1));
    }
}

#[test]
fn a_transferred_customer_waits_for_the_next_agent_and_never_for_a_removed_one() {
    for is_call in [false, true] {
        let mut script = Script::new();
        script.begin(0, Direction::Inbound, is_call).queue(0, &[], SALES).accept(5).items(6, &[REPLY]);
        assert_eq!(script.queue(10, &[Item::Transferred], SUPPORT).release(10).waits(), [(10, false, AGENT)]);
        assert_eq!(script.store(20, vec![What::Removed(AGENT, 0)]).waits(), [(10, false, SeatId::NONE)]);
        assert_eq!(script.accept(30).waits(), []);
    }
}

const PENDING: Item = Item::Pending { seat: AGENT, until: None };

fn woken(why: Wake, at: u64) -> Item {
    Item::Woken { why, since: Timestamp(at) }
}

#[test]
fn accepting_a_callback_answers_only_a_customer_who_did_not_write() {
    let asked = Item::CallbackAsked { due: Timestamp(1) };
    for items in [[Item::FromCustomer, asked], [asked, Item::FromCustomer]] {
        let mut script = Script::new();
        script.begin(0, Direction::Inbound, false).queue(0, &[], SALES).items(1, &items).accept(5);
        assert_eq!(script.waits(), [(0, true, AGENT)]);
        let found = script.end(9, Exit::Missed).responses();
        assert_eq!((found.first_response.count(), found.unanswered), (0, 1));
    }
    let mut script = Script::new();
    script.begin(0, Direction::Inbound, false).queue(0, &[], SALES).items(1, &[asked]).accept(5);
    assert_eq!(script.responses().first_response.percentile(50, false), Some(Millis(5)));
}

#[test]
fn a_callback_that_is_tried_again_has_had_no_response() {
    let call = |event| Item::Call { event, seat: AGENT };
    let mut script = Script::new();
    script.begin(0, Direction::Inbound, true).queue(0, &[], SALES);
    script.items(5, &[call(CallEvent::Started), call(CallEvent::Answered), Item::CallbackMissed { due: Timestamp(9) }]);
    script.items(9, &[call(CallEvent::Started), call(CallEvent::Answered)]);
    assert_eq!(script.responses().first_response.percentile(50, false), Some(Millis(9)));
}

#[test]
fn a_voicemail_is_answered_when_its_caller_is_reached() {
    let call = |event| Item::Call { event, seat: AGENT };
    for (event, expected) in [(CallEvent::Ended, (None, 1)), (CallEvent::Answered, (Some(Millis(8)), 0))] {
        let mut script = Script::new();
        // The agent accepts while the caller still hears the goodbye.
        script.begin(0, Direction::Inbound, true).queue(0, &[Item::Recording { is_voicemail: true }], SALES).accept(1);
        assert_eq!(script.items(2, &[call(CallEvent::Ended)]).waits(), [(0, true, AGENT)]);
        let found = script.items(8, &[call(CallEvent::Dialled), call(event)]).end(9, Exit::Served).responses();
        assert_eq!((found.first_response.percentile(50, false), found.unanswered), expected);
    }
}

#[test]
fn an_answered_contact_is_listed_while_it_waits_for_an_agent() {
    for why in [Wake::Snooze, Wake::ThirdParty, Wake::SignedOut] {
        let mut script = Script::new();
        assert_eq!(script.chat(0, ContactId::NONE).items(1, &[REPLY, PENDING]).release(1).waits(), []);
        assert_eq!(script.items(10, &[woken(why, 10)]).waits(), [(10, false, AGENT)]);
        assert_eq!(script.queue(20, &[], SALES).waits(), [(10, false, AGENT)]);
        assert_eq!(script.accept(30).waits(), []);
        script.end(40, Exit::Served).open(50, Direction::Internal, false, ContactId(1));
        assert_eq!(script.queue(50, &[Item::FromThirdParty], SALES).waits(), [(50, false, SeatId::NONE)]);
    }
}

#[test]
fn a_customer_who_gives_up_on_a_later_reply_has_no_resolution() {
    let (wrote, queued) = (Item::FromCustomer, Item::Queued { queue: SALES });
    let stories: [(&[Item], _); 4] = [
        (&[PENDING, wrote, woken(Wake::Reply, 2), queued], (0, 1)),
        (&[wrote, Item::Pending { seat: AGENT, until: Some(Timestamp(99)) }], (0, 1)),
        (&[PENDING], (1, 0)),
        (&[wrote], (1, 1)),
    ];
    for (items, expected) in stories {
        let mut script = Script::new();
        let found = script.chat(0, ContactId::NONE).items(1, &[REPLY]).items(2, items).end(9, Exit::CustomerLeft).responses();
        assert_eq!((found.resolution.count(), found.next_unanswered), expected, "{items:?}");
    }
}

#[test]
fn open_contacts_and_their_stays_follow_a_replaced_queue() {
    let (mut script, default) = (Script::new(), QueueName::of("general"));
    script.chat(0, ContactId::NONE).end(1, Exit::Missed);
    script.chat(10, ContactId::NONE).items(11, &[REPLY, PENDING]).release(11);
    script.begin(20, Direction::Inbound, false).queue(20, &[], SALES);
    let names = What::Symbols(["sales", "support", "general"].map(String::from).into());
    script.store(30, vec![names, What::Queues { heirs: [(SALES, SUPPORT), (SUPPORT, SUPPORT)].into(), default }]);
    assert_eq!(script.lines("SELECT queue FROM contacts ORDER BY contact"), ["sales", "support", "support"]);
    assert_eq!(script.lines("SELECT queue FROM stays ORDER BY contact"), ["sales", "sales", "support"]);
    assert_eq!(script.waits(), [(20, true, SeatId::NONE)]);
    script.store(40, vec![What::Queues { heirs: [(default, default)].into(), default }]);
    assert_eq!(script.lines("SELECT queue FROM contacts ORDER BY contact"), ["sales", "general", "general"]);
}

#[test]
fn former_agents_expire_with_the_last_record_that_may_name_them() {
    let retention = [(TENANT, Retention { records: Some(Millis(1_000)), ..Retention::default() })].into();
    let mut script = Script::with(Settings { retention, ..Settings::default() });
    for (removals, name) in (0..).zip(["Lin", "Mia", "Ned"]) {
        let at = u64::from(removals) * 10;
        script.store(at + 1, vec![What::Agent { seat: AGENT, name: name.into(), is_ai: false }]);
        if name == "Mia" {
            script.chat(at + 2, ContactId::NONE).release(at + 3);
        }
        script.store(at + 5, vec![What::Removed(AGENT, removals)]);
    }
    let remaining = |script: &Script| {
        assert_eq!(script.history.expire(TENANT), Ok(false));
        script.lines("SELECT name FROM former_agent ORDER BY removals")
    };
    assert_eq!(remaining(&script), ["Mia", "Ned"]);
    assert_eq!(script.lines("SELECT agent_name FROM contacts"), ["Mia"]);
    assert_eq!(remaining(script.end(50, Exit::Missed)), ["Ned"]);
}
