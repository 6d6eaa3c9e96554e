//! Every page through a real nginx, with TLS and under a sub-path.

#[path = "../../support/nginx.rs"]
mod nginx;

use crate::support::{ALT, AWAKE, ENTER, LIVE, desk, picture, says, write};
use nginx::{EXAMPLE, Nginx};
use tidegate_browser::{Browser, CONFIG, Node, Site, patient};

#[tokio::test(flavor = "multi_thread")]
async fn the_pages_and_the_widget_work_under_a_sub_path() {
    let mut nginx = Nginx::under("/support");
    let base = nginx.base.clone();
    let shop = Site::serve(&format!("<!doctype html><body><script src='{base}/widget.js' data-inbox=shop></script>")).await;
    let config = CONFIG.replace("https://shop.example", shop.base()) + &nginx.section();
    let node = Node::with("127.0.0.1:0", &config, &patient(), &[]).await;
    nginx.start(EXAMPLE, node.address());
    let browser = Browser::start(1440, 900, &[AWAKE, &["--ignore-certificate-errors"]].concat()).await;

    browser.go(node.first_admin_link()).await;
    browser.until("document.querySelector('main[data-mode=first]')").await;
    for (field, text) in [("#login", "ada"), ("#new", "tide and gate"), ("#repeat", "tide and gate")] {
        browser.keys(field, text).await;
    }
    browser.type_keys(ENTER).await;
    browser.until("location.pathname === '/support/console/' && document.getElementById('sign-out')").await;
    browser.go(&format!("{base}/console/#/settings/widget")).await;
    browser.until(&format!("[...document.querySelectorAll('*')].some((one) => one.value?.includes?.('{base}/widget.js'))")).await;
    picture(&browser, "proxy-console.png").await;
    browser.go(&base).await;
    browser.until(&format!("document.links.length && [...document.links].every((link) => link.href.startsWith('{base}/'))")).await;
    browser.go(&format!("{base}/wall#token={}", node.admin())).await;
    browser.until(LIVE).await;

    let (customer, widget) = (browser.window().await, "document.querySelector('tidegate-widget')?.shadowRoot");
    let frame = format!("{widget}.querySelector('iframe')");
    browser.go(shop.base()).await;
    browser.until(&format!("{widget}?.querySelector('button').offsetWidth")).await;
    browser.ask(&format!("{widget}.querySelector('button').click()")).await;
    browser.enter_frame(&frame).await;
    browser.until(LIVE).await;
    write(&browser, "Where is my parcel?").await;

    browser.another(false).await;
    desk(&browser, &base, node.agent(0)).await;
    browser.press("#ready").await;
    browser.until("document.querySelector('.offer')").await;
    browser.keys("body", &format!("{ALT}{ENTER}")).await;
    browser.until(&says(".log [data-kind=customer]", "Where is my parcel?")).await;
    write(&browser, "It arrives tomorrow.").await;
    browser.switch(&customer).await;
    browser.enter_frame(&frame).await;
    browser.until(&says("[data-kind=agent]", "It arrives tomorrow.")).await;
    picture(&browser, "proxy-widget.png").await;
    browser.end().await;

    let log = std::fs::read_to_string(nginx.dir.path().join("tidegate.log")).expect("the access log");
    assert!(log.lines().all(|line| line.contains(" /support") && !line.contains(node.admin())), "{log}");
}
