//! [`Encoder`]: a BERT encoder with the pooling that its model asks for.

use crate::weights::Weights;
use kitoken::{Definition, InsertionPosition, Kitoken, Processing};
use ndarray::{Array1, Array2, Axis, Slice};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::fmt::Display;
use std::io;
use std::path::Path;

/// The model's shape.
pub const CONFIG: &str = "config.json";
/// How the tokens' vectors become one.
pub const POOLING: &str = "1_Pooling/config.json";
/// The vocabulary.
pub const TOKENIZER: &str = "tokenizer.json";
/// The weights.
pub const WEIGHTS: &str = "model.safetensors";

/// The rest of a longer text is left out. It bounds the time of one text.
const TOKENS_MAX: usize = 256;

/// What is wrong with a model's folder.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{file}: {problem}")]
pub struct ModelError {
    file: &'static str,
    problem: String,
}

/// A loaded model.
pub struct Encoder {
    config: Config,
    pooling: Pooling,
    tokenizer: Kitoken,
    first_token: u32,
    last_token: u32,
    weights: Weights,
    /// For each position, with the vector of the only segment added.
    positions: Array2<f32>,
    norm: Norm,
    layers: Vec<Layer>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Config {
    model_type: String,
    hidden_act: String,
    hidden_size: usize,
    intermediate_size: usize,
    num_attention_heads: usize,
    num_hidden_layers: usize,
    max_position_embeddings: usize,
    layer_norm_eps: f32,
}

#[derive(Deserialize)]
struct Pooling {
    #[serde(default, rename = "pooling_mode_cls_token")]
    uses_first_token: bool,
}

struct Layer {
    query: Dense,
    key: Dense,
    value: Dense,
    mix: Dense,
    mix_norm: Norm,
    widen: Dense,
    narrow: Dense,
    norm: Norm,
}

struct Dense {
    /// One row for each input.
    weight: Array2<f32>,
    bias: Array1<f32>,
}

struct Norm {
    weight: Array1<f32>,
    bias: Array1<f32>,
    epsilon: f32,
}

impl ModelError {
    fn of(file: &'static str, problem: impl Display) -> Self {
        Self { file, problem: problem.to_string() }
    }
}

fn read_json<T: DeserializeOwned>(folder: &Path, file: &'static str) -> Result<T, ModelError> {
    let bytes = std::fs::read(folder.join(file)).map_err(|error| ModelError::of(file, error))?;
    serde_json::from_slice(&bytes).map_err(|error| ModelError::of(file, error))
}

fn read_tokenizer(folder: &Path) -> Result<Kitoken, ModelError> {
    let mut definition =
        Definition::from_tokenizers_file(folder.join(TOKENIZER)).map_err(|error| ModelError::of(TOKENIZER, error))?;
    // Padding would count as text, because each text is encoded alone and without a mask.
    definition.config.processing.retain(|step| !matches!(step, Processing::Pad { .. } | Processing::Truncate { .. }));
    Kitoken::from_definition(definition).map_err(|error| ModelError::of(TOKENIZER, error))
}

/// The token that the tokenizer's template puts at an end of every text.
fn template_token(tokenizer: &Kitoken, position: InsertionPosition) -> Option<u32> {
    let template = tokenizer.config().templates.iter().find(|template| template.position == position)?;
    tokenizer.encode(&template.content, true).ok()?.first().copied()
}

impl Encoder {
    /// Loads the model in a folder.
    ///
    /// # Errors
    /// The first file that is missing, damaged or of another kind of model.
    pub fn open(folder: &Path) -> Result<Self, ModelError> {
        let config: Config = read_json(folder, CONFIG)?;
        let has_heads = config.hidden_size > 0 && config.hidden_size.is_multiple_of(config.num_attention_heads);
        if config.model_type != "bert" || config.hidden_act != "gelu" || !has_heads || config.max_position_embeddings < 3 {
            return Err(ModelError::of(CONFIG, "only BERT models are supported; use an embeddings server for others"));
        }
        let pooling = read_json(folder, POOLING)?;
        let tokenizer = read_tokenizer(folder)?;
        let start = template_token(&tokenizer, InsertionPosition::SequenceStart);
        let ends = [InsertionPosition::SubSequenceEnd, InsertionPosition::SequenceEnd];
        let Some((first_token, last_token)) = start.zip(ends.into_iter().find_map(|end| template_token(&tokenizer, end))) else {
            return Err(ModelError::of(TOKENIZER, "it has no tokens that begin and end a text"));
        };
        let load = || -> io::Result<Self> {
            let weights = Weights::open(&folder.join(WEIGHTS))?;
            let width = config.hidden_size;
            let tokens = config.max_position_embeddings.min(TOKENS_MAX);
            let positions = weights.matrix("embeddings.position_embeddings.weight", tokens, width)?
                + weights.row("embeddings.token_type_embeddings.weight", 0, width)?;
            let norm = Norm::read(&weights, "embeddings", &config)?;
            let layers = (0..config.num_hidden_layers).map(|at| Layer::read(&weights, at, &config)).collect::<io::Result<_>>()?;
            Ok(Self { config, pooling, tokenizer, first_token, last_token, weights, positions, norm, layers })
        };
        load().map_err(|error| ModelError::of(WEIGHTS, error))
    }

    /// A text's vector, which is not of unit length.
    ///
    /// # Errors
    /// The weights cannot be read, or do not fit the tokenizer.
    pub fn embed(&self, text: &str) -> Result<Vec<f32>, ModelError> {
        let mut tokens = vec![self.first_token];
        tokens.extend(self.tokenizer.encode(text, false).map_err(|error| ModelError::of(TOKENIZER, error))?);
        tokens.truncate(self.positions.nrows() - 1);
        tokens.push(self.last_token);
        let mut state = self.positions.slice_axis(Axis(0), Slice::from(..tokens.len())).to_owned();
        for (mut row, token) in state.rows_mut().into_iter().zip(tokens) {
            let word = self.weights.row("embeddings.word_embeddings.weight", token as usize, self.config.hidden_size);
            row += &word.map_err(|error| ModelError::of(WEIGHTS, error))?;
        }
        let heads = self.config.num_attention_heads;
        let state = self.layers.iter().fold(self.norm.apply(state), |state, layer| layer.apply(state, heads));
        Ok(if self.pooling.uses_first_token { state.row(0).to_vec() } else { state.sum_axis(Axis(0)).to_vec() })
    }
}

impl Layer {
    fn read(weights: &Weights, at: usize, config: &Config) -> io::Result<Self> {
        let width = config.hidden_size;
        let dense = |name, inputs, outputs| Dense::read(weights, &format!("encoder.layer.{at}.{name}"), inputs, outputs);
        let norm = |name| Norm::read(weights, &format!("encoder.layer.{at}.{name}"), config);
        Ok(Self {
            query: dense("attention.self.query", width, width)?,
            key: dense("attention.self.key", width, width)?,
            value: dense("attention.self.value", width, width)?,
            mix: dense("attention.output.dense", width, width)?,
            mix_norm: norm("attention.output")?,
            widen: dense("intermediate.dense", width, config.intermediate_size)?,
            narrow: dense("output.dense", config.intermediate_size, width)?,
            norm: norm("output")?,
        })
    }

    /// `state` has one row for each token.
    fn apply(&self, state: Array2<f32>, heads: usize) -> Array2<f32> {
        let [query, key, value] = [&self.query, &self.key, &self.value].map(|dense| dense.apply(&state));
        let head_width = state.ncols() / heads;
        let mut attended = Array2::zeros(state.raw_dim());
        for head in 0..heads {
            let own = Slice::from(head * head_width..(head + 1) * head_width);
            let [query, key, value] = [&query, &key, &value].map(|all| all.slice_axis(Axis(1), own));
            let mut scores = query.dot(&key.t()) / (head_width as f32).sqrt();
            for mut row in scores.rows_mut() {
                let highest = row.fold(f32::MIN, |highest, score| highest.max(*score));
                row.mapv_inplace(|score| (score - highest).exp());
                row /= row.sum();
            }
            attended.slice_axis_mut(Axis(1), own).assign(&scores.dot(&value));
        }
        let state = self.mix_norm.apply(self.mix.apply(&attended) + state);
        let gelu = |x: f32| 0.5 * x * (1.0 + libm::erff(x * std::f32::consts::FRAC_1_SQRT_2));
        let wide = self.widen.apply(&state).mapv_into(gelu);
        self.norm.apply(self.narrow.apply(&wide) + state)
    }
}

impl Dense {
    fn read(weights: &Weights, name: &str, inputs: usize, outputs: usize) -> io::Result<Self> {
        // The product is faster when it reads along the rows.
        let weight = weights.matrix(&format!("{name}.weight"), outputs, inputs)?.t().as_standard_layout().into_owned();
        Ok(Self { weight, bias: weights.vector(&format!("{name}.bias"), outputs)? })
    }

    fn apply(&self, input: &Array2<f32>) -> Array2<f32> {
        input.dot(&self.weight) + &self.bias
    }
}

impl Norm {
    fn read(weights: &Weights, name: &str, config: &Config) -> io::Result<Self> {
        let part = |part| weights.vector(&format!("{name}.LayerNorm.{part}"), config.hidden_size);
        Ok(Self { weight: part("weight")?, bias: part("bias")?, epsilon: config.layer_norm_eps })
    }

    fn apply(&self, mut state: Array2<f32>) -> Array2<f32> {
        let width = state.ncols() as f32;
        for mut row in state.rows_mut() {
            row -= row.sum() / width;
            row /= (row.dot(&row) / width + self.epsilon).sqrt();
        }
        state * &self.weight + &self.bias
    }
}
