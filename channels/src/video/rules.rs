//! Who may do what in a video session. A [`Situation`] turns an [`Action`] into annotations, and says what its caller may see.

use crate::ice::{Ice, IceConfig};
use crate::video_session::{Cause, Event, Session, Side, Stage};
use serde::Serialize;
use tidegate_http::Problem;
use tidegate_model::SeatId;
use tidegate_model::annotation::Annotation;
use tidegate_model::call::{CallAgent, CallView};

/// After so many requests in a contact, only the agent can make another.
const REQUESTS_MAX: u32 = 20;

pub(super) enum Action {
    Request,
    Accept { video: u32 },
    Decline { video: u32 },
    Describe { video: u32, sdp: String },
    End { video: u32, why: Cause },
}

/// An annotation to log. Those that exclude each other share a `key`, so that the log takes only the first, on whichever node.
pub(super) struct Entry {
    pub(super) key: String,
    pub(super) kind: Annotation,
    pub(super) body: String,
}

/// A conversation as one page finds it.
pub(super) struct Situation<'a> {
    /// None for the customer.
    pub(super) seat: Option<SeatId>,
    pub(super) client: &'a str,
    pub(super) view: CallView,
    /// None if the inbox has no video.
    pub(super) ice: Option<Ice>,
    pub(super) session: Option<Session>,
    pub(super) is_agent_busy: bool,
}

/// The response of every video route.
#[derive(Serialize)]
pub(super) struct Status {
    available: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    video: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    state: Option<Stage>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ice: Option<IceConfig>,
    #[serde(skip_serializing_if = "Option::is_none")]
    sdp: Option<String>,
}

impl Entry {
    fn new(key: String, event: &Event) -> Self {
        Self { key, kind: event.kind(), body: event.body() }
    }

    /// The one event that takes a session out of its present stage.
    fn next(session: &Session, event: &Event) -> Self {
        let step = if session.stage == Stage::Requested { "answer" } else { "end" };
        Self::new(format!("{step} {}", session.video), event)
    }
}

impl Situation<'_> {
    /// Refuses an agent who neither has the contact nor had it in the last session.
    pub(super) fn check_access(&self) -> Result<(), Problem> {
        if self.seat.is_none() || self.owner().is_some() || self.own_session().is_some() { Ok(()) } else { Err(foreign()) }
    }

    /// `user` names the caller to the TURN server.
    pub(super) fn status(&self, user: &str) -> Status {
        let session = self.own_session();
        let joined = session.filter(|session| self.stage(session) == Stage::Active && self.takes_part(session));
        Status {
            available: self.ice.is_some() && self.owner().is_some(),
            video: session.map(|session| session.video),
            state: session.map(|session| self.stage(session)),
            ice: joined.and(self.ice.as_ref()).map(|ice| ice.config(user)),
            sdp: joined.and_then(|session| session.party(self.side().other()).sdp()),
        }
    }

    /// Nothing for an action that has been done already.
    pub(super) fn plan(&self, action: &Action) -> Result<Vec<Entry>, Problem> {
        let (by, client) = (self.side(), self.client.to_owned());
        let video = match *action {
            Action::Request => return self.plan_request(),
            Action::Accept { video } | Action::Decline { video } | Action::Describe { video, .. } | Action::End { video, .. } => {
                video
            }
        };
        let session = self.own_session().filter(|session| session.video == video);
        let session = session.ok_or_else(|| wrong_state("this is not the current video request"))?;
        match (action, self.stage(session)) {
            (Action::End { why, .. }, _) => Ok(self.end(session, *why).into_iter().collect()),
            (Action::Decline { .. }, Stage::Ended) => Ok(Vec::new()),
            (_, Stage::Ended) => Err(wrong_state("this video has ended")),
            (Action::Describe { .. }, Stage::Requested) => Err(wrong_state("the request has not been accepted")),
            (Action::Describe { sdp, .. }, _) if self.takes_part(session) => self.plan_description(session, sdp),
            (_, Stage::Requested) if session.requester == by => Err(wrong_state("only the other side can answer this request")),
            (Action::Accept { .. }, Stage::Requested) => {
                self.check_free().map(|()| vec![Entry::next(session, &Event::Accepted { by, client, video })])
            }
            (Action::Decline { .. }, Stage::Requested) => Ok(vec![Entry::next(session, &Event::Declined { by, video })]),
            (Action::Accept { .. }, _) if self.takes_part(session) => Ok(Vec::new()),
            _ => Err(wrong_state("this video has already started, perhaps in another window")),
        }
    }

    fn plan_request(&self) -> Result<Vec<Entry>, Problem> {
        let (by, last) = (self.side(), self.session.as_ref());
        let no_owner = || if by == Side::Agent { foreign() } else { wrong_state("video needs a chat with a human agent") };
        let owner = self.owner().ok_or_else(no_owner)?;
        if self.ice.is_none() {
            return Err(Problem::of("forbidden", "video is not enabled for this inbox"));
        }
        if let Some(open) = last.filter(|last| self.stage(last) != Stage::Ended) {
            return if self.takes_part(open) { Ok(Vec::new()) } else { Err(wrong_state("this chat already has a video request")) };
        }
        self.check_free()?;
        let count = last.map_or(0, |last| last.count) + 1;
        if by == Side::Customer && count > REQUESTS_MAX {
            return Err(Problem::of("too-many", format!("after {REQUESTS_MAX} video requests, only the agent can make another")));
        }
        let event = Event::Requested { by, client: self.client.to_owned(), seat: owner.seat.0, offer: owner.offer.0, count };
        let request = Entry::new(format!("request {} {count}", owner.offer.0), &event);
        Ok(last.and_then(|last| self.end(last, Cause::Lost)).into_iter().chain([request]).collect())
    }

    fn plan_description(&self, session: &Session, sdp: &str) -> Result<Vec<Entry>, Problem> {
        let by = self.side();
        if let Some(sent) = session.party(by).sdp() {
            return if sent == sdp { Ok(Vec::new()) } else { Err(wrong_state("each side sends one description")) };
        }
        if by == Side::Customer && session.party(Side::Agent).sdp().is_none() {
            return Err(wrong_state("wait for the agent's offer"));
        }
        let entry = |(index, body)| Entry {
            key: format!("sdp {} {} {index}", session.video, by as u8),
            kind: Annotation::VideoSignal,
            body,
        };
        Ok(session.signal_bodies(by, sdp).into_iter().enumerate().map(entry).collect())
    }

    fn end(&self, session: &Session, why: Cause) -> Option<Entry> {
        let event = Event::Ended { by: self.side(), why: self.lapse(session).unwrap_or(why), video: session.video };
        (session.stage != Stage::Ended).then(|| Entry::next(session, &event))
    }

    fn check_free(&self) -> Result<(), Problem> {
        if self.is_agent_busy || self.view.node.is_some() {
            Err(Problem::of("unfit", "the agent is in another call"))
        } else {
            Ok(())
        }
    }

    /// What has ended a session, whether or not its end is logged yet.
    fn lapse(&self, session: &Session) -> Option<Cause> {
        if self.view.contact.is_none() {
            Some(Cause::Closed)
        } else if self.view.owner().is_none_or(|owner| owner.offer != session.offer) {
            Some(Cause::Reassigned)
        } else if session.has_met_call {
            Some(Cause::Call)
        } else {
            self.ice.is_none().then_some(Cause::Disabled)
        }
    }

    fn stage(&self, session: &Session) -> Stage {
        if self.lapse(session).is_some() { Stage::Ended } else { session.stage }
    }

    fn side(&self) -> Side {
        if self.seat.is_some() { Side::Agent } else { Side::Customer }
    }

    /// The human agent who has the contact, unless the caller is another agent.
    fn owner(&self) -> Option<&CallAgent> {
        self.view.owner().filter(|owner| !owner.is_ai && self.seat.is_none_or(|seat| seat == owner.seat))
    }

    fn own_session(&self) -> Option<&Session> {
        self.session.as_ref().filter(|session| self.seat.is_none_or(|seat| seat == session.seat))
    }

    fn takes_part(&self, session: &Session) -> bool {
        session.party(self.side()).client.as_deref() == Some(self.client)
    }
}

fn wrong_state(detail: &'static str) -> Problem {
    Problem::of("wrong-state", detail)
}

fn foreign() -> Problem {
    Problem::of("foreign-conversation", "only the agent who has the contact can use video")
}
