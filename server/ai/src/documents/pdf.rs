//! The text of a PDF, from Poppler's `pdftotext` in a process with limits on time, memory and output.

use super::{TEXT_BYTES_MAX, break_line, pdf_layout, too_long};
use icu_normalizer::ComposingNormalizerBorrowed;
use std::io::{self, Read, Write as _};
use std::process::{Command, Stdio};
use std::time::Duration;
use tidegate_answers::Splitter;

const TIME_MAX: Duration = Duration::from_secs(20);

/// Returns how many pages have no text.
pub(super) fn read(bytes: &[u8], splitter: &mut Splitter) -> Result<usize, String> {
    if !bytes.windows(5).take(1_024).any(|start| start == b"%PDF-") {
        return Err("the file is not a PDF".into());
    }
    let (text, mut empty_pages) = (extract(bytes)?, 0);
    if !text.contains(char::is_alphabetic) {
        return Err("the PDF has no text; if it is scanned, run text recognition (OCR) on it first".into());
    }
    for (number, page) in (1..).zip(text.split_terminator('\u{c}')) {
        splitter.page(number);
        empty_pages += usize::from(page.trim().is_empty());
        page.split("\n\n").for_each(|lines| splitter.paragraph(&unwrapped(lines)));
    }
    Ok(empty_pages)
}

fn unwrapped(lines: &str) -> String {
    let mut paragraph = String::new();
    for letter in lines.chars() {
        match letter {
            '\n' => break_line(&mut paragraph),
            // Fonts map glyphs back to radicals and ligatures, which look like what people type and are not.
            '\u{2f00}'..='\u{2fdf}' | '\u{f900}'..='\u{fb06}' => {
                paragraph.push_str(&ComposingNormalizerBorrowed::new_nfkc().normalize(&letter.to_string()));
            }
            _ => paragraph.push(letter),
        }
    }
    paragraph
}

fn extract(bytes: &[u8]) -> Result<String, String> {
    let mut command = Command::new("pdftotext");
    command.args(["-bbox-layout", "-enc", "UTF-8", "-", "-"]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child =
        command.spawn().map_err(|error| format!("pdftotext cannot be started ({error}); install poppler-utils on every node"))?;
    // Before it has any input.
    #[cfg(target_os = "linux")]
    limit(&child);
    let (input, output, mut errors) = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let (done, finished) = std::sync::mpsc::sync_channel(1);
    let (text, errors) = std::thread::scope(|scope| {
        scope.spawn(move || input.map(|mut input| input.write_all(bytes)));
        scope.spawn(move || done.send(output.map(|output| pdf_layout::text(output, TEXT_BYTES_MAX)).unwrap_or_default()));
        let errors = scope.spawn(move || {
            let first = head(errors.as_mut(), 4_096);
            let _drained = errors.as_mut().map(|rest| io::copy(rest, &mut io::sink()));
            first
        });
        let text = finished.recv_timeout(TIME_MAX).ok();
        if text.as_ref().is_none_or(|text: &String| text.len() > TEXT_BYTES_MAX) {
            let _may_have_ended = child.kill();
        }
        (text, errors.join().unwrap_or_default())
    });
    match (text, child.wait().ok().and_then(|status| status.code())) {
        (Some(text), _) if text.len() > TEXT_BYTES_MAX => Err(too_long()),
        _ if errors.contains("Missing language pack") => Err("the PDF's fonts need poppler-data; install it on every node".into()),
        (Some(text), Some(0)) => Ok(text),
        (_, code) if code == Some(3) || errors.contains("Incorrect password") => {
            Err("the PDF is encrypted; save a copy without a password".into())
        }
        (_, None) => Err("the PDF takes too much time or memory to read; split it".into()),
        _ => Err("the PDF is damaged; export it again".into()),
    }
}

fn head(pipe: Option<impl Read>, bytes_max: usize) -> String {
    let mut bytes = Vec::new();
    let _judged_by_the_exit_code = pipe.map(|pipe| pipe.take(bytes_max as u64).read_to_end(&mut bytes));
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Eight seconds of processor time, 1 GiB, and no core dump.
#[cfg(target_os = "linux")]
fn limit(child: &std::process::Child) {
    use rustix::process::{Pid, Resource, Rlimit, prlimit};
    for (resource, most) in [(Resource::Cpu, 8), (Resource::As, 1 << 30), (Resource::Core, 0)] {
        if let Err(error) = prlimit(Some(Pid::from_child(child)), resource, Rlimit { current: Some(most), maximum: Some(most) }) {
            tracing::warn!(%error, ?resource, "a limit of pdftotext cannot be set");
        }
    }
}
