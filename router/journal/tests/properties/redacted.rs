//! Redaction: one group's records are overwritten, and all others keep their bytes and positions, whenever the power is cut.

use tidegate_journal::{FaultyDisk, Journal, Position, redact};

use crate::support::{Sent, read_all, small_options, write};

const GONE: u32 = 1;

fn blank(group: u32, payload: &mut [u8]) -> bool {
    if group == GONE {
        payload.fill(0);
    }
    group == GONE
}

fn blanked(sent: &Sent) -> Sent {
    if sent.group == GONE { Sent { group: 0, index: sent.index, payload: vec![0; sent.payload.len()] } } else { sent.clone() }
}

#[test]
fn a_cut_at_any_step_leaves_each_record_old_or_blank_and_the_writer_goes_on() {
    for steps in 0..1_000 {
        let disk = FaultyDisk::new(steps);
        let (journal, _) = Journal::open(disk.clone(), small_options(1)).expect("a journal");
        let mut writer = journal.writer().expect("the writer");
        let mut sent: Vec<_> = (0..60).map(|ordinal| Sent::new(1, ordinal, 0, 501)).collect();
        let mut positions = write(&mut writer, &sent);
        assert!(writer.position().segment > 2);
        disk.halt_after(steps);
        let is_done = (1..=writer.position().segment).all(|number| redact(&mut writer, number, blank).is_ok());
        if is_done {
            disk.halt_after(1_000_000);
            sent = sent.iter().map(blanked).collect();
            sent.push(Sent::new(1, 62, 0, 100));
            positions.extend(write(&mut writer, &sent[60..]));
            assert_eq!(read_all(&journal, Position::START), (positions.iter().copied().zip(sent.clone()).collect(), Vec::new()));
        }
        drop((writer, journal));
        disk.power_cut(steps);
        let (journal, recovery) = Journal::open(disk, small_options(1)).expect("a journal");
        let (records, holes) = read_all(&journal, Position::START);
        assert!(recovery.is_whole() && holes.is_empty(), "{steps}: {recovery}");
        assert_eq!(records.iter().map(|(position, _)| *position).collect::<Vec<_>>(), positions, "{steps}");
        assert!(records.iter().zip(&sent).all(|((_, read), sent)| read == sent || *read == blanked(sent)), "{steps}");
        if is_done {
            assert!(steps > 10, "{steps}");
            return;
        }
    }
    panic!("it never finished");
}
