//! The `network` crate's client and listener, each with Apache Kafka on the other side.

mod handler;
mod listener;
mod old_certificates;
mod peer_pool;
mod soak;

/// Returns the `ssl.*` keys for a key store and a trust store in `fixtures/jks`.
fn jks_stores(own: &str, trusted: &str) -> String {
    let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/jks");
    format!(
        "ssl.keystore.location={dir}/{own}.jks\nssl.keystore.password=store-password\n\
         ssl.key.password=key-password\nssl.truststore.location={dir}/trusts-{trusted}.jks\n"
    )
}
