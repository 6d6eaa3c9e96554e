//! Tests a line's settings against its carriers, phones, speech service and bots.
//!
//! SIP requests leave from a temporary port and ring no phone. A REGISTER has no contact, so it changes no binding.

use crate::config::{Config, Trunk};
use crate::sip::{Login, Stack, Target};
use crate::speech::Speech;
use crate::{bot, listener, settings};
use futures_util::future::join_all;
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::{Host, TestStep};
use tidegate_channels::provider::Account;
use tidegate_model::SeatId;
use tidegate_model::port::BoxFuture;
use tokio::time::timeout;

const PATIENCE: Duration = Duration::from_secs(5);
const SPEECH_PATIENCE: Duration = Duration::from_secs(10);
const PHONES_MAX: usize = 200;
const WRONG_LOGIN: &str = "the server refused the login: wrong username or password";

/// What works, or the cause of a failure.
type Finding = Result<String, String>;

/// A stack that takes no calls, and closes when the test ends or is abandoned.
struct Prober(Arc<Stack>);

impl Drop for Prober {
    fn drop(&mut self) {
        self.0.stop();
    }
}

pub(crate) async fn test(account: Account, config: Config, host: Host) -> Vec<TestStep> {
    let bots = config.settings.bot.iter().enumerate().map(|(at, bot)| test_bot(&config, at, bot));
    let (sip, speech, bots) = tokio::join!(test_sip(&config), test_speech(&config), join_all(bots));
    let inbox = |(at, name): (usize, &String)| {
        let found = (name == "*" || host.has_inbox(account.tenant, name)).then(|| "its customers can call".to_owned());
        TestStep::new(format!("click_to_call[{at}]"), found.ok_or_else(|| format!("this tenant has no inbox named {name:?}")))
    };
    sip.into_iter().chain(speech).chain(bots).chain(config.settings.click_to_call.iter().enumerate().map(inbox)).collect()
}

async fn test_sip(config: &Config) -> Vec<TestStep> {
    let phones = &config.settings.phone;
    let prober = match Prober::start(&config.settings.sip).await {
        Ok(prober) => prober,
        Err(cause) => return vec![TestStep::new("sip", Err(cause))],
    };
    let trunks = config.trunks.iter().enumerate().map(|(at, trunk)| prober.trunk(config, at, trunk));
    let tried = phones.iter().enumerate().take(PHONES_MAX).map(|(at, phone)| prober.phone(config, at, &phone.address));
    let (trunks, tried) = tokio::join!(join_all(trunks), join_all(tried));
    let rest = (phones.len() > PHONES_MAX).then(|| TestStep::new("phone", Ok(format!("only the first {PHONES_MAX} were tested"))));
    trunks.into_iter().chain(tried).chain(rest).collect()
}

/// Tests only a line's trunks, and returns each with its name. One without a server has no result.
pub fn test_trunks(config: Config) -> BoxFuture<Vec<(String, Option<TestStep>)>> {
    Box::pin(async move {
        let (prober, config) = (&Prober::start(&config.settings.sip).await, &config);
        let tests = config.trunks.iter().enumerate().map(|(at, trunk)| async move {
            let step = match prober {
                _ if trunk.server.is_none() => None,
                Ok(prober) => Some(prober.trunk(config, at, trunk).await),
                Err(cause) => Some(TestStep::new("sip", Err(cause.clone()))),
            };
            (trunk.name.clone(), step)
        });
        join_all(tests).await
    })
}

impl Prober {
    async fn start(sip: &settings::Listener) -> Result<Self, String> {
        let stack =
            Stack::start_with((sip.listen.ip(), 0).into(), None, sip.advertise, sip.session_min_s.into(), listener::network(sip));
        stack.await.map(Self).map_err(|error| format!("this node cannot open a port for the test: {error}"))
    }

    /// The status of the final response. Its text is never shown, because a peer may echo a password.
    async fn ask(&self, method: &'static str, target: &Target, from: &str, to: &str, login: Option<&Login>) -> Result<u16, String> {
        let asked = async {
            let flow = self.0.connect(target).await.map_err(|error| error.to_string())?;
            let uri = if method == "REGISTER" { &target.request_uri() } else { to };
            self.0.probe(flow, (method, uri), (&target.address_of(from), to), login).await.ok_or_else(|| "no answer".to_owned())
        };
        let status = timeout(PATIENCE, asked).await.unwrap_or_else(|_| Err(format!("no answer in {} s", PATIENCE.as_secs())));
        status
            .map_err(|cause| format!("{}:{} is unreachable: {cause}; check the address and the firewall", target.host, target.port))
    }

    async fn trunk(&self, config: &Config, at: usize, trunk: &Trunk) -> TestStep {
        let finding = match (&trunk.server, &trunk.login) {
            (None, _) => Ok("it has no server to test; call the line to try it".to_owned()),
            (Some(server), Some(login)) if trunk.settings.register => {
                let own = server.address_of(trunk.registered_user());
                self.ask("REGISTER", server, trunk.registered_user(), &own, Some(login)).await.and_then(registered)
            }
            (Some(server), login) => {
                let status = self
                    .ask("OPTIONS", server, &trunk.calling_user(config.caller_id()), &server.request_uri(), login.as_ref())
                    .await;
                status.and_then(|status| answered(status, login.is_some()))
            }
        };
        TestStep::new(format!("trunk[{at}]"), finding)
    }

    async fn phone(&self, config: &Config, at: usize, address: &str) -> TestStep {
        let finding = async {
            if address.is_empty() {
                return Ok("it registers by itself; the line's status shows whether it has".to_owned());
            }
            let direct = Target::parse(address, &config.egress).map(|target| (address.to_owned(), target, None));
            let over = |trunk: &Trunk| Some((trunk.uri_of(address)?, trunk.server.clone()?, trunk.login.clone()));
            let (to, target, login) =
                direct.or_else(|| config.trunks.iter().find_map(over)).ok_or_else(|| "no trunk has a server".to_owned())?;
            match self.ask("OPTIONS", &target, config.caller_id(), &to, login.as_ref()).await? {
                404 | 410 | 484 | 604 => Err("no phone has this address; check its user or number".to_owned()),
                480 => Err("the phone is switched off or not registered".to_owned()),
                status => answered(status, login.is_some()),
            }
        };
        TestStep::new(format!("phone[{at}]"), finding.await)
    }
}

fn registered(status: u16) -> Finding {
    match status {
        200..300 => Ok("the server accepts the login".to_owned()),
        401 | 403 | 407 => Err(WRONG_LOGIN.to_owned()),
        404 => Err("the server does not know this username or domain".to_owned()),
        405 | 501 => Err("the server takes no registrations; remove register".to_owned()),
        _ => Err(format!("the server answered REGISTER with status {status}")),
    }
}

/// Many servers refuse OPTIONS and still take calls.
fn answered(status: u16, has_login: bool) -> Finding {
    match status {
        401 | 403 | 407 if has_login => Err(WRONG_LOGIN.to_owned()),
        401 | 407 => Err("it asks for a login, and none is set".to_owned()),
        403 => Err("it refuses requests from this node; allow the node's address there".to_owned()),
        408 | 500 | 502..600 => Err(format!("it is out of service, with status {status}")),
        _ if has_login => Ok(format!("it answers with status {status}; it may check the password only on a call")),
        _ => Ok(format!("it answers with status {status}")),
    }
}

async fn test_speech(config: &Config) -> Vec<TestStep> {
    let Some(speech) = Speech::of(config) else { return Vec::new() };
    let late = || format!("the speech service did not answer in {} s", SPEECH_PATIENCE.as_secs());
    let (said, heard) = tokio::join!(
        timeout(SPEECH_PATIENCE, speech.synthesise("Test")),
        timeout(SPEECH_PATIENCE, speech.transcribe(vec![0; tidegate_media::RATE], config.settings.language)),
    );
    vec![
        TestStep::new("speech synthesis", said.unwrap_or_else(|_| Err(late())).map(|_| "the service speaks".to_owned())),
        TestStep::new("speech transcription", heard.unwrap_or_else(|_| Err(late())).map(|_| "the service transcribes".to_owned())),
    ]
}

async fn test_bot(config: &Config, at: usize, bot: &settings::Bot) -> TestStep {
    let finding = bot::probe(&bot.url, config.bot_tokens.get(&SeatId(bot.seat)), &config.egress).await;
    TestStep::new(format!("bot[{at}]"), finding.map(|()| "the bot accepts a connection".to_owned()))
}
