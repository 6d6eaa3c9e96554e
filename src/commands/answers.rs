//! `tidegate answers`: a FAQ before it goes live: what is wrong with its file, what it answers to a question, and what it would have done with
//! yesterday's customers.
//!
//! Nothing is sent anywhere, unless `ask` is given an embedding model or `compare` is allowed to use models.

use super::said::{Listener, Place, Said, listen};
use super::{heard, print_json};
use crate::cli::embeddings::Embeddings;
use crate::cli::{Answers as Command, Faq as File};
use crate::failure::Failure;
use crate::say::Lang;
use serde_json::json;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::Path;
use std::sync::Arc;
use tidegate_ai::mind::Question;
use tidegate_ai::{Answer, Answerer, Answering, Audience, Faqs, Finding as Outcome, Matching};
use tidegate_ai_agents::{DOWNLOAD_BYTES, HUGGING_FACE, ModelSource, embedder_in, install_model};
use tidegate_answers::Thresholds;
use tidegate_answers::answer::Answers;
use tidegate_answers::classify::Totals;
use tidegate_answers::containment::{Containment, End, Talk};
use tidegate_answers::dialogue::{Dialogue, Patience, Turn};
use tidegate_answers::faq::{Action, Faq, Finding};
use tidegate_answers::review::Side;
use tidegate_answers::signals::{Language, Signals};
use tidegate_model::{ConversationId, TenantId};
use tidegate_server::ai::read_faq;

pub fn run(command: &Command, lang: Lang) -> Result<(), Failure> {
    match command {
        Command::Check(file) => check(file, lang),
        Command::Compare(args) => super::answers_compare::run(args, lang),
        Command::Judged { dir } => super::judged::run(dir),
        Command::InstallModel { dir, from } => install(dir, from.as_deref(), lang),
        Command::Ask { file, question, embeddings } => ask(file, &question.join(" "), embeddings, lang),
        Command::Try { file, log, tenant } => tried(file, log, tenant.map(TenantId), lang),
    }
}

fn read(file: &File) -> Result<(Faq, Vec<Finding>), Failure> {
    read_faq(&file.faq).map_err(Failure::Input)
}

fn check(file: &File, lang: Lang) -> Result<(), Failure> {
    let (faq, findings) = read(file)?;
    let questions: usize = faq.entries().iter().map(|entry| entry.questions.len()).sum();
    let (entries, shown) = (faq.entries().len(), file.faq.display());
    let answers = Answers::new(faq);
    let trial = answers.held_out();
    if file.json {
        let findings: Vec<String> = findings.iter().map(ToString::to_string).collect();
        let trial = trial.map(|trial| {
            let (totals, confused) = (trial.totals(), trial.worst(usize::MAX));
            let confused = confused.into_iter().map(|(id, taken_for, count)| json!({ "id": id, "taken_for": taken_for, "count": count }));
            json!({ "questions": totals.texts, "answered": totals.answered, "right": totals.right, "confused": confused.collect::<Vec<_>>() })
        });
        print_json(&json!({ "entries": entries, "questions": questions, "findings": findings, "trial": trial }))?;
    } else {
        let mut out = std::io::stdout().lock();
        heard(match lang {
            Lang::En => writeln!(out, "{entries} answers to {questions} questions, {} finding(s)", findings.len()),
            Lang::Zh => writeln!(out, "{entries} 条答案，{questions} 种问法，{} 处问题", findings.len()),
        })?;
        for finding in &findings {
            heard(writeln!(out, "{shown}: {finding}"))?;
        }
        if let Some(trial) = trial {
            let Totals { texts, answered, right } = trial.totals();
            heard(match lang {
                Lang::En => {
                    writeln!(out, "tested on {texts} held-out questions: {answered} answered, {right} of them correctly")
                }
                Lang::Zh => writeln!(out, "用没有学过的 {texts} 个问题试答：回答 {answered} 个，其中 {right} 个正确"),
            })?;
            for (id, taken_for, count) in trial.worst(CONFUSED) {
                heard(match lang {
                    Lang::En => writeln!(out, "  {count} of {id} mistaken for {taken_for}"),
                    Lang::Zh => writeln!(out, "  {id} 有 {count} 个被当作 {taken_for}"),
                })?;
            }
        }
    }
    if findings.is_empty() { Ok(()) } else { Err(Failure::check(format!("{} line(s) of {shown} need attention", findings.len()))) }
}

fn install(dir: &Path, from: Option<&Path>, lang: Lang) -> Result<(), Failure> {
    let mirror = std::env::var("HF_ENDPOINT").ok().filter(|address| !address.is_empty());
    let source = from.map_or(ModelSource::Hub(mirror.as_deref().unwrap_or(HUGGING_FACE)), ModelSource::Folder);
    let bar = match from {
        Some(_) => indicatif::ProgressBar::hidden(),
        None => super::backup::bar(DOWNLOAD_BYTES, lang.say("downloading", "正在下载")),
    };
    let installed = super::runtime()?.block_on(install_model(dir, source, |bytes| bar.inc(bytes)));
    bar.finish_and_clear();
    let folder = installed.map_err(Failure::Input)?;
    let shown = folder.display();
    heard(match lang {
        Lang::En => writeln!(std::io::stdout(), "Installed in {shown}. This node's AI agents use it from their next question on."),
        Lang::Zh => writeln!(std::io::stdout(), "已安装到 {shown}。此节点的 AI 坐席从下一个问题起使用该模型。"),
    })
}

/// Pairs of entries that are told to resemble each other.
const CONFUSED: usize = 5;
/// An entry that words rank lower is shown without confidence.
const RANKED_BY_WORDS: usize = 100;

/// What an AI agent would find. Unlike one, it fails where the embedding model does, so that a wrong address is noticed.
async fn find(answers: Answers, question: &str, flags: &Embeddings) -> Result<Answer, Failure> {
    let mut answerer = Answerer { faqs: Arc::new(Faqs::new([answers])), ..Answerer::default() };
    let usual = Thresholds::default();
    let thresholds = Thresholds {
        answer_similarity: flags.answer_similarity.unwrap_or(usual.answer_similarity),
        answer_lead: flags.answer_lead.unwrap_or(usual.answer_lead),
        offer_similarity: flags.offer_similarity.unwrap_or(usual.offer_similarity),
    };
    if let Some(folder) = flags.embeddings.as_deref().map(Path::new).filter(|folder| folder.is_dir()) {
        answerer.embedder = Some(Arc::new(embedder_in(folder, thresholds).map_err(Failure::Input)?));
    } else if let Some(address) = &flags.embeddings {
        let settings = json!({
            "address": address, "model": flags.embeddings_model.as_deref().unwrap_or("default"), "timeout_s": 30,
            "key_file": flags.embeddings_key_file.as_deref().map(Path::to_string_lossy),
            "answer_similarity": thresholds.answer_similarity, "answer_lead": thresholds.answer_lead,
            "offer_similarity": thresholds.offer_similarity,
        });
        answerer.embedder = Some(Arc::new(tidegate_server::config::embedder(settings).map_err(Failure::Input)?));
    }
    let failed = |cause: String| Failure::check(format!("the embedding model failed: {cause}; check its address, name and key"));
    answerer.prepare().await.map_err(|error| failed(error.to_string()))?;
    let question = Question { text: question.to_owned(), before: Vec::new() };
    let answer = answerer.answer(question, Audience::Customer).await.map_err(Failure::check)?;
    if answer.matching == Matching::Fallback { Err(failed("it gave no vector for the question".to_owned())) } else { Ok(answer) }
}

fn ask(file: &File, question: &str, embeddings: &Embeddings, lang: Lang) -> Result<(), Failure> {
    let (faq, _) = read(file)?;
    let answers = Answers::new(faq);
    let (reply, signals) = (answers.ask(question), Signals::of(question));
    let answer = super::runtime()?.block_on(find(answers.clone(), question, embeddings))?;
    let (sure, choices) = match answer.finding {
        Outcome::Entry(entry) => (Some(entry), Vec::new()),
        Outcome::Choices(choices) => (None, choices),
        _ => (None, Vec::new()),
    };
    let found = sure.as_ref().map(|entry| &entry.found);
    let (tool, form) = match sure.as_ref().and_then(|entry| entry.action.as_ref()) {
        Some(Action::Tool(name)) => (Some(name), None),
        Some(Action::Form(name)) => (None, Some(name)),
        None => (None, None),
    };
    if file.json {
        let by_words = answers.suggest(question, RANKED_BY_WORDS);
        let confidence = |id: &String| by_words.iter().find(|near| near.entry.id == *id).map_or(0.0, |near| near.confidence);
        let ids: Vec<&String> = match answer.similarity {
            Some(_) => answer.nearest.iter().collect(),
            None => by_words.iter().take(3).map(|near| &near.entry.id).collect(),
        };
        let candidates = ids.into_iter().map(|id| json!({ "id": id, "confidence": confidence(id) }));
        let choices: Vec<_> = choices.iter().map(|choice| json!({ "id": choice.found.source, "question": choice.title })).collect();
        let topics: Vec<&str> = signals.topics.iter().map(|topic| topic.name()).collect();
        let (similarity, lead) = answer.similarity.unzip();
        return print_json(&json!({
            "answer": found.map(|found| &found.text), "id": found.map(|found| &found.source), "tool": tool, "form": form,
            "confidence": reply.confidence(), "nearest": candidates.collect::<Vec<_>>(),
            "choices": choices, "similarity": similarity, "lead": lead,
            "signals": {
                "language": format!("{:?}", signals.language).to_lowercase(), "wants_person": signals.wants_person,
                "topics": topics, "mood": format!("{:?}", signals.mood).to_lowercase(),
            },
        }));
    }
    let mut lines = vec![match found {
        Some(found) => found.text.clone(),
        None if choices.is_empty() => {
            lang.say("(no confident answer: transfer to a human agent)", "（没有把握，转人工）").to_owned()
        }
        None => lang.say("(no confident answer: the customer chooses)", "（没有把握，请客户选择）").to_owned(),
    }];
    lines.extend(choices.iter().enumerate().map(|(at, choice)| format!("{}. {}", at + 1, choice.title)));
    lines.extend(tool.map(|name| format!("{}{name}", lang.say("Tool: ", "工具："))));
    lines.extend(form.map(|name| format!("{}{name}", lang.say("Form: ", "表单："))));
    lines.retain(|line| !line.is_empty());
    heard(writeln!(std::io::stdout(), "{}", lines.join("\n")))?;
    let nearest = reply.candidates.first().map_or("-", |near| near.entry.id.as_str());
    heard(match (answer.similarity, lang) {
        (Some((cosine, lead)), Lang::En) => writeln!(std::io::stderr(), "similarity {cosine:.2}, lead {lead:.2}"),
        (Some((cosine, lead)), Lang::Zh) => writeln!(std::io::stderr(), "相似度 {cosine:.2}，领先 {lead:.2}"),
        (None, _) => writeln!(std::io::stderr(), "{nearest}, {:.0} %", 100.0 * reply.confidence()),
    })
}

/// The customers of a log before the machine.
struct Customers<'a> {
    answers: &'a Answers,
    open: BTreeMap<(TenantId, ConversationId), (Dialogue, Talk)>,
    finished: Vec<Talk>,
    messages: u64,
    answered: u64,
    reasons: BTreeMap<&'static str, u64>,
    /// How sure the FAQ was of each customer's first words, by what they come nearest to.
    confidence: BTreeMap<String, Vec<f64>>,
}

impl Listener for Customers<'_> {
    fn hear(&mut self, place: Place, said: Said<'_>) {
        let key = (place.tenant, place.conversation);
        match said {
            Said::Message { side: Side::Customer, text, .. } => {
                let begin = || {
                    let (dialogue, _) = Dialogue::begin(Patience::default(), Language::Unknown, false);
                    (dialogue, Talk { messages: 0, end: End::Open })
                };
                let (dialogue, talk) = self.open.entry(key).or_insert_with(begin);
                if dialogue.is_over() {
                    return;
                }
                talk.messages += 1;
                self.messages += 1;
                if talk.messages == 1 {
                    let reply = self.answers.ask(text);
                    let about = reply.candidates.first().map(|near| near.entry.intent.as_ref().unwrap_or(&near.entry.id));
                    about.into_iter().for_each(|about| self.confidence.entry(about.clone()).or_default().push(reply.confidence()));
                }
                match dialogue.hear(self.answers, text) {
                    Turn::HandOver { reason, .. } => {
                        talk.end = End::HandedOver;
                        *self.reasons.entry(reason.name()).or_default() += 1;
                    }
                    Turn::Say { entry: Some(_), .. } => self.answered += 1,
                    Turn::Say { .. } | Turn::End { .. } | Turn::Silent => {}
                }
            }
            Said::Ended => {
                let talk = self.open.remove(&key).map(|(_, talk)| talk);
                self.finished.extend(talk.map(|talk| if talk.end == End::Open { Talk { end: End::Left, ..talk } } else { talk }));
            }
            Said::Message { .. } | Said::AgentCame => {}
        }
    }
}

fn tried(file: &File, log: &Path, tenant: Option<TenantId>, lang: Lang) -> Result<(), Failure> {
    let (faq, _) = read(file)?;
    let answers = Answers::new(faq);
    let mut customers = Customers {
        answers: &answers,
        open: BTreeMap::new(),
        finished: Vec::new(),
        messages: 0,
        answered: 0,
        reasons: BTreeMap::new(),
        confidence: BTreeMap::new(),
    };
    let missed = listen(log, tenant, &mut customers)?;
    let Customers { open, mut finished, messages, answered, reasons, confidence, .. } = customers;
    finished.extend(open.into_values().map(|(_, talk)| talk));
    let containment = Containment::of(finished);
    let talks = containment.talks();
    if file.json {
        let by: Vec<f64> = (1..=TURNS_TOLD).map(|messages| containment.handed_over_by(messages)).collect();
        let confidence: BTreeMap<String, Vec<f64>> = confidence.into_iter().map(|(about, sure)| (about, ranks(sure))).collect();
        print_json(&json!({
            "conversations": talks, "messages": messages, "answered": answered, "without_text": missed.without_text,
            "handed_over": containment.handed_over(), "handed_over_by_message": by, "reasons": reasons, "unreadable": missed.unreadable,
            "confidence": confidence, "threshold": answers.threshold(),
        }))?;
        return missed.whole();
    }
    let percent = |share: f64| format!("{:.0} %", 100.0 * share);
    let by: Vec<String> = (1..=TURNS_TOLD).map(|messages| percent(containment.handed_over_by(messages))).collect();
    let (by, all) = (by.join(", "), percent(containment.handed_over()));
    let mut out = std::io::stdout().lock();
    heard(match lang {
        Lang::En => writeln!(
            out,
            "{talks} conversations; {messages} messages before a hand-over, {answered} answered\n{all} handed over; cumulative \
             by customer message: {by}"
        ),
        Lang::Zh => writeln!(
            out,
            "{talks} 个会话；转人工之前共 {messages} 条消息，回答了 {answered} 条\n转人工 {all}；客户前几条消息之后累计 {by}"
        ),
    })?;
    for (reason, count) in reasons {
        heard(writeln!(out, "{count:>8}  {reason}"))?;
    }
    missed.whole()
}

/// At most [`RANKS`] of many confidences, evenly by rank, in thousandths: as a scenario's `[[ai]]` takes them.
fn ranks(mut sure: Vec<f64>) -> Vec<f64> {
    sure.sort_by(f64::total_cmp);
    let told = sure.len().min(RANKS);
    (0..told).map(|i| (sure[(2 * i + 1) * sure.len() / (2 * told)] * 1_000.0).round() / 1_000.0).collect()
}

const RANKS: usize = 50;

/// Messages of a customer after which the share handed over is told.
const TURNS_TOLD: u32 = 5;
