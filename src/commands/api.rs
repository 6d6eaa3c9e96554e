//! `tidegate api`: the description of what a node serves over HTTP.
//!
//! `openapi` writes the document that `docs/api/openapi.json` holds and a node serves at /v1/openapi.json; `problems` prints
//! `docs/reference/problems.md`, or writes a page for each type of problem into a directory. Both are made from the code that
//! serves; tests compare the committed files.

use crate::cli::Api;
use crate::failure::Failure;
use anyhow::Context;
use std::fmt::Write as _;
use std::io::Write;
use tidegate_model::problem::{PROBLEMS, ProblemType, Said};
use tidegate_router::http;

pub fn run(command: &Api) -> Result<(), Failure> {
    match command {
        Api::Openapi => {
            let text = http::openapi_text(Some(tidegate_server::openapi()));
            super::heard(std::io::stdout().lock().write_all(text.as_bytes()))
        }
        Api::Problems { dir: None } => super::heard(std::io::stdout().lock().write_all(problems_page().as_bytes())),
        Api::Problems { dir: Some(dir) } => {
            std::fs::create_dir_all(dir).with_context(|| format!("{} cannot be created", dir.display()))?;
            for row in PROBLEMS {
                let path = dir.join(format!("{}.md", row.slug));
                std::fs::write(&path, http::problem_markdown(row))
                    .with_context(|| format!("{} cannot be written", path.display()))?;
            }
            Ok(())
        }
    }
}

const PROBLEMS_INTRO: &str = "\
# Error types · 错误类型

Every HTTP error is an RFC 9457 problem detail. Its `type` is `/problems/<name>`, a page that the node serves in English and
Chinese. A name always has the same status and meaning. Match on `type`: `title` and `detail` are for people and may be reworded.

所有 HTTP 错误均采用 RFC 9457 格式。`type` 为 `/problems/<name>`，节点在该路径提供中英文说明。同一名称的状态码和含义保持不变。
程序请按 `type` 判断；`title` 和 `detail` 供人阅读，措辞可能调整。

This page is generated from `router/model/src/problem/table` by `tidegate api problems > docs/reference/problems.md`.
";

/// All error types on one page, with a table for each language.
fn problems_page() -> String {
    let table = |heading: &str, columns: &str, pick: fn(&Said) -> &'static str| {
        let mut text = format!("\n## {heading}\n\n| {columns} |\n|---|---|---|---|---|\n");
        for ProblemType { slug, status, title, means, remedy } in PROBLEMS {
            _ = writeln!(text, "| `{slug}` | {status} | {} | {} | {} |", pick(title), pick(means), pick(remedy));
        }
        text
    };
    let english = table("English", "Name | Status | Title | Meaning | What to do", |text| text.en);
    let chinese = table("简体中文", "名称 | 状态码 | 标题 | 含义 | 处理方法", |text| text.zh);
    format!("{PROBLEMS_INTRO}{english}{chinese}")
}
