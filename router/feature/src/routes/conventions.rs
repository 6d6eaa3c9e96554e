//! How a route declares [`Paging`] and [`Conditions`], which the API carries out alike for all routes.

/// The most rows of a page that is cut out of a complete list.
pub const PAGE_ROWS_MAX: u64 = 1_000;

/// How a list's handler pages. Callers send `limit` and `cursor`, and get `next_cursor`.
#[derive(Clone, Copy, Debug)]
pub enum Paging {
    /// A leader answers it. Nodes ask with these names for the cursor and the limit, and get `next`.
    Next(&'static str, &'static str),
    /// It returns all rows in this field.
    Complete(&'static str),
}

impl Paging {
    /// The handler's own name for a parameter; none if the handler must not get it.
    pub fn own_name(self, name: &str) -> Option<&str> {
        match (self, name) {
            (Self::Next(own, _), "cursor") | (Self::Next(_, own), "limit") => Some(own),
            (Self::Complete(_), "cursor" | "limit") => None,
            _ => Some(name),
        }
    }
}

/// What a route does with `If-Match` and `If-None-Match`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conditions {
    /// It refuses them. This is the default of a write.
    Refused,
    /// They are left to its handler.
    OfHandler,
    /// They are held against the read route with this path.
    Of(&'static str),
}
