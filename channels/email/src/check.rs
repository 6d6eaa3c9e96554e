//! Tries a mailbox's servers without a node: `tidegate mail check`.

use crate::compose::{self, Draft, is_address};
use crate::imap::Folder;
use crate::login::Login;
use crate::server::{Failure, PATIENCE, Step};
use crate::settings::Settings;
use crate::state::State;
use crate::submit::{self, answer};
use lettre::transport::smtp::commands::{Mail, Rcpt, Rset};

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
    let imap = settings.imap.as_ref()?;
    let open = async {
        let secret =
            Login::default().secret(settings, &State::new(None)).await?.ok_or_else(|| Step::Login.failed("no password"))?;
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
    let (login, state) = (Login::default(), State::new(None));
    let tried = async {
        if let Some(to) = to {
            let to =
                vec![Some(to.to_owned()).filter(|to| is_address(to)).ok_or_else(|| Step::Send.failed("not an e-mail address"))?];
            let (subject, text) =
                ("Tidegate test 测试邮件".to_owned(), "This mailbox can send mail. 此邮箱可以发送邮件。".to_owned());
            let draft = Draft { to: to.clone(), subject, text, is_automatic: true, ..Draft::default() };
            let name = format!("test{now_s}");
            let refused =
                submit::submit(settings, &login, &state, &name, &to, &compose::write(draft, settings, &name, now_s)).await?;
            return refused.into_iter().next().map_or(Ok(()), |(_, why)| Err(why));
        }
        let (Some(url), Ok(own)) = (&settings.send.server, settings.address.parse::<lettre::Address>()) else { return Ok(()) };
        let mut connection = submit::connect(url, settings, &login, &state).await?;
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
