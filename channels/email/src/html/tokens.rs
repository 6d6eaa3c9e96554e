//! Reads HTML with a browser's tokeniser, at a bounded cost.

use super::style::Sheet;
use super::tree::{Builder, Document};
use html5ever::tendril::StrTendril;
use html5ever::tokenizer::states::RawKind;
use html5ever::tokenizer::{BufferQueue, Tag, TagKind, Token, TokenSink, TokenSinkResult, Tokenizer, TokenizerOpts};
use std::cell::RefCell;

const BYTES_MAX: usize = 2 << 20;
const TAGS_MAX: usize = 200_000;
/// The tokeniser compares each attribute of a tag with all before it. This bounds those comparisons.
const COMPARISONS_MAX: usize = 200_000_000;
const CHUNK_BYTES: usize = 4_096;

/// Parses the HTML parts of one message, which share the limits.
pub(crate) struct Parser {
    bytes_left: usize,
    tags_left: usize,
    comparisons_left: usize,
    keeps_hidden: bool,
}

impl Default for Parser {
    fn default() -> Self {
        Self { bytes_left: BYTES_MAX, tags_left: TAGS_MAX, comparisons_left: COMPARISONS_MAX, keeps_hidden: false }
    }
}

impl Parser {
    /// For a saved web page, whose size the caller limits. Its hidden text stays, because a click would have unfolded it.
    pub(crate) fn for_page() -> Self {
        Self { bytes_left: usize::MAX, tags_left: usize::MAX, keeps_hidden: true, ..Self::default() }
    }

    /// None if it would cost too much to read.
    pub(crate) fn parse(&mut self, html: &str) -> Option<Document> {
        self.bytes_left = self.bytes_left.checked_sub(html.len())?;
        let tokens = self.tokenise(html)?;
        let mut builder = Builder::new(Sheet::parse(&tokens.css), self.keeps_hidden);
        for piece in tokens.pieces {
            match piece {
                Piece::Text(text) => builder.text(&text),
                Piece::Tag(tag) if tag.kind == TagKind::EndTag => builder.end(&tag.name),
                Piece::Tag(tag) => builder.start(&tag),
            }
        }
        Some(Document { nodes: builder.finish(), source_bytes: html.len() })
    }

    fn tokenise(&mut self, mut html: &str) -> Option<Tokens> {
        let tokenizer = Tokenizer::new(Sink::default(), TokenizerOpts::default());
        let input = BufferQueue::default();
        while !html.is_empty() {
            let chunk = &html[..html.floor_char_boundary(CHUNK_BYTES)];
            let separators = chunk.bytes().filter(|byte| byte.is_ascii_whitespace() || b"/\"'".contains(byte)).count();
            let pending = tokenizer.sink.0.borrow().pending;
            self.comparisons_left = self.comparisons_left.checked_sub(pending * separators)?;
            tokenizer.sink.0.borrow_mut().pending += separators;
            input.push_back(StrTendril::from_slice(chunk));
            // The sink never pauses the tokeniser.
            let _done = tokenizer.feed(&input);
            self.tags_left = self.tags_left.checked_sub(std::mem::take(&mut tokenizer.sink.0.borrow_mut().new_tags))?;
            html = &html[chunk.len()..];
        }
        tokenizer.end();
        Some(tokenizer.sink.0.take())
    }
}

enum Piece {
    Text(String),
    Tag(Tag),
}

/// Where text goes.
#[derive(Default)]
enum Target {
    #[default]
    Body,
    StyleSheet,
    /// Inside a script or the like.
    Nowhere,
}

/// All tokens are read first, because a style sheet also applies to what stands before it.
#[derive(Default)]
struct Tokens {
    pieces: Vec<Piece>,
    css: String,
    target: Target,
    /// The tags of this chunk.
    new_tags: usize,
    /// An upper estimate of the attributes of the tag that is being read.
    pending: usize,
}

#[derive(Default)]
struct Sink(RefCell<Tokens>);

impl TokenSink for Sink {
    type Handle = ();

    fn process_token(&self, token: Token, _line: u64) -> TokenSinkResult<()> {
        let tokens = &mut *self.0.borrow_mut();
        if !matches!(token, Token::ParseError(_)) {
            tokens.pending = 0;
        }
        match token {
            Token::CharacterTokens(text) => match (&tokens.target, tokens.pieces.last_mut()) {
                (Target::Body, Some(Piece::Text(last))) => last.push_str(&text),
                (Target::Body, _) => tokens.pieces.push(Piece::Text(text.to_string())),
                (Target::StyleSheet, _) => tokens.css.push_str(&text),
                (Target::Nowhere, _) => {}
            },
            Token::TagToken(tag) => {
                let is_raw = matches!(&*tag.name, "script" | "style" | "title" | "iframe" | "noembed" | "noframes");
                if is_raw && tag.kind == TagKind::StartTag && !tag.self_closing {
                    let is_for_screens = attribute(&tag, "media").is_none_or(|media| ["", "all", "screen"].contains(&media));
                    tokens.target = if &*tag.name == "style" && is_for_screens { Target::StyleSheet } else { Target::Nowhere };
                    return TokenSinkResult::RawData(RawKind::Rawtext);
                }
                tokens.target = Target::Body;
                tokens.new_tags += 1;
                tokens.pieces.push(Piece::Tag(tag));
            }
            _ => {}
        }
        TokenSinkResult::Continue
    }
}

pub(super) fn attribute<'a>(tag: &'a Tag, name: &str) -> Option<&'a str> {
    tag.attrs.iter().find(|attribute| &*attribute.name.local == name).map(|attribute| attribute.value.trim())
}
