//! Aligned tables.

use kraft_bridge_protocol::text::Escaped;

use super::Terminal;

/// Minimum width of a last column that is wrapped.
const WRAPPED_WIDTH_MIN: usize = 24;

/// A table column, with its heading.
#[derive(Clone, Copy, Debug)]
pub enum Column {
    /// Aligned left, for text.
    Left(&'static str),
    /// Aligned right, for numbers.
    Right(&'static str),
}

impl Terminal {
    /// Returns `rows` as an aligned table with escaped cells. Empty headings print no heading row.
    ///
    /// If the table is too wide, the last column wraps. If that leaves it too narrow, each row becomes a
    /// block of `heading  value` lines.
    pub fn table<const N: usize>(
        self,
        columns: [Column; N],
        rows: impl IntoIterator<Item = [String; N]>,
    ) -> String {
        let headings = columns.map(|(Column::Left(heading) | Column::Right(heading))| heading.to_owned());
        let has_headings = headings.iter().any(|heading| !heading.is_empty());
        let rows = has_headings.then(|| headings.clone()).into_iter().chain(rows);
        let rows: Vec<_> = rows
            .map(|row| row.map(|cell| Escaped(&cell).to_string()))
            .collect();
        let widths: [usize; N] =
            std::array::from_fn(|at| rows.iter().map(|row| row[at].chars().count()).max().unwrap_or(0));
        let last_start: usize = widths.iter().rev().skip(1).map(|width| width + 2).sum();
        let needed = last_start + widths[N - 1].min(WRAPPED_WIDTH_MIN);
        if has_headings && self.width.is_some_and(|width| needed > width) {
            let block = |row: &[String; N]| self.fields(headings.iter().zip(row));
            return rows[1..].iter().map(block).collect::<Vec<_>>().join("\n");
        }
        let line = |row: &[String; N]| {
            let cells = (0..N).map(|at| match columns[at] {
                Column::Right(_) => format!("{:>1$}", row[at], widths[at]),
                Column::Left(_) if at == N - 1 => self.wrap(&row[at], last_start, last_start),
                Column::Left(_) => format!("{:<1$}", row[at], widths[at]),
            });
            cells.collect::<Vec<_>>().join("  ").trim_end().to_owned() + "\n"
        };
        rows.iter().map(line).collect()
    }

    /// Returns pairs of name and value as a table of two columns without headings.
    pub fn fields(self, fields: impl IntoIterator<Item = (impl ToString, impl ToString)>) -> String {
        let rows = fields
            .into_iter()
            .map(|(name, value)| [name.to_string(), value.to_string()]);
        self.table([Column::Left(""); 2], rows.collect::<Vec<_>>())
    }
}
