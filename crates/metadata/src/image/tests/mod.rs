//! Tests for replaying records into an image and for writing an image as records.

mod any_image;
mod copies;
mod partial;
mod replay;
mod snapshot;
