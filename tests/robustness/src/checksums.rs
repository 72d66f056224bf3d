//! Recomputes checksums after corruption, as far as the structure can still be parsed.

use crate::feed::FILES;

/// Does nothing, for formats without checksums.
pub fn noop(_: &mut [u8]) {}

/// Recomputes a capture's header and frame checksums, but not the digest in the trailer.
pub fn capture(bytes: &mut [u8]) {
    if bytes.len() < 49 {
        return;
    }
    let crc = crc32fast::hash(&bytes[..45]);
    bytes[45..49].copy_from_slice(&crc.to_be_bytes());
    let mut position = 49;
    while let Some(body) = u32_at(bytes, position + 5) {
        let end = position + 13 + body;
        if end > bytes.len() {
            return;
        }
        let mut crc = crc32fast::Hasher::new();
        crc.update(&bytes[position..position + 9]);
        crc.update(&bytes[position + 13..end]);
        bytes[position + 9..position + 13].copy_from_slice(&crc.finalize().to_be_bytes());
        position = end;
    }
}

/// Recomputes the checksums after the tree of an uncompressed snapshot, if the tree has an end marker.
pub fn snapshot(bytes: &mut [u8]) {
    const TREE_END: [u8; 5] = *b"\0\0\0\x01/";
    let ends = bytes.windows(TREE_END.len()).enumerate();
    let mut ends: Vec<usize> = ends
        .filter(|(_, window)| *window == TREE_END)
        .map(|(position, _)| position + TREE_END.len())
        .collect();
    // The first marker ends the tree; the others end the section after each checksum.
    ends.truncate(3);
    for end in ends {
        // Each checksum is followed by the same marker. The zxid and digest precede the later checksums.
        for after in [0, 20, 8] {
            let position = end + after;
            if bytes.get(position + 8..position + 13) == Some(&TREE_END) {
                let adler = simd_adler32::adler32(&&bytes[..position]);
                bytes[position..position + 8].copy_from_slice(&i64::from(adler).to_be_bytes());
                break;
            }
        }
    }
}

/// Recomputes the checksum of each transaction in a log.
pub fn txn_log(bytes: &mut [u8]) {
    let mut position = 16;
    while let Some(length) = u32_at(bytes, position + 8) {
        let end = position + 12 + length;
        if length == 0 || end > bytes.len() {
            return;
        }
        let adler = simd_adler32::adler32(&&bytes[position + 12..end]);
        bytes[position..position + 8].copy_from_slice(&i64::from(adler).to_be_bytes());
        position = end + 1;
    }
}

/// Recomputes the checksums of each file that [`files`](crate::feed::files) unpacks.
pub fn data_dir(bytes: &mut [u8]) {
    let mut rest = bytes;
    while let [name, l0, l1, l2, after @ ..] = rest {
        let length = usize::try_from(u32::from_be_bytes([0, *l0, *l1, *l2])).unwrap();
        let (content, next) = after.split_at_mut(length.min(after.len()));
        match FILES[usize::from(*name) % FILES.len()].split_once('.') {
            Some(("snapshot", _)) => snapshot(content),
            Some(("log", _)) => txn_log(content),
            _ => {}
        }
        rest = next;
    }
}

/// Packs one file in the format that [`files`](crate::feed::files) unpacks.
pub fn file(name: &str, content: &[u8]) -> Vec<u8> {
    let index = FILES.iter().position(|known| *known == name).unwrap();
    let [_, length @ ..] = u32::try_from(content.len()).unwrap().to_be_bytes();
    let mut bytes = vec![u8::try_from(index).unwrap()];
    bytes.extend(length);
    bytes.extend(content);
    bytes
}

/// Recomputes the checksum of each batch.
pub fn batches(bytes: &mut [u8]) {
    let mut position = 0;
    while let Some(length) = u32_at(bytes, position + 8) {
        let end = position + 12 + length;
        if length < 49 || end > bytes.len() {
            return;
        }
        let crc = crc32c::crc32c(&bytes[position + 21..end]);
        bytes[position + 17..position + 21].copy_from_slice(&crc.to_be_bytes());
        position = end;
    }
}

fn u32_at(bytes: &[u8], position: usize) -> Option<usize> {
    let word = bytes.get(position..position + 4)?.try_into().ok()?;
    usize::try_from(u32::from_be_bytes(word)).ok()
}
