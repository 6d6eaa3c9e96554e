//! What an erasure lists of chats that went on by e-mail.

use super::chat::{inbox, visitor};
use super::{Shop, WEI, field, letter, local};
use crate::serve::configured::Site;
use crate::serve::resources::column;
use crate::serve::talk::soon;
use crate::serve::workplace::ok;
use serde_json::{Value, json};

/// A chat whose reply went to Wei after its end: its id, and the header line that answers that e-mail.
async fn mailed_chat() -> (Shop, String, String) {
    let shop = Shop::open(&(inbox("delay_s = 1") + &local("")));
    let _page = visitor(&shop.node, json!({ "email": WEI.to_uppercase() })).await;
    let mut agent = shop.serve().await;
    soon("a reply", agent.desk.send_text(&agent.claim.claim, "It ships today.")).await;
    soon("the end", agent.desk.end(&agent.claim.claim)).await;
    let answers = format!("In-Reply-To: {}", field(&shop.sent(1)[0], "Message-ID"));
    (shop, agent.claim.conversation, answers)
}

/// The erased conversations and the listed ones.
fn erase(shop: &Shop, whom: &str) -> [Value; 2] {
    let erased = ok(&shop.node, Site::ADMIN, "POST", &format!("~/{whom}/erase"), json!({}));
    assert_eq!(erased["wrote_in_complete"], true);
    [erased["conversations"].clone(), erased["wrote_in"].clone()]
}

fn found(shop: &Shop, word: &str) -> Value {
    column(&shop.get(&format!("/v1/tenants/1/history?q={word}"))["contacts"], "conversation")
}

#[tokio::test(flavor = "multi_thread")]
async fn erasing_an_address_lists_the_chat_that_wrote_to_it_or_took_its_answer() {
    let (shop, chat, answers) = mailed_chat().await;
    let wei = format!("customers/{WEI}");
    assert_eq!(erase(&shop, &wei), [json!([]), json!([chat])]);
    shop.post(&letter(WEI, "a", &[&answers], "My jaguar"));
    shop.post(&letter(WEI, "b", &["Subject: Other"], "My iguana"));
    let own = found(&shop, "iguana");
    assert_eq!(erase(&shop, &wei), [own, json!([chat])]);
    assert_eq!(found(&shop, "jaguar"), json!([chat]));

    assert_eq!(erase(&shop, &format!("conversations/{chat}")), [json!([chat]), json!([])]);
    assert_eq!(found(&shop, "jaguar"), json!([]));
    shop.node
        .admin_request("POST", &format!("/v1/tenants/1/{wei}/erase"), Site::ADMIN, "application/json", "{}")
        .problem(404, "unknown-customer");
}

#[tokio::test(flavor = "multi_thread")]
async fn erasing_a_chat_lists_the_answers_that_became_threads() {
    let (shop, chat, answers) = mailed_chat().await;
    shop.post(&letter(WEI, "a", &[&answers], &format!("lemur\n{}", "z z z z z\n".repeat(5_000))));
    shop.post(&letter("wei@work.example", "b", &[&answers], "okapi"));
    shop.post(&letter(WEI, "c", &["Subject: Other"], "No answer to the chat"));
    let mut threads = ["lemur", "okapi"].map(|word| super::text(&found(&shop, word)[0]).to_owned());
    threads.sort();
    let path = format!("conversations/{chat}");
    assert_eq!(erase(&shop, &path), [json!([chat]), json!(threads)]);
    assert_eq!(erase(&shop, &path), [json!([]), json!(threads)]);
}
