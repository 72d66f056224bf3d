//! Regression seeds: seeds that failed in the past, listed in `kept_seeds.txt`.

/// Returns the regression seeds in file order.
pub fn seeds() -> Vec<u64> {
    parse(include_str!("../kept_seeds.txt"))
}

/// Parses the seed from each line that starts with a number. Other lines are comments.
fn parse(text: &str) -> Vec<u64> {
    let first_word = |line: &str| line.split(' ').next().map(str::to_owned);
    text.lines()
        .filter_map(first_word)
        .filter_map(|word| word.parse().ok())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_reads_seeds_at_line_start() {
        assert_eq!(
            parse("# 1 comment\n17  why\n      18 lines\n\n204  why\n"),
            [17, 204]
        );
        assert!(!seeds().is_empty());
    }
}
