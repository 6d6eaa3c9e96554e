//! A single node becomes the first node of a cluster.
