//! Self-contained HTML pages: style and script are inline, and the Content Security Policy lists their
//! hashes.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use sha2::{Digest, Sha256};

/// The style sheet shared by all pages.
const BASE_CSS: &str = include_str!("base.css");

/// The parts of a page other than its body.
pub struct HtmlPage<'a> {
    /// Title of the document.
    pub title: &'a str,
    /// Page-specific CSS, appended to the shared style sheet.
    pub style: &'a str,
    /// JavaScript, inlined into the page.
    pub script: &'a str,
    /// Whether the script may send requests to the page's origin.
    pub allows_fetch: bool,
}

impl HtmlPage<'_> {
    /// Renders the page with `body`, followed by the script.
    pub fn render(&self, body: &Markup) -> String {
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta http-equiv="Content-Security-Policy" content=(self.policy());
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light dark";
                    title { (self.title) }
                    style { (PreEscaped(self.stylesheet())) }
                }
                body {
                    (body)
                    script { (PreEscaped(self.script)) }
                }
            }
        };
        page.into_string() + "\n"
    }

    fn stylesheet(&self) -> String {
        [BASE_CSS, self.style].join("\n")
    }

    /// Returns a Content Security Policy that allows only the inline style and script.
    fn policy(&self) -> String {
        let hash = |text: &str| STANDARD.encode(Sha256::digest(text));
        let connections = if self.allows_fetch {
            "; connect-src 'self'"
        } else {
            ""
        };
        format!(
            "default-src 'none'; base-uri 'none'; form-action 'none'; style-src 'sha256-{}'; script-src \
             'sha256-{}'{connections}",
            hash(&self.stylesheet()),
            hash(self.script)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn policy_allows_only_inline_style_and_script() {
        let page = HtmlPage {
            title: "A page",
            style: "p { margin: 0 }",
            script: "\"use strict\";",
            allows_fetch: false,
        };
        let policy = page.policy();
        assert!(policy.starts_with("default-src 'none'; "));
        assert!(!policy.contains("unsafe") && !policy.contains("http"), "{policy}");
        assert_eq!(policy.matches("sha256-").count(), 2);
        assert!(page.render(&html! {}).contains("<title>A page</title>"));
    }
}
