//! Outbound campaigns in a tenant: the right to dial, held agents, abandoned calls, previews, and what inbound never sees.

use crate::scenario::{Floor, PLAIN, PUSH, WEB};
use AttemptAct::{Answered, Dial, End, Late, Skip};
use AttemptResult::*;
use tidegate_core::tenant::{attempt, campaigns, ringing};
use tidegate_model::call::{Call, CallEvent};
use tidegate_model::campaign::*;
use tidegate_model::input::{Admin, ContactRequest, InboundAct, Input, SeatAct, TransferTo};
use tidegate_model::output::{Item, LimitKind, Outcome, Output, Refusal};
use tidegate_model::record::Exit;
use tidegate_model::{ClaimId, ConversationId, NodeId, QueueName, ReasonName, SeatId, since};

const NODE: NodeId = NodeId(1);
const PAUSE: SeatAct<'_> = SeatAct::Pause { reason: ReasonName::NONE };

/// A tenant with a running campaign. An attempt's conversation has the number of its row.
fn centre(mode: Mode, seats: u64, settings: &str) -> Floor {
    let mut floor = Floor::new(PLAIN, seats);
    floor.send(&Input::Admin(Admin::Version(since::CAMPAIGNS)));
    set_policy(&mut floor, &format!("{PLAIN}{settings}"));
    assert_eq!(change(&mut floor, 1, CampaignAct::Put(running(mode))), None);
    floor
}

pub(crate) fn set_policy(floor: &mut Floor, text: &str) {
    let plan = tidegate_core::policy::WholePolicy::parse("policy.toml", text).expect("a policy").encode(since::CAMPAIGNS);
    assert_eq!(refusal(floor.send(&Input::Admin(Admin::Policy { hash: [2; 32], plan: &plan }))), None);
}

fn running(mode: Mode) -> Pacing {
    Pacing { mode, is_running: true, ..Pacing::default() }
}

fn refusal(outcome: Outcome) -> Option<Refusal> {
    if let Outcome::Refused(refusal) = outcome { Some(refusal) } else { None }
}

pub(crate) fn change(floor: &mut Floor, campaign: u64, act: CampaignAct<'_>) -> Option<Refusal> {
    refusal(floor.send(&act.input(CampaignId(campaign))))
}

fn view(floor: &Floor) -> CampaignView {
    campaigns(&floor.tenant, floor.now()).remove(0)
}

fn step(floor: &mut Floor, row: u32, act: AttemptAct) -> Option<Refusal> {
    refusal(floor.customer(PUSH, row.into(), act.with_data(b"{}")))
}

pub(crate) fn beginning(campaign: u64, serial: u64, row: u32, reserves_agent: bool) -> AttemptAct {
    let key = AttemptKey { campaign: CampaignId(campaign), serial, row, attempt: 1, address: 0 };
    AttemptAct::Begin { key, node: NODE, reserves_agent }
}

fn begin(floor: &mut Floor, row: u32) -> Option<Refusal> {
    step(floor, row, beginning(1, view(floor).serial, row, false))
}

fn call(floor: &mut Floor, row: u32, event: CallEvent) -> Option<Refusal> {
    refusal(floor.customer(PUSH, row.into(), InboundAct::Call(Call::new(event, NODE, SeatId::NONE, b""))))
}

fn of(floor: &Floor, row: u32) -> Attempt {
    attempt(&floor.tenant, ConversationId(row.into())).expect("unsettled")
}

fn final_result(floor: &Floor, row: u32) -> Option<AttemptResult> {
    Some(of(floor, row)).filter(|of| of.stage == AttemptStage::Finished)?.result
}

fn claim(floor: &Floor, seat: u64) -> ClaimId {
    floor.tenant.seat_snapshot(SeatId(seat)).expect("an agent").claims[0].claim
}

#[test]
fn a_serial_number_gives_the_right_to_dial_once_even_after_it_is_settled() {
    let floor = &mut centre(Mode::Progressive, 3, "");
    assert_eq!(begin(floor, 1), None);
    let entry = floor.log.last().expect("just logged").clone();
    assert!(matches!(floor.again(entry), Outcome::Duplicate { .. }));
    assert_eq!(step(floor, 2, beginning(1, 0, 2, false)), Some(Refusal::Changed));
    assert_eq!(step(floor, 2, beginning(1, 1, 1, false)), Some(Refusal::AlreadyOpen), "the row is unsettled");
    let serials = &pack_serials([0]);
    change(floor, 1, CampaignAct::Settle { serials });
    assert_eq!(step(floor, 1, End(Busy)), None, "only a finished attempt is settled");
    assert_eq!((step(floor, 1, End(Invalid)), final_result(floor, 1)), (Some(Refusal::NotOpen), Some(Busy)));
    change(floor, 1, CampaignAct::Settle { serials });
    change(floor, 1, CampaignAct::Put(running(Mode::Progressive)));
    assert_eq!((view(floor).attempts, step(floor, 1, beginning(1, 0, 1, false))), (vec![], Some(Refusal::Changed)));
}

#[test]
fn an_agent_is_held_while_a_call_rings_and_inbound_gets_them_afterwards() {
    let floor = &mut centre(Mode::Progressive, 1, "wrap_up = '30s'");
    floor.agent(1, &[], 3);
    change(floor, 2, CampaignAct::Put(running(Mode::Progressive)));
    assert_eq!((view(floor).wanted, begin(floor, 1), begin(floor, 2)), (1, None, Some(Refusal::Unfit)));
    assert_eq!(step(floor, 2, beginning(2, 0, 2, false)), Some(Refusal::Unfit), "another campaign");
    let inbound = floor.begin(100);
    assert_eq!(floor.offered(), []);
    step(floor, 1, Answered);
    assert_eq!(floor.offered(), [(of(floor, 1).contact, SeatId(1))]);
    assert!(floor.outputs.iter().any(|output| matches!(output, Output::Transcript { item: Item::TaskData { .. }, .. })));
    let (claim, code) = (claim(floor, 1), ReasonName::of("paid"));
    floor.seat(1, SeatAct::End { claim });
    assert_eq!((floor.exits()[0].exit, floor.exits()[0].requested_at), (Exit::Served, None));
    assert_eq!((floor.offered(), final_result(floor, 1)), (vec![(inbound, SeatId(1))], None));
    floor.seat(1, SeatAct::WrapUp { claim, code });
    assert_eq!((final_result(floor, 1), of(floor, 1).seat, of(floor, 1).disposition), (Some(Connected), SeatId(1), code));
    assert_eq!((floor.tenant.ledger().offered, floor.tenant.ledger().exits.get("served")), (1, 0));
}

/// Agent 1 has transferred an answered call to agent 2, and is wrapping up this claim.
fn transferred() -> (Floor, ClaimId) {
    let mut floor = centre(Mode::Progressive, 2, "wrap_up = '30s'");
    floor.seat(2, PAUSE);
    assert_eq!((begin(&mut floor, 1), step(&mut floor, 1, Answered)), (None, None));
    floor.seat(2, SeatAct::Ready);
    let claim = claim(&floor, 1);
    floor.seat(1, SeatAct::Transfer { claim, to: TransferTo::Seat(SeatId(2)) });
    (floor, claim)
}

#[test]
fn a_transferred_call_waits_for_every_wrap_up_and_the_later_agents_code_stands() {
    let (later, sold, none) = (ReasonName::of("later"), ReasonName::of("sold"), ReasonName::NONE);
    for (codes, stands) in [([later, sold], (2, sold)), ([later, none], (1, later)), ([none, none], (2, none))] {
        for order in [[0, 1], [1, 0]] {
            let (floor, first) = &mut transferred();
            let claims = [*first, floor.accept(2)];
            floor.seat(2, SeatAct::End { claim: claims[1] });
            for place in order {
                assert_eq!(final_result(floor, 1), None);
                floor.seat(place as u64 + 1, SeatAct::WrapUp { claim: claims[place], code: codes[place] });
            }
            assert_eq!((final_result(floor, 1), (of(floor, 1).seat.0, of(floor, 1).disposition)), (Some(Connected), stands));
        }
    }
}

#[test]
fn a_wrap_up_outlasts_a_customer_who_leaves_after_a_transfer_or_a_requeue() {
    let endings: [fn(&mut Floor, ClaimId); 3] = [
        |floor, claim| _ = floor.seat(1, SeatAct::WrapUp { claim, code: ReasonName::of("later") }),
        |floor, _| _ = floor.seat(1, SeatAct::SignOut),
        |floor, _| floor.pass(30_000),
    ];
    for (end, is_requeued) in endings.into_iter().flat_map(|end| [(end, false), (end, true)]) {
        let (floor, claim) = &mut transferred();
        if is_requeued {
            floor.accept(2);
            floor.seat(2, SeatAct::SignOut);
        }
        floor.leave(1);
        assert_eq!(of(floor, 1).stage, AttemptStage::WrapUp);
        end(floor, *claim);
        assert_eq!(final_result(floor, 1), Some(Connected));
    }
}

#[test]
fn the_reserve_stays_free_and_an_agent_can_be_kept_for_one_call() {
    let floor = &mut centre(Mode::Predictive, 3, "outbound_reserve = 1");
    assert_eq!((view(floor).wanted, step(floor, 1, beginning(1, 0, 1, true))), (2, None));
    let kept = of(floor, 1).seat;
    assert_eq!((begin(floor, 2), begin(floor, 3)), (None, Some(Refusal::Unfit)));
    floor.begin(100);
    assert_eq!(floor.offered().len(), 1);
    step(floor, 2, Answered);
    step(floor, 1, Answered);
    assert_eq!((of(floor, 1).seat, of(floor, 1).stage, of(floor, 2).stage), (kept, AttemptStage::Talking, AttemptStage::Talking));
}

#[test]
fn an_answered_call_gets_the_next_agent_or_is_abandoned_after_two_seconds() {
    let floor = &mut centre(Mode::Progressive, 3, "");
    (1..=3).for_each(|row| assert_eq!(begin(floor, row), None));
    (1..=3).for_each(|seat| assert_eq!(refusal(floor.seat(seat, PAUSE)), None));
    floor.begin(100);
    for (row, act) in [(1, Answered), (2, Answered), (3, End(Machine))] {
        assert_eq!(step(floor, row, act), None);
    }
    floor.pass(1_999);
    floor.seat(1, SeatAct::Ready);
    assert_eq!((floor.offered(), final_result(floor, 2)), (vec![(of(floor, 1).contact, SeatId(1))], None));
    floor.pass(1);
    assert_eq!((floor.exits()[0].exit, final_result(floor, 2)), (Exit::NotConnected(ReasonName::of("abandoned")), Some(Abandoned)));
    assert_eq!((view(floor).answered, view(floor).abandoned), (2, 1));
    step(floor, 1, Late);
    step(floor, 1, End(Abandoned));
    assert_eq!((view(floor).abandoned, final_result(floor, 1), floor.offered().len()), (2, Some(Abandoned), 1));
}

#[test]
fn from_version_11_a_pause_waits_for_an_answered_call_and_a_dead_phone_frees_its_agent() {
    for version in [since::CAMPAIGNS, since::STANDBY] {
        let is_new = version == since::STANDBY;
        let floor = &mut centre(Mode::Progressive, 2, "");
        floor.send(&Input::Admin(Admin::Version(version)));
        (1..=2).for_each(|row| assert_eq!(begin(floor, row), None));
        assert_eq!(step(floor, 2, AttemptAct::Unreachable { seat: SeatId(2) }).is_none(), is_new);
        let seen: Vec<_> = ringing(&floor.tenant).iter().map(|campaign| (campaign.agents.clone(), campaign.surplus())).collect();
        assert_eq!(seen, if is_new { vec![(vec![SeatId(1)], 1)] } else { vec![] });
        floor.seat(2, PAUSE);
        step(floor, 2, End(NoAnswer));
        floor.seat(1, PAUSE);
        step(floor, 1, Answered);
        assert_eq!(of(floor, 1).stage, if is_new { AttemptStage::Talking } else { AttemptStage::Waiting });
    }
}

#[test]
fn an_attempt_without_a_report_is_lost_and_frees_its_agent() {
    let endings: [fn(&mut Floor); 3] = [
        |floor| floor.pass(55_000),
        |floor| assert_eq!([CallEvent::Started, CallEvent::Ended].map(|event| call(floor, 1, event)), [None; 2]),
        |floor| assert_eq!(refusal(floor.send(&Input::Admin(Admin::CloseAccount { account: PUSH }))), None),
    ];
    for end in endings {
        let floor = &mut centre(Mode::Progressive, 1, "");
        begin(floor, 1);
        let inbound = floor.begin(100);
        end(floor);
        assert_eq!((final_result(floor, 1), floor.offered()), (Some(Lost), vec![(inbound, SeatId(1))]));
        assert!(call(floor, 1, CallEvent::Started).is_some(), "a node that wakes up late must not call");
    }
}

#[test]
fn a_preview_is_dialled_once_and_only_by_its_agent() {
    let floor = &mut centre(Mode::Preview, 2, "offer_to = 2");
    floor.seat(2, PAUSE);
    begin(floor, 1);
    floor.seat(2, SeatAct::Ready);
    assert_eq!((floor.open_offers(2), floor.tenant.queues()[0].waiting, floor.tenant.ledger().open()), (vec![], 0, 0));
    assert_eq!(call(floor, 1, CallEvent::Started), Some(Refusal::NotOpen));
    let dials = [2, 1, 1].map(|seat| step(floor, 1, Dial { seat: SeatId(seat), node: NODE }));
    assert_eq!(dials, [Some(Refusal::ClaimGone), None, Some(Refusal::Unfit)]);
    let transfer = SeatAct::Transfer { claim: claim(floor, 1), to: TransferTo::Seat(SeatId(2)) };
    assert_eq!(refusal(floor.seat(1, transfer)), Some(Refusal::Unfit));
    assert_eq!(
        (call(floor, 1, CallEvent::Started), step(floor, 1, Answered), refusal(floor.seat(1, transfer))),
        (None, None, None)
    );
    let claim = floor.accept(2);
    floor.seat(2, SeatAct::End { claim });
    assert_eq!((final_result(floor, 1), of(floor, 1).seat), (Some(Connected), SeatId(2)));
}

#[test]
fn a_preview_that_is_not_dialled_ends_and_never_waits() {
    let after = |is_accepted: bool, end: &dyn Fn(&mut Floor)| {
        let floor = &mut centre(Mode::Preview, 1, "wrap_up = '30s'");
        begin(floor, 1);
        is_accepted.then(|| floor.accept(1));
        end(floor);
        assert_eq!((floor.exits().len(), floor.tenant.seats()[0].used), (1, 0));
        final_result(floor, 1)
    };
    for is_accepted in [false, true] {
        assert_eq!(after(is_accepted, &|floor| _ = step(floor, 1, Skip { seat: SeatId(1) })), Some(Skipped));
        assert_eq!(after(is_accepted, &|floor| _ = floor.seat(1, SeatAct::SignOut)), Some(Cancelled));
        assert_eq!(after(is_accepted, &|floor| _ = change(floor, 1, CampaignAct::Put(Pacing::default()))), Some(Cancelled));
        assert_eq!(after(is_accepted, &|floor| floor.pass(600_000)), Some(Cancelled));
    }
    let decline = |floor: &mut Floor| _ = floor.seat(1, SeatAct::Decline { offer: floor.offer_of(1), reason: ReasonName::NONE });
    assert_eq!(after(false, &decline), Some(Skipped));
}

#[test]
fn an_agentless_call_may_ask_for_a_person_and_takes_no_inbound_place() {
    let settings = "[[queue]]\nname = 'bills'\nlength_max = 1";
    let (floor, queue) = (&mut centre(Mode::Agentless, 1, settings), QueueName::of("bills"));
    change(floor, 1, CampaignAct::Put(Pacing { queue, concurrent_max: 3, ..running(Mode::Agentless) }));
    floor.seat(1, PAUSE);
    (1..=3).for_each(|row| assert_eq!((begin(floor, row), step(floor, row, Answered)), (None, None)));
    assert_eq!(begin(floor, 4), Some(Refusal::Unfit));
    step(floor, 1, End(Completed));
    floor.leave(2);
    assert_eq!(floor.exits()[0].exit, Exit::CustomerLeft);
    floor.customer(WEB, 3, InboundAct::RequestAgent { request: ContactRequest::default() });
    floor.begin_with(100, ContactRequest { queue, ..ContactRequest::default() });
    assert_eq!((floor.exits(), floor.tenant.queues()[1].waiting), (vec![], 1));
    floor.seat(1, SeatAct::Ready);
    floor.accept(1);
    step(floor, 3, End(Lost));
    assert_eq!((floor.exits()[0].queue, floor.exits()[0].requested_at), (queue, None));
    assert_eq!([1, 2, 3].map(|row| final_result(floor, row)), [Completed, Partial, Connected].map(Some));
    assert_eq!(view(floor).answered, 0, "they do not dilute the rate of abandonment");
}

#[test]
fn messages_open_no_conversation_and_a_removed_campaign_leaves_no_attempt() {
    let floor = &mut centre(Mode::Message, 0, "");
    assert_eq!((begin(floor, 1), begin(floor, 2), step(floor, 1, Answered)), (None, None, Some(Refusal::Unfit)));
    step(floor, 1, End(Sent));
    assert_eq!((final_result(floor, 1), floor.tenant.conversations()), (Some(Sent), 0));
    change(floor, 1, CampaignAct::Remove);
    assert_eq!((campaigns(&floor.tenant, floor.now()), step(floor, 2, End(Sent))), (vec![], Some(Refusal::NotOpen)));
}

#[test]
fn older_versions_unknown_queues_and_too_many_campaigns_are_refused() {
    let (floor, put) = (&mut Floor::new(PLAIN, 1), CampaignAct::Put(running(Mode::Message)));
    floor.send(&Input::Admin(Admin::Version(since::CAMPAIGNS - 1)));
    assert_eq!([change(floor, 1, put), step(floor, 1, Answered)], [Some(Refusal::Malformed); 2]);
    floor.send(&Input::Admin(Admin::Version(since::CAMPAIGNS)));
    let elsewhere = Pacing { queue: QueueName::of("none"), ..running(Mode::Preview) };
    assert_eq!(change(floor, 1, CampaignAct::Put(elsewhere)), Some(Refusal::UnknownQueue));
    (1..=CAMPAIGNS_MAX as u64).for_each(|id| assert_eq!(change(floor, id, put), None));
    assert_eq!((change(floor, 999, put), change(floor, 1, put)), (Some(Refusal::Limit(LimitKind::Campaigns)), None));
}
