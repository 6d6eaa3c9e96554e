//! Integration tests of `tidegate-model`, built as one binary.

mod codec;
mod desk_state;
mod hours;
