//! The encoding of a [`Task`]: fingerprint, reference, optional fields, the action's number and fields, then the body.

use super::{CodecError, Reader, Writer};
use crate::input::{ContactRequest, FirstOwner};
use crate::task::{AttemptStep, PreferredAgents, Task, TaskAction};
use crate::{ContactId, Millis, ReasonName, Timestamp};

const CREATE: u8 = 0;
const CREATE_WITH_BOT: u8 = 1;
const CANCEL: u8 = 2;
const ATTEMPT: u8 = 3;
const FORCE_CANCEL: u8 = 4;
/// Its three low bits say whether the queue, the class and the skills change.
const UPDATE: u8 = 8;
// Each optional field that is set follows its tag, in this order. No action has these numbers.
const STARTS_AT: u8 = 16;
const TIMEOUT: u8 = 17;
const EXPECTED_N: u8 = 18;
const LACKS_RECIPIENT: u8 = 19;

impl Writer<'_> {
    pub(super) fn task(&mut self, task: &Task<'_>) {
        self.u32(task.fingerprint);
        self.u32(task.reference);
        if let Some(at) = task.starts_at {
            self.out.push(STARTS_AT);
            self.u64(at.0);
        }
        if let Some(timeout) = task.timeout {
            self.out.push(TIMEOUT);
            self.u64(timeout.0);
        }
        if let Some(n) = task.expected_n {
            self.out.push(EXPECTED_N);
            self.u32(n);
        }
        self.out.extend(task.lacks_recipient.then_some(LACKS_RECIPIENT));
        match task.action {
            TaskAction::Create { with, request, preferred } => {
                self.out.push(if with == FirstOwner::Bot { CREATE_WITH_BOT } else { CREATE });
                self.request(&request);
                self.out.push(preferred.0.len() as u8);
                self.out.extend_from_slice(preferred.0);
            }
            TaskAction::Update { contact, queue, class, skills } => {
                self.out
                    .push(UPDATE | u8::from(queue.is_some()) | u8::from(class.is_some()) << 1 | u8::from(skills.is_some()) << 2);
                self.u64(contact.0);
                let (queue, class, skills) = (queue.unwrap_or_default(), class.unwrap_or_default(), skills.unwrap_or_default());
                self.request(&ContactRequest { queue, class, skills, ..ContactRequest::default() });
            }
            TaskAction::Attempt(AttemptStep(act)) => {
                self.out.push(ATTEMPT);
                self.attempt(act);
            }
            TaskAction::Cancel { contact, reason } | TaskAction::ForceCancel { contact, reason } => {
                self.out.push(if matches!(task.action, TaskAction::Cancel { .. }) { CANCEL } else { FORCE_CANCEL });
                self.u64(contact.0);
                self.u64(reason.0);
            }
        }
        self.out.extend_from_slice(task.body);
    }
}

impl<'a> Reader<'a> {
    pub(super) fn task(&mut self) -> Result<Task<'a>, CodecError> {
        let (fingerprint, reference) = (self.u32()?, self.u32()?);
        let starts_at = self.tagged(STARTS_AT, Self::u64)?.map(Timestamp);
        let timeout = self.tagged(TIMEOUT, Self::u64)?.map(Millis);
        let expected_n = self.tagged(EXPECTED_N, Self::u32)?;
        let lacks_recipient = self.tagged(LACKS_RECIPIENT, |_| Ok(()))?.is_some();
        let offset = self.at;
        let action = match self.u8()? {
            number @ (CREATE | CREATE_WITH_BOT) => {
                let with = if number == CREATE { FirstOwner::Queue } else { FirstOwner::Bot };
                let (request, length, offset) = (self.request()?, usize::from(self.u8()?), self.at);
                self.at += length;
                let packed = self.bytes.get(offset..self.at).ok_or(CodecError::Short { needed: self.at })?;
                TaskAction::Create { with, request, preferred: PreferredAgents::read(packed).ok_or(CodecError::Field { offset })? }
            }
            ATTEMPT => TaskAction::Attempt(AttemptStep(self.attempt()?)),
            CANCEL => TaskAction::Cancel { contact: ContactId(self.u64()?), reason: ReasonName(self.u64()?) },
            FORCE_CANCEL => TaskAction::ForceCancel { contact: ContactId(self.u64()?), reason: ReasonName(self.u64()?) },
            number if number & !7 == UPDATE => {
                let (contact, request) = (ContactId(self.u64()?), self.request()?);
                TaskAction::Update {
                    contact,
                    queue: (number & 1 != 0).then_some(request.queue),
                    class: (number & 2 != 0).then_some(request.class),
                    skills: (number & 4 != 0).then_some(request.skills),
                }
            }
            _ => return Err(CodecError::Field { offset }),
        };
        Ok(Task { action, fingerprint, reference, body: self.rest(), starts_at, timeout, expected_n, lacks_recipient })
    }

    fn tagged<T>(&mut self, tag: u8, read: fn(&mut Self) -> Result<T, CodecError>) -> Result<Option<T>, CodecError> {
        if self.bytes.get(self.at) != Some(&tag) {
            return Ok(None);
        }
        self.at += 1;
        read(self).map(Some)
    }
}
