//! Tests of authentication that start several JVMs or wait for credentials to expire.

mod oauth;
