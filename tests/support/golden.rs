//! A golden node's log, unpacked: two hours of a real day as a version of the deciding code wrote them.

use flate2::read::GzDecoder;
use std::fs;
use std::io::Read;
use std::path::Path;

/// Puts the log, the watermark and the snapshot of `tests/golden/vVERSION/node` into a directory.
pub fn unpack(version: u32, dir: &Path) {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/golden/v{version}/node"));
    for file in fs::read_dir(golden).expect("the golden node") {
        let path = file.expect("a golden file").path();
        let bytes = fs::read(&path).expect("a golden file");
        let name = path.file_name().and_then(|name| name.to_str()).expect("UTF-8").to_owned();
        match name.strip_suffix(".gz") {
            Some(plain) => {
                let mut whole = Vec::new();
                GzDecoder::new(&bytes[..]).read_to_end(&mut whole).expect("packed by gzip");
                fs::write(dir.join(plain), whole).expect("unpacked");
            }
            None if name == "watermark" => fs::write(dir.join(name), bytes).expect("copied"),
            None => {}
        }
    }
}
