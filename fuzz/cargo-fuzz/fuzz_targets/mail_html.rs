//! libFuzzer wrapper of the target `mail_html`; written by `wrap`.
#![no_main]

// A panic that the code catches itself is no finding; any other still ends the run.
libfuzzer_sys::fuzz_target!(init: std::panic::set_hook(Box::new(|panic| eprintln!("{panic}"))), |data: &[u8]| tidegate_fuzz::targets::email::mail_html(data));
