//! Tests an account's settings against the platform, and says in plain words what is wrong.
//!
//! Both token endpoints return the current token while it is valid, so a test takes nothing from the running account.

use super::api::{Api, ApiError};
use super::{KefuConfig, OfficialConfig};
use crate::channel::TestStep;
use crate::provider::token::TokenError;
use serde_json::json;
use tidegate_http::Egress;

/// WeCom lists this many accounts at a time, and a company has at most `ACCOUNTS_MAX`.
const PAGE: usize = 100;
const ACCOUNTS_MAX: usize = 5_000;

pub(crate) async fn official(config: &OfficialConfig, egress: Egress) -> Vec<TestStep> {
    vec![token(&config.client(egress)).await]
}

/// WeCom gives a token to any address, and checks the address and the permissions only when the token is used.
pub(crate) async fn kefu(config: &KefuConfig, egress: Egress) -> Vec<TestStep> {
    let api = config.client(egress);
    let token = token(&api).await;
    if !token.is_ok() {
        return vec![token];
    }
    vec![token, TestStep::new("customer service account", find(&api, &config.open_kfid).await)]
}

async fn token(api: &Api) -> TestStep {
    let fetched = api.token().await.map(|_| "the platform accepted the id and the secret".to_owned());
    TestStep::new("access token", fetched.map_err(|error| cause(&error.into())))
}

async fn find(api: &Api, open_kfid: &str) -> Result<String, String> {
    for offset in (0..ACCOUNTS_MAX).step_by(PAGE) {
        let asked = json!({"offset": offset, "limit": PAGE});
        let answer = api.post("/cgi-bin/kf/account/list", &asked).await.map_err(|error| cause(&error))?;
        let page = answer["account_list"].as_array().map_or(&[][..], Vec::as_slice);
        match page.iter().find(|account| account["open_kfid"] == open_kfid) {
            Some(account) if account["manage_privilege"] == false => {
                return Err("the application may not manage this account; assign the account to it in WeCom".to_owned());
            }
            Some(_) => return Ok("the application can use this account".to_owned()),
            None if page.len() < PAGE => break,
            None => {}
        }
    }
    Err("the company has no account with this open_kfid; copy it from the account's page in WeCom".to_owned())
}

pub(super) fn cause(error: &ApiError) -> String {
    let (ApiError::Refused { code, what } | ApiError::Token(TokenError::Refused { code, what })) = error else {
        return error.to_string();
    };
    let cause = match code {
        40013 | 41002 => "the AppID or CorpID is wrong; copy it from the platform's console",
        40001 | 40091 | 40125 | 41004 => "the secret is wrong; copy it from the platform's console, or reset it there",
        40243 => "the secret is frozen; unfreeze it in the platform's console",
        40164 | 60020 => "this server's IP address is not on the platform's allow-list; add the address of every node there",
        89503 | 89506 | 89507 => "the account's administrator must approve this server's IP address in WeChat",
        45009 => "today's quota of calls is used up; try again tomorrow",
        48001 | 48002 | 48007 => "the application has no permission for customer service; grant it in the platform's console",
        95017 => "the customer service API is switched off; switch it on in WeCom's admin console",
        50002 => "the platform has restricted this account; see its console",
        _ => "the platform refused the request",
    };
    format!("{cause} (code {code}: {what})")
}
