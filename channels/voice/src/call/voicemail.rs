//! Takes a caller's message, and makes a contact of it.

use super::caller::Stage;
use super::{Call, Cause, Step};
use crate::recording::{self, Track};
use crate::sweep;
use tidegate_model::input::InboundAct;
use tidegate_model::port::PortError;

/// The script for a caller whose message has become a contact.
pub(super) const DELIVERED: &str = "voicemail-done . goodbye";

impl Call {
    pub(super) const fn takes_messages(&self) -> bool {
        self.has_room_for_message
    }

    pub(super) async fn take_message(&mut self, before: &str) -> Step {
        // The message is a contact of its own, and no agent must be offered the caller meanwhile.
        if self.view.is_waiting {
            self.ask(InboundAct::Leave).await?;
        }
        // What was recorded of the call so far is no part of it.
        self.finish_recording().await?;
        self.stage = Stage::Voicemail(false);
        self.say(&format!("{before} . voicemail-start . beep")).await;
        self.follow_agents().await
    }

    pub(super) async fn end_message(&mut self) -> Step {
        let farewell = self.finish_recording().await?;
        self.leave(farewell, Cause::Voicemail).await;
        Ok(())
    }

    /// Stores the rest of a recording, or delivers a voicemail. Returns the script that tells the caller what became of it.
    pub(super) async fn finish_recording(&mut self) -> Result<&'static str, PortError> {
        let Some(recorder) = self.audio.recorder.take() else { return Ok("goodbye") };
        let Some(mut part) = recorder.stop().await else { return Ok("busy . goodbye") };
        if self.is_erased {
            part.clear();
        }
        if part.track != Track::Voicemail || part.is_empty() {
            part.store().await;
            return Ok("goodbye");
        }
        self.ensure_contact().await?;
        // Without its audio, the contact still says who called.
        let stored = part.store().await;
        self.ask(InboundAct::RequestAgent { request: sweep::voicemail_request(&self.line) }).await?;
        self.owns_contact = false;
        if stored.is_none() || self.view.contact.is_none() {
            return Ok("busy . goodbye");
        }
        recording::transcribe_voicemail(&self.line, &self.log, self.language);
        Ok(DELIVERED)
    }
}
