//! Campaigns, their rows and the do-not-call list over the API, without a call.

mod anywhere;
mod mapping;

use super::{Client, LINE, site_with};
use crate::serve::configured::Site;
use crate::serve::workplace::{ok, text};
use crate::support::node::{PATIENCE, signal};
use serde_json::{Value, json};
use tidegate_exchange::book::{Cell, Sheet};
use tidegate_harness::http::Request;

pub(super) fn settings(name: &str) -> Value {
    json!({ "name": name, "account": "hotline", "queue": "sales" })
}

/// The response is in Chinese.
fn upload(api: &Client, path: &str, file: impl AsRef<[u8]>) -> Value {
    let request = Request::new(&api.address, "POST", &format!("/v1/tenants/1/{path}")).bearer(&api.token).close().timeout(PATIENCE);
    request.header("accept-language", "zh-CN").body(file).send(&api.address).expect("a response").json()
}

fn each(list: &Value, key: &str) -> Value {
    list.as_array().unwrap_or_else(|| panic!("{list} is no list")).iter().map(|item| item[key].clone()).collect()
}

#[test]
fn every_route_admits_its_roles_and_every_write_is_audited() {
    let site = Site::new();
    let node = site.start();
    ok(&node, Site::ADMIN, "PUT", "tenants/2", json!({ "size": "small" }));
    let with = |path, body| Client { token: text(&ok(&node, Site::ADMIN, "POST", path, body)["token"]), ..Client::of(&node) };
    let client =
        |role: &str, tenant: u32| with("tokens", json!({ "name": format!("{role}{tenant}"), "role": role, "tenant": tenant }));
    let mut callers = Vec::from(["viewer", "planner", "supervisor", "operator", "admin"].map(|role| (role, client(role, 1))));
    callers.push(("agent", with("~/seats/1/token", json!({}))));
    let (stranger, document) = (client("admin", 2), ok(&node, Site::ADMIN, "GET", "openapi.json", Value::Null));
    let audited =
        || std::fs::read_to_string(site.path("data/audit/audit-000001.ndjson")).expect("a log").matches("\"asked\"").count();
    let mut walked = 0;
    for (path, methods) in document["paths"].as_object().expect("paths") {
        for (method, _) in methods.as_object().expect("methods").iter().filter(|(_, it)| it["tags"][0] == "campaigns") {
            let (method, path) = (method.to_uppercase(), path.trim_start_matches("/v1/tenants/{tenant}/").replace(['{', '}'], ""));
            let only_reads = method == "GET" && !path.ends_with("export") || path.ends_with("forecast");
            let roles = match path.as_str() {
                "do-not-call/remove" => "admin",
                path if path.starts_with("campaign-calls") || path.starts_with("campaign-replies") => "agent",
                path if only_reads && !path.contains("rows") && path != "do-not-call" => "viewer planner supervisor operator admin",
                _ => "supervisor operator admin",
            };
            // The unknown parameter stops whoever is admitted before anything is done.
            let (send, before) = (|api: &Client| api.ask(&method, &format!("{path}?unknown=1"), Value::Null), audited());
            send(&stranger).problem(404, "unknown-tenant");
            for (role, api) in &callers {
                assert_eq!(send(api).status, if roles.contains(role) { 400 } else { 403 }, "{role}: {method} {path}");
            }
            assert_eq!(audited() - before, if only_reads { 0 } else { roles.split(' ').count() }, "{method} {path}");
            walked += 1;
        }
    }
    assert!(walked >= 20, "{walked}");
}

#[test]
fn settings_are_checked_and_a_removed_line_is_named() {
    let site = site_with(LINE);
    let node = site.start();
    let api = Client::of(&node);
    for (key, value, field) in [
        ("account", json!("nowhere"), "/account"),
        ("queue", json!("nowhere"), "/queue"),
        ("queue", Value::Null, "/queue"),
        ("name", json!(" "), "/name"),
        ("mode", json!("ai"), "/call/form"),
        ("rules", json!({ "ring_s": 0 }), "/rules/ring_s"),
    ] {
        let mut wrong = settings("May");
        wrong[key] = value;
        assert_eq!(api.ask("POST", "campaigns", wrong).problem(422, "bad-field")["field"], field);
    }
    let mut unknown = settings("May");
    unknown["colour"] = json!("red");
    assert_eq!(api.ask("POST", "campaigns", unknown).problem(422, "unknown-field")["field"], "/colour");
    let campaign = api.create(settings("May"), json!([{ "addresses": ["13800138000"] }]));
    api.ask("POST", "campaigns", settings("May")).problem(409, "wrong-state");
    let (read, first) = (api.get(&campaign)["settings"].take(), format!("{campaign}?revision=1"));
    assert_eq!(api.ok("PUT", &first, read.clone())["settings"], read);
    api.ask("PUT", &first, read).problem(409, "stale-revision");

    site.edit("tidegate.toml", LINE, "");
    signal("HUP", &node.pid());
    api.until(&campaign, |it| it["problem"].as_str().is_some_and(|problem| problem.contains("hotline")));
    api.ask("POST", &format!("{campaign}/start"), Value::Null).problem(422, "bad-field");
    api.act(&campaign, "stop");
    api.until(&campaign, |it| it["counts"]["results"] == json!({ "cancelled": 1 }));
    api.ask("POST", &format!("{campaign}/rows"), json!({ "rows": [] })).problem(409, "wrong-state");
    api.ok("DELETE", &campaign, Value::Null);
    api.ask("GET", &campaign, Value::Null).problem(404, "unknown-item");
}

#[test]
fn lists_are_read_as_people_save_them() {
    let site = site_with(LINE);
    let node = site.start();
    let api = Client::of(&node);
    let campaign = api.create(settings("May"), json!([]));
    let (import, dry_run) = (format!("{campaign}/import"), format!("{campaign}/import?dry_run=true"));
    let rows = vec![vec![Cell::Text("Wei".into()), Cell::Count(13_800_138_000.0)]];
    let sheet = Sheet { title: vec!["May".into()], ..Sheet::new("List", &["Name", "Mobile No."], rows) };
    let mut files = vec![
        tidegate_exchange::book::write(&[sheet]).expect("a workbook"),
        "\u{feff}name\tphone\r\nWei\t13800138000\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect(),
        // 姓名,手机号 and 张三 in GBK.
        b"\xd0\xd5\xc3\xfb,\xca\xd6\xbb\xfa\xba\xc5\n\xd5\xc5\xc8\xfd,13800138000\n".into(),
        b"+86 138 0013 8000\n".into(),
        b"Wei,13800138000\n".into(),
        b"who,reach\nWei,13800138000\n".into(),
    ];
    let numbers = ["8613800138000", "008613800138000", "13800138000.0", "1.3800138000E+10", "13,800,138,000", "'+8613800138000"];
    let typed = ["１３８００１３８０００", "\u{202d}138-0013-8000\u{202c}", "=\"13800138000\""];
    files.extend(numbers.iter().chain(&typed).map(|number| format!("name;phone\nWei;{number}\n").into_bytes()));
    for file in files {
        let read = upload(&api, &dry_run, &file);
        assert_eq!(read["sample"][0]["addresses"], json!(["+8613800138000"]), "{}: {read}", String::from_utf8_lossy(&file));
    }
    assert!(text(&upload(&api, &dry_run, "a,b\n13800138000,13900139000\n")["detail"]).contains("address_columns"));
    assert_eq!(api.get(&campaign)["counts"]["rows"], 0);

    assert_eq!(upload(&api, "do-not-call/import", "Li@Example.com\n139 0013 9000\n")["added"], 2);
    assert!(api.is_listed("li@example.com") && api.is_listed("+8613900139000") && !api.is_listed("13800138000"));
    let file = "五月回访名单\n姓名,手机号,备用电话,是否同意,时区,备注\n\
        张三,13800138000,13900139000/13700137000,是,asia/shanghai,=1+1\n李四,1.38E+10,,是,,\n张三,+86 138 0013 8000,,是,,\n\
        王五,13600136000,无,不同意,,\n赵六,13500135000,,,Mars/Base,\n钱七,13400134000,,,,\n";
    let read = upload(&api, &format!("{import}?consent=contract"), file);
    assert_eq!(
        json!([read["added"], read["duplicates"], read["do_not_call"], each(&read["errors"], "line")]),
        json!([3, 1, 1, [4, 7]])
    );
    assert!(text(&read["errors"][0]["message"]).contains("文本格式"), "{read}");
    assert_eq!(upload(&api, &import, file)["added"], 0, "a retry");
    let rows = json!(api.rows(&campaign));
    assert_eq!(rows[0]["addresses"], json!(["+8613800138000", "+8613900139000", "+8613700137000"]));
    assert_eq!((&rows[0]["zone"], &rows[0]["attributes"]["name"]), (&json!("Asia/Shanghai"), &json!("张三")));
    assert_eq!(each(&each(&rows, "consent"), "source"), json!(["contract", null, null]));

    for (query, expected) in [
        ("limit=2", json!([[1, 2], "2"])),
        ("limit=2&after=2", json!([[3], null])),
        ("result=no_consent", json!([[2], null])),
        ("status=pending&search=137-0013-7000", json!([[1], null])),
    ] {
        let page = api.get(&format!("{campaign}/rows?{query}"));
        assert_eq!(json!([each(&page["rows"], "number"), page["next_cursor"]]), expected, "{query}");
    }
    let export = api.ask("GET", &format!("{campaign}/export?status=pending"), Value::Null).text;
    assert!(export.contains(",'=1+1") && export.contains(",'+8613400134000,") && export.lines().count() == 3, "{export}");
    assert_eq!(upload(&api, &dry_run, export)["duplicates"], 2, "an export can be imported");

    upload(&api, &import, "phone,consent\n13700137000,no\n13400134000,no\n13300133000,yes\n13300133000,no\n13200132000,yes\n");
    let pending = api.get(&format!("{campaign}/rows?status=pending"));
    assert_eq!(each(&pending["rows"], "addresses"), json!([["+8613200132000"]]), "consent was withdrawn");
}

#[test]
fn postcodes_and_order_numbers_stay_text_through_an_export_and_an_import() {
    let site = site_with(LINE);
    let node = site.start();
    let api = Client::of(&node);
    let [first, second] = ["May", "June"].map(|name| api.create(settings(name), json!([])));
    upload(&api, &format!("{first}/import"), "phone,zip,order\n+12125550177,02138,123456789012345678\n+12125550123,00501,1E5\n");
    let export = api.ask("GET", &format!("{first}/export"), Value::Null).text;
    assert!(export.contains(",'123456789012345678,'02138") && export.contains(",'1E5,'00501"), "{export}");
    upload(&api, &format!("{second}/import"), export);
    let zips = |campaign: &str| each(&each(&json!(api.rows(campaign)), "attributes"), "zip");
    assert_eq!([zips(&first), zips(&second)], [json!(["02138", "00501"]), json!(["02138", "00501"])]);
}

#[test]
fn a_list_keeps_its_formats_its_lines_and_its_refusals() {
    let site = site_with(LINE);
    let node = site.start();
    let api = Client::of(&node);
    let campaign = api.create(settings("May"), json!([]));
    let read = |file: &[u8]| upload(&api, &format!("{campaign}/import?dry_run=true"), file);
    let mut wrong = Vec::new();
    let mut check =
        |case: &str, found: &Value, expected: Value| wrong.extend((*found != expected).then(|| format!("{case}: {found}")));
    let format = |code: &str| rust_xlsxwriter::Format::new().set_num_format(code);
    for (number, style, expected) in [
        (1_234.5, format("\"$\"#,##0.00"), "$1,234.50"),
        (1.005, format("0.00"), "1.01"),
        (-5.0, format("0.00;[Red]0.00"), "-5.00"),
        (-5.0, format("0.00_);[Red](0.00)"), "(5.00)"),
        (-5.0, format("0.0"), "-5.0"),
        (12.0, rust_xlsxwriter::Format::new().set_num_format_index(5), "$12"),
        (12.5, rust_xlsxwriter::Format::new().set_num_format_index(8), "$12.50"),
        (0.145, format("0%"), "15%"),
        (501.0, format("00000"), "00501"),
        (0.1 + 0.2, format("General"), "0.3"),
        (19.9, format("General\"元\""), "19.9元"),
        (46_450.4, format("yyyy\"年\"m\"月\"d\"日\""), "2027年3月4日"),
        (46_450.0, rust_xlsxwriter::Format::new().set_num_format_index(14), "2027-03-04"),
        (14.5 / 24.0, format("h:mm AM/PM"), "2:30 PM"),
    ] {
        let mut book = rust_xlsxwriter::Workbook::new();
        let sheet = book.add_worksheet().write_row(0, 0, ["phone", "due"]).expect("a header");
        sheet.write_number_with_format(1, 0, 13_800_138_000.0, &format("0.00E+00")).expect("a number");
        sheet.write_number_with_format(1, 1, number, &style).expect("a value");
        check(expected, &read(&book.save_to_buffer().expect("a workbook"))["sample"][0]["attributes"]["due"], json!(expected));
    }
    for (rows, lines) in [
        ("\"Al,13800138000,1\nBo,13800138001,2\n\"Cy\",13800138002,3", json!([2])),
        ("Al,13800138000,\"\nBo,13800138001,2\nCy,13800138002,\"", json!([2])),
        ("Al,\"13800138000\n13800138001\",\"Flat 1, 2 Main St,\nLeeds, UK\"", json!([])),
    ] {
        check(rows, &each(&read(format!("name,phone,note\n{rows}").as_bytes())["errors"], "line"), lines);
    }
    for (headers, refused) in [
        ("Phone opt-in,Marketing consent status,OK to call?,是否同意外呼", [false, true]),
        ("Unsubscribed,Unsubscribe date,Do not contact,DoNotCall,Consent withdrawn,是否退订", [true, false]),
        ("Email opt-in,HasOptedOutOfEmail,Unsubscribe link,授权码", [false, false]),
    ] {
        for header in headers.split(',') {
            let file = format!("phone,{header}\n13800138000,yes\n13800138001,no");
            check(header, &each(&read(file.as_bytes())["sample"], "consent_refused"), json!(refused));
        }
    }
    for (headers, cells, expected) in [
        ("consent|Consent (Y/N)", "Yes|✓|opted-in|web form|2026-03-04T10:00:00Z|3/24/26|4 March 2026", "given"),
        ("consent|consent date", "email only|removed|Inactive|awaiting reply|deceased|yes?|pending|1970-01-01", "error"),
        ("consent", "☐|unchecked|yes (withdrawn)", "refused"),
        ("consent source", "Spring fair", "given"),
        ("consent,STOP|consent,No SMS or calls|consent,Call_OptOut__c|consent,Consent (withdrawn)", "yes,yes", "refused"),
        ("consent,Asked us to stop|consent,CanCall|consent,Not opted out|consent,Status", "yes,yes|yes,no", "error"),
        ("consent,Status", "yes,unsubscribed", "refused"),
        ("consent,Status|consent,attribute.Bus stop|consent,Order status|consent,No.", "yes,active", "given"),
        ("consent,Phone opt-in|consent source,consent", "yes,", "none"),
        ("consent,note", "yes,#N/A|yes,####|yes,#DIV/0!|yes,Do not call", "error"),
        ("consent,note", "yes,no calls please|yes,don't phone|yes,replied STOP|yes,不要打电话|yes,勿发短信", "error"),
        ("consent,note", "yes,No answer. Call after six|yes,by the bus stop|yes,特别喜欢电话沟通", "given"),
        ("consent,Appointment Reminders|consent,是否接收提醒", "yes,no", "error"),
        ("是否同意电话通知", "是", "given"),
        ("note,consent", "#N/A,no", "refused"),
    ] {
        for (header, cell) in headers.split('|').flat_map(|header| cells.split('|').map(move |cell| (header, cell))) {
            let report = read(format!("phone,{header}\n13800138000,{cell}").as_bytes());
            let found = match &report["sample"][0] {
                Value::Null if report["errors"][0]["line"] == 2 => "error",
                row if row["consent_refused"] == true => "refused",
                row if row["consent"].is_object() => "given",
                _ => "none",
            };
            check(&format!("{header} = {cell}"), &json!(found), json!(expected));
        }
    }
    let numbers = read(b"phone,mobile\n+44 (0)7700 900126,+39 (0)6 6988 4857");
    check("(0)", &numbers["sample"][0]["addresses"], json!(["+447700900126", "+390669884857"]));
    upload(&api, &format!("{campaign}/import"), "phone,consent\n13800138000,yes\n13800138001,no");
    let export = api.ask("GET", &format!("{campaign}/export"), Value::Null).text;
    check("an export", &each(&read(export.as_bytes())["sample"], "consent_refused"), json!([false, true]));
    assert!(wrong.is_empty(), "{wrong:#?}");
}
