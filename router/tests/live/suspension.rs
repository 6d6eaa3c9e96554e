//! What the ports of a suspended tenant still take.

use crate::live::support::*;
use tidegate_model::annotation::Annotation;
use tidegate_model::call::{Call, CallEvent};
use tidegate_model::file::{FileHash, FileRef};
use tidegate_model::input::{ContactRequest, FirstOwner, InboundAct, SeatAct, SeatInput};
use tidegate_model::output::{About, Outcome};
use tidegate_model::policy::Requirement;
use tidegate_model::port::{PortError, SeatPort};
use tidegate_model::{CommandId, Level, Millis, NodeId, SeatId};
use tidegate_router::node::NodeHandle;

fn suspend(node: &NodeHandle) {
    tidegate_node::node::refuse_inactive_with(&node.clone().into(), |_| Err(PortError::Suspended));
}

fn call(event: CallEvent) -> InboundAct<'static> {
    InboundAct::Call(Call::new(event, NodeId::NONE, SeatId::NONE, b""))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_follows_an_acknowledged_message_is_taken_and_nothing_new_is() {
    let node = node(0, 1).await;
    let (anna, ben) = (Customer::new(&node, TENANT, WEB, 1), Customer::new(&node, TENANT, WEB, 2));
    let Outcome::Done { n, .. } = anna.says("[image]").await else { panic!("refused") };
    suspend(&node);
    let file = FileRef { hash: FileHash([7; 32]), bytes: 900, media_type: "image/png", name: "late.png" };
    for act in [
        InboundAct::File { file, late_s: 0 },
        InboundAct::Explain { of: n, about: About::Wait, body: b"We have your message." },
        InboundAct::Annotate { kind: Annotation::Mail, body: b"acknowledges\t" },
        InboundAct::CallBack { after: Millis(0) },
    ] {
        let taken = anna.act(fresh(), act).await;
        assert!(matches!(taken, Ok(Outcome::Done { .. })), "{act:?}: {taken:?}");
    }
    let begin = InboundAct::Begin { with: FirstOwner::Queue, request: ContactRequest::default() };
    for act in [InboundAct::Message { body: b"hello" }, begin, call(CallEvent::Started)] {
        assert_eq!(ben.act(fresh(), act).await, Err(PortError::Suspended), "{act:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_ai_agents_chat_waits_while_a_call_is_in_progress_and_is_refused_after_it() {
    let mut shop = tenant(1, 1, 1);
    shop.policy.as_mut().expect("a policy").text = POLICY.replace(r#"["sales"]"#, r#"["sales", "ai"]"#);
    shop.agents[0].1.skills.push(Requirement { skill: "ai".to_owned(), level: Level(1) });
    let node = node_with(config(vec![shop])).await;
    let (desk, writer, caller) =
        (Desk::open(&node, TENANT, 1), Customer::new(&node, TENANT, WEB, 1), Customer::new(&node, TENANT, WEB, 2));
    desk.sign_in().await;
    writer.begin().await;
    let (offer, _) = within("an offer", desk.offer()).await;
    desk.accept(offer).await;
    caller.act(fresh(), call(CallEvent::Started)).await.expect("taken");
    suspend(&node);
    let act = SeatAct::Send { claim: offer.claim(), body: b"Hello" };
    let reply = || node.command(TENANT, SeatInput { seat: SeatId(1), command: CommandId(fresh()), act });
    assert!(matches!(reply().await, Err(PortError::Busy { .. })));
    caller.act(fresh(), call(CallEvent::Ended)).await.expect("taken");
    assert_eq!(reply().await, Err(PortError::Suspended));
}
