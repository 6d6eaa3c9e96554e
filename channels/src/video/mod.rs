//! Video and screen sharing between a web customer and the agent who has their contact.
//!
//! Media goes from browser to browser. The request, the consent, one WebRTC offer and answer, and the end are annotations of the
//! conversation, so a node keeps no state and any node can answer. `video_session` reads them, [`rules`] decides who may add one, and
//! [`http`] has the routes.

pub(crate) mod http;
mod rules;
