//! Lists whose columns and values need a mapping, and files for the do-not-call list.

use super::{each, settings, upload};
use crate::serve::campaigns::Client;
use crate::serve::campaigns::trunk::centre;
use serde_json::{Value, json};

const LEADS: &str = "lead_id\tstatus\tphone_code\tphone_number\tfirst_name\n1\tNEW\t1\t3125550140\tPat\n2\tNA\t1\t3125550141\tKim\n\
    3\tDNC\t1\t3125550142\tLee\n4\tDNCL\t1\t3125550143\tSam\n5\tSALE\t1\t3125550144\tAl\n6\tCALLBK\t1\t3125550145\tBo\n";

fn mapped(api: &Client, path: &str, mapping: &Value, file: &str) -> Value {
    upload(api, &format!("{path}/import?mapping=body"), format!("{mapping}\n{file}"))
}

fn pending(api: &Client, campaign: &str) -> Value {
    each(&api.get(&format!("{campaign}/rows?status=pending"))["rows"], "addresses")
}

#[test]
fn a_line_is_held_until_its_status_is_mapped() {
    let (_trunk, _site, _node, api) = centre();
    let campaign = api.create(settings("May"), json!([]));
    let held = upload(&api, &format!("{campaign}/import"), LEADS);
    assert_eq!([&held["added"], &held["invalid"]], [0, 6]);
    assert_eq!(each(&held["columns"], "used_as"), json!(["attribute", "status", "country", "address", "attribute"]));
    assert_eq!(held["columns"][1]["unmapped_values"], json!(["CALLBK", "DNC", "DNCL", "NA", "NEW", "SALE"]));
    let renamed = upload(&api, &format!("{campaign}/import?dry_run=true"), LEADS.replace("status", "attribute.status"));
    assert_eq!(each(&renamed["errors"], "line"), json!([4, 5]));

    let meanings = json!({ "new": "allow", "NA": "consent", "DNC": "refuse", "DNCL": "refuse", "SALE": "skip" });
    let read = mapped(&api, &campaign, &json!({ "values": { "Status": meanings } }), LEADS);
    assert_eq!(json!([read["added"], read["left_out"], each(&read["errors"], "line")]), json!([4, 1, [7]]));
    assert_eq!(read["sample"][1]["consent"]["source"], "status");
    assert_eq!(pending(&api, &campaign), json!([["+13125550140"], ["+13125550141"]]));

    let file = "a,b,Flag\n3125550150,3125550151,\n3125550152,3125550153,x\n";
    let unmapped = mapped(&api, &campaign, &json!({}), file);
    assert_eq!(json!([unmapped["added"], each(&unmapped["columns"], "name")]), json!([0, ["a", "b", "Flag"]]));
    let mapping = json!({ "columns": { "a": "ignore", "b": "address", "Flag": "opt_out" } });
    assert_eq!(mapped(&api, &campaign, &mapping, &file.replace("Flag", "Mark"))["added"], 0, "the column of opt-outs is missing");
    let read = mapped(&api, &campaign, &mapping, file);
    assert_eq!(json!([each(&read["sample"], "consent_refused"), read["warnings"]]), json!([[false, true], []]));
    assert_eq!(read["sample"][0]["addresses"], json!(["+13125550151"]));
    assert_eq!(mapped(&api, &campaign, &json!({ "columns": { "a": "fax" } }), file)["status"], 400);
}

#[test]
fn countries_zones_and_untidy_numbers_are_read_as_they_are_meant() {
    let (_trunk, _site, _node, api) = centre();
    let campaign = api.create(settings("May"), json!([]));
    let read = |file: &str| upload(&api, &format!("{campaign}/import?dry_run=true"), file);
    for file in [
        "name,Country Code,Phone\nPat,+1,3125550144\nKim,+44,2079460123",
        "Phone,Country\n3125550144,US\n020 7946 0123,GB",
        "Vorwahl,Phone\n+1,3125550144\n+44,2079460123",
        "dial code,Area code,Phone\n1,312,555-0144\n0044,020,7946 0123",
        "Phone,Country\n+1 312 555 0144,Estados Unidos\n+44 20 7946 0123,England",
    ] {
        assert_eq!(each(&read(file)["sample"], "addresses"), json!([["+13125550144"], ["+442079460123"]]), "{file}");
    }
    let file = "Phone,Country\n3125550144,US\n2079460123,England";
    assert_eq!(read(file)["columns"][1]["unmapped_values"], json!(["England"]));
    let placed = mapped(&api, &campaign, &json!({ "values": { "Country": { "England": "GB" } } }), file);
    assert_eq!(placed["sample"][1]["addresses"], json!(["+442079460123"]));

    let zones = read("phone,time zone\n+12125550120,EST\n+13125550120,CST\n+16025550120,MST\n+13035550120,mst\n+8613800138000,CST");
    assert_eq!(each(&zones["sample"], "zone"), json!(["America/New_York", "America/Chicago", "America/Phoenix", "America/Denver"]));
    assert_eq!(zones["columns"][1]["unmapped_values"], json!(["CST"]));

    let untidy = read(
        "name,phone,alt phone,Notes\nA,312-555-0150 x204,,\nB,312-555-0151,0,\nC,312-555-0152,,No answer call tomorrow\n\
        D,312-555-0153,,DNC per customer\nE,+1 555 0154,,\nF,+1 312 555 0155 - 204,,\nG,312-555-0156,deceased,",
    );
    assert_eq!(each(&untidy["sample"], "addresses"), json!([["+13125550150"], ["+13125550151"], ["+13125550152"]]));
    assert_eq!(untidy["sample"][0]["attributes"]["extension"], "204");
    assert_eq!(each(&untidy["errors"], "line"), json!([5, 6, 7, 8]));
}

#[test]
fn a_customer_has_one_row_and_a_check_counts_withdrawals() {
    let (_trunk, _site, _node, api) = centre();
    let campaign = api.create(settings("May"), json!([]));
    let send = |query: &str, file: &str| {
        let read = upload(&api, &format!("{campaign}/import{query}"), file);
        json!([read["added"], read["duplicates"], read["withdrawn"]])
    };
    let twice = "customer id,phone,alt phone\n2,+13125550121,+13125550122\n2,+13125550122,+13125550121\n3,+13125550123,\n";
    assert_eq!([send("", twice), send("", twice)], [json!([2, 1, 0]), json!([0, 3, 0])]);
    let changed = "phone,consent\n+13125550121,yes\n+13125550123,no\n";
    assert_eq!([send("?dry_run=true", changed), send("", changed)], [json!([0, 2, 1]), json!([0, 2, 1])]);
    assert_eq!(send("", "customer id,phone,consent\n2,+13125550129,no"), json!([1, 0, 1]), "by another of their numbers");
    assert_eq!(pending(&api, &campaign), json!([]));
}

#[test]
fn the_do_not_call_list_takes_every_column_sheet_and_register_file() {
    let (_trunk, _site, _node, api) = centre();
    let files: [(&[u8], u32); 5] = [
        (b"Name,Contact Number,Email\nPat,312-555-0120,pat@example.com\nKim,312-555-0121,kim@example.com\nLee,312-555-0122,\n", 5),
        (include_bytes!("sheets.xlsx"), 3),
        (b"3125550126\n3125550127\n3125550128,asked twice\n3125550129,letter\n3125550130,letter\n", 5),
        (b"312,5550131\n312,5550132\n312,5550133\n312,5550134\n312,5550135\n", 5),
        (include_bytes!("register.zip"), 3),
    ];
    for (file, added) in files {
        let read = upload(&api, "do-not-call/import", file);
        assert_eq!(json!([read["added"], read["errors"], read["warnings"], read["skipped_lines"]]), json!([added, [], [], []]));
    }
    assert!((120..=137).all(|end| api.is_listed(&format!("+13125550{end}"))) && api.is_listed("+12125550138"));

    let campaign = api.create(settings("May"), json!([]));
    let read = upload(&api, &format!("{campaign}/import"), include_bytes!("sheets.xlsx"));
    assert_eq!(
        json!([each(&read["sheets"], "is_read"), each(&read["warnings"], "sheet")]),
        json!([[true, false], ["2026", "2026"]])
    );
    assert_eq!(upload(&api, &format!("{campaign}/import?sheet=2026"), include_bytes!("sheets.xlsx"))["added"], 2);
}

#[test]
fn an_entry_has_a_scope_and_a_campaign_says_whether_it_heeds_the_register() {
    let (_trunk, _site, _node, api) = centre();
    upload(&api, "do-not-call/import?scope=marketing", "312,5550131\n312,5550132\n312,5550133\n");
    api.ok("POST", "do-not-call", json!({ "addresses": ["+13125550133"] }));
    let scope = |number| api.ok("POST", "do-not-call/check", json!({ "address": number }))["scope"].take();
    assert_eq!(json!(["3125550131", "3125550133", "3125550134"].map(scope)), json!(["marketing", "all", null]));
    for (register, stopped) in [("applies", 3), ("unless_consent", 2), ("exempt", 1)] {
        let campaign = api.create(settings(register), json!([]));
        assert_eq!(api.ok("PUT", &format!("{campaign}/register"), json!({ "register": register }))["register"], register);
        assert_eq!(api.ok("PUT", &campaign, settings(register))["register"], register);
        let file = "phone,consent\n3125550131,\n3125550132,written\n3125550133,written\n";
        assert_eq!(upload(&api, &format!("{campaign}/import"), file)["do_not_call"], stopped, "{register}");
    }
}

#[test]
fn a_refusal_reaches_the_do_not_call_list_or_the_result_says_that_it_does_not() {
    let (_trunk, _site, _node, api) = centre();
    let campaign = api.create(settings("May"), json!([]));
    let file = "phone,status,gmt_offset_now\n3125550140,DNC,-8.00\n3125550141,NI,-6.00\n";
    let read = mapped(&api, &campaign, &json!({ "values": { "status": { "DNC": "do_not_call", "NI": "refuse" } } }), file);
    assert_eq!([&read["listed"], &read["refused_only_here"]], [1, 1], "{read}");
    assert!(read["warnings"][0]["message"].to_string().contains("gmt_offset_now"), "{read}");
    let is_listed = |number| api.ok("POST", "do-not-call/check", json!({ "address": number }))["listed"] == true;
    assert_eq!(["3125550140", "3125550141"].map(is_listed), [true, false]);

    let unclear = upload(&api, &format!("{campaign}/import"), "phone,Do not call\n3125550142,Allow\n");
    assert_eq!(unclear["columns"][1]["unmapped_values"], json!(["Allow"]));
    let untidy = upload(&api, "do-not-call/import", "Number,Who\n1-312-555-0163,Jo\n555-0165,\n312XXXXXXX,\n");
    assert_eq!([&untidy["added"], &untidy["invalid"]], [1, 2], "{untidy}");
}
