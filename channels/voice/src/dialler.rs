//! The routes of one outgoing call. A [`Dialler`] yields each address of each trunk in turn, or the places where a phone is.

use crate::exchange::Exchange;
use crate::line::Line;
use crate::registrar::{self, Location};
use crate::settings::Identity;
use crate::sip::{self, End, Flow, Outgoing, Target};
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tidegate_model::SeatId;

/// How long a phone may take to respond while it has another registration.
const PHONE_PATIENCE: Duration = Duration::from_secs(2);

pub(crate) struct Dialler {
    exchange: Arc<Exchange>,
    line: Arc<Line>,
    /// The number to call over trunks.
    number: String,
    /// Whose phone is called, and the number that it shows.
    seat: SeatId,
    from: String,
    steps: VecDeque<Step>,
    /// The trunk of the last route, and whether any of its addresses has responded.
    trunk: Option<(usize, bool)>,
    is_at_most_once: bool,
    asks_auto_answer: bool,
    display_name: String,
}

pub(crate) struct Route {
    pub outgoing: Outgoing,
    /// Its position among the line's trunks.
    pub trunk: Option<usize>,
}

enum Step {
    /// Stands for its addresses.
    Trunk(usize),
    Address(usize, SocketAddr),
    Uri(Target),
    /// Stands for the phone's locations.
    Registrar,
    Location(Location),
}

impl Dialler {
    fn new(exchange: &Arc<Exchange>, line: &Arc<Line>) -> Self {
        let (number, from, steps, is_at_most_once, asks_auto_answer) = Default::default();
        Self {
            exchange: Arc::clone(exchange),
            line: Arc::clone(line),
            number,
            seat: SeatId::NONE,
            from,
            steps,
            trunk: None,
            is_at_most_once,
            asks_auto_answer,
            display_name: String::new(),
        }
    }

    /// It has no route for a number that the line may not dial.
    pub(crate) fn number(exchange: &Arc<Exchange>, line: &Arc<Line>, number: &str) -> Self {
        let dialler = Self::new(exchange, line);
        if let Some(number) = line.config.allowed_form(number) { dialler.over_trunks(&number) } else { dialler }
    }

    pub(crate) fn phone(exchange: &Arc<Exchange>, line: &Arc<Line>, seat: SeatId, from: &str) -> Self {
        let dialler = Self { seat, from: from.to_owned(), ..Self::new(exchange, line) };
        let Some(phone) = line.config.phone(seat) else { return dialler };
        match Target::parse(&phone.address, &line.config.egress) {
            Some(target) => Self { steps: [Step::Uri(target)].into(), ..dialler },
            None if phone.username.is_some() => Self { steps: [Step::Registrar].into(), ..dialler },
            None => dialler.over_trunks(&phone.address),
        }
    }

    /// Tries another route only when the number cannot have been rung.
    pub(crate) fn at_most_once(self) -> Self {
        Self { is_at_most_once: true, ..self }
    }

    pub(crate) fn with_auto_answer(self, asks_auto_answer: bool) -> Self {
        Self { asks_auto_answer, ..self }
    }

    /// What a SIP phone shows beside the number. A trunk is not told.
    pub(crate) fn with_display_name(self, display_name: String) -> Self {
        Self { display_name, ..self }
    }

    fn over_trunks(self, number: &str) -> Self {
        let order = self.line.trunks_for(number);
        Self { number: number.to_owned(), steps: order.into_iter().map(Step::Trunk).collect(), ..self }
    }

    /// The next route. Resolving and connecting may take seconds.
    pub(crate) async fn next(&mut self) -> Option<Route> {
        let mut route = self.find().await?;
        while let Some(pace) = route.trunk.and_then(|at| self.line.paces.get(&at))
            && !pace.take_turn().await
        {
            self.steps.retain(|step| !matches!(step, Step::Address(..)));
            route = self.find().await?;
        }
        route.outgoing.asks_auto_answer = self.asks_auto_answer;
        let trunk = route.trunk.map_or("", |at| &self.line.config.trunks[at].name);
        self.exchange.traces.follow(&self.line, trunk, route.outgoing.call_id.get_or_insert_with(|| sip::random_text(24)));
        Some(route)
    }

    async fn find(&mut self) -> Option<Route> {
        let line = Arc::clone(&self.line);
        let stack = &line.listener.stack;
        loop {
            match self.steps.pop_front()? {
                Step::Trunk(at) => {
                    self.trunk = Some((at, false));
                    let path = line.registrations.get(&at).and_then(|own| own.path()).filter(|(flow, _)| !flow.is_closed());
                    if let Some((flow, _)) = path {
                        return self.over_trunk(at, flow);
                    }
                    let addresses = line.monitors.get(&at)?.resolve(stack).await;
                    addresses.into_iter().rev().for_each(|address| self.steps.push_front(Step::Address(at, address)));
                }
                Step::Address(at, address) => match stack.connect_to(line.config.trunks[at].server.as_ref()?, address).await {
                    Ok(flow) => return self.over_trunk(at, flow),
                    Err(error) => self.unreachable(&error.to_string()),
                },
                Step::Uri(target) => match stack.connect(&target).await {
                    Ok(flow) => {
                        return Some(self.to_phone(Outgoing::new(flow, target.address_of(&self.from), target.uri, line.peers())));
                    }
                    Err(error) => line.health.note(format!("the phone of seat {} cannot be reached: {error}", self.seat.0)),
                },
                Step::Registrar => {
                    self.steps.extend(registrar::locate(&self.exchange, &line, self.seat).await.into_iter().map(Step::Location));
                    if self.steps.is_empty() {
                        line.health.note(format!("the phone of seat {} is not registered", self.seat.0));
                    }
                }
                Step::Location(location) => return Some(self.to_phone(location.outgoing(&self.exchange, &line, &self.from))),
            }
        }
    }

    /// Takes the end of an unanswered attempt. True if another route is worth trying: the fault was the route's, and no phone rang.
    pub(crate) fn failed(&mut self, end: End, has_rung: bool, provisional: Option<u16>) -> bool {
        let trunk = self.trunk.map(|(at, _)| &self.line.config.trunks[at]);
        let is_trunks_fault = matches!(end, End::Refused(status) if trunk.is_some_and(|trunk| trunk.fails_over(status)));
        if is_trunks_fault {
            // Its other addresses have the same account.
            self.steps.retain(|step| !matches!(step, Step::Address(..)));
        }
        match end {
            End::Unreachable if !has_rung => self.unreachable("a call got no response"),
            End::Refused(status) if !has_rung && (is_trunks_fault || matches!(status, 401 | 407 | 408 | 500..600)) => {
                if let Some((at, has_responded)) = &mut self.trunk {
                    *has_responded = true;
                    self.line.health.note(format!("trunk {} refused a call with {status}", self.line.config.trunks[*at].name));
                }
            }
            _ => self.steps.clear(),
        }
        // Silence may be a lost response, and a timeout or a server's error may come after the call was passed on.
        if self.is_at_most_once && (provisional > Some(100) || !(is_trunks_fault || matches!(end, End::Refused(401 | 407 | 503)))) {
            self.steps.clear();
        }
        if !self.steps.is_empty() && self.trunk.is_some() {
            self.line.count("failovers");
        }
        !self.steps.is_empty()
    }

    /// A trunk is out of service once none of its addresses has responded.
    fn unreachable(&self, cause: &str) {
        if let Some((at, false)) = self.trunk
            && !matches!(self.steps.front(), Some(Step::Address(..)))
            && let Some(monitor) = self.line.monitors.get(&at)
        {
            monitor.failed(cause);
        }
    }

    fn over_trunk(&self, at: usize, flow: Flow) -> Option<Route> {
        let (line, trunk) = (&self.line, &self.line.config.trunks[at]);
        let (server, caller_id) = (trunk.server.as_ref()?, line.config.caller_id());
        let caller = server.address_of(&trunk.settings.rewrite.caller_out.apply(caller_id));
        let outgoing = Outgoing {
            login: trunk.login.clone(),
            route: line.registrations.get(&at).and_then(|own| own.path()).map(|(_, route)| route).unwrap_or_default(),
            identity: match trunk.settings.identity {
                Identity::None => None,
                Identity::Asserted => Some(sip::Identity::Asserted(caller)),
                Identity::Preferred => Some(sip::Identity::Preferred(caller)),
            },
            patience: (!self.steps.is_empty()).then(|| trunk.timeout()),
            media: trunk.media(),
            ..Outgoing::new(flow, server.address_of(&trunk.calling_user(caller_id)), trunk.uri_of(&self.number)?, line.peers())
        };
        Some(Route { outgoing, trunk: Some(at) })
    }

    fn to_phone(&self, outgoing: Outgoing) -> Route {
        let (media, patience) = (self.line.config.media_to_phone(self.seat), (!self.steps.is_empty()).then_some(PHONE_PATIENCE));
        Route { outgoing: Outgoing { media, patience, display_name: self.display_name.clone(), ..outgoing }, trunk: None }
    }
}
