//! What the program says: help, the OpenAPI document, the schemas and the Fluent files use standard terms, and
//! `--lang zh` gives Chinese help and errors.

use crate::support::run::{tidegate, tidegate_in};
use serde_json::Value;
use std::path::Path;

/// Terms that a newcomer would not understand or search for, and pronouns that give customers and agents a gender.
/// Words that also have an ordinary use here, such as "order" and "span", are left to review.
const BANNED: &str = "rim, rims, live half, live halves, reign, reigns, keeper, depot, shelf, atlas, floor, floors, deed, deeds, \
    stand-in, stand-ins, mend, mends, mended, reckon, reckons, reckoned, hung up, gave up, time in use, he, his, him, himself";

/// The banned terms in `text`, outside `code spans`, each with its line.
fn banned(place: &str, text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for line in text.lines() {
        let prose = line.split('`').step_by(2).collect::<Vec<_>>().join(" ").to_lowercase();
        let words = prose.split(|letter: char| !letter.is_ascii_alphanumeric() && !"-_$".contains(letter));
        let words = format!(" {} ", words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" "));
        let terms = BANNED.split(", ").filter(|term| words.contains(&format!(" {term} ")));
        found.extend(terms.map(|term| format!("{place}: \"{term}\" in: {}", line.trim())));
    }
    found
}

#[track_caller]
fn assert_none(found: &[String]) {
    assert!(found.is_empty(), "use the standard term:\n{}", found.join("\n"));
}

/// The `--help` of a command and all commands below it, each with its path.
fn help_pages(path: &[&str]) -> Vec<(String, String)> {
    let help = tidegate(path.iter().chain(&["--help"])).ends(0, &[]).out;
    let is_list =
        |section: &&str| if path.is_empty() { !section.starts_with("Options:") } else { section.starts_with("Commands:") };
    let rows = help.split("\n\n").filter(is_list).flat_map(|section| section.lines().skip(1));
    let names = rows.filter_map(|row| row.strip_prefix("  ")?.split(' ').next()).filter(|name| !["", "help"].contains(name));
    let mut pages: Vec<_> = names.flat_map(|name| help_pages(&[path, &[name]].concat())).collect();
    pages.push((path.join(" "), help));
    pages
}

/// Every title, summary and description in a JSON document.
fn descriptions(value: &Value) -> Vec<&str> {
    match value {
        Value::Array(items) => items.iter().flat_map(descriptions).collect(),
        Value::Object(fields) => {
            let own = ["title", "summary", "description"].into_iter().filter_map(|key| fields.get(key)?.as_str());
            own.chain(fields.values().flat_map(descriptions)).collect()
        }
        _ => Vec::new(),
    }
}

#[track_caller]
fn check_document(arguments: &[&str]) {
    let document: Value = serde_json::from_str(&tidegate(arguments).ends(0, &[]).out).expect("JSON");
    let texts = descriptions(&document);
    assert!(texts.len() > 50, "only {} descriptions", texts.len());
    assert_none(&banned(&arguments.join(" "), &texts.join("\n")));
}

#[test]
fn the_check_finds_whole_words_outside_code() {
    assert_eq!(banned("a", "He asks the Stand-in.\nThe live  halves; his.").len(), 4);
    assert_none(&banned("a", "The history is trimmed; we recommend this `floor` and { $floor }."));
}

#[test]
fn help_uses_standard_terms_and_exists_in_chinese() {
    let pages = help_pages(&[]);
    assert!(pages.iter().any(|(path, _)| path == "cluster drain") && pages.len() > 50, "{} pages", pages.len());
    assert_none(&pages.iter().flat_map(|(path, help)| banned(path, help)).collect::<Vec<_>>());
    for (path, _) in &pages {
        let help = tidegate(path.split_whitespace().chain(["--help", "--lang", "zh"])).ends(0, &[]).out;
        assert!(help.contains("用法：") && help.contains("选项："), "{help}");
        for english in ["Usage:", "Commands:", "Arguments:", "Options:", "Print ", "[default", "ossible values", "[env"] {
            assert!(!help.contains(english), "{english:?} in:\n{help}");
        }
    }
}

#[test]
fn the_openapi_document_uses_standard_terms() {
    check_document(&["api", "openapi"]);
}

#[test]
fn the_configuration_schema_uses_standard_terms() {
    check_document(&["config", "schema"]);
}

#[test]
fn the_scenario_schema_uses_standard_terms() {
    check_document(&["config", "schema", "--scenario"]);
}

#[test]
fn the_error_reference_uses_standard_terms() {
    assert_none(&banned("api problems", &tidegate(["api", "problems"]).ends(0, &[]).out));
}

#[test]
fn the_fluent_files_use_standard_terms() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut paths: Vec<_> = ["src", "console", "sim", "channels", "router", "server", "http"].map(|dir| root.join(dir)).into();
    let (mut files, mut found) = (0, Vec::new());
    while let Some(path) = paths.pop() {
        if path.is_dir() && !path.ends_with("node_modules") {
            paths.extend(path.read_dir().expect("a directory").map(|entry| entry.expect("an entry").path()));
        } else if path.extension().is_some_and(|extension| extension == "ftl") {
            let source = std::fs::read_to_string(&path).expect("a Fluent file");
            let messages = source.lines().filter(|line| !line.starts_with('#'));
            let texts: Vec<&str> = messages.map(|line| line.split_once('=').map_or(line, |(_, text)| text)).collect();
            found.extend(banned(&path.display().to_string(), &texts.join("\n")));
            files += 1;
        }
    }
    assert!(files >= 12, "only {files} files");
    assert_none(&found);
}

#[test]
fn usage_errors_are_chinese() {
    let zh = |line: &str, words: &[&str]| {
        assert_eq!(tidegate_in(line.split_whitespace(), &[("TIDEGATE_LANG", "zh")]).ends(2, words).out, "");
    };
    zh("cluster", &["错误：'tidegate cluster' 需要一个子命令", "[子命令：init, "]);
    zh("dmeo", &["错误：无法识别的命令 'dmeo'", "提示：相近的命令：'demo'", "用法：tidegate", "更多信息请使用 '--help'。"]);
    zh("serve --confg x", &["无法识别的参数 '--confg'", "相近的参数：'--config'"]);
    zh("simulate", &["缺少以下必需的参数：\n  <SCENARIO>"]);
    zh("simulate a --reps", &["'--reps <REPS>' 需要一个值"]);
    zh("simulate a --reps 0", &["'--reps <REPS>' 的值 '0' 无效：0 不在 1 到 1000000 的范围内"]);
    zh("simulate a --reps x", &["应为整数"]);
    zh("simulate a --json --json", &["'--json' 只能指定一次"]);
    zh("simulate a --steady --shard 1/2", &["'--steady' 不能与 '--shard <I/N>' 同时使用"]);
    zh("compare a --goal speed", &["[可选值：service-level, "]);
    zh("serve --listen nonsense", &["\"nonsense\" 不是有效的地址；请写成 HOST:PORT"]);
    assert!(tidegate(["--lang", "zh", "help", "cluster", "init"]).ends(0, &[]).out.contains("节点数"));
}

#[test]
fn common_errors_are_chinese() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let at = |name: &str| dir.path().join(name).display().to_string();
    let zh = |arguments: &[&str], words: &[&str]| drop(tidegate(arguments.iter().chain(&["--lang", "zh"])).ends(3, words));
    zh(&["config", "check", &at("gone.toml")], &["gone.toml: 无法读取；请检查路径", "原因：文件或目录不存在"]);
    zh(&["replay", &at("")], &["中没有日志", "请指定已停止节点的数据目录"]);

    let config = tidegate(["config", "example"]).ends(0, &[]).out;
    let policy = tidegate(["config", "example", "--policy"]).ends(0, &[]).out;
    let check = |config: &str, policy: &str, words: &[&str]| {
        std::fs::write(at("tidegate.toml"), config).expect("written");
        std::fs::write(at("policy.toml"), policy).expect("written");
        zh(&["config", "check", &at("tidegate.toml")], words);
    };
    check(&config.replace("listen =", "lisen ="), &policy, &["未知字段 `lisen`", "是否想写 \"listen\"？"]);
    check(&config.replace("sales = 8", "sales = 11"), &policy, &["tidegate.toml:", "技能等级应为 1 到 10，实际为 11"]);
    check(&config, &policy.replace("\"15s\"", "\"15\""), &["policy.toml:", "\"15\" 不是有效的时长", "请写整数加单位"]);
}
