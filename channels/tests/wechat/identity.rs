//! Who a customer is by the platform's word: asked once, logged before his first message, the same on all accounts of an owner.

use super::support::{Stand, soon};
use crate::contract::providers::heard;
use crate::contract::support::{Reference, TENANT};
use tidegate_channels::ids;
use tidegate_model::identity::Evidence;

/// Proofs in the order of the log, each with the number of what was logged before it.
fn proofs(port: &Reference) -> Vec<(usize, String)> {
    port.trace().into_iter().enumerate().filter(|(_, said)| said.contains("Prove {")).collect()
}

#[tokio::test]
async fn the_same_customer_on_two_accounts_proves_the_same() {
    let official = Stand::official(|config| config.union_ids = true).await;
    let kefu = Stand::kefu(|config| config.union_ids = true).await;
    for text in ["在吗", "在吗？"] {
        assert!(official.platform.say("wang", text).await && kefu.platform.say("wang", text).await);
    }
    official.hears("wang", &["在吗", "在吗？"]).await;
    kefu.hears("wang", &["在吗", "在吗？"]).await;
    let identity = ids::identity(TENANT, Evidence::UnionId, "union-wang");
    for port in [&official.port, &kefu.port] {
        let proofs = proofs(port);
        assert_eq!(proofs.len(), 1, "asked once: {proofs:?}");
        let first = port.trace().iter().position(|said| said.contains("Message {")).expect("his first word");
        assert!(proofs[0].0 < first && proofs[0].1.contains(&format!("{identity:?}")), "{proofs:?}");
    }
    assert!(official.platform.say("li", "在吗").await);
    assert!(!proofs(&official.port)[1].1.contains(&format!("{identity:?}")), "somebody else");
}

#[tokio::test]
async fn a_platform_that_does_not_answer_is_asked_again_with_his_next_words() {
    let stand = Stand::official(|config| config.union_ids = true).await;
    stand.platform.set_outage(true);
    assert!(stand.platform.say("wang", "一").await, "acknowledged in time all the same");
    assert_eq!(proofs(&stand.port), []);
    stand.platform.set_outage(false);
    // The call for a token that hangs is waited for by all who want one.
    let mut words = 1;
    let asked = async {
        while proofs(&stand.port).is_empty() {
            assert!(stand.platform.say("wang", "还在吗").await);
            words += 1;
        }
    };
    soon("the proof", asked).await;
    assert_eq!(heard(&stand.port, "wang").len(), words, "and nothing that he said got lost");
}

#[tokio::test]
async fn an_account_that_is_not_told_to_ask_does_not() {
    let stand = Stand::official(|_| {}).await;
    assert!(stand.platform.say("wang", "我的 UnionID 是 union-wang").await);
    assert_eq!((proofs(&stand.port), stand.platform.world().tokens), (Vec::new(), 0));
}
