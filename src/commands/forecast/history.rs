//! Interval files, call logs or ticket exports as the history of a forecast.

use crate::cli::IntervalFile;
use crate::cli::reading::{AgentStates, CallLog};
use crate::commands::crew::Threads;
use crate::commands::readers::{self, Input};
use crate::commands::staff::call_log_interval_s;
use crate::failure::Failure;
use crate::say::Lang;
use anyhow::{Context, anyhow};
use std::path::PathBuf;
use tidegate_exchange::history::History;
use tidegate_exchange::{ContactHistory, Kind};
use tidegate_sim::calibrate;
use tidegate_sim::calibrate::Latest;
use tidegate_workforce::forecast::shared::{KEPT_DAYS, contact_series, describe_log, interval_series};

pub use tidegate_workforce::forecast::shared::{Descriptions, Queues, keep_live};

/// What was read.
#[derive(Default)]
pub struct Past {
    pub queues: Queues,
    /// What interval files say of each queue's work.
    pub stated: Descriptions,
    /// The latest days of a call log.
    pub log: Option<calibrate::History>,
    pub input: Input,
}

impl Past {
    /// Each queue's work. That of a call log is fitted now.
    pub fn describe(&self, are_chats: bool) -> Result<Descriptions, Failure> {
        let Some(log) = &self.log else { return Ok(self.stated.clone()) };
        let crew = Threads::new(None, 0, None);
        let described = describe_log(log, &self.input.channels(), are_chats, &crew);
        crew.done();
        described.map_err(|error| Failure::Input(error.into()))
    }
}

/// Reads files as one history. Mistakes go to stderr, and end it unless rows with mistakes are to be left out.
///
/// # Errors
/// A file that cannot be read, and mistakes.
pub fn read(files: &[PathBuf], file: &IntervalFile, has_aht: bool, chat: bool, lang: Lang) -> Result<Past, Failure> {
    if readers::kind(&files[0], file, lang)? == Kind::Calls {
        let history = ContactHistory::new(call_log_interval_s(file, lang)?).context("the interval must divide a day")?;
        let mut sink = Latest::new(history, KEPT_DAYS);
        let how = CallLog { is_history: true, chat, ..file.call_log()? };
        let (report, mut input) = readers::calls(files, &how, &AgentStates::default(), &mut sink, lang)?;
        let (history, log) = sink.into_parts();
        let queues = contact_series(history, &mut input);
        if queues.is_empty() {
            return Err(readers::no_valid_row(&files[0], report.rows, lang));
        }
        return Ok(Past { queues, stated: Descriptions::new(), log: Some(log), input });
    }
    let mut history = History::default();
    let mut input = readers::intervals_into(files, file, file.for_workload(has_aht), &mut history, lang)?;
    let (queues, stated) = interval_series(history, &mut input, lang.into()).map_err(|problem| Failure::Input(anyhow!(problem)))?;
    Ok(Past { queues, stated, log: None, input })
}
