//! What a call sees of a dialog: a [`Leg`] to command, and [`Event`]s.

use parking_lot::Mutex;
use std::sync::Arc;
use tidegate_media::sdp::Agreement;
use tokio::sync::mpsc;

/// What a dialog tells its call.
#[derive(Debug)]
pub(crate) enum Event {
    /// The peer has described its audio, for the first time or anew. Before an answer, that is early media.
    Media(Agreement),
    /// The far phone rings, and the peer sends no tone for it.
    Ringing,
    /// The peer has answered our call.
    Answered,
    Key(char),
    /// It must be answered with [`Leg::refer_progress`].
    Refer(Refer),
    /// The final status of [`Leg::refer`].
    Referred(u16),
    Ended(End),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    HungUp,
    /// With this status.
    Refused(u16),
    /// The next hop did not respond to our INVITE.
    Unreachable,
    Failed,
}

/// A transfer that the peer asks for.
#[derive(Debug)]
pub(crate) struct Refer {
    /// The user of Refer-To.
    pub user: String,
    /// In an attended transfer, the Call-ID of the consultation. The peer has shown that it knows our tag in it.
    pub replaces: Option<String>,
}

/// What a call record says of a dialog.
#[derive(Clone, Debug, Default)]
pub(crate) struct Summary {
    pub call_id: String,
    /// The final status of the first INVITE.
    pub status: Option<u16>,
    /// Its highest provisional status.
    pub provisional: Option<u16>,
    /// The Reason header (RFC 3326) with which the peer ended it.
    pub reason: String,
    /// How many refreshes and probes the peer has responded to.
    pub refreshes: u32,
}

pub(super) enum Command {
    /// To the first INVITE, with this status.
    Respond(u16),
    Key(char),
    Refer(String, Option<String>),
    ReferProgress(u16),
    /// Refreshes the session now.
    Probe,
}

/// A call's hold on a dialog. Dropping it ends the dialog, after the commands that were given.
pub(crate) struct Leg {
    pub(super) commands: mpsc::Sender<Command>,
    pub(super) summary: Arc<Mutex<Summary>>,
}

impl Leg {
    async fn send(&self, command: Command) {
        let _ended_already = self.commands.send(command).await;
    }

    /// Lets a caller hear our audio before the answer.
    pub(crate) async fn early_media(&self) {
        self.send(Command::Respond(183)).await;
    }

    /// Answers an incoming call. One that is dropped unanswered gets 503.
    pub(crate) async fn answer(&self) {
        self.send(Command::Respond(200)).await;
    }

    pub(crate) async fn refuse(&self, status: u16) {
        self.send(Command::Respond(status)).await;
    }

    /// Sends a key by INFO.
    pub(crate) async fn press(&self, key: char) {
        self.send(Command::Key(key)).await;
    }

    /// Asks the peer to transfer the call to a number, by default in the peer's own domain.
    pub(crate) async fn refer(&self, user: &str, domain: Option<String>) {
        self.send(Command::Refer(user.to_owned(), domain)).await;
    }

    /// Reports on the peer's transfer. A first status from 300 on refuses it, and any from 200 on is the last.
    pub(crate) async fn refer_progress(&self, status: u16) {
        self.send(Command::ReferProgress(status)).await;
    }

    /// Refreshes the session now. The dialog ends as failed if the peer does not know it, or does not respond.
    pub(crate) async fn probe(&self) {
        self.send(Command::Probe).await;
    }

    pub(crate) fn summary(&self) -> Summary {
        self.summary.lock().clone()
    }
}
