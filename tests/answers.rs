//! `tidegate answers` and `tidegate review` as people meet them: the transcripts of their pages, both languages, JSON, and mistakes.
//!
//! What needs a node's log is in `tests/serve/answers.rs`; how well questions are answered is judged in `channels/answers/tests/answers`.

use crate::support::run::tidegate;
use serde_json::Value;
use std::path::Path;

const SHOP: &str = "examples/faq/shop.en.toml";
const RULES: &str = "examples/review/rules.toml";

fn json(arguments: &[&str], code: i32) -> Value {
    serde_json::from_str(&tidegate(arguments.iter()).ends(code, &[]).out).expect("JSON")
}

#[test]
fn the_pages_are_what_the_commands_print() {
    let mut runs = 0;
    for page in ["docs/guides/answers.md", "docs/guides/answers.zh.md"] {
        let page = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).expect("read");
        for part in page.split("```console\n").skip(1).flat_map(|block| block.split("```").next()) {
            for (arguments, expected) in part.split("$ tidegate ").skip(1).filter_map(|part| part.split_once('\n')) {
                if arguments.contains("/var/lib/tidegate") {
                    continue;
                }
                let quoted = |(at, part): (usize, &str)| match at % 2 {
                    0 => part.split_whitespace().map(str::to_owned).collect::<Vec<_>>(),
                    _ => vec![part.to_owned()],
                };
                let words = arguments.split('"').enumerate().flat_map(quoted);
                assert_eq!(tidegate(words).ends(0, &[]).out, expected, "{arguments}");
                runs += 1;
            }
        }
    }
    assert!(runs >= 4, "{runs} transcripts");
}

#[test]
fn json_holds_the_figures() {
    let check = json(&["answers", "check", SHOP, "--json"], 0);
    assert_eq!((&check["entries"], &check["findings"]), (&Value::from(22), &Value::Array(Vec::new())));
    let ask = json(&["answers", "ask", SHOP, "--json", "my parcel is lost, let me talk to a person"], 0);
    assert_eq!((&ask["signals"]["wants_person"], &ask["signals"]["language"]), (&Value::from(true), &Value::from("english")));
}

#[test]
fn mistakes_name_file_line_and_remedy() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let write = |name: &str, text: &str| {
        let path = dir.path().join(name);
        std::fs::write(&path, text).expect("written");
        path.display().to_string()
    };
    let twice = write("twice.csv", "question,answer\nrefund?,soon\nrefund?,never\nship?,today\n");
    let ran = tidegate(["answers", "check", &twice]).ends(1, &["1 line(s)", "twice.csv"]);
    assert!(ran.out.contains("twice.csv: lines 2 and 3 answer \"refund?\" differently"), "{}", ran.out);
    let none = write("none.csv", "a,b\n1,2\n");
    tidegate(["answers", "check", &none]).ends(3, &["none.csv", "question", "问题"]);
    let field = write("field.toml", "[[entry]]\nquestion = \"refund?\"\n");
    tidegate(["answers", "ask", &field, "refund?"]).ends(3, &["field.toml: line 2", "unknown field `question`"]);
    tidegate(["answers", "check", "faq.docx"]).ends(3, &["use .toml or .csv"]);
    tidegate(["answers", "ask", SHOP]).ends(2, &["<QUESTION>"]);
    let rules = write("rules.toml", "\n[[rule]]\nname = \"late\"\nseverity = \"minor\"\nsilence = \"soon\"\n");
    let log = dir.path().display().to_string();
    tidegate(["review", &log, "--rules", &rules])
        .ends(3, &["rules.toml: line 2: rule \"late\": \"soon\" is not a duration; write 90s"]);
    tidegate(["review", &log, "--rules", RULES]).ends(3, &["has no log", "give the data directory"]);
    tidegate(["review", &log, "--rules", RULES, "--check", "bad"]).ends(2, &["write notice, minor, major or critical"]);
}
