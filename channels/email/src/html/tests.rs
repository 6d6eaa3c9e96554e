//! What a reader of the sender's mail sees is what both views say. Expected values follow the HTML and CSS standards.

use crate::sanitise::{sanitise, sanitised, sanitised_mail};
use crate::{Message, Quoting};

fn mail(html: &str) -> Message {
    Message::parse(format!("Content-Type: text/html; charset=utf-8\n\n{html}").as_bytes()).expect("readable")
}

fn formatted(message: &Message) -> String {
    sanitise(message.html.as_ref().expect("a formatted view"), &[]).html
}

/// Each case is the source, its text and its formatted view.
fn assert_views(cases: &[(&str, &str, &str)]) {
    for (source, text, html) in cases {
        let message = mail(source);
        assert_eq!(message.text, *text, "{source}");
        assert_eq!(formatted(&message), format!("<div>{html}</div>"), "{source}");
        assert_eq!(sanitised_mail(html).as_deref(), Some(*html), "a second pass");
    }
}

fn assert_texts(cases: &[(&str, &str)]) {
    for (source, text) in cases {
        assert_eq!(mail(source).text, *text, "{source}");
    }
}

#[test]
fn a_corrected_order_shows_its_corrections() {
    let message = mail(
        "<table><tr><td>Item</td><td>Qty</td></tr><tr><td>Mug</td><td><s>20</s>12</td></tr>\
         <tr><td><del>Plate</del></td><td><del>40</del></td></tr></table>\n<div>Please send <strike>200</strike> 120</div>\n\
         <div>数量改为 <span style=\"text-decoration: line-through;\">200</span> 120 件</div>",
    );
    assert_eq!(message.text, "Item | Qty\nMug | ~~20~~12\n~~Plate~~ | ~~40~~\n\nPlease send ~~200~~ 120\n数量改为 ~~200~~ 120 件");
    for part in ["<td><s>20</s>12</td>", "<td><s>Plate</s></td>", "send <s>200</s> 120", "数量改为 <s>200</s> 120 件"] {
        assert!(formatted(&message).contains(part), "{part}");
    }
}

#[test]
fn a_return_keeps_the_meaning_of_its_layout() {
    let message = mail(
        "<div style=\"display:none\">preheader</div>\n<p>标红的退货，其余保留</p><div><font color=\"#ff0000\">杯子</font></div><div>盘子</div>\n\
         <table><tr><td>Item</td><td>Size</td><td>Qty</td></tr><tr><td rowspan=2>Shoe</td><td>38</td><td>40</td></tr>\
         <tr><td>39</td><td>42</td></tr></table>\n<table><tr><td>weight</td><td>fee</td></tr><tr><td>< 2 kg</td><td>8</td></tr></table>\n\
         <ol type=a><li>refund<li>exchange</ol>I choose b",
    );
    let text = "标红的退货，其余保留\n\n[🔴 杯子]\n盘子\n\nItem | Size | Qty\nShoe | 38 | 40\nShoe | 39 | 42\n\nweight | fee\n< 2 kg | 8\n\n\
                a. refund\nb. exchange\nI choose b";
    assert_eq!(message.text, text);
    let html = formatted(&message);
    for part in ["<font color=\"red\">杯子</font>", "<td rowspan=\"2\">", "&lt; 2 kg", "<ol type=\"a\">"] {
        assert!(html.contains(part) && !html.contains("preheader"), "{html}");
    }
}

#[test]
fn a_stroke_reaches_as_far_as_in_a_browser() {
    assert_views(&[
        ("<del>a <b>b</b> <s>c</s></del> d", "~~a b c~~ d", "<s>a <b>b</b> c</s> d"),
        ("<s>1</s> <s>2</s>", "~~1 2~~", "<s>1</s> <s>2</s>"),
        ("<s>a<br>b</s>", "~~a~~\n~~b~~", "<s>a</s><br><s>b</s>"),
        ("<u style='TEXT-DECORATION: underline Line-Through !important'>a</u>", "~~a~~", "<s><u>a</u></s>"),
        (
            "<div style='text-decoration-line:line-through'><p style='text-decoration:none'>a</div>b",
            "~~a~~\n\nb",
            "<div><p><s>a</s></p></div>b",
        ),
        ("<s style='text-decoration:none'>a</s>", "a", "a"),
        ("<i style='font-family:\"a;text-decoration:line-through\";/*display:none*/'>a</i>", "a", "<i>a</i>"),
        ("<span class='a old'>9</span>8<style><!-- p, .old { text-decoration: line-through } --></style>", "~~9~~8", "<s>9</s>8"),
        ("<p><s>a<p>b</s> c", "~~a~~\n\n~~b~~ c", "<p><s>a</s></p><p><s>b</s> c</p>"),
        ("<b><s>a</b>b</s>c", "~~ab~~c", "<b><s>a</s></b><s>b</s>c"),
        (
            "<table><tr style='text-decoration:line-through'> <td>a<td>1<tr><td><s>b<td>2</table>",
            "~~a~~ | ~~1~~\n~~b~~ | 2",
            "<table><tr> <td><s>a</s></td><td><s>1</s></td></tr><tr><td><s>b</s></td><td>2</td></tr></table>",
        ),
    ]);
}

#[test]
fn hidden_text_is_in_neither_view() {
    for hiding in [
        "hidden",
        "class=preview",
        "id=first",
        "style='DISPLAY : none !important; display: block'",
        "style='visibility:hidden'",
        "style='opacity:0.0'",
        "style='font-size:0'",
        "style='font-size:1px'",
        "style='color:transparent'",
        "style='max-height:0px;overflow:hidden'",
    ] {
        let message = mail(&format!("<style>div.preview, #first {{ display: none }}</style><div {hiding}>x<p><b>x</b></div>shown"));
        assert_eq!(message.text, "shown", "{hiding}");
        assert!(!formatted(&message).contains('x'), "{hiding}");
    }
    assert_eq!(sanitised("<p hidden>unfolds on a click").as_deref(), Some("<p>unfolds on a click</p>"), "a saved web page");
}

#[test]
fn hiding_takes_no_visible_text_with_it() {
    for source in [
        "<p hidden>x<div>shown</div>",
        "<dl><dt hidden>x<dt>shown</dl>",
        "<table><tr><td><span hidden>x<td>shown</table>",
        "<table><tr><td style='height:0;overflow:hidden'>shown</table>",
        "<img hidden><input type=hidden style='display:none'><br hidden>shown",
        "<template>x</template>shown",
        "<div style='font-size:0'><div style='font-size:14px'>shown",
        "<style>td p { font-size: 14px }</style><div style='font-size:0'><p>shown",
        "<div style='visibility:hidden'>x<b style='visibility:visible'>shown",
        "<style>@media print { a { color: red } p { display: none } }</style><style media=print>p { display: none }</style><p>shown",
        "<style>.b { display: none } .a { display: block } p { display: none }</style><p class='a b'>shown",
        "<div style='opacity:0.5;max-height:0;font-size:0.9em;color:white'>shown",
    ] {
        assert_eq!(mail(source).text, "shown", "{source}");
    }
    let parts = "--m\nContent-Type: text/html\n\n<div hidden><!--\n--m\n\n<b>  shown\n--m--";
    let message = Message::parse(format!("Content-Type: multipart/mixed; boundary=m\n\n{parts}").as_bytes()).expect("readable");
    assert_eq!(formatted(&message), "<div></div><div>&lt;b&gt; \u{a0}shown</div>");
}

#[test]
fn colours_that_set_text_apart_survive() {
    for red in ["red", "DarkRed", "#F00", "#c00000", "rgb(255, 0, 0)", "rgba(230 20 20 / .9)", "hsl(0, 75%, 60%)"] {
        assert_views(&[(&format!("<span style='color:{red}'>a b</span> c"), "[🔴 a b] c", "<font color=\"red\">a b</font> c")]);
    }
    assert_views(&[
        ("<span style='background:#ff0'>a</span>b", "[🟡 a]b", "<mark data-color=\"yellow\">a</mark>b"),
        ("<font color=00b050><s>a</s><font color=black>b", "[🟢 ~~a~~]b", "<s><font color=\"green\">a</font></s>b"),
        ("<font color=#1f497d>a</font>b", "ab", "<font color=\"blue\">a</font>b"),
        ("<font color=red>all of it", "all of it", "<font color=\"red\">all of it</font>"),
        ("<span style='color:#333;background:url(//t.example/red) white'>a</span>b", "ab", "ab"),
        ("<font color='\"><script>'>a</font><mark data-color='\" onclick=\"a()'>b", "ab", "ab"),
    ]);
    assert_texts(&[("<table><tr><td>a<td bgcolor=#FFC7CE>1<tr><td>b<td>2</table>", "a | [🔴 1]\nb | 2")]);
}

#[test]
fn lists_count_as_the_sender_saw_them() {
    assert_views(&[
        ("<ol type=A start=26><li>x<li>y", "Z. x\nAA. y", "<ol start=\"26\" type=\"A\"><li>x</li><li>y</li></ol>"),
        ("<ol style='list-style:lower-roman inside' start=4><li>x", "iv. x", "<ol start=\"4\" type=\"i\"><li>x</li></ol>"),
        ("<ol reversed><li>x<li>y", "2. x\n1. y", "<ol reversed=\"\"><li>x</li><li>y</li></ol>"),
        ("<ol><li value=7>x<li hidden>-<li><p>y", "7. x\n\n8. y", "<ol><li value=\"7\">x</li><li><p>y</p></li></ol>"),
    ]);
    assert_texts(&[("<ol><li>x<ol type=a><li>y</ol></li><ul><li>z</ul><li>w", "1. x\n   a. y\n   * z\n2. w")]);
}

#[test]
fn cells_stay_in_their_columns() {
    for (rows, text) in [
        ("<td rowspan=2>N<td>1<td rowspan=2>9<tr><td>5<tr><td><td>6<td>7", "N | 1 | 9\nN | 5 | 9\n| 6 | 7"),
        ("<td colspan=2 rowspan=2>a<td>1<tr><td>2<tr><td>x<td>y<td>3", "a | a | 1\na | a | 2\nx | y | 3"),
        ("<td>a<td>b<td rowspan=2>c<tr><td>d", "a | b | c\nd | | c"),
        ("<td rowspan=0>a<td>1<tr><td>2<tbody><tr><td>b<td>3", "a | 1\na | 2\nb | 3"),
        ("<td colspan=2>Title<tr><td>a<td><p>1<p>2<tr><td>b<td hidden>x<td>3", "Title\na | 1 2\nb | 3"),
        ("<td>1 < 2<td title='a>b'>a <= b<tr><td>> 2 kg<td>&lt;b&gt;<!-- <td> -->", "1 < 2 | a <= b\n＞ 2 kg | <b>"),
        (
            "<td>a</div><td>$19<sup>99</sup><tr><td>b<td><a href=https://a.example>2</a>",
            "a | $19^99\nb | [2][1]\n\n[1]: https://a.example",
        ),
    ] {
        assert_eq!(mail(&format!("<div><table><tr>{rows}</table>")).text, text, "{rows}");
    }
}

#[test]
fn quotes_and_signatures_still_fold() {
    for ending in [
        "<div>On Mon, 7 Dec 2026, Shop &lt;<a href='mailto:care@shop.example'>care@shop.example</a>&gt; wrote:<br></div>\
         <blockquote><p>old<blockquote>older</blockquote></blockquote>",
        "<hr><div><font color=green><b>From:</b> Shop<br><b>Sent:</b> Monday</font><br><b>To:</b> Wei</div><p>old",
        "<div>------------------&nbsp;原始邮件&nbsp;------------------</div><div><b>发件人:</b>&nbsp;Shop</div><div>old</div>",
        "<div style='color:red'>-- <br>Wei<p>&nbsp;<p>+86 21 5555 0100</div>",
        "<table><tr><td>a<td>b<tr><td>c<td><blockquote>old</blockquote></table>",
    ] {
        let text = mail(&format!("<div>Send <s>2</s> 3</div><div><br></div>{ending}")).text;
        let new = Quoting::new(["Shop"], true).new_text(&text);
        assert!(new.starts_with("Send ~~2~~ 3") && !new.contains("old") && !new.contains("Wei") && !new.contains("Shop"), "{text}");
    }
    assert_texts(&[
        ("See <a href='https://a.example/x'>this</a><blockquote>a<p>b", "See [this][1]\n\n> a\n>\n> b\n\n[1]: https://a.example/x"),
        ("<div>a</div><div>&nbsp;</div><div>b<br></div><div>c</div><pre>  d\n e</pre>", "a\n\nb\nc\n\n  d\n e"),
    ]);
}

#[test]
fn a_plain_alternative_does_not_hide_the_marks() {
    let text = |plain: &str, html: &str| {
        let parts = format!("--a\n\n{plain}\n--a\nContent-Type: text/html\n\n{html}\n--a--");
        Message::parse(format!("Content-Type: multipart/alternative; boundary=a\n\n{parts}").as_bytes()).expect("readable").text
    };
    assert_eq!(text("Send 200 120", "Send <s>200</s> 120"), "Send ~~200~~ 120");
    assert_eq!(text("Send *120*", "Send <b>120</b><p hidden>a long preview line"), "Send *120*");
    assert_eq!(text("Send 2 3 to my new address", "Send <s>2</s> 3"), "Send 2 3 to my new address\n\nSend ~~2~~ 3");
}

#[test]
fn hostile_documents_are_read_and_stay_small() {
    for piece in [
        "<div>",
        "<blockquote>a",
        "<table><tr><td>",
        "<ol type=I start=3888><li>a",
        "<p><s><font color=red>a",
        "<b><div></b>",
        "<td colspan=99999 rowspan=99999>a",
        "<tr><td colspan=100 rowspan=0>a<td>b",
    ] {
        let source = format!("<table><tr><td>{}<s>退款</s>", piece.repeat(10_000));
        let message = mail(&source);
        assert!(message.text.contains("退款~~") && message.text.len() < 16 * source.len(), "{piece}");
        assert!(formatted(&message).len() < 4 * source.len(), "{piece}");
    }
    assert_eq!(mail(&format!("{}<p>1<p>2</p>3", "<div>".repeat(300))).text, "1\n2\n3");
    let too_many = mail(&format!("{}1<td>2", "<b>".repeat(200_001)));
    assert_eq!(too_many.text.trim(), "1 2");
    assert!(too_many.html.is_none());
}

/// A forward is sanitised again by the next reader, so the result must not depend on how often that is done.
#[test]
fn any_mix_of_tags_gives_a_stable_result() {
    let pieces: Vec<_> = "a|1 | |&nbsp;|<p>|</p>|<div>|</div>|<s>|</s>|<b>|</b>|<span hidden>|<span dir=rtl>|</span>|<font color=red>|</font>|\
                          <mark>|</mark>|<table>|</table>|<tbody>|<tr>|</tr>|<td rowspan=2>|<td colspan=2>|</td>|<caption>|<ol type=a>|</ol>|\
                          <li>|<dd>|<br>|<hr>|<img>|<img alt=i>|<img src=cid:logo>|<a href=tel:1>|</a>|<blockquote>|<pre>|<h1>|<sup>|\
                          <b hidden>|<p hidden>|<i style=font-size:0>|<tr style=text-decoration:line-through>"
        .split('|')
        .collect();
    for seed in 0u32..5_000 {
        let choices = blake3::hash(&seed.to_le_bytes());
        let source: String = choices.as_bytes().iter().map(|choice| pieces[usize::from(*choice) % pieces.len()]).collect();
        let source = "<div>".repeat(if seed % 10 == 0 { 96 } else { 0 }) + &source;
        let once = sanitised_mail(&source).expect("cheap");
        assert_eq!(sanitised_mail(&once).as_ref(), Some(&once), "{source}");
        assert_eq!(mail(&source).text.matches("~~").count() % 2, 0, "{source}");
    }
}

#[test]
fn real_mail_keeps_its_words() {
    let Some(root) =
        std::env::var_os("TIDEGATE_DATA").map(|root| std::path::Path::new(&root).join("email")).filter(|root| root.exists())
    else {
        return println!("SKIPPED: TIDEGATE_DATA names no directory with email");
    };
    let mut paths = vec![root];
    let mut compared = 0;
    while let Some(path) = paths.pop() {
        if let Ok(entries) = std::fs::read_dir(&path) {
            paths.extend(entries.map(|entry| entry.expect("an entry").path()));
            continue;
        }
        let message = Message::parse(&std::fs::read(&path).expect("a file")).unwrap_or_default();
        let Some(document) = &message.html else { continue };
        let text = document.plain_text().text;
        let stripped = mail_parser::decoders::html::html_to_text(&message.html_source.replace('<', " <"));
        for word in stripped.split(|c: char| !c.is_alphanumeric()) {
            assert!(text.contains(word), "{word} of {}", path.display());
        }
        compared += 1;
    }
    assert!(compared >= 10, "{compared}");
}
