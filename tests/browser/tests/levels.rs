//! Agents' levels in the demo shop: proposed, approved, explained and undone.

use crate::readme::demo;
use crate::support::AWAKE;
use tidegate_browser::Browser;

#[tokio::test(flavor = "multi_thread")]
async fn levels_are_proposed_approved_explained_and_undone() {
    let dir = tempfile::tempdir().expect("a directory");
    let (_demo, address) = demo("en", dir.path()).await;
    let browser = Browser::start(1440, 900, AWAKE).await;
    let shows = |selector: &str, text: &str| format!("document.querySelector('{selector}')?.textContent.includes('{text}')");
    browser.go(&address).await;
    browser.open_section("workforce").await;
    let open = async |hash: &str| browser.run(&format!("location.hash = '#/{hash}'"), vec![]).await;
    open("workforce/levels").await;
    browser.until(&shows("#levels-in-force", "no levels")).await;
    browser.press_when_ready("#propose-levels").await;
    browser.until(&format!("{} && {}", shows("#levels-agents", "Grace Miller"), shows("#levels-queues", "All queues"))).await;
    browser.press_when_ready("#approve-levels").await;
    browser.until(&shows("#levels-in-force", "Agents with levels")).await;

    // Contacts keep arriving. This finds one whose agent was chosen under the levels.
    let token = address.split_once("#token=").expect("a token").1.split('&').next().unwrap_or_default();
    let find = format!(
        "const get = async (path) => (await fetch(`/v1/tenants/1/${{path}}`, {{ headers: {{ authorization: 'Bearer {token}' }} }})).json();
         const look = async () => {{
           for (const {{ contact }} of (await get('history?max=12')).contacts ?? []) {{
             const {{ looks = [] }} = await get(`contacts/${{contact}}/explanation`);
             if (looks.some((look) => look.candidates.some((agent) => 'level' in agent))) return void (window.levelled = contact);
           }}
           setTimeout(look, 500);
         }};
         look();"
    );
    browser.run(&find, vec![]).await;
    browser.until("window.levelled").await;
    open(&format!("conversations/{}", browser.ask("window.levelled").await.as_str().expect("an id"))).await;
    browser.press_when_ready("#explain").await;
    browser.until(&shows("#explanation", "Their level in this queue was")).await;

    open("workforce/levels").await;
    browser.press_when_ready("#undo-levels").await;
    browser.until(&shows("#levels-in-force", "no levels")).await;
    browser.end().await;
}
