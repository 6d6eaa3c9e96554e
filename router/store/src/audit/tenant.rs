//! Finds one tenant's records in the node's audit log, newest first.

use super::verify::{LINE_BYTES_MAX, files, lines};
use super::{Audit, Record};
use crate::files::Directory;
use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Read};
use std::sync::Arc;

/// Files that one call searches, which bounds its cost however rare the tenant's records are.
const FILES_MAX: usize = 4;

/// Up to `max` of a tenant's records with a number below `before` that `keep` accepts. Also returns the `before` of the next call,
/// unless the log has been searched to its start. Blocking.
pub fn audit_of_tenant(
    audit: &Audit,
    tenant: u32,
    before: u64,
    max: usize,
    keep: &dyn Fn(&Record) -> bool,
) -> io::Result<(Vec<Record>, Option<u64>)> {
    let disk = Arc::clone(&audit.inner.lock().disk);
    search(&*disk, tenant, before, max, keep)
}

fn search(
    disk: &dyn Directory,
    tenant: u32,
    mut before: u64,
    max: usize,
    keep: &dyn Fn(&Record) -> bool,
) -> io::Result<(Vec<Record>, Option<u64>)> {
    // Most lines are of other tenants, and are not parsed.
    let mark = format!(",\"tenant\":{tenant},");
    let (mut found, mut searched) = (Vec::<Record>::new(), 0);
    for (_, name) in files(disk)?.iter().rev() {
        let Some(first) = lines(disk, name)?.next().transpose()?.filter(|first| first.n < before) else { continue };
        if searched == FILES_MAX {
            return Ok((found, Some(before)));
        }
        searched += 1;
        let (mut reader, mut line, mut newest) = (BufReader::new(disk.reader(name, 0)?.1), Vec::new(), VecDeque::new());
        while reader.by_ref().take(LINE_BYTES_MAX + 1).read_until(b'\n', &mut line)? > 0 {
            let text = std::str::from_utf8(&line).ok().filter(|text| text.contains(&mark));
            let record = text.and_then(|text| Record::read(text.strip_suffix('\n')?.as_bytes()).ok());
            if let Some(record) = record.filter(|record| record.tenant == Some(tenant) && record.n < before && keep(record)) {
                newest.push_front(record);
                // One more than fits shows that there is another page.
                newest.truncate(max + 1 - found.len());
            }
            line.clear();
        }
        found.extend(newest);
        if found.len() > max {
            found.truncate(max);
            let next = found.last().map(|record| record.n);
            return Ok((found, next));
        }
        before = first.n;
    }
    Ok((found, None))
}

#[cfg(test)]
mod tests {
    use super::super::record::{Actor, Head, Line, file};
    use super::*;

    #[test]
    fn pages_cross_files_and_each_call_is_bounded() {
        let dir = tempfile::tempdir().expect("a directory");
        let disk = crate::files::open(dir.path()).expect("opened");
        // Six files of two records. Tenant 1 has the odd numbers, and tenant 11 all even ones but the first.
        for number in 1..=6 {
            let line = |n: u32, tenant| {
                let line = Line { tenant: Some(tenant), ..Line::new("test", Actor::node()) };
                line.chained(Head { n: u64::from(n) - 1, ..Head::default() }, &[0; 32]).to_line()
            };
            let text = line(2 * number - 1, 1) + line(2 * number, if number == 1 { 2 } else { 11 }).as_str();
            disk.replace(&file(number), text.as_bytes()).expect("written");
        }
        let page = |tenant, before, max| {
            let (records, next) = search(&*disk, tenant, before, max, &|_| true).expect("read");
            (records.iter().map(|record| record.n).collect::<Vec<_>>(), next)
        };
        assert_eq!([page(1, u64::MAX, 3), page(1, 7, 3)], [(vec![11, 9, 7], Some(7)), (vec![5, 3, 1], None)]);
        assert_eq!([page(2, u64::MAX, 3), page(2, 5, 3)], [(vec![], Some(5)), (vec![2], None)]);
    }
}
