//! Every file that is served, by name: what it is and its bytes.
//!
//! One line a file, so that a file which is not listed is not served; a test compares the list with the directories. It
//! refuses to know headers and paths: `serve` does.

/// What a file is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// A page.
    Page,
    /// An ES module.
    Module,
    /// A style sheet.
    Style,
    /// A picture.
    Picture,
    /// Words, as Fluent.
    Words,
}

impl Kind {
    /// The media type.
    pub fn media_type(self) -> &'static str {
        match self {
            Self::Page => "text/html; charset=utf-8",
            Self::Module => "text/javascript; charset=utf-8",
            Self::Style => "text/css; charset=utf-8",
            Self::Picture => "image/svg+xml",
            Self::Words => "text/plain; charset=utf-8",
        }
    }
}

/// A file.
#[derive(Clone, Copy, Debug)]
pub struct File {
    /// Its name below `/console/`; pages have their own addresses.
    pub name: &'static str,
    /// What it is.
    pub kind: Kind,
    /// Its bytes.
    pub bytes: &'static [u8],
}

impl File {
    /// What browsers receive: a module without its comment lines and its indentation. Line numbers stay.
    pub fn served(&self) -> Vec<u8> {
        if self.kind != Kind::Module {
            return self.bytes.to_vec();
        }
        let mut in_block = false;
        let lines = self.bytes.split(|byte| *byte == b'\n').map(|line| {
            let text = line.trim_ascii();
            let is_block = in_block || text.starts_with(b"/**");
            in_block = is_block && !text.ends_with(b"*/");
            if is_block || text.starts_with(b"//") { &[][..] } else { text }
        });
        lines.collect::<Vec<_>>().join(&b'\n')
    }
}

macro_rules! files {
    ($($kind:ident $name:literal $path:literal;)*) => {
        &[$(File { name: $name, kind: Kind::$kind, bytes: include_bytes!(concat!("../", $path)) }),*]
    };
}

/// Every file.
pub const FILES: &[File] = files! {
    Page "chat.html" "pages/chat.html";
    Page "console.html" "pages/console.html";
    Page "desk.html" "pages/desk.html";
    Page "sign-in.html" "pages/sign-in.html";
    Page "start.html" "pages/start.html";
    Page "wall.html" "pages/wall.html";
    Module "chat-call.js" "pages/chat-call.js";
    Module "chat-embed-form.js" "pages/chat-embed-form.js";
    Module "chat-embed-survey.js" "pages/chat-embed-survey.js";
    Module "chat-embed.js" "pages/chat-embed.js";
    Module "chat-identity.js" "pages/chat-identity.js";
    Module "chat.js" "pages/chat.js";
    Module "console-api.js" "pages/console-api.js";
    Module "console-chart.js" "pages/console-chart.js";
    Module "console-explain.js" "pages/console-explain.js";
    Module "console-faq.js" "pages/console-faq.js";
    Module "console-format.js" "pages/console-format.js";
    Module "console-live.js" "pages/console-live.js";
    Module "console-names.js" "pages/console-names.js";
    Module "console-peak.js" "pages/console-peak.js";
    Module "console-reports.js" "pages/console-reports.js";
    Module "console-search.js" "pages/console-search.js";
    Module "console-settings-answers.js" "pages/console-settings-answers.js";
    Module "console-settings-diff.js" "pages/console-settings-diff.js";
    Module "console-settings-forms.js" "pages/console-settings-forms.js";
    Module "console-settings-hours.js" "pages/console-settings-hours.js";
    Module "console-settings-people.js" "pages/console-settings-people.js";
    Module "console-settings-policy.js" "pages/console-settings-policy.js";
    Module "console-settings-queues.js" "pages/console-settings-queues.js";
    Module "console-settings-system.js" "pages/console-settings-system.js";
    Module "console-settings-text.js" "pages/console-settings-text.js";
    Module "console-settings-widget.js" "pages/console-settings-widget.js";
    Module "console-settings-words.js" "pages/console-settings-words.js";
    Module "console-settings.js" "pages/console-settings.js";
    Module "console-transcript.js" "pages/console-transcript.js";
    Module "console-ui.js" "pages/console-ui.js";
    Module "console-watch.js" "pages/console-watch.js";
    Module "console.js" "pages/console.js";
    Module "desk-call.js" "pages/desk-call.js";
    Module "desk-compose.js" "pages/desk-compose.js";
    Module "desk-context.js" "pages/desk-context.js";
    Module "desk-customer.js" "pages/desk-customer.js";
    Module "desk-drafts.js" "pages/desk-drafts.js";
    Module "desk-files.js" "pages/desk-files.js";
    Module "desk-history.js" "pages/desk-history.js";
    Module "desk-mail.js" "pages/desk-mail.js";
    Module "desk-order.js" "pages/desk-order.js";
    Module "desk-past.js" "pages/desk-past.js";
    Module "desk-people.js" "pages/desk-people.js";
    Module "desk-replies.js" "pages/desk-replies.js";
    Module "desk-seat.js" "pages/desk-seat.js";
    Module "desk-session.js" "pages/desk-session.js";
    Module "desk-view.js" "pages/desk-view.js";
    Module "desk.js" "pages/desk.js";
    Module "session.js" "pages/session.js";
    Module "link.js" "pages/link.js";
    Module "rich-text.js" "pages/rich-text.js";
    Module "sign-in.js" "pages/sign-in.js";
    Module "softphone.js" "pages/softphone.js";
    Module "start.js" "pages/start.js";
    Module "text.js" "pages/text.js";
    Module "wall.js" "pages/wall.js";
    Module "widget.js" "pages/widget.js";
    Module "words.js" "pages/words.js";
    Module "fluent-bundle.js" "vendor/fluent-bundle.js";
    Module "htm-preact.js" "vendor/htm-preact.js";
    Module "uplot.js" "vendor/uplot.js";
    Style "chat-embed.css" "pages/chat-embed.css";
    Style "chat.css" "pages/chat.css";
    Style "console-settings.css" "pages/console-settings.css";
    Style "console.css" "pages/console.css";
    Style "demonstration.css" "pages/demonstration.css";
    Style "desk.css" "pages/desk.css";
    Style "sign-in.css" "pages/sign-in.css";
    Style "start.css" "pages/start.css";
    Style "wall.css" "pages/wall.css";
    Style "uplot.css" "vendor/uplot.css";
    Picture "icon.svg" "pages/icon.svg";
    Words "l10n/en/chat.ftl" "l10n/en/chat.ftl";
    Words "l10n/en/console.ftl" "l10n/en/console.ftl";
    Words "l10n/en/demonstration.ftl" "l10n/en/demonstration.ftl";
    Words "l10n/en/desk.ftl" "l10n/en/desk.ftl";
    Words "l10n/en/settings.ftl" "l10n/en/settings.ftl";
    Words "l10n/en/sign-in.ftl" "l10n/en/sign-in.ftl";
    Words "l10n/en/start.ftl" "l10n/en/start.ftl";
    Words "l10n/en/wall.ftl" "l10n/en/wall.ftl";
    Words "l10n/zh/chat.ftl" "l10n/zh/chat.ftl";
    Words "l10n/zh/console.ftl" "l10n/zh/console.ftl";
    Words "l10n/zh/demonstration.ftl" "l10n/zh/demonstration.ftl";
    Words "l10n/zh/desk.ftl" "l10n/zh/desk.ftl";
    Words "l10n/zh/settings.ftl" "l10n/zh/settings.ftl";
    Words "l10n/zh/sign-in.ftl" "l10n/zh/sign-in.ftl";
    Words "l10n/zh/start.ftl" "l10n/zh/start.ftl";
    Words "l10n/zh/wall.ftl" "l10n/zh/wall.ftl";
};
