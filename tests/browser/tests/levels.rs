//! Agents' levels in the demo shop: proposed, approved, explained and undone.

use crate::readme::demo;
use crate::support::AWAKE;
use std::time::UNIX_EPOCH;
use tidegate_browser::{Browser, binary_with_clock};

/// Noon in UTC on a Friday. The shop's past depends on the date, and on some dates no agent gets a level for orders.
const START_S: i64 = 1_799_409_600;

#[tokio::test(flavor = "multi_thread")]
async fn levels_are_proposed_approved_explained_and_undone() {
    let dir = tempfile::tempdir().expect("a directory");
    let now_s = UNIX_EPOCH.elapsed().expect("a time after 1970").as_secs().cast_signed();
    let mut command = binary_with_clock(dir.path(), START_S - now_s).await;
    command.env("TZ", "UTC");
    let (_demo, address) = demo(command, "en", dir.path()).await;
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

    // An agent with a level gets room for one more chat, and so gets one from the overloaded queue at once.
    let token = address.split_once("#token=").expect("a token").1.split('&').next().unwrap_or_default();
    let find = format!(
        "const headers = {{ authorization: 'Bearer {token}', 'content-type': 'application/json' }};
         const api = async (path, request) => {{
           const response = await fetch(`/v1/tenants/1/${{path}}`, {{ headers, ...request }});
           if (!response.ok) throw new Error(`${{path}}: ${{await response.text()}}`);
           return response.json();
         }};
         const rows = [...document.querySelectorAll('#levels-agents tr')].map((row) => [...row.cells].map((cell) => cell.textContent));
         const [, name] = rows.find((row) => row[0] === 'Orders' && row.at(-1) !== '0');
         const next = async () => {{
           const {{ seat }} = (await api('agents')).agents.find((agent) => agent.name === name);
           const theirs = async () => (await api(`contacts?agent=${{seat}}&queue=orders`)).contacts.map(({{ contact }}) => contact);
           const earlier = await theirs();
           const agent = await api(`agents/${{seat}}`);
           await api(`agents/${{seat}}`, {{ method: 'PUT', body: JSON.stringify({{ ...agent, units: agent.units + 1 }}) }});
           for (;;) {{
             const contact = (await theirs()).find((contact) => !earlier.includes(contact));
             if (contact) return contact;
             await new Promise((resume) => setTimeout(resume, 200));
           }}
         }};
         next().then((contact) => (window.levelled = contact), (error) => document.body.append(String(error)));"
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
