//! KRaft metadata: the records, the image built from them, and the versions that each release supports.

pub mod acls;
pub mod authorizer;
pub mod image;
pub mod records;
pub mod release;
pub mod zookeeper;
