//! A node says that it is not ready before it stops serving.
