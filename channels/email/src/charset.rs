//! Turns bytes into text when their label may be missing or wrong.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{BIG5, EUC_JP, EUC_KR, Encoding, GB18030, GBK, ISO_2022_JP, SHIFT_JIS, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

/// How many bytes the detector looks at.
const SAMPLE_BYTES: usize = 16 << 10;
/// Non-ASCII bytes from which a guess overrules a label that decodes without errors.
const CONVINCING_BYTES: usize = 24;

/// Decodes `bytes`, trusting `label` unless the bytes contradict it.
pub fn decode(bytes: &[u8], label: Option<&str>) -> String {
    let label = label.unwrap_or_default().trim().to_ascii_lowercase();
    if matches!(label.as_str(), "hz" | "hz-gb-2312") {
        return hz(bytes);
    }
    if label.ends_with("utf-7")
        && let Some(decoder) = mail_parser::decoders::charsets::map::charset_decoder(b"utf-7")
    {
        return decoder(bytes);
    }
    choose(bytes, known(&label)).decode(bytes).0.into_owned()
}

fn known(label: &str) -> Option<&'static Encoding> {
    match label {
        "cp936" | "ms936" | "euc-cn" => Some(GBK),
        "cp950" => Some(BIG5),
        "cp932" => Some(SHIFT_JIS),
        "cp949" => Some(EUC_KR),
        // Beside 8-bit text, this label only says that the sender did not know.
        "us-ascii" | "ascii" => None,
        _ => Encoding::for_label_no_replacement(label.as_bytes()),
    }
}

fn choose(bytes: &[u8], labelled: Option<&'static Encoding>) -> &'static Encoding {
    if let Some(wide) = labelled.filter(|label| [UTF_16LE, UTF_16BE].contains(label)) {
        return wide;
    }
    if bytes.is_ascii() && bytes.windows(2).any(|pair| pair == b"\x1b$") {
        return ISO_2022_JP;
    }
    let fits = |encoding: &&'static Encoding| encoding.decode_without_bom_handling_and_without_replacement(bytes).is_some();
    let is_cjk = |encoding: &'static Encoding| [GBK, GB18030, BIG5, SHIFT_JIS, EUC_JP, EUC_KR].contains(&encoding);
    let eight_bit = bytes.iter().filter(|byte| !byte.is_ascii()).count();
    // A few Chinese characters can be valid UTF-8 by chance.
    if let Some(label) = labelled.filter(|label| is_cjk(label) && eight_bit < 6).filter(fits) {
        return if std::str::from_utf8(bytes).is_ok_and(|text| text.chars().any(|c| c.len_utf8() == 3)) { UTF_8 } else { label };
    }
    let damaged: usize = bytes.utf8_chunks().map(|chunk| chunk.invalid().len()).sum();
    if damaged * 10 <= eight_bit {
        return UTF_8;
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    let sample = &bytes[bytes.iter().position(|byte| !byte.is_ascii()).unwrap_or(0).saturating_sub(64)..];
    detector.feed(&sample[..sample.len().min(SAMPLE_BYTES)], sample.len() <= SAMPLE_BYTES);
    let guess = detector.guess(None, Utf8Detection::Deny);
    let is_overruled = |label| (label == WINDOWS_1252 || is_cjk(label)) && is_cjk(guess) && eight_bit >= CONVINCING_BYTES;
    match labelled {
        Some(label) if fits(&label) && !is_overruled(label) => label,
        // One broken character should not turn a Chinese text into a Latin one.
        Some(label) if is_cjk(label) && !is_cjk(guess) && eight_bit >= CONVINCING_BYTES => label,
        _ => guess,
    }
}

/// RFC 1843: GB2312 in seven bits, between `~{` and `~}`.
fn hz(bytes: &[u8]) -> String {
    let (mut gb, mut is_chinese, mut rest) = (Vec::with_capacity(bytes.len()), false, bytes);
    while let [first, tail @ ..] = rest {
        rest = match (first, tail) {
            (b'~', [mode @ (b'{' | b'}'), tail @ ..]) => {
                is_chinese = *mode == b'{';
                tail
            }
            (b'~', [b'\n', tail @ ..] | [b'\r', b'\n', tail @ ..]) => tail,
            (0x21..=0x7e, [second, tail @ ..]) if is_chinese => {
                gb.extend([first | 0x80, second | 0x80]);
                tail
            }
            (b'~', [b'~', tail @ ..]) | (_, tail) => {
                gb.push(*first);
                tail
            }
        };
    }
    GBK.decode(&gb).0.into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_overrule_a_wrong_label() {
        let texts = [
            (GBK, "您好，我上周购买的电热水壶还没有发货，请帮我查一下订单。"),
            (BIG5, "您好，我上週購買的電熱水壺還沒有出貨，請幫我查一下訂單。"),
            (ISO_2022_JP, "こんにちは。注文した商品がまだ届いていません。"),
            (UTF_8, "您好，我的订单还没有发货。"),
        ];
        for (encoding, text) in texts {
            for label in
                [None, Some("utf-8"), Some("us-ascii"), Some("iso-8859-1"), Some("gb2312"), Some("big5"), Some("x-unknown")]
            {
                assert_eq!(decode(&encoding.encode(text).0, label), text, "{} labelled {label:?}", encoding.name());
            }
        }
    }

    #[test]
    fn a_right_label_is_believed() {
        assert_eq!(decode(b"caf\xe9", Some("iso-8859-1")), "café");
        assert_eq!(decode(&GBK.encode("联通").0, Some("GB2312")), "联通");
        assert_eq!(decode(&GBK.encode("学习").0, Some("gbk")), "学习");
        assert_eq!(decode(b"~{Dc:C~} ~~ a~\r\nb", Some("HZ-GB-2312")), "你好 ~ ab");
        assert_eq!(decode(&["退款申请已经提交".as_bytes(), b"\xe5"].concat(), Some("utf-8")), "退款申请已经提交\u{fffd}");
    }
}
