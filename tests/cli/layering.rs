//! Guards the layering that ARCHITECTURE.md describes, by reading the paths in the source files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use regex::Regex;

use crate::support::tree;

/// For each top-level module of a crate, the other top-level modules that it uses.
type Imports = BTreeMap<String, BTreeSet<String>>;

/// Returns the product code below `dir`, without comments and tests, by relative path.
fn product_code(dir: &str) -> BTreeMap<String, String> {
    let files = tree(&Path::new(env!("CARGO_MANIFEST_DIR")).join(dir)).into_iter();
    let files = files.map(|(path, bytes)| (path.to_string_lossy().into_owned(), bytes));
    let files = files.filter(|(path, _)| path.ends_with(".rs") && !path.contains("test"));
    let files = files.map(|(path, bytes)| {
        let text = String::from_utf8(bytes).unwrap();
        let lines = text.split("#[cfg(test)]\nmod tests {").next().unwrap().lines();
        let code: Vec<&str> = lines
            .filter(|line| !line.trim_start().starts_with("//"))
            .collect();
        (path, code.join("\n"))
    });
    files.collect()
}

/// Returns the first segment of each path in `name` or `{name, name::…}`.
fn first_segments(paths: &str) -> impl Iterator<Item = &str> {
    let paths = paths
        .split(['{', ',', '}'])
        .filter_map(|path| path.trim().split("::").next());
    paths.filter(|name| !name.is_empty())
}

fn imports(files: &BTreeMap<String, String>) -> Imports {
    let reexport = Regex::new(r"use (?:self::|crate::)?(\w+)::(?:\w+::)*(\w+|\{[^}]*\})").unwrap();
    let mut reexported = BTreeMap::new();
    for (_, [module, names]) in reexport
        .captures_iter(&files["lib.rs"])
        .map(|found| found.extract())
    {
        reexported.extend(first_segments(names).map(|name| (name, module)));
    }
    let path = Regex::new(r"\b(crate::|(?:super::)+)(\w+(?:::)?|\{[^}]*\})").unwrap();
    let mut imports = Imports::new();
    for (file, code) in files.iter().filter(|(file, _)| *file != "lib.rs") {
        let segments: Vec<&str> = file
            .trim_end_matches(".rs")
            .trim_end_matches("/mod")
            .split('/')
            .collect();
        let root = "super::".repeat(segments.len());
        let paths = path.captures_iter(code).map(|found| found.extract().1);
        for [_, rest] in paths.filter(|[start, _]| *start == "crate::" || *start == root) {
            // `name::` is a module even if a re-exported function has the same name.
            let is_module = |name| rest.ends_with("::") && files.contains_key(&format!("{name}/mod.rs"));
            let modules = first_segments(rest).map(|name| match reexported.get(name) {
                Some(module) if !is_module(name) => *module,
                _ => name,
            });
            let others = modules.filter(|module| *module != segments[0]).map(str::to_owned);
            imports.entry(segments[0].to_owned()).or_default().extend(others);
        }
    }
    imports
}

/// Removes modules that use no remaining module, or that none uses, until only cycles are left.
fn cycles(mut imports: Imports) -> Imports {
    loop {
        let before = imports.clone();
        imports.retain(|module, used| {
            used.retain(|other| before.contains_key(other));
            !used.is_empty() && before.values().any(|used| used.contains(module))
        });
        if imports == before {
            return imports;
        }
    }
}

#[test]
fn top_level_modules_form_no_cycle() {
    for dir in [
        "src",
        "crates/server/src",
        "crates/network/src",
        "crates/raft/src",
        "migration/src",
        "crates/config/src",
    ] {
        let imports = imports(&product_code(dir));
        assert!(imports.values().any(|used| !used.is_empty()), "{dir}");
        assert_eq!(
            cycles(imports),
            Imports::new(),
            "modules of {dir} import each other"
        );
    }
}

#[test]
fn cycle_through_super_and_a_reexport_is_found() {
    let files = [
        ("lib.rs", "pub use c::{Other, Thing};"),
        ("a/mod.rs", "use super::b::Item;"),
        ("b/deep/file.rs", "use crate::{Thing, d};"),
        ("c.rs", "fn f() { crate::a::g() }"),
        ("d.rs", ""),
    ];
    let files = files.map(|(path, code)| (path.to_owned(), code.to_owned()));
    let found: Vec<String> = cycles(imports(&files.into())).into_keys().collect();
    assert_eq!(found, ["a", "b", "c"]);
}

#[test]
fn only_the_command_line_uses_clap() {
    for (file, code) in product_code("src") {
        assert!(file.starts_with("cli/") || !code.contains("clap::"), "{file}");
    }
}

#[test]
fn driver_and_workflows_do_not_check_for_containers() {
    for (file, code) in ["src/apply", "src/workflows"].into_iter().flat_map(product_code) {
        assert!(
            !code.contains("has_containers"),
            "{file}: add a method to `Site` instead"
        );
    }
}
