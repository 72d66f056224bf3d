//! Arbitrary bytes and corrupted real files must parse or fail with a location, in bounded memory.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod damage;
mod memory;
mod model;
mod worst;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::OnceLock;

use damage::any_damage;
use kraft_bridge_protocol::rpc::APIS;
use kraft_bridge_robustness::{ENCRYPTED_CAPTURE, InputKind, KINDS, REQUEST, RESPONSE};
use memory::{allowed, measurement_lock, peak};
use proptest::prelude::*;

/// Feeds the bytes and asserts that the memory limit is not exceeded.
fn feed(kind: &InputKind, bytes: &[u8]) -> Result<(), String> {
    let mut outcome = Ok(());
    let peak = peak(|| outcome = (kind.feed)(bytes));
    let allowed = allowed(kind, bytes.len());
    assert!(
        peak <= allowed,
        "{}: {peak} bytes of memory for {} bytes, {allowed} allowed",
        kind.name,
        bytes.len()
    );
    outcome
}

/// Returns the cached seeds of a kind. Creating an encrypted capture is slow.
fn seeds(kind: &InputKind) -> &'static [Vec<u8>] {
    static SEEDS: [OnceLock<Vec<Vec<u8>>>; KINDS.len()] = [const { OnceLock::new() }; KINDS.len()];
    let index = KINDS.iter().position(|other| other.name == kind.name);
    SEEDS[index.expect("KINDS lists every kind")].get_or_init(kind.seeds)
}

fn any_kind() -> impl Strategy<Value = InputKind> {
    // Each encrypted capture costs a key derivation.
    let cheap = KINDS
        .into_iter()
        .filter(|kind| kind.name != ENCRYPTED_CAPTURE.name);
    prop_oneof![
        1 => Just(ENCRYPTED_CAPTURE),
        60 => proptest::sample::select(cheap.collect::<Vec<_>>()),
    ]
}

#[test]
fn valid_seeds_are_accepted() {
    let _guard = measurement_lock();
    for kind in KINDS
        .iter()
        .filter(|kind| !["data_dir", "znode"].contains(&kind.name))
    {
        assert!(!seeds(kind).is_empty(), "{}", kind.name);
        for seed in seeds(kind) {
            assert_eq!(feed(kind, seed), Ok(()), "{}", kind.name);
        }
    }
}

#[test]
fn seeds_cover_every_api_version() {
    let known: BTreeSet<(i16, i16)> = APIS
        .iter()
        .filter_map(|api| Some((i16::try_from(api.key).unwrap(), api.known.clone()?)))
        .flat_map(|(key, versions)| versions.map(move |version| (key, version)))
        .collect();
    let number = |bytes: &[u8]| i16::from_be_bytes(bytes.try_into().unwrap());
    let requests = seeds(&REQUEST).iter();
    let requests: BTreeSet<_> = requests
        .map(|seed| (number(&seed[..2]), number(&seed[2..4])))
        .collect();
    assert_eq!(requests, known);
    let responses = seeds(&RESPONSE).iter();
    let responses: BTreeSet<_> = responses
        .map(|seed| (i16::from(seed[0]), i16::from(seed[1])))
        .collect();
    assert_eq!(responses, known);
}

/// `found/KIND/NAME` holds inputs that once made a parser fail.
#[test]
fn regression_inputs_are_handled() {
    let _guard = measurement_lock();
    let found = Path::new(env!("CARGO_MANIFEST_DIR")).join("found");
    for directory in fs::read_dir(&found).unwrap() {
        let directory = directory.unwrap();
        let name = directory.file_name();
        let kind = KINDS
            .iter()
            .find(|kind| *kind.name == *name)
            .expect("each directory is named after a kind");
        for file in fs::read_dir(directory.path()).unwrap() {
            let _outcome = feed(kind, &fs::read(file.unwrap().path()).unwrap());
        }
    }
}

#[test]
fn fixing_checksums_preserves_valid_input() {
    for kind in KINDS {
        for seed in seeds(&kind) {
            let mut repaired = seed.clone();
            (kind.fix_checksums)(&mut repaired);
            assert!(repaired == *seed, "{}", kind.name);
        }
    }
}

#[test]
fn truncated_input_fails_cleanly() {
    let _guard = measurement_lock();
    for kind in KINDS {
        let seeds = seeds(&kind).iter().step_by(1 + seeds(&kind).len() / 10);
        for seed in seeds {
            for end in (0..seed.len().min(100)).chain((100..seed.len()).step_by(331)) {
                let _outcome = feed(&kind, &seed[..end]);
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1_000))]

    #[test]
    fn arbitrary_bytes_fail_cleanly(
        kind in any_kind(),
        bytes in proptest::collection::vec(any::<u8>(), 0..2_000),
    ) {
        let _guard = measurement_lock();
        let _outcome = feed(&kind, &bytes);
    }

    #[test]
    fn corrupted_seeds_fail_cleanly(
        kind in any_kind(),
        seed: prop::sample::Index,
        damages in proptest::collection::vec(any_damage(), 1..6),
        should_fix: bool,
    ) {
        let _guard = measurement_lock();
        let mut bytes = seed.get(seeds(&kind)).clone();
        damages.iter().for_each(|damage| damage.apply(&mut bytes));
        if should_fix {
            (kind.fix_checksums)(&mut bytes);
        }
        let _outcome = feed(&kind, &bytes);
    }
}
