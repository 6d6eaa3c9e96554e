//! Where users are stored. A [`User`] is one login's membership in one tenant, or in all of them.
//!
//! Each membership has its own password hash, invitation and sessions, so nothing that one tenant does touches another's. A login's
//! first membership is a document of the node, where earlier releases look for it. Further ones are documents of their tenants.
//! With several shards, so is a tenant's new first one: two shards would overwrite each other in the node's document.

use crate::administration::Administration;
use crate::error::Error;
use crate::users::{NODE, User};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use tidegate_feature::kinds;
use tidegate_model::TenantId;
use tidegate_store::documents::Document;

/// A membership that was not its login's first.
#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct Further(User);

impl Document for Further {
    const KIND: u8 = kinds::MEMBERSHIP.number;
    /// See [`Administration::check_room_for`].
    const COUNT_MAX: usize = usize::MAX;
}

fn home_of(tenant: Option<u32>) -> TenantId {
    tenant.map_or(NODE, TenantId)
}

impl Administration {
    fn homes(&self) -> BTreeSet<TenantId> {
        self.tenant_ids().into_iter().chain([NODE]).collect()
    }

    fn first_membership(&self, login: &str) -> Option<User> {
        self.documents().ok()?.get(NODE, login)
    }

    fn further_membership(&self, login: &str, home: TenantId) -> Option<User> {
        self.documents().ok()?.get(home, login).map(|Further(user)| user)
    }

    /// `tenant` is none for a user of all tenants.
    pub(crate) fn membership(&self, login: &str, tenant: Option<u32>) -> Option<User> {
        self.first_membership(login)
            .filter(|user| user.tenant == tenant)
            .or_else(|| self.further_membership(login, home_of(tenant)))
    }

    /// A login's memberships, the first one first. O(tenants).
    pub(crate) fn memberships(&self, login: &str) -> Vec<User> {
        let first = self.first_membership(login);
        let taken = first.as_ref().map(|first| home_of(first.tenant));
        let homes = self.homes().into_iter().filter(|home| Some(*home) != taken);
        first.into_iter().chain(homes.filter_map(|home| self.further_membership(login, home))).collect()
    }

    /// The users stored for one tenant, for [`NODE`] the node-wide ones, or else everybody. O(logins).
    pub(crate) fn stored_users(&self, only: Option<TenantId>) -> Vec<User> {
        let Ok(documents) = self.documents() else { return Vec::new() };
        let mut users = documents.list::<User>(NODE);
        users.retain(|user| only.is_none_or(|only| only == home_of(user.tenant)));
        for home in only.map_or_else(|| self.homes(), |only| [only].into()) {
            users.extend(documents.list(home).into_iter().map(|Further(user)| user));
        }
        users.sort_by(|a, b| (&a.login, a.tenant).cmp(&(&b.login, b.tenant)));
        users.dedup_by(|a, b| (&a.login, a.tenant) == (&b.login, b.tenant));
        users
    }

    /// Whether a change of this user's tenant leaves their document where it is.
    pub(crate) fn moves_in_place(&self, user: &User) -> bool {
        self.other_shards().is_empty() && self.first_membership(&user.login).is_some_and(|first| first.tenant == user.tenant)
    }

    /// Changes one membership, which is none if it does not exist. It never touches another one of the login.
    pub(crate) async fn write_user(
        &self,
        login: &str,
        tenant: Option<u32>,
        change: impl FnOnce(Option<User>) -> Result<Option<User>, Error> + Clone + Send + 'static,
    ) -> Result<(), Error> {
        let now_ms = self.documents()?.now_ms();
        let change = move |before: Option<User>| {
            let created_ms = before.as_ref().map_or(Some(now_ms), |before| before.created_ms);
            Ok::<_, Error>(change(before)?.map(|user| User { created_ms, ..user }))
        };
        if let Some(home) = self.other_home_of(tenant).filter(|(_, tenant)| self.deletion(*tenant).is_none()) {
            let before = self.membership(login, tenant);
            let after = change(before.clone())?;
            return self.replace_user_at(home, login, before, after).await;
        }
        let home = home_of(tenant);
        let is_first = match self.first_membership(login) {
            Some(first) => first.tenant == tenant,
            None => self.further_membership(login, home).is_none() && (tenant.is_none() || self.other_shards().is_empty()),
        };
        if !is_first {
            return self.write_document(home, login, |now| Ok(change(now.map(|Further(user)| user))?.map(Further))).await;
        }
        let change = move |now: Option<User>| match now {
            Some(now) if now.tenant != tenant => Err(Error::CAME_SECOND),
            now => change(now),
        };
        self.write_document(NODE, login, change).await
    }

    /// Removes one membership's document.
    pub(crate) async fn erase_user(&self, login: &str, tenant: Option<u32>) -> Result<(), Error> {
        // Two nodes that create it at once may have stored it in both places.
        for _place in 0..2 {
            if self.membership(login, tenant).is_some() {
                self.write_user(login, tenant, |_| Ok(None)).await?;
            }
        }
        Ok(())
    }

    /// Removes the users of a tenant that is being deleted, but not their tokens. It can be repeated.
    pub async fn remove_users_of(&self, tenant: TenantId) -> Result<(), Error> {
        for user in self.stored_users(Some(tenant)) {
            self.erase_user(&user.login, user.tenant).await?;
        }
        Ok(())
    }
}
