//! Claims as common identity providers send them.

use super::Rig;
use serde_json::{Value, json};
use tidegate_model::{SeatId, TenantId};
use tidegate_router::auth::{OidcError, Role};

fn entra(claims: &mut Value) {
    let claims = claims.as_object_mut().unwrap();
    claims.remove("email_verified");
    claims.extend(serde_json::from_str::<serde_json::Map<_, _>>(include_str!("oidc-entra-claims.json")).unwrap());
}

#[tokio::test]
async fn entra_agents_sign_in_by_their_user_name() {
    let rig = Rig::configured(|config| config.login_claim = "preferred_username".into()).await;
    let lin = rig.with(entra).await.unwrap();
    assert_eq!((lin.name.as_str(), lin.role, lin.seat), ("lin@shop.example", Role::Agent, Some(SeatId(7))));
}

#[tokio::test]
async fn an_unverified_address_counts_only_after_opting_in() {
    let mut rig = Rig::new().await;
    assert!(matches!(rig.with(entra).await, Err(OidcError::Nobody(_))));
    rig.provider = rig.provider.trust_unverified_email(true);
    assert_eq!(rig.with(entra).await.unwrap().seat, Some(SeatId(7)));

    // Nor does it give a role.
    let by_address =
        Rig::configured(|config| (config.role_claim, config.map[0].value) = ("email".into(), "lin@shop.example".into())).await;
    assert_eq!(by_address.with(|_| {}).await.unwrap().role, Role::Admin);
    assert!(matches!(by_address.with(entra).await, Err(OidcError::Nobody(_))));
}

#[tokio::test]
async fn email_verified_may_be_a_string() {
    let rig = Rig::new().await;
    let agent = |verified: &'static str| rig.with(move |c| (c["roles"], c["email_verified"]) = (json!("agents"), json!(verified)));
    assert_eq!(agent("true").await.unwrap().seat, Some(SeatId(7)));
    assert!(matches!(agent("false").await, Err(OidcError::Nobody(_))));
}

#[tokio::test]
async fn logins_ignore_ascii_case_unless_that_is_ambiguous() {
    let logins = [("kim@shop.example", 1), ("ann@shop.example", 2), ("Ann@shop.example", 3)];
    let logins = logins.map(|(login, seat)| (login.to_owned(), TenantId(1), SeatId(seat))).to_vec();
    let rig = Rig::configured(|config| config.logins = logins.clone()).await;
    // The last one starts with the Kelvin sign, whose lower case is k.
    for (login, seat) in [
        ("Kim@Shop.Example", Some(1)),
        ("Ann@shop.example", Some(3)),
        ("ANN@shop.example", None),
        ("\u{212a}im@shop.example", None),
    ] {
        let person = rig.with(|c| (c["roles"], c["email"]) = (json!("agents"), json!(login))).await;
        assert_eq!(person.ok().and_then(|person| person.seat), seat.map(SeatId), "{login}");
    }
    let by_subject = Rig::configured(|config| (config.login_claim, config.logins) = ("sub".into(), logins)).await;
    for (subject, is_known) in [("kim@shop.example", true), ("Kim@shop.example", false)] {
        assert_eq!(by_subject.with(|c| (c["roles"], c["sub"]) = (json!("agents"), json!(subject))).await.is_ok(), is_known);
    }
}

#[tokio::test]
async fn role_claims_may_be_nested_or_contain_dots() {
    for (name, key, value) in [
        ("realm_access.roles", "realm_access", json!({"roles": ["planner"]})),
        ("resource_access.chat.shop.roles", "resource_access", json!({"chat": {}, "chat.shop": {"roles": ["planner"]}})),
        ("https://shop.example/roles", "https://shop.example/roles", json!(["planner"])),
    ] {
        let rig = Rig::configured(|config| config.role_claim = name.into()).await;
        assert_eq!(rig.with(|claims| claims[key] = value).await.unwrap().role, Role::Planner, "{name}");
    }
}

#[tokio::test]
async fn a_second_audience_needs_us_as_the_authorized_party() {
    let rig = Rig::new().await;
    let signs_in = |aud: Value, azp: &'static str| rig.with(move |c| (c["aud"], c["azp"]) = (aud, json!(azp)));
    assert!(signs_in(json!(["account", "tidegate"]), "tidegate").await.is_ok());
    assert!(matches!(signs_in(json!(["account", "tidegate"]), "account").await, Err(OidcError::Identity(_))));
    assert!(matches!(signs_in(json!(["account", "other"]), "tidegate").await, Err(OidcError::Identity(_))));
}
