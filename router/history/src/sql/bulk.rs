//! Turns a statement for one set of parameters into one for many, which PostgreSQL gets as an array for each parameter.
//!
//! The arrays are joined laterally behind `OFFSET 0`. The planner must then look each set up by itself, whatever its statistics say.

/// `sql` is a `SELECT`, an `INSERT` with one row of `VALUES`, or a `DELETE`, with `width` parameters. The rows of a `SELECT` gain a
/// last column: the place of their set, from 1.
pub(super) fn for_arrays(sql: &str, width: usize) -> Option<String> {
    let list = |prefix: &str| (1..=width).map(|number| format!("{prefix}{number}")).collect::<Vec<_>>().join(", ");
    let given = format!("unnest({}) WITH ORDINALITY given({}, place)", list("$"), list("a"));
    let sql = sql.replace('?', "given.a");
    if sql.starts_with("SELECT ") {
        return Some(format!("SELECT found.*, given.place FROM {given}, LATERAL (SELECT * FROM ({sql}) one OFFSET 0) found"));
    }
    if let Some(rest) = sql.strip_prefix("DELETE FROM ") {
        let (table, _) = rest.split_once(' ')?;
        let rows = format!("SELECT found.ctid FROM {given}, LATERAL (SELECT ctid FROM {rest} OFFSET 0) found");
        return Some(format!("DELETE FROM {table} WHERE ctid = ANY (ARRAY({rows}))"));
    }
    let (insert, rest) = sql.split_once(" VALUES (")?;
    let (values, conflict) = rest.split_once(") ON CONFLICT")?;
    Some(format!("{insert} SELECT {values} FROM {given} ON CONFLICT{conflict}"))
}
