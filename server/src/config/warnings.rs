//! Settings that are valid but probably not what the operator wants.

use super::Checked;
use crate::say::Lang;

impl Checked {
    /// One line for each.
    pub fn warnings(&self, lang: Lang) -> Vec<String> {
        let open = self.inboxes.iter().filter(|inbox| !self.allow.contains_key(&(inbox.tenant, inbox.account)));
        let open = open.map(|inbox| &inbox.name).map(|name| match lang {
            Lang::En => format!(
                "inbox \"{name}\" has no allow-list, so any visitor can ask for any class, skills, queue or agent; add \
                 [tenant.inbox.allow]"
            ),
            Lang::Zh => format!(
                "收件箱 \"{name}\" 没有允许列表，任何访客都能指定任意客户等级、技能、队列或坐席；请添加 [tenant.inbox.allow]"
            ),
        });
        let idle = self.ai.iter().filter(|ai| ai.learns && ai.trust.is_none()).map(|ai| ai.seat.0).map(|seat| match lang {
            Lang::En => format!("AI agent at seat {seat}: `learns` has no effect without a `trust` file"),
            Lang::Zh => format!("坐席号 {seat} 的 AI 坐席：未设置 `trust` 文件时，`learns` 不起作用"),
        });
        let unknown = self.unknown_names.iter().map(|line| crate::l10n::errors(line, lang));
        open.chain(idle).chain(unknown).collect()
    }
}
