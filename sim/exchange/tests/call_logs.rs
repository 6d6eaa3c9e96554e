//! Call logs of any layout, and Asterisk's, become the right contacts.

use std::io::Cursor;
use tidegate_exchange::calls;
use tidegate_exchange::problem::Language;
use tidegate_exchange::table::{Options, Source};
use tidegate_sim::calibrate::read::{Limits, Mapping, Sink, Zone};
use tidegate_sim::calibrate::{Ended, Names, Observed};

/// Each contact as a line of text.
#[derive(Default)]
struct Kept(Names, Vec<String>);

impl Sink for Kept {
    fn names(&mut self) -> &mut Names {
        &mut self.0
    }

    fn take(&mut self, contact: Observed) {
        let seconds = contact.asked.of_day_ms() / 1_000;
        let time = format!("{} {:02}:{:02}:{:02}", contact.asked.day().date(), seconds / 3_600, seconds / 60 % 60, seconds % 60);
        let (wait, agent) =
            (contact.waited_ms().unwrap_or(0) / 1_000, contact.agent.map_or("nobody", |agent| self.0.agent_name(agent)));
        let end = match contact.ended {
            Ended::Served { service, .. } => format!("{agent} for {}", service.map_or(0, |service| service.length_ms() / 1_000)),
            _ => "abandoned".to_owned(),
        };
        self.1.push(format!("{time} {} waits {wait}, {end}", self.0.class_name(contact.class)));
    }
}

/// The contacts, and what was understood or found.
fn read(text: &str, map: &str) -> (Vec<String>, String) {
    let (mut source, mut kept) = (Source::new(Cursor::new(text.to_owned()), "f"), Kept::default());
    let mapping = Mapping::parse([map]).expect("a mapping");
    let told = match calls::read(&mut source, &Options::default(), &mapping, &Zone::default(), Limits::default(), &mut kept) {
        Ok((report, understood)) => {
            assert_eq!(report.contacts + report.ignored + report.rejected, report.rows, "{text}");
            understood.lines(Language::English).into_iter().chain(report.findings.iter().map(ToString::to_string)).collect()
        }
        Err(error) => vec![error.to_string()],
    };
    kept.1.sort();
    (kept.1, told.join("\n"))
}

const CALLS: [&str; 2] = ["2026-04-13 23:59:50 sales waits 20, PJSIP/7 for 185", "2026-04-14 00:01:00 sales waits 45, abandoned"];

#[test]
fn layouts_give_the_same_contacts() {
    for (text, map) in [
        (
            "Date,Time,Queue,Agent Name,Answered (Y/N),Wait,Talk Time,ACW\n4/13/2026,11:59:50 PM,sales,PJSIP/7,Y,0:20,00:03:00,5\n\
             4/14/2026,12:01:00 AM,sales,,N,0:45,-,\n",
            "",
        ),
        (
            "日期;时间;技能组;坐席;接通时间;挂断时间\n2026/4/13;23:59:50;sales;PJSIP/7;00:00:10;00:03:15\n2026/4/14;0:01:00;sales;;;0:01:45\n",
            "",
        ),
        (
            "A,B,C,D,E,F,G\n2026-04-13,23:59:50,sales,PJSIP/7,ok,20,185\n2026-04-14,00:01:00,sales,,Missed,45,\n",
            "date=A,time=B,class=C,agent=D,outcome=E,served=OK,wait_s=F,handle_s=G",
        ),
        (
            "start,queue,agent,Abandoned,wait (ms),duration\n1776124790,sales,PJSIP/7,0,20000,185.0\n1776124860,sales,NULL,1,45000,0\n",
            "",
        ),
    ] {
        let (contacts, told) = read(text, map);
        assert_eq!(contacts, CALLS, "{text}\n{told}");
    }
}

#[test]
fn what_a_log_lacks_is_said() {
    for (text, expected) in [
        ("when,wait_s\n2026-04-13 09:00,5\n", "name it with --map time=COLUMN"),
        ("date,wait_s\n2026-04-13,5\n2026-04-13,6\n", "--map date=COLUMN,time=COLUMN"),
        ("Date,Time,Calls\n2026-04-13,09:00,41\n", "these are volumes by interval"),
        ("time,wait_s\n03/04/2026 09:00,5\n", "--dates dmy"),
        ("time,handle_s\n2026-04-13 09:00,5\n", "no column for the wait"),
        ("Opened,Status\n2026-04-13 09:00,Closed\n", "every contact counts as answered"),
        ("time,Wait\r\n2026-04-13 09:00,5\r\n2026-04-13 09:01,6\r\n2026-04-13 09:02,soon\r\n", "f:4: Wait: found “soon”"),
    ] {
        let (_, told) = read(text, "");
        assert!(told.contains(expected), "{text}\n{told}");
    }
}

#[test]
fn an_asterisk_queue_log() {
    let enter = "1776124700|NONE|NONE|NONE|QUEUESTART|\n1776124790|10.1|sales|NONE|ENTERQUEUE||5550100|1\n\
                 1776124805|10.1|sales|PJSIP/8|RINGNOANSWER|15000\n1776124810|10.1|sales|PJSIP/7|CONNECT|20|10.3|4\n";
    let abandon = "1776124860|10.4|sales|NONE|ENTERQUEUE||anonymous|1\n1776124905|10.4|sales|NONE|ABANDON|1|1|45\n";
    let waiting = "1776124999|10.5|sales|NONE|ENTERQUEUE||5550101|1\n";
    for end in [
        "COMPLETECALLER|20|185|1",
        "BLINDTRANSFER|200|office|20|185|1",
        "ATTENDEDTRANSFER|LINK|a|b|20|185|1",
        "TRANSFER|200|office",
    ] {
        let (contacts, told) = read(&format!("{enter}{abandon}1776124995|10.1|sales|PJSIP/7|{end}\n{waiting}"), "");
        assert_eq!(contacts, CALLS, "{end}\n{told}");
        assert!(told.contains("Asterisk queue_log") && told.ends_with("never ends in the log: 1"), "{told}");
    }
    let rotated = "1776124905|10.4|sales|NONE|EXITWITHKEY|9|1|1|45\n1776124995|10.1|sales|PJSIP/7|COMPLETEAGENT|20|185|1\n";
    let (contacts, told) = read(rotated, "");
    assert_eq!(contacts, CALLS, "{told}");
    assert!(told.contains("count as abandoned: 1"), "{told}");
}

#[test]
fn asterisk_call_detail_records() {
    let row = |channel: u8, agent: &str, app: &str, start: &str, seconds: &str, disposition: &str| {
        format!(
            "\"\",\"5550100\",\"600\",\"in\",\"\"\"A\"\" <5550100>\",\"PJSIP/trunk-0{channel}\",\"{agent}\",\"{app}\",\"sales,t\",\
             \"2026-04-{start}\",,,{seconds},\"{disposition}\",\"DOCUMENTATION\",\"10.{channel}\",\"\"\n"
        )
    };
    let text = [
        row(1, "PJSIP/8-02", "Queue", "13 23:59:50", "15,0", "NO ANSWER"),
        row(4, "", "Queue", "14 00:01:00", "45,45", "ANSWERED"),
        row(1, "PJSIP/7-03", "Queue", "14 00:00:06", "189,185", "ANSWERED"),
        row(5, "PJSIP/trunk-06", "Dial", "14 00:05:00", "60,50", "ANSWERED"),
    ];
    let (contacts, told) = read(&text.concat(), "");
    assert_eq!(contacts, CALLS, "{told}");
    assert!(told.contains("Asterisk CDR"), "{told}");
}
