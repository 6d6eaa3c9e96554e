//! Voice messages: waits for a transcript, which the server logs, and answers it as a text.
//!
//! The message keeps the number of its file. The server takes no file as a confirmation, so a transcript never confirms a write.

use super::{Asked, Content, Talk, Wants};
use crate::jobs::Job;
use crate::mind::Speaker;
use std::time::Duration;
use tidegate_model::VoiceTranscript;
use tidegate_model::port::TranscriptItem;

/// A provider's own transcript is a message that follows the file.
const PROVIDER_WITHIN: Duration = Duration::from_secs(3);
/// Longer than the server gives a speech service.
const SERVICE_WITHIN: Duration = Duration::from_secs(30);

/// What is known of the transcripts of a conversation.
#[derive(Debug, Default)]
pub(super) struct Transcription {
    /// The speech service is done with the voice messages up to this number.
    done_up_to: u32,
    /// The number of the last job that waited for a transcript.
    job: u32,
}

impl Talk {
    pub(super) fn await_transcript(&mut self, n: u32) -> Wants {
        let is_coming = n > self.transcription.done_up_to && self.services.as_ref().is_some_and(|services| services.transcribes());
        self.transcription.job = self.wait();
        Wants::Job(self.transcription.job, Job::AwaitTranscription(if is_coming { SERVICE_WITHIN } else { PROVIDER_WITHIN }))
    }

    pub(super) fn read_transcript(&mut self, item: &TranscriptItem) {
        let Some(transcript) = VoiceTranscript::read(&item.body) else { return };
        self.transcription.done_up_to = transcript.of();
        let is_mail = self.is_mail();
        let Some(at) = self.heard.iter().position(|message| message.n == transcript.of() && message.content == Content::Voice)
        else {
            return;
        };
        if at == 0 && self.waits_for(self.transcription.job) {
            self.asked = Asked::No;
        }
        // A letter with an attachment is for a person.
        if transcript.text().is_empty() || is_mail {
            return;
        }
        let message = &mut self.heard[at];
        message.text = transcript.text().to_owned();
        // The reply waits until the customer has been told that an open write is not carried out.
        message.content = if self.has_tool_calls { Content::MayConfirm } else { Content::Text };
        self.language.hear(transcript.text());
        self.line(transcript.of(), Speaker::Customer, transcript.text().to_owned());
    }

    /// The time is up, but the transcript may have been read meanwhile.
    pub(super) fn miss_transcript(&mut self) {
        if let Some(message) = self.heard.front_mut().filter(|message| message.content == Content::Voice) {
            message.content = Content::File;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answerer::Answerer;
    use crate::jobs::Output;
    use crate::machine::AiAgent;
    use crate::mind::Modes;
    use crate::services::{Note, Services, ToolInfo, ToolOutcome, ToolRequest};
    use crate::talk::Deed;
    use std::future::ready;
    use std::sync::Arc;
    use tidegate_answers::form::Forms;
    use tidegate_model::annotation::Annotation;
    use tidegate_model::file::{FileHash, FileRef};
    use tidegate_model::output::Item;
    use tidegate_model::port::BoxFuture;
    use tidegate_model::{ClaimId, ConversationId, Millis, QueueName, SeatId, Timestamp};
    use tidegate_model_client::tools::Toolbox;

    const QUESTION: &str = "When do you open?";

    /// A server that has nothing but, perhaps, a speech service.
    struct Server {
        transcribes: bool,
    }

    impl Services for Server {
        fn forms(&self) -> Arc<Forms> {
            Arc::default()
        }
        fn greeting(&self, _: bool) -> Option<String> {
            None
        }
        fn tool(&self, _: &str, _: bool) -> Option<ToolInfo> {
            None
        }
        fn toolbox(&self) -> Option<Toolbox> {
            None
        }
        fn answerer(&self) -> BoxFuture<Option<Answerer>> {
            Box::pin(ready(None))
        }
        fn is_verified(&self, _: &[TranscriptItem]) -> bool {
            false
        }
        fn start_tool(&self, _: ConversationId, _: ToolRequest, _: bool) -> BoxFuture<ToolOutcome> {
            Box::pin(ready(ToolOutcome::Failed))
        }
        fn confirmation(&self, _: ConversationId, _: u32) -> BoxFuture<Option<ToolOutcome>> {
            Box::pin(ready(None))
        }
        fn picture(&self, _: FileHash) -> BoxFuture<Option<Vec<u8>>> {
            Box::pin(ready(None))
        }
        fn transcribes(&self) -> bool {
            self.transcribes
        }
        fn log(&self, _: ConversationId, _: Note) -> BoxFuture<Option<u32>> {
            Box::pin(ready(None))
        }
    }

    fn item(n: u32, item: Item, body: &[u8]) -> TranscriptItem {
        TranscriptItem { n, at: Timestamp(0), item, body: body.into() }
    }

    fn transcript(n: u32, text: &str) -> TranscriptItem {
        item(n, Item::Annotated { kind: Annotation::VoiceTranscript }, VoiceTranscript::body(2, text).as_bytes())
    }

    /// A run that has read a voice message as item 2, and then `more`.
    fn talk(transcribes: bool, more: &[TranscriptItem]) -> Talk {
        let agent = AiAgent {
            people: QueueName::of("people"),
            skilled: Default::default(),
            modes: Modes::default(),
            patience: Default::default(),
            for_people: Default::default(),
            silence: Millis(60_000),
            leaves_asides: false,
            limits: Default::default(),
        };
        let mut talk = Talk::new(ClaimId(1), SeatId(9), &agent, Timestamp(0));
        talk.services = Some(Arc::new(Server { transcribes }));
        talk.mark(false);
        talk.read(&[item(1, Item::Assigned { seat: SeatId(9) }, b""), item(2, Item::FileFromCustomer, &voice_file())], 64);
        talk.read(more, 64);
        talk
    }

    fn voice_file() -> Vec<u8> {
        let mut body = Vec::new();
        FileRef { hash: FileHash([1; 32]), bytes: 38, media_type: "audio/amr", name: "voice.amr" }.encode(&mut body);
        body
    }

    fn next(talk: &mut Talk) -> Wants {
        talk.next(&Modes::default())
    }

    fn assert_asks(talk: &mut Talk) {
        let wants = next(talk);
        assert!(matches!(&wants, Wants::Question(_, question) if question.text == QUESTION), "{wants:?}");
    }

    #[test]
    fn a_transcript_ends_the_wait_and_is_answered() {
        let mut talk = talk(true, &[]);
        assert_eq!(next(&mut talk), Wants::Job(1, Job::AwaitTranscription(SERVICE_WITHIN)));
        talk.read(&[transcript(3, QUESTION)], 64);
        assert_asks(&mut talk);
        talk.answered(1, Output::NoTranscript);
        assert_eq!(next(&mut talk), Wants::Nothing);
    }

    #[test]
    fn a_transcript_that_is_read_as_the_time_runs_out_counts() {
        let mut talk = talk(true, &[]);
        next(&mut talk);
        talk.answered(1, Output::NoTranscript);
        talk.read(&[transcript(3, QUESTION)], 64);
        assert_asks(&mut talk);
    }

    #[test]
    fn after_a_restart_a_transcript_is_answered_once() {
        assert_asks(&mut talk(true, &[transcript(3, QUESTION)]));
        let answered = [transcript(3, QUESTION), item(4, Item::FromSeat { seat: SeatId(9) }, b"At nine.")];
        assert_eq!(next(&mut talk(true, &answered)), Wants::Nothing);
    }

    #[test]
    fn without_a_transcript_a_person_gets_the_contact() {
        for (transcribes, more, within) in
            [(false, vec![], PROVIDER_WITHIN), (true, vec![], SERVICE_WITHIN), (true, vec![transcript(3, "")], PROVIDER_WITHIN)]
        {
            let mut talk = talk(transcribes, &more);
            assert_eq!(next(&mut talk), Wants::Job(1, Job::AwaitTranscription(within)));
            talk.answered(1, Output::NoTranscript);
            next(&mut talk);
            assert!(talk.deeds.iter().any(|deed| matches!(deed, Deed::HandOver(route) if route.reason == "picture")), "{talk:?}");
        }
    }

    #[test]
    fn a_failure_shortens_the_wait() {
        let mut talk = talk(true, &[]);
        next(&mut talk);
        talk.read(&[transcript(3, "")], 64);
        assert_eq!(next(&mut talk), Wants::Job(2, Job::AwaitTranscription(PROVIDER_WITHIN)));
    }
}
