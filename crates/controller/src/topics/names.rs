//! Topic name validation.
//!
//! Source: Kafka's rules for topic names; KAFKA-13743 (names that collide in metrics).

use kraft_bridge_metadata::image::Topics;
use kraft_bridge_protocol::rpc::{ErrorCode, METADATA_TOPIC};

use crate::decision::{ApiError, invalid_request};

/// Maximum name length in characters. Directory and file names are derived from it.
const LENGTH_MAX: usize = 249;

/// Checks that a topic with this name can be created.
pub(super) fn check(topics: &Topics, name: &str) -> Result<(), ApiError> {
    if name == METADATA_TOPIC {
        return Err(invalid_request(format!(
            "Creation of internal topic {METADATA_TOPIC} is prohibited."
        )));
    }
    if topics.get(name).is_some() {
        return Err(ApiError::new(
            ErrorCode::TopicAlreadyExists,
            format!("Topic '{name}' already exists."),
        ));
    }
    check_name(name)?;
    match topics.colliding(name).next() {
        Some(other) => Err(ApiError::new(
            ErrorCode::InvalidTopicException,
            format!("Topic '{name}' collides with existing topic: {other}"),
        )),
        None => Ok(()),
    }
}

/// Checks that `name` is a legal topic name.
pub(crate) fn check_name(name: &str) -> Result<(), ApiError> {
    let reason = if name.is_empty() {
        "the empty string is not allowed".to_owned()
    } else if name == "." || name == ".." {
        format!("'{name}' is not allowed")
    } else if name.chars().count() > LENGTH_MAX {
        format!("the length of '{name}' is longer than the max allowed length {LENGTH_MAX}")
    } else if !name.chars().all(is_legal_char) {
        format!("'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'")
    } else {
        return Ok(());
    };
    Err(ApiError::new(
        ErrorCode::InvalidTopicException,
        format!("Topic name is invalid: {reason}"),
    ))
}

fn is_legal_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-')
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::image::MetadataImage;
    use kraft_bridge_metadata::records::{RemoveTopicRecord, TopicRecord};
    use kraft_bridge_protocol::Uuid;

    use super::*;

    #[test]
    fn name_validation_matches_kafka() {
        let mut image = MetadataImage::default();
        for (number, name) in ["a.b", "taken"].into_iter().enumerate() {
            let topic = TopicRecord {
                name: name.to_owned(),
                topic_id: Uuid::from_u128(number as u128 + 1),
                ..Default::default()
            };
            image.replay(topic.into()).unwrap();
        }
        let longest = "x".repeat(LENGTH_MAX);
        for name in ["a", "A-1", "a_c", "...", &longest] {
            assert_eq!(check(&image.topics, name), Ok(()), "{name}");
        }
        let too_long = "x".repeat(LENGTH_MAX + 1);
        for name in ["", ".", "..", "a b", "ä", "a/b", "a_b", &too_long] {
            let rejection = check(&image.topics, name).unwrap_err();
            assert_eq!(rejection.code, ErrorCode::InvalidTopicException, "{name}");
        }
        let error = |name| check(&image.topics, name).unwrap_err().code;
        assert_eq!(error("taken"), ErrorCode::TopicAlreadyExists);
        assert_eq!(error(METADATA_TOPIC), ErrorCode::InvalidRequest);
        let removal = RemoveTopicRecord {
            topic_id: Uuid::from_u128(1),
            ..Default::default()
        };
        image.replay(removal.into()).unwrap();
        assert_eq!(check(&image.topics, "a_b"), Ok(()), "a.b was deleted");
    }
}
