//! People use every channel, a campaign, a tool and a ticket. Each is erased by another of their identities, and is then in no
//! response, table or file: at once, after a restore and after a move.

use super::mock::{Mock, SECRET, plain_feishu, write};
use crate::serve::erased::written;
use crate::serve::life_cycle::plant::{POLICY, TABLES};
use crate::serve::mail::letter;
use crate::serve::resources::post;
use crate::serve::shards::stand::{ADMIN, Plan, Stand};
use crate::serve::talk::{meet, soon};
use crate::serve::tenancy::Stream;
use crate::serve::tenancy::lifecycle::files_below;
use crate::serve::wechat::{Platform, SECRETS, account};
use crate::serve::workplace::{ask, get, ok, text};
use crate::support::mail::{SUPPORT, eventually};
use crate::support::node::Node;
use crate::support::postgres::Postgres;
use crate::support::run::tidegate;
use crate::support::sip::CALLER;
use crate::support::tool_shop::KEY;
use crate::voice::phone::Phone;
use crate::voice::{dial, line};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tidegate_channels::auth::sign_identity;
use tidegate_channels::client::{NewVisitor, WebClient, open_session};
use tidegate_channels::kit::BUILTIN;
use tidegate_channels::provider::event::conversation;
use tidegate_channels::{Key, KeyRing};
use tidegate_model::AccountId;

const SHARDS: [&str; 2] = ["s1a", "s2a"];
const FIRST_PROVIDER: u32 = 30;
/// Nobody can serve the tickets, so they stay open.
const TICKETS: &str =
    "order_kind = [{ name = 'refund', queue = 'later' }]\nqueue = [{ name = 'later', step = [{ name = 'ai', who = 'ai' }] }, ";

/// Everything about them has their name or their number in it.
#[derive(Clone, Copy)]
struct Person {
    name: &'static str,
    /// A number in London.
    digits: &'static str,
    /// What they are erased by.
    path: &'static str,
}

const PEOPLE: [Person; 7] = [
    Person { name: "zqann", digits: "442079460101", path: "%2B44%20(0)20%207946-0101" },
    Person { name: "zqbob", digits: "442079460102", path: "ZQBob@Customer.example" },
    Person { name: "zqcyd", digits: "442079460103", path: "020%207946%200103" },
    Person { name: "zqdan", digits: "442079460104", path: "own-zqdan" },
    Person { name: "zqeva", digits: "442079460105", path: "union_id:union-zqeva" },
    Person { name: "zqfay", digits: "442079460106", path: "telegram:zqfay" },
    Person { name: "zqgus", digits: "442079460107", path: "00442079460107" },
];
const BYSTANDER: Person = Person { name: "zqzoe", digits: "442079460199", path: "own-zqzoe" };

struct Scene {
    stand: Stand,
    database: Option<Postgres>,
    wechat: Platform,
    wecom: Platform,
    home: &'static str,
    campaign: String,
    _provider: Mock,
}

impl Scene {
    async fn start(database: Option<Postgres>) -> Self {
        let provider = Mock::start(|_, _| (200, json!({}))).await;
        let wechat = Platform::start(&[]);
        let wecom = Platform::start(&["--kind", "kefu"]);
        let wecom_table = account(&wecom)
            .replace("tenant.wechat", "tenant.wecom")
            .replace("\"service\"\naccount = 20", "\"work\"\naccount = 21")
            .replace("app_id = ", "open_kfid = \"wkstandin\"\ncorp_id = ")
            .replace("app_secret_file", "secret_file");
        let mut tables = format!(
            "{}{TABLES}{}union_ids = true\n{wecom_table}union_ids = true\n[[tenant.email]]\nname = 'support'\naccount = 25\n\
             address = '{SUPPORT}'\npost_token_file = 'admin.token'\nsend.directory = 'sent'\nverify.trusted_header = 'mx.shop.example'\n",
            line("country = 'GB'", ""),
            account(&wechat),
        );
        tables
            .extend(BUILTIN.iter().zip(FIRST_PROVIDER..).map(|((profile, _), number)| provider.account(profile, number as usize)));
        let policy = POLICY.replace("queue = [", TICKETS);
        let feishu = plain_feishu();
        let files = [("policy.toml", &*policy), ("tools.key", KEY), ("provider.secret", SECRET), ("feishu.toml", &*feishu)];
        let stand = Stand::start(Plan {
            tenants: [(1, tables.replace("profile = 'feishu'", "profile = 'feishu.toml'"))].into(),
            more: database.as_ref().map(|database| format!("[history]\nurl = '{}'\n", database.url())).unwrap_or_default(),
            beside: files.into_iter().chain(SECRETS).map(|(name, text)| (name.to_owned(), text.to_owned())).collect(),
            ..Plan::of(&[1, 1], 0)
        });
        let node = stand.node(SHARDS[0]);
        for (platform, name) in [(&wechat, "service"), (&wecom, "work")] {
            assert_eq!(platform.ask("/sim/callback", &json!({ "url": format!("{}/v1/callbacks/{name}", node.base()) })).await, 204);
        }
        let campaign = ok(node, ADMIN, "POST", "~/campaigns", json!({ "name": "May", "account": "hotline", "queue": "people" }));
        Self {
            stand,
            database,
            wechat,
            wecom,
            home: SHARDS[0],
            campaign: format!("~/campaigns/{}/rows", campaign["id"]),
            _provider: provider,
        }
    }

    fn node(&self) -> &Node {
        self.stand.node(self.home)
    }

    /// The kinds of resource that have an account.
    fn channels(&self) -> Vec<String> {
        let kinds = get(self.node(), ADMIN, "resource-kinds")["kinds"].take();
        let channels = kinds.as_array().expect("kinds").iter().filter(|kind| kind["schema"]["properties"]["account"].is_object());
        channels.map(|kind| text(&kind["kind"])).collect()
    }

    /// A signed-in chat with a tool's proposal and a ticket. It comes first, while the agent is offered nothing else.
    async fn chat(&self, Person { name, .. }: Person) {
        let keys = KeyRing::new(vec![Key::new("k1", KEY)]).expect("a key");
        let until_s = jiff::Timestamp::now().as_second().cast_unsigned() + 600;
        let identity = sign_identity(&keys, "members", &format!("own-{name}"), until_s).expect("signed");
        let visitor = NewVisitor { inbox: "members".into(), identity: Some(identity), ..NewVisitor::default() };
        let session = soon("a session", open_session(&self.node().base(), &visitor)).await;
        let mut page = soon("a page", WebClient::connect(&self.node().base(), &session.token, 0)).await;
        let mut desk = self.stand.desk(self.home, 1, 1).await;
        let claim = meet(&mut page, &mut desk).await;
        soon("a message", page.send_text(&format!("{name}xinbox"))).await;
        let agent = text(&ok(self.node(), ADMIN, "POST", "~/seats/1/token", json!({}))["token"]);
        let call = json!({ "arguments": { "order": format!("{name}xtool7") } });
        let proposed = post(self.node(), &agent, &format!("~/conversations/{}/tools/cancel", claim.conversation), call);
        assert_eq!(proposed.status, 200, "{}", proposed.text);
        soon("the question", page.wait_for("ai")).await;
        soon("a refusal", page.send_text("no")).await;
        soon("the last word", page.wait_for("ai")).await;
        let ticket = json!({ "type": "order", "claim": claim.claim, "kind": "refund", "text": format!("{name}xticket") });
        soon("a ticket", desk.act(ticket)).await;
        soon("the end", desk.end(&claim.claim)).await;
        soon("a sign-out", desk.act(json!({ "type": "sign_out" }))).await;
    }

    /// Returns the words that they have said.
    async fn use_everything(&self, Person { name, digits, .. }: Person) -> Vec<String> {
        let node = self.node();
        let number = format!("+{digits}");
        let address = format!("{name}@customer.example");
        let ids = ["own-", "union_id:union-", "telegram:", "messenger:", "douyin:"].map(|prefix| format!("{prefix}{name}"));
        ok(
            node,
            ADMIN,
            "POST",
            "~/customers",
            json!({ "name": name, "phones": [number], "emails": [address], "external_ids": ids }),
        );
        let mut words = vec![format!("{name}xtool7"), format!("{name}xticket")];
        for channel in self.channels() {
            let word = format!("{name}x{channel}");
            match channel.as_str() {
                "inbox" => {}
                "wechat" => assert!(self.wechat.say(name, &word).await),
                "wecom" => assert!(self.wecom.say(name, &word).await),
                "email" => {
                    let raw = letter(&format!("{name} <{}>", address.to_uppercase()), name, &[], &word);
                    assert_eq!(node.admin_request("POST", "/v1/mail/support", ADMIN, "message/rfc822", &raw).status, 204);
                }
                "voice" => {
                    self.call(&format!("0{}", &digits[2..]));
                    continue;
                }
                "channel" => {
                    words.extend(
                        BUILTIN.iter().zip(FIRST_PROVIDER..).map(|((profile, _), at)| self.write_to(profile, at, name, digits)),
                    );
                    continue;
                }
                _ => panic!("nobody uses the channel {channel}"),
            }
            words.push(word);
        }
        let task = json!({ "account": 1, "customer": address, "attributes": { "note": format!("{name}xtask") } });
        assert_eq!(post(node, ADMIN, "~/contacts", task).status, 201);
        let row = json!({ "addresses": [number], "attributes": { "order": format!("{name}xrow") } });
        ok(node, ADMIN, "POST", &self.campaign, json!({ "rows": [row] }));
        ok(node, ADMIN, "POST", "~/do-not-call", json!({ "addresses": [number] }));
        words.extend([format!("{name}xtask"), format!("{name}xrow"), digits[2..].to_owned()]);
        words
    }

    fn call(&self, number: &str) {
        let mut phone = Phone::new(CALLER);
        phone.local = format!("<sip:{number}@carrier.example>;tag={number}");
        let (mut phone, response) = dial(self.node(), phone, "");
        assert_eq!(response.status(), 200);
        let is_open = || self.open_contacts().iter().any(|contact| contact["account"] == 50);
        self.stand.until("the call's contact", is_open);
        phone.hangs_up();
        self.stand.until("its end", || !is_open());
    }

    fn write_to(&self, profile: &str, account: u32, name: &str, digits: &str) -> String {
        let word = format!("{name}x{profile}");
        let from = match profile {
            "twilio" => format!("+{digits}"),
            "whatsapp" => digits.to_owned(),
            "signed" => format!("{name}@customer.example"),
            _ => name.to_owned(),
        };
        write(self.node(), profile, &from, &word);
        // These name a chat and not its customer, or vouch for nobody.
        if ["dingtalk", "feishu", "weibo"].contains(&profile) {
            let path = format!("~/customers/{:032x}/merge", conversation(AccountId(account), name).0);
            ok(self.node(), ADMIN, "PUT", &path, json!({ "into": format!("own-{name}") }));
        }
        word
    }

    fn open_contacts(&self) -> Vec<Value> {
        get(self.node(), ADMIN, "~/contacts?limit=500")["contacts"].as_array().expect("contacts").clone()
    }

    /// All that the API says of the tenant, in lower case; none while the history is behind.
    fn responses(&self) -> Option<String> {
        let export = Some(Stream::open(self.node(), ADMIN, "tenants/1/export")).filter(|stream| stream.status == 200)?.download();
        let lists = [
            "~/history?limit=200",
            "~/customers?scope=all&limit=200",
            "~/contacts?limit=500",
            "~/calls",
            "~/tool-calls",
            "~/audit?limit=1000",
        ];
        let mut all = export.contains(r#""type":"end""#).then_some(export)?;
        for path in lists.into_iter().chain([self.campaign.as_str()]) {
            let response = ask(self.node(), ADMIN, "GET", path, Value::Null);
            assert!(matches!(response.status, 200 | 503), "{path}: {}", response.text);
            all += &(response.status == 200).then_some(response.text)?;
        }
        Some(all.to_lowercase())
    }

    /// The files and the database that have a text in clear.
    fn places_with(&self, texts: &[&str]) -> Vec<String> {
        let has = |bytes: &[u8]| {
            let content = String::from_utf8_lossy(&written(bytes).concat()).to_ascii_lowercase();
            texts.iter().any(|text| content.contains(text) || content.contains(&data_encoding::HEXLOWER.encode(text.as_bytes())))
        };
        let files = SHARDS.iter().flat_map(|node| files_below(&self.stand.path(node)));
        let mut found: Vec<_> =
            files.filter(|file| has(&std::fs::read(file).unwrap_or_default())).map(|file| file.display().to_string()).collect();
        if let Some(database) = &self.database {
            let dump = database.program("pg_dump").arg(database.url()).output().expect("it runs");
            assert!(dump.status.success());
            found.extend(has(&dump.stdout).then(|| "PostgreSQL".to_owned()));
        }
        found
    }

    fn erase(&self, people: &[Person]) {
        for person in people {
            let erased = ok(self.node(), ADMIN, "POST", &format!("~/customers/{}/erase", person.path), json!({}));
            assert_eq!(erased["remaining"], json!({}), "{}: {erased}", person.path);
        }
    }

    /// `words` are those of the others.
    fn assert_gone(&self, step: &str, people: &[Person], words: &[String]) {
        let texts: Vec<_> = people.iter().flat_map(|person| [person.name, &person.digits[2..]]).collect();
        let mut last = String::new();
        eventually(step, || {
            let responses = self.responses()?;
            let lost: Vec<_> = words.iter().filter(|word| !responses.contains(*word)).collect();
            let left = texts.iter().filter_map(|text| responses.find(text)).map(|at| &responses[at.saturating_sub(120)..at + 20]);
            let faults = format!("lost {lost:?}, left {:?}, in {:?}", left.collect::<Vec<_>>(), self.places_with(&texts));
            if faults != last {
                println!("{step}: {faults}");
                last = faults;
            }
            (last == "lost [], left [], in []").then_some(())
        });
        let tickets: BTreeSet<_> =
            self.open_contacts().iter().filter(|it| it["queue"] == "later").map(|it| text(&it["contact"])).collect();
        assert_eq!(
            tickets.len(),
            words.iter().filter(|word| word.ends_with("xticket")).count(),
            "{step}: only the others' are open"
        );
        for person in people {
            let listed = ok(self.node(), ADMIN, "POST", "~/do-not-call/check", json!({ "address": format!("+{}", person.digits) }));
            assert_eq!(listed["listed"], true, "{step}");
        }
    }

    fn restore(&mut self) {
        let [data, backup, keys] = [self.home, "backup", "keys.later"].map(|name| self.stand.path(name).display().to_string());
        tidegate(["backup", &data, "--keys", &keys]).ends(0, &[]);
        self.stand.kill(self.home);
        std::fs::remove_dir_all(&data).expect("removed");
        tidegate(["restore", &backup, &data, "--keys", &keys]).ends(0, &[]);
        if self.database.is_some() {
            let file = self.stand.path(&format!("{}.toml", self.home)).display().to_string();
            tidegate(["history", "rewind", "-c", &file]).ends(0, &[]);
        }
        self.stand.start_missing();
    }

    fn move_tenant(&mut self) {
        let request = |method, body| ask(self.node(), ADMIN, method, "~/move", body);
        self.stand.until("the move to begin", || request("POST", json!({ "shard": 2 })).status == 202);
        let settled = json!({ "tenant": 1, "shard": 2, "to": null, "phase": "settled" });
        self.stand.until("the move to end", || request("GET", Value::Null).json() == settled);
        self.home = SHARDS[1];
    }
}

/// The first half is erased before a restore and a move, and the second after both. Only PostgreSQL lets a tenant move.
async fn erase_everybody(database: Option<Postgres>, people: &[Person]) {
    let mut scene = Scene::start(database).await;
    let everybody = [people, &[BYSTANDER]].concat();
    for person in &everybody {
        scene.chat(*person).await;
    }
    let mut words = Vec::new();
    for person in &everybody {
        words.push(scene.use_everything(*person).await);
    }
    scene.assert_gone("before any erasure", &[], &words.concat());
    tidegate(["backup".as_ref(), scene.stand.path(scene.home).as_os_str(), scene.stand.path("backup").as_os_str()]).ends(0, &[]);

    let (first, second) = people.split_at(people.len().div_ceil(2));
    let others = words[first.len()..].concat();
    scene.erase(first);
    scene.assert_gone("the erasure", first, &others);
    scene.restore();
    scene.assert_gone("the restore", first, &others);
    if scene.database.is_some() {
        scene.move_tenant();
        scene.assert_gone("the move", first, &others);
    }
    scene.erase(second);
    scene.assert_gone("the later erasure", people, &words[people.len()]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn people_are_erased_from_sqlite() {
    erase_everybody(None, &PEOPLE).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn people_are_erased_from_postgresql() {
    let mut people = PEOPLE;
    people.reverse();
    erase_everybody(Some(Postgres::new()), &people).await;
}
