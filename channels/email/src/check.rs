//! Tries a mailbox's servers without fetching a message: `tidegate mail check`, and the test of a mailbox over the API.

use crate::compose::{self, Draft, is_address};
use crate::imap::Folder;
use crate::login::Login;
use crate::server::{Failure, PATIENCE, Step};
use crate::settings::Settings;
use crate::state::State;
use crate::submit::{self, answer};
use lettre::transport::smtp::commands::{Mail, Rcpt, Rset};
use std::time::Duration;
use tidegate_channels::channel::TestStep;

/// How long a test waits for the token, and then for the servers. Together less than a request to the API may take.
const STEP_WITHIN: Duration = Duration::from_secs(9);

/// What a folder is like.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FolderFound {
    /// Its messages.
    pub messages: u32,
    /// Whether the server announces new mail. Otherwise it is polled.
    pub has_idle: bool,
}

/// Logs in and opens the folder. None if the mailbox has no IMAP server.
pub async fn receiving(settings: &Settings) -> Option<Result<FolderFound, Failure>> {
    try_receiving(settings, &Login::default(), &State::default()).await
}

async fn try_receiving(settings: &Settings, login: &Login, state: &State) -> Option<Result<FolderFound, Failure>> {
    let imap = settings.imap.as_ref()?;
    let open = async {
        let secret = login.secret(settings, state).await?.ok_or_else(|| Step::Login.failed("no password"))?;
        let mut folder = Folder::open(settings, imap, secret).await?;
        folder.search(&format!("UID {}:*", folder.next_uid)).await?;
        Ok(FolderFound { messages: folder.messages, has_idle: folder.has_idle })
    };
    Some(open.await)
}

/// Logs in and sends a test message to `to`. Without `to`, it offers a message to the mailbox itself and withdraws it.
///
/// # Errors
/// The first step that failed.
pub async fn sending(settings: &Settings, to: Option<&str>, now_s: u64) -> Result<(), Failure> {
    try_sending(settings, &Login::default(), &State::default(), to, now_s).await
}

async fn try_sending(settings: &Settings, login: &Login, state: &State, to: Option<&str>, now_s: u64) -> Result<(), Failure> {
    let tried = async {
        if let Some(to) = to {
            let to =
                vec![Some(to.to_owned()).filter(|to| is_address(to)).ok_or_else(|| Step::Send.failed("not an e-mail address"))?];
            let (subject, text) =
                ("Tidegate test 测试邮件".to_owned(), "This mailbox can send mail. 此邮箱可以发送邮件。".to_owned());
            let draft = Draft { to: to.clone(), subject, text, is_automatic: true, ..Draft::default() };
            let name = format!("test{now_s}");
            let refused =
                submit::submit(settings, login, state, &name, &to, &compose::write(draft, settings, &name, now_s)).await?;
            return refused.into_iter().next().map_or(Ok(()), |(_, why)| Err(why));
        }
        let (Some(url), Ok(own)) = (&settings.send.server, settings.address.parse::<lettre::Address>()) else { return Ok(()) };
        let mut connection = submit::connect(url, settings, login, state).await?;
        for command in
            [Mail::new(Some(own.clone()), Vec::new()).to_string(), Rcpt::new(own, Vec::new()).to_string(), Rset.to_string()]
        {
            answer(Step::Send, PATIENCE, connection.command(command)).await?;
        }
        drop(Step::Send.run(PATIENCE, connection.quit()).await);
        Ok(())
    };
    tried.await.map_err(|error| error.failure)
}

/// Gets a token if there is OAuth, and then tries both servers.
pub(crate) async fn steps(settings: &Settings, login: &Login, state: &State) -> Vec<TestStep> {
    let mut steps = Vec::new();
    if settings.oauth.is_some() {
        let token = async { login.secret(settings, state).await.map(|_| "the provider gave an access token".to_owned()) };
        steps.push(step("oauth token", Step::Token, token).await);
    }
    if steps.iter().any(|step| !step.is_ok()) {
        return steps;
    }
    let receiving = async {
        let Some(found) = try_receiving(settings, login, state).await.transpose()? else { return Ok(String::new()) };
        Ok(format!("logged in; messages in the folder: {} ({})", found.messages, if found.has_idle { "IDLE" } else { "polling" }))
    };
    let sent = match settings.send.server {
        Some(_) => "the server accepts mail from this address",
        None => "replies are written to a directory and not sent",
    };
    let sending = async { try_sending(settings, login, state, None, 0).await.map(|()| sent.to_owned()) };
    let (receiving, sending) = tokio::join!(step("imap", Step::Connect, receiving), step("send", Step::Connect, sending));
    steps.extend(settings.imap.is_some().then_some(receiving).into_iter().chain([sending]));
    steps
}

/// `late` is what counts as failed if there is no answer in time.
async fn step(name: &str, late: Step, work: impl Future<Output = Result<String, Failure>>) -> TestStep {
    let result = late.run(STEP_WITHIN, async { Ok::<_, String>(work.await) }).await;
    TestStep::new(name, result.and_then(|result| result).map_err(|failure| failure.to_string()))
}
