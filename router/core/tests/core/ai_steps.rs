//! What AI agents log beside messages: hand-overs with a class, annotations, and customers' replies to choices.

use crate::help_desk::refusal;
use crate::scenario::{Floor, PLAIN, WEB};
use tidegate_model::annotation::Annotation;
use tidegate_model::input::{Admin, InboundAct, Input, SeatAct};
use tidegate_model::output::{HandOver, HandOverReason, Item, Output, Progress, Refusal};
use tidegate_model::{ClaimId, ClassName, QueueName, ReasonName, since};

const SALES: QueueName = QueueName::of("sales");

fn items(floor: &Floor) -> Vec<Item> {
    floor
        .outputs
        .iter()
        .filter_map(|output| if let Output::Transcript { item, .. } = output { Some(*item) } else { None })
        .collect()
}

/// Agent 1 serves conversation 1, and agent 2 is paused.
fn serving(version: u32) -> (Floor, ClaimId) {
    let mut floor = Floor::new(&format!("{PLAIN}[[class]]\nname = \"urgent\"\nhead_start = \"1min\"\n"), 2);
    floor.send(&Input::Admin(Admin::Version(version)));
    floor.seat(2, SeatAct::Pause { reason: ReasonName::NONE });
    floor.begin(1);
    let claim = floor.accept(1);
    floor.seat(1, SeatAct::Pause { reason: ReasonName::NONE });
    (floor, claim)
}

#[test]
fn a_hand_over_sets_a_known_class_and_reaches_a_person_with_any() {
    let [urgent, regular, gone] = ["urgent", "regular", "gone"].map(ClassName::of);
    for (class, expected) in [(urgent, urgent), (gone, regular), (ClassName::NONE, regular)] {
        let (mut floor, claim) = serving(since::AI_STEPS);
        let why = HandOverReason::Form;
        floor.seat(1, SeatAct::HandOverAs { claim, queue: SALES, class, why });
        assert_eq!(items(&floor), [Item::HandedOverFor { why }, Item::Transferred, Item::Queued { queue: SALES }]);
        let is_update = |output: &Output| matches!(output, Output::Progress { progress: Progress::Updated { .. }, .. });
        assert_eq!(floor.outputs.iter().any(is_update), class == urgent);
        floor.restart();
        floor.seat(2, SeatAct::Ready);
        let claim = floor.accept(2);
        floor.seat(2, SeatAct::End { claim });
        assert_eq!(floor.exits()[0].class, expected);
    }
}

#[test]
fn the_new_inputs_need_their_version() {
    for (version, expected) in [(since::AI_STEPS - 1, Some(Refusal::Malformed)), (since::AI_STEPS, None)] {
        let (mut floor, claim) = serving(version);
        for kind in [Annotation::ToolCall, Annotation::Form, Annotation::Picture, Annotation::Choices, Annotation::Verified] {
            assert_eq!(refusal(floor.customer(WEB, 1, InboundAct::Annotate { kind, body: b"{}" })), expected);
        }
        assert_eq!(refusal(floor.customer(WEB, 1, InboundAct::Reply { to: 2, body: b"Yes" })), expected);
        assert_eq!(items(&floor) == [Item::InReplyTo { n: 2 }, Item::FromCustomer], expected.is_none());
        let act = SeatAct::HandOverAs { claim, queue: SALES, class: ClassName::NONE, why: HandOver::Asked.into() };
        assert_eq!(refusal(floor.seat(1, act)), expected);
        assert_eq!(items(&floor).contains(&Item::HandedOver { why: HandOver::Asked }), expected.is_none());
    }
}
