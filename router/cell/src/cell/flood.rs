//! Finds the tenant that has lately brought most of the entries, so that only its new contacts are refused while apply is late.
//!
//! It is Boyer and Moore's majority vote, with a bounded lead so that it forgets.

use tidegate_model::TenantId;

/// By how many entries a tenant must be ahead of all others together, and the most that is remembered.
const LEAD_MIN: u32 = 256;
const LEAD_MAX: u32 = 1_024;

#[derive(Default)]
pub(super) struct Flood {
    candidate: TenantId,
    lead: u32,
}

impl Flood {
    pub(super) fn count(&mut self, tenant: TenantId) {
        if self.lead == 0 {
            self.candidate = tenant;
        }
        self.lead = if tenant == self.candidate { (self.lead + 1).min(LEAD_MAX) } else { self.lead - 1 };
    }

    pub(super) fn tenant(&self) -> Option<TenantId> {
        (self.lead >= LEAD_MIN).then_some(self.candidate)
    }
}

#[cfg(test)]
mod tests {
    use super::{Flood, TenantId};

    #[test]
    fn only_a_clear_and_recent_majority_is_named() {
        let mut flood = Flood::default();
        let mut after = |times: usize, tenants: &[u32]| {
            tenants.repeat(times).into_iter().for_each(|tenant| flood.count(TenantId(tenant)));
            flood.tenant().map(|tenant| tenant.0)
        };
        assert_eq!(after(1_000, &[1, 2, 3]), None);
        assert_eq!(after(10_000, &[1, 1, 1, 2]), Some(1));
        assert_eq!(after(400, &[2, 3]), None);
        assert_eq!(after(600, &[3]), Some(3));
    }
}
