//! A page of HTML that loads nothing: style and script stand inside, and the policy in its head names their hashes.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use sha2::{Digest, Sha256};

/// What all pages share.
const BASE: &str = include_str!("base.css");

/// A page without its body.
pub struct Page<'a> {
    pub title: &'a str,
    /// Beside what all pages share.
    pub style: &'a str,
    pub script: &'a str,
    /// Whether the script may ask the server that the page is from.
    pub asks_its_server: bool,
}

impl Page<'_> {
    /// The whole page around its body; the script comes last.
    pub fn around(&self, body: &Markup) -> String {
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta http-equiv="Content-Security-Policy" content=(self.policy());
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light dark";
                    title { (self.title) }
                    style { (PreEscaped(self.whole_style())) }
                }
                body {
                    (body)
                    script { (PreEscaped(self.script)) }
                }
            }
        };
        page.into_string() + "\n"
    }

    fn whole_style(&self) -> String {
        [BASE, self.style].join("\n")
    }

    /// Nothing is loaded, and nothing runs but this style and this script.
    fn policy(&self) -> String {
        let hash = |text: &str| STANDARD.encode(Sha256::digest(text));
        let connections = match self.asks_its_server {
            true => "; connect-src 'self'",
            false => "",
        };
        format!(
            "default-src 'none'; base-uri 'none'; form-action 'none'; style-src 'sha256-{}'; script-src \
             'sha256-{}'{connections}",
            hash(&self.whole_style()),
            hash(self.script)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_policy_allows_nothing_but_the_style_and_the_script_of_the_page() {
        let page = Page {
            title: "A page",
            style: "p { margin: 0 }",
            script: "\"use strict\";",
            asks_its_server: false,
        };
        let policy = page.policy();
        assert!(policy.starts_with("default-src 'none'; "));
        assert!(!policy.contains("unsafe") && !policy.contains("http"), "{policy}");
        assert_eq!(policy.matches("sha256-").count(), 2);
        assert!(page.around(&html! {}).contains("<title>A page</title>"));
    }
}
