//! [`Access`]: who may call a route.

use tidegate_store::auth::{Permission, Role};

/// Who may call a route.
#[derive(Clone, Copy, Debug)]
pub enum Access {
    /// It needs no token.
    Anybody,
    /// Its handler knows the caller by other means, such as a desk token. Only the router's own routes can.
    OfHandler,
    /// The roles with this permission.
    Permission(Permission),
    /// The roles with both.
    Both(Permission, Permission),
    /// These roles.
    Roles(&'static [Role]),
    /// Whoever has a seat in the tenant.
    Seat,
    /// Those, and the roles with this permission.
    SeatOr(Permission),
    /// Whoever has a seat, and may work at it.
    Desk,
}

impl Access {
    /// Whether a role may call, with or without a seat of its own.
    pub fn admits(self, role: Role, has_seat: bool) -> bool {
        match self {
            Self::Anybody => true,
            Self::OfHandler => false,
            Self::Permission(permission) => role.may(permission),
            Self::Both(first, second) => role.may(first) && role.may(second),
            Self::Roles(roles) => roles.contains(&role),
            Self::Seat => has_seat,
            Self::SeatOr(permission) => has_seat || role.may(permission),
            Self::Desk => has_seat && (role.may(Permission::ActAsOwnSeat) || role.may(Permission::ActAtAnySeat)),
        }
    }

    /// The one permission that it asks for.
    pub fn permission(self) -> Option<Permission> {
        if let Self::Permission(permission) = self { Some(permission) } else { None }
    }

    /// The roles that may call without a seat.
    pub fn roles(self) -> impl Iterator<Item = Role> {
        Role::ALL.into_iter().filter(move |role| self.admits(*role, false))
    }

    /// The security scheme in the OpenAPI document, and the sentence on who may call.
    pub(super) fn security(self) -> Option<(&'static str, String)> {
        let roles = self.roles().map(|role| format!("`{role}`")).collect::<Vec<_>>().join(", ");
        Some(match self {
            Self::Anybody | Self::OfHandler => return None,
            Self::Permission(permission) => ("platform_token", format!("Needs the permission `{permission}`: {roles}.")),
            Self::Both(..) | Self::Roles(_) => ("platform_token", format!("Needs one of the roles {roles}.")),
            Self::SeatOr(_) => ("platform_token", format!("Needs a seat, or one of the roles {roles}.")),
            Self::Seat => ("agent_token", "Needs a desk token, or the token or session of somebody with a seat.".to_owned()),
            Self::Desk => ("agent_token", "Needs the desk token or the session of the agent who serves the contact.".to_owned()),
        })
    }
}
