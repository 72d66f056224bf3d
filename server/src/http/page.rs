//! The page that shows how a migration stands.

use maud::html;

use super::html::Page;

const STYLE: &str = include_str!("page.css");
const SCRIPT: &str = include_str!("page.js");

/// The page, which asks for `status` again and again.
pub(super) fn page() -> String {
    let page = Page {
        title: "Migration to KRaft",
        style: STYLE,
        script: SCRIPT,
        asks_its_server: true,
    };
    page.around(&html! {
        header {
            p.eyebrow id="from" { "kraft-bridge" }
            h1 id="headline" { "How the migration stands" }
            p.next id="next" {
                noscript { "This page needs JavaScript. " code { "kraft-bridge finalize" } " says the same." }
            }
        }
        main hidden {
            ol id="steps" aria-label="Steps of the migration" {
                li { "Brokers get ready" }
                li { "Both stores hold every change" }
                li { "Every broker runs in KRaft mode" }
                li { "Ended" }
            }
            section {
                h2 { "Brokers" }
                ul id="brokers" {}
            }
            section {
                h2 { "The two stores" }
                dl id="stores" {
                    div { dt { "Log committed up to" } dd id="log" {} }
                    div { dt { "ZooKeeper holds it up to" } dd id="zookeeper" {} }
                    div { dt { "Both last found equal" } dd id="clean" {} }
                }
            }
            div.questions {
                section id="finalize" { h2 { "Can it be ended now?" } p.answer {} ul {} }
                section id="rollback" { h2 { "Can the cluster go back now?" } p.answer {} ul {} }
            }
            section {
                h2 { "Since this page was opened" }
                ol id="events" {}
            }
        }
    })
}
