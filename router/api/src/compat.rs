//! The released lists of audited routes, which no longer change. Product code reads the routes' own declarations.

use crate::http::Act;
use crate::http::audit::CUSTOMER;
use tidegate_store::auth::Permission;

const fn act(method: &'static str, path: &'static str, action: &'static str, need: Permission) -> Act {
    Act { method, path, action, need }
}

/// The audited routes of release 0.1. [`audited_routes`](crate::http::audited_routes) gives the current ones.
pub const ACTS: &[Act] = &[
    act("POST", "/v1/drain", "node.drain", Permission::Drain),
    act("POST", "/v1/cells/{cell}/lead", "cell.move", Permission::Drain),
    act("PUT", "/v1/cells/{cell}/tenants/{tenant}", "tenant.move", Permission::Drain),
    act("PUT", "/v1/tenants/{tenant}/policy", "policy.activate", Permission::WritePolicy),
    act("PUT", "/v1/tenants/{tenant}/agents/{agent}", "agent.write", Permission::WriteRoster),
    act("PUT", "/v1/tenants/{tenant}/accounts/{account}", "account.write", Permission::WriteAccounts),
    act("GET", "/v1/tenants/{tenant}/conversations/{conversation}/transcript", "transcript.read", Permission::ReadTranscripts),
    act("GET", "/v1/tenants/{tenant}/conversations/{conversation}/messages", "messages.read", Permission::ReadTranscripts),
    act("GET", "/v1/tenants/{tenant}/conversations/{conversation}/identities", "identities.read", Permission::ReadTranscripts),
    act("POST", "/v1/tenants/{tenant}/conversations/{conversation}/identities", "identity.prove", Permission::LinkCustomers),
    act(
        "DELETE",
        "/v1/tenants/{tenant}/conversations/{conversation}/identities/{identity}",
        "identity.take_back",
        Permission::LinkCustomers,
    ),
    act("POST", "/v1/tenants/{tenant}/customers/{customer}/erase", "customer.erase", Permission::EraseCustomers),
    act("POST", "/v1/tenants/{tenant}/conversations/{conversation}/erase", "conversation.erase", Permission::EraseCustomers),
    act("POST", "/v1/tenants/{tenant}/seats/{seat}/commands", "seat.command", Permission::ActAtAnySeat),
    act("POST", "/v1/tokens", "token.create", Permission::ManageTokens),
    act("DELETE", "/v1/tokens/{id}", "token.revoke", Permission::ManageTokens),
    act("POST", "/v1/tokens/{id}/rotate", "token.rotate", Permission::ManageTokens),
    act("POST", "/v1/tenants/{tenant}/seats/{seat}/token", "seat_token.draw", Permission::IssueSeatTokens),
    act("GET", "/v1/audit", "audit.read", Permission::ReadAudit),
    act("POST", "/v1/tenants/{tenant}/webhooks", "webhook.create", Permission::ManageWebhooks),
    act("PATCH", "/v1/tenants/{tenant}/webhooks/{id}", "webhook.change", Permission::ManageWebhooks),
    act("DELETE", "/v1/tenants/{tenant}/webhooks/{id}", "webhook.remove", Permission::ManageWebhooks),
    act("POST", "/v1/tenants/{tenant}/webhooks/{id}/rotate", "webhook.rotate", Permission::ManageWebhooks),
    act("POST", "/v1/tenants/{tenant}/webhooks/{id}/rewind", "webhook.rewind", Permission::ManageWebhooks),
    act("POST", "/v1/tenants/{tenant}/webhooks/{id}/test", "webhook.test", Permission::ManageWebhooks),
    act("POST", "/v1/tenants/{tenant}/webhooks/{id}/dead-letters/{event}/resend", "webhook.resend", Permission::ManageWebhooks),
];

/// The routes of release 0.1 that change something and are not audited, each with its reason.
pub const UNRECORDED: &[(&str, &str, &str)] = &[
    ("POST", "/v1/tenants/{tenant}/conversations", CUSTOMER),
    ("POST", "/v1/tenants/{tenant}/conversations/{conversation}/messages", CUSTOMER),
    ("POST", "/v1/tenants/{tenant}/conversations/{conversation}/request-agent", CUSTOMER),
    ("POST", "/v1/tenants/{tenant}/conversations/{conversation}/leave", CUSTOMER),
    ("POST", "/v1/tenants/{tenant}/conversations/{conversation}/call-back", CUSTOMER),
    ("POST", "/v1/tenants/{tenant}/conversations/{conversation}/answer", CUSTOMER),
    ("POST", "/v1/tenants/{tenant}/policy/validate", "a policy is tried and nothing changes"),
];
