//! Checks the alert rules and the dashboard's queries with Prometheus's `promtool`.

mod soak;
