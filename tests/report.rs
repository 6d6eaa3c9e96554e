//! `--report` as a planner meets it: a page that is written, verified, refused when it was changed, and made of shards.
//!
//! What a page holds is judged in `sim/report/tests`; the page of documentation is run here, line by line.

use crate::support::run::{Ran, tidegate};
use std::fs;
use std::path::Path;
use std::process::Command;
use tempfile::tempdir;

const SCENARIO: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/scenarios/mmcab.toml");

#[test]
fn a_page_is_verified_and_a_changed_one_refused() {
    let dir = tempdir().expect("a temporary directory");
    let at = |name: &str| dir.path().join(name).to_str().expect("UTF-8").to_owned();
    let (page, changed, forged) = (at("page.html"), at("changed.html"), at("forged.html"));
    let args = ["--lang", "zh", "simulate", SCENARIO, "--reps", "6", "--report", &page];
    tidegate(args).ends(0, &["report: "]);
    let verify = |page: &str| tidegate(["simulate", SCENARIO, "--verify", page]);
    verify(&page).ends(0, &["verified: 6 replications", "byte for byte"]);

    let text = fs::read_to_string(&page).expect("written");
    assert!(text.contains("lang=\"zh-CN\""));
    let edited = text.replacen("<strong>", "<strong>9", 1);
    fs::write(&changed, &edited).expect("written");
    verify(&changed).ends(3, &["changed.html", "was changed after it was written"]);
    // With a seal that fits: the data hold, what people read does not.
    let (content, _) = edited.rsplit_once("<!-- tidegate-page/1").expect("a seal");
    let seal = blake3::hash(content.as_bytes()).to_hex();
    fs::write(&forged, format!("{content}<!-- tidegate-page/1 blake3 {seal} -->\n")).expect("written");
    verify(&forged).ends(1, &["does not match its replications"]);
    let other = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/scenarios/mmc.toml");
    tidegate(["simulate", other, "--verify", &page]).ends(1, &["config_sha256"]);
    tidegate(["simulate", SCENARIO, "--report", &at("nowhere/page.html")]).ends(3, &["choose a file in an existing directory"]);
}

/// Pages of 0.1.0 have other wording. Their results still verify, and they are not called forged.
#[test]
fn a_page_with_earlier_wording_is_not_called_forged() {
    use tidegate_report::page::{PAGE_VERSION, Page, data_of};
    use tidegate_report::{Language, html::Html, words::Words};

    let dir = tempdir().expect("a temporary directory");
    let file = dir.path().join("page.html").to_str().expect("UTF-8").to_owned();
    tidegate(["simulate", SCENARIO, "--reps", "2", "--report", &file]).ends(0, &[]);
    let data = data_of(&fs::read_to_string(&file).expect("written")).expect("a page").replacen(PAGE_VERSION, "0.1.0", 1);
    let main = Html::text("hung up while they waited");
    let earlier = Page { title: "MMCAb", header: Html::new(), main, footer: Html::new(), data: Some(&data) };
    fs::write(&file, earlier.to_html(&Words::new(Language::English))).expect("written");
    tidegate(["simulate", SCENARIO, "--verify", &file]).ends(0, &["2 replications", "version 0.1.0"]);
}

#[test]
fn shards_make_the_page_of_the_whole() {
    let dir = tempdir().expect("a temporary directory");
    let at = |name: &str| dir.path().join(name).to_str().expect("UTF-8").to_owned();
    let run = |more: &[&str]| tidegate([&["simulate", SCENARIO, "--reps", "6"], more].concat()).ends(0, &[]);
    run(&["--report", &at("whole.html")]);
    run(&["--shard", "1/2", "--report", &at("a.html")]);
    run(&["--shard", "2/2", "--report", &at("b.html")]);
    let merge =
        |scenario: &str| tidegate(["merge", &at("b.html"), &at("a.html"), "--report", &at("merged.html"), "--scenario", scenario]);
    merge(SCENARIO).ends(0, &["report: "]);
    let read = |name| fs::read_to_string(at(name)).expect("written");
    assert!(read("merged.html") == read("whole.html"), "the page of two shards is another");
    merge(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/scenarios/mmc.toml"))
        .ends(1, &["--scenario or its policy does not match the results"]);
    tidegate(["merge", &at("a.html"), "--report", &at("c.html")]).ends(2, &["--scenario"]);
}

/// A page that is whole and asks for no address.
fn whole(page: &str) -> String {
    let text = fs::read_to_string(page).expect("written");
    assert!(text.trim_end().ends_with("-->") && text.contains("tidegate-page/1 blake3"), "the page is whole");
    for never in ["http:", "https:", "src=", "href=", "url(", "<script", " onload", "NaN"] {
        assert!(!text.contains(never), "{never}");
    }
    text
}

/// The same command gives the same page on any number of threads; the figures are those on stdout.
#[test]
fn a_comparison_is_a_page() {
    let dir = tempdir().expect("a temporary directory");
    let at = |name: &str| dir.path().join(name).to_str().expect("UTF-8").to_owned();
    let root = env!("CARGO_MANIFEST_DIR");
    let other = format!("{root}/examples/scenarios/mmc.toml");
    let compare = |more: &[&str]| tidegate([&["compare", SCENARIO, &other, "--reps", "10", "--most", "10"], more].concat());
    fs::write(at("en.html"), "an older page").expect("written");
    let ran = compare(&["--threads", "1", "--report", &at("en.html")]).ends(0, &["report: "]);
    let page = whole(&at("en.html"));
    let digests: Vec<&str> = ran.out.lines().filter_map(|line| line.strip_prefix("digest ")?.split(' ').next()).collect();
    assert!(digests.len() == 2 && digests.iter().all(|digest| page.contains(digest)), "{}", ran.out);
    assert!(page.contains("Side by side") && page.contains("Ranking") && page.contains("<bdi>mmc</bdi>"));
    compare(&["--threads", "2", "--json", "--report", &at("again.html")]).ends(0, &[]);
    assert!(fs::read(at("again.html")).expect("written") == fs::read(at("en.html")).expect("written"));
    compare(&["--lang", "zh", "--report", &at("zh.html")]).ends(0, &[]);
    assert!(whole(&at("zh.html")).contains("并排比较"));
    // Nothing is left beside the pages, and a place that is none is told before anything is played.
    assert_eq!(fs::read_dir(dir.path()).expect("read").count(), 3);
    compare(&["--report", &at("nowhere/page.html")]).ends(3, &["choose a file in an existing directory"]);
}

#[test]
fn a_tuned_policy_is_a_page() {
    let dir = tempdir().expect("a temporary directory");
    let at = |name: &str| dir.path().join(name).to_str().expect("UTF-8").to_owned();
    let scenario = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/scenarios/n-model.toml");
    let (tuned, page) = (at("tuned.toml"), at("page.html"));
    let quick = ["--reps", "2", "--looks", "12", "--finals", "6"];
    tidegate([&["tune", scenario, "-o", &tuned, "--report", &page], &quick[..]].concat()).ends(0, &["report: "]);
    let page = whole(&page);
    assert!(page.contains("Policy changes") && page.contains("<bdi>as given</bdi>"));
}

/// A plan with its reasons: the people on the page are those of `--json`.
#[test]
fn a_plan_is_a_page() {
    let dir = tempdir().expect("a temporary directory");
    let file = dir.path().join("plan.html").to_str().expect("UTF-8").to_owned();
    let scenario = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/scenarios/two-desks.toml");
    let ran = tidegate(["--lang", "zh", "plan", scenario, "--why", "--json", "--report", &file]).ends(0, &["report: "]);
    let plan: serde_json::Value = serde_json::from_str(&ran.out).expect("JSON");
    let page = whole(&file);
    for words in ["lang=\"zh-CN\"", "可达成目标", "人数构成", "随机余量", "经验法"] {
        assert!(page.contains(words), "{words}");
    }
    assert_eq!(plan["why"]["adds_up"], true, "{plan:#}");
    for group in plan["groups"].as_array().expect("groups") {
        assert!(page.contains(group["name"].as_str().expect("a name")), "{group}");
    }
    // The run on the page is that of the staffed scenario, with customers of the next seed.
    assert!(page.contains(plan["config_sha256"].as_str().expect("a hash")) && page.contains("<dd class=\"hash\">2</dd>"));
    tidegate(["plan", scenario, "--roster", "r.csv", "--report", &file]).ends(2, &["--roster"]);
}

/// The page's transcripts: each `$` line is run in one directory beside the examples, and what follows is what a terminal shows.
#[test]
fn the_planners_page_is_what_the_command_prints() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let text = fs::read_to_string(root.join("docs/guides/planning/report.md")).expect("read");
    let dir = tempdir().expect("a temporary directory");
    for name in ["mmc", "mmcab", "three-tiers"] {
        fs::copy(root.join(format!("examples/scenarios/{name}.toml")), dir.path().join(format!("{name}.toml"))).expect("copied");
    }
    let mut runs = 0;
    for block in text.split("```console\n").skip(1) {
        let block = block.split("```").next().unwrap_or_default();
        for part in block.split("$ tidegate ").skip(1) {
            let (line, expected) = part.split_once('\n').expect("a line of arguments");
            let (arguments, quiet) = line.strip_suffix(" > /dev/null").map_or((line, false), |arguments| (arguments, true));
            let mut command = Command::new(env!("CARGO_BIN_EXE_tidegate"));
            let output =
                command.args(arguments.split(' ')).env_remove("TIDEGATE_LANG").current_dir(dir.path()).output().expect("it runs");
            let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
            let ran = Ran { out: text(output.stdout), err: text(output.stderr), code: output.status.code() }.ends(0, &[]);
            assert_eq!(ran.err + if quiet { "" } else { &ran.out }, expected, "{line}");
            runs += 1;
        }
    }
    assert!(runs >= 3, "{runs} transcripts");
}
