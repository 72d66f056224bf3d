//! The migration status page.

use maud::html;

use super::html::HtmlPage;

const STYLE: &str = include_str!("page.css");
const SCRIPT: &str = include_str!("page.js");

/// Renders the page, whose script polls `/status`.
pub(super) fn page() -> String {
    let page = HtmlPage {
        title: "Migration to KRaft",
        style: STYLE,
        script: SCRIPT,
        allows_fetch: true,
    };
    page.render(&html! {
        header {
            p.eyebrow id="node" { "kraft-bridge" }
            h1 id="headline" { "Migration status" }
            p.hint id="hint" {
                noscript { "This page needs JavaScript. " code { "kraft-bridge finalize" } " shows the same information." }
            }
        }
        main hidden {
            ol id="steps" aria-label="Migration steps" {
                li { "Brokers prepare for migration" }
                li { "Dual write to ZooKeeper and KRaft" }
                li { "All brokers run in KRaft mode" }
                li { "Finalized" }
            }
            section {
                h2 { "Brokers" }
                ul id="brokers" {}
            }
            section {
                h2 { "ZooKeeper and KRaft" }
                dl id="offsets" {
                    div { dt { "Committed offset" } dd id="committed" {} }
                    div { dt { "ZooKeeper offset" } dd id="zookeeper" {} }
                    div { dt { "Last parity check" } dd id="parity" {} }
                }
            }
            div.checks {
                section id="finalize" { h2 { "Ready to finalize?" } p.result {} ul {} }
                section id="rollback" { h2 { "Rollback possible?" } p.result {} ul {} }
            }
            section {
                h2 { "Events since this page was opened" }
                ol id="events" {}
            }
        }
    })
}
