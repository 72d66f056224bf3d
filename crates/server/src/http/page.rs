//! The migration status page.

use maud::{Markup, html};

use super::html::HtmlPage;

const STYLE: &str = include_str!("page.css");
const SCRIPT: &str = concat!(include_str!("chart.js"), include_str!("page.js"));

/// Renders the page, whose script polls `/status` and `/history`.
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
                noscript { "This page needs JavaScript. " code { "kraft-bridge status" } " shows the same information." }
            }
        }
        main hidden {
            ol id="steps" aria-label="Phases" {}
            (brokers())
            section {
                h2 { "History" }
                div.charts {
                    (chart("lag", "Dual-write lag, in records"))
                    (chart("underReplicated", "Under-replicated partitions"))
                }
                p.caption { "The history covers only the time in which this node was the active controller." }
            }
            section.migration {
                h2 { "ZooKeeper and KRaft" }
                dl id="offsets" {
                    div { dt { "Committed offset" } dd id="committed" {} }
                    div { dt { "ZooKeeper offset" } dd id="zookeeper" {} }
                    div { dt { "Last parity check" } dd id="parity" {} }
                }
            }
            div.checks.migration {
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

fn brokers() -> Markup {
    html! {
        section {
            h2 { "Brokers" }
            p id="next" role="status" {}
            table id="brokers" {
                thead { tr {
                    @for heading in ["Broker", "Host", "Rack", "Version", "Mode", "In-sync replicas"] {
                        th scope="col" { (heading) }
                    }
                } }
                tbody {}
            }
            p.caption id="partitions" {}
        }
    }
}

/// Renders an empty chart for the field `id` of the points in `/history`.
fn chart(id: &str, title: &str) -> Markup {
    html! {
        figure id=(id) {
            figcaption { (title) " " span {} }
            svg role="img" aria-label=(title) {}
        }
    }
}
