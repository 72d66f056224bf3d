use std::collections::VecDeque;

use proptest::prelude::*;

use super::*;

const LIMITS: Limits = Limits {
    batches: 8,
    batch_znodes: 512,
    request_bytes: 1 << 17,
    response_bytes: 1 << 20,
    buffered_bytes: 1 << 20,
};

/// A tree as a map from path to data.
type Tree = BTreeMap<String, Vec<u8>>;

fn tree(paths: &[&str]) -> Tree {
    let mut tree = Tree::from([("/".to_owned(), Vec::new())]);
    for path in paths {
        let ends = path.match_indices('/').map(|(end, _)| end).skip(1);
        for end in ends.chain([path.len()]) {
            tree.insert(path[..end].to_owned(), path.as_bytes()[..end].to_vec());
        }
    }
    tree
}

fn names(tree: &Tree, path: &str) -> Vec<String> {
    let prefix = if path == "/" {
        "/".to_owned()
    } else {
        format!("{path}/")
    };
    tree.keys()
        .filter_map(|other| other.strip_prefix(&prefix))
        .filter(|name| !name.is_empty() && !name.contains('/'))
        .rev()
        .map(str::to_owned)
        .collect()
}

fn read(tree: &Tree, path: &str) -> ReadResult {
    match tree.get(path) {
        Some(data) => ReadResult::Read {
            data: data.clone(),
            stat: Stat::default(),
            children: names(tree, path).len().try_into().unwrap(),
        },
        None => ReadResult::Missing,
    }
}

fn read_batch(tree: &Tree, batch: &Batch) -> Vec<Entry> {
    let entry = |path: &String| {
        let result = read(tree, path);
        let expected = expected_child(path).map(|path| WalkStep::new(path.clone(), read(tree, &path)));
        let children =
            Children::infer(&result, expected).unwrap_or_else(|| Children::Names(names(tree, path)));
        Entry { result, children }
    };
    batch.paths.iter().map(entry).collect()
}

/// Returns the tree's paths in the expected delivery order.
fn in_order(tree: &Tree) -> Vec<String> {
    let mut paths: Vec<String> = tree.keys().cloned().collect();
    paths.sort_by(|a, b| {
        a.split('/')
            .filter(|n| !n.is_empty())
            .cmp(b.split('/').filter(|n| !n.is_empty()))
    });
    paths
}

/// Walks the tree. `schedule` picks the next batch to complete and whether its response is lost.
fn walk(
    tree: &Tree,
    limits: Limits,
    mut schedule: impl FnMut(&VecDeque<Batch>) -> (usize, bool),
) -> Vec<WalkStep> {
    let mut walk = Walk::new(limits, Some("zookeeper"));
    let (mut in_flight, mut steps) = (VecDeque::new(), Vec::new());
    while !walk.is_done() {
        while let Some(batch) = walk.next_batch() {
            in_flight.push_back(batch);
        }
        assert!(in_flight.len() <= limits.batches);
        if !in_flight.is_empty() {
            let (index, is_lost) = schedule(&in_flight);
            let batch = in_flight.remove(index).unwrap();
            let results = read_batch(tree, &batch);
            walk.handle_results(
                batch,
                if is_lost {
                    Err("connection closed".to_owned())
                } else {
                    Ok(results)
                },
            );
        }
        steps.extend(std::iter::from_fn(|| walk.next_step()));
    }
    steps
}

fn paths(steps: &[WalkStep]) -> Vec<String> {
    steps.iter().map(|step| step.path.clone()).collect()
}

#[test]
fn znodes_are_delivered_in_subtree_order() {
    let tree = tree(&["/a/b/c", "/a-/d", "/a.b", "/a!/e", "/a/b-c", "/consumers"]);
    let expected = [
        "/",
        "/a",
        "/a/b",
        "/a/b/c",
        "/a/b-c",
        "/a!",
        "/a!/e",
        "/a-",
        "/a-/d",
        "/a.b",
        "/consumers",
    ];
    let steps = walk(&tree, LIMITS, |_| (0, false));
    assert_eq!(paths(&steps), expected);
    assert_eq!(
        steps[3].result,
        ReadResult::Read {
            data: b"/a/b/c".to_vec(),
            stat: Stat::default(),
            children: 0
        }
    );
}

#[test]
fn state_is_read_with_its_partition_and_other_children_are_found() {
    let children = [
        "0/state",
        "1/other",
        "1/state",
        "2/other",
        "3/state/other",
        "4",
        "5/state",
    ];
    let children = children.map(|child| format!("/brokers/topics/a/partitions/{child}"));
    let tree = tree(&children.each_ref().map(String::as_str));
    let (mut requested, mut znodes) = (Vec::new(), 0);
    let steps = walk(&tree, LIMITS, |in_flight| {
        requested.extend(in_flight[0].paths.clone());
        znodes += in_flight[0].znodes();
        (0, false)
    });
    assert_eq!(paths(&steps), in_order(&tree));
    let unrequested: Vec<_> = tree.keys().filter(|path| !requested.contains(path)).collect();
    assert_eq!(unrequested, [&children[0], &children[6]]);
    assert_eq!(znodes, requested.len() + 6);
}

#[test]
fn zookeeper_subtree_is_skipped_only_at_root() {
    let tree = tree(&["/zookeeper/quota", "/a/zookeeper/quota"]);
    let steps = walk(&tree, LIMITS, |_| (0, false));
    assert_eq!(paths(&steps), ["/", "/a", "/a/zookeeper", "/a/zookeeper/quota"]);
}

#[test]
fn znode_that_breaks_connection_is_reported_unreadable() {
    let names: Vec<String> = (0..700).map(|name| format!("/topics/{name:03}")).collect();
    let tree = tree(&names.iter().map(String::as_str).collect::<Vec<_>>());
    let steps = walk(&tree, LIMITS, |in_flight| {
        (0, in_flight[0].paths.iter().any(|path| path == "/topics/321"))
    });
    assert_eq!(paths(&steps), in_order(&tree));
    for step in &steps {
        match &step.result {
            ReadResult::Unreadable(reason) => {
                assert_eq!(step.path, "/topics/321");
                assert!(
                    reason.contains("jute.maxbuffer") && reason.contains("connection closed"),
                    "{reason}"
                );
            }
            other => assert!(matches!(other, ReadResult::Read { .. }) && step.path != "/topics/321"),
        }
    }
}

#[test]
fn walk_ends_if_every_batch_is_lost() {
    let steps = walk(&tree(&["/a"]), LIMITS, |_| (0, true));
    assert_eq!(steps.len(), 1);
    assert!(matches!(steps[0].result, ReadResult::Unreadable(_)));
}

#[test]
fn deleted_path_is_reported_missing() {
    let tree = tree(&["/a/b"]);
    let mut walk = Walk::new(LIMITS, None);
    let root = walk.next_batch().unwrap();
    let results = read_batch(&tree, &root);
    walk.handle_results(root, Ok(results));
    let children = walk.next_batch().unwrap();
    let results = read_batch(&Tree::new(), &children);
    walk.handle_results(children, Ok(results));
    let steps: Vec<WalkStep> = std::iter::from_fn(|| walk.next_step()).collect();
    assert_eq!(steps[1].path, "/a");
    assert_eq!(steps[1].result, ReadResult::Missing);
    assert!(walk.is_done());
}

#[test]
fn child_deleted_between_stat_and_listing_marks_stat_stale() {
    let mut walk = Walk::new(LIMITS, None);
    let root = walk.next_batch().unwrap();
    let result = read(&tree(&["/a", "/b"]), "/");
    let children = Children::Names(vec!["a".to_owned()]);
    walk.handle_results(root, Ok(vec![Entry { result, children }]));
    assert!(walk.next_step().unwrap().is_stat_stale);
}

#[test]
fn large_responses_shrink_batches() {
    let names: Vec<String> = (0..3000).map(|name| format!("/{name:04}")).collect();
    let mut tree = tree(&names.iter().map(String::as_str).collect::<Vec<_>>());
    tree.values_mut().for_each(|data| data.resize(100_000, 0));
    let mut longest_later = 0;
    let mut completed = 0;
    walk(&tree, LIMITS, |in_flight| {
        completed += 1;
        if completed > 10 {
            longest_later = longest_later.max(in_flight[0].paths.len());
        }
        (0, false)
    });
    assert_eq!(longest_later, 10);
}

#[test]
fn read_ahead_pauses_when_buffer_is_full() {
    let names: Vec<String> = (0..400).map(|name| format!("/{name:03}")).collect();
    let mut tree = tree(&names.iter().map(String::as_str).collect::<Vec<_>>());
    tree.values_mut().for_each(|data| data.resize(50_000, 0));
    let mut walk = Walk::new(LIMITS, None);
    let root = walk.next_batch().unwrap();
    let read = read_batch(&tree, &root);
    walk.handle_results(root, Ok(read));
    // The first batch never completes.
    let first = walk.next_batch().unwrap();
    let mut others = 0;
    while let Some(batch) = walk.next_batch() {
        let read = read_batch(&tree, &batch);
        walk.handle_results(batch, Ok(read));
        others += 1;
    }
    assert!(
        walk.buffered_bytes <= 3 * LIMITS.buffered_bytes,
        "{} bytes buffered",
        walk.buffered_bytes
    );
    assert!(others > 0 && !first.paths.is_empty());
}

fn any_tree() -> impl Strategy<Value = Tree> {
    let name = prop_oneof![
        Just("a"),
        Just("a-"),
        Just("a.b"),
        Just("b"),
        Just("0"),
        Just("state"),
        Just("zookeeper")
    ];
    let parent = prop_oneof![Just(""), Just("/brokers/topics/a/partitions")];
    let path = (parent, prop::collection::vec(name, 1..6))
        .prop_map(|(parent, names)| format!("{parent}/{}", names.join("/")));
    prop::collection::vec(path, 0..60)
        .prop_map(|paths| tree(&paths.iter().map(String::as_str).collect::<Vec<_>>()))
}

proptest! {
    #[test]
    fn delivery_is_ordered_and_exact_despite_losses(
        tree in any_tree(),
        batches in 1_usize..5,
        batch_znodes in 1_usize..7,
        outcomes in prop::collection::vec((0_usize..8, prop::bool::weighted(0.3)), 0..200),
    ) {
        let limits = Limits { batches, batch_znodes, ..LIMITS };
        let mut outcomes = outcomes.into_iter();
        // A single path is lost at most twice.
        let mut losses = BTreeMap::<String, u32>::new();
        let steps = walk(&tree, limits, |in_flight| {
            let (index, is_lost) = outcomes.next().unwrap_or((0, false));
            let batch = &in_flight[index % in_flight.len()];
            let lost_alone = losses.entry(batch.paths[0].clone()).or_default();
            let is_lost = is_lost && (batch.paths.len() > 1 || *lost_alone < LOSSES_MAX - 1);
            *lost_alone += u32::from(is_lost && batch.paths.len() == 1);
            (index % in_flight.len(), is_lost)
        });
        let mut expected = in_order(&tree);
        expected.retain(|path| path != "/zookeeper" && !path.starts_with("/zookeeper/"));
        prop_assert_eq!(paths(&steps), expected);
        for step in steps {
            prop_assert!(!step.is_stat_stale);
            prop_assert_eq!(step.result, read(&tree, &step.path));
        }
    }
}
