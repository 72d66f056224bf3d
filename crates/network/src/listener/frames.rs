//! Reads and writes the size-prefixed frames of one connection, with size and time limits.

use std::future::pending;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::error::CloseReason;
use super::memory_pool::{MemoryPool, MemoryReservation, SMALL_REQUEST_BYTES_MAX};
use crate::stream::BoxedStream;

/// Maximum bytes read ahead to detect a disconnect while a request is being handled.
const READ_AHEAD_BYTES_MAX: usize = 1024;
/// Content type (handshake) and major version with which a TLS client starts.
const TLS_HANDSHAKE: [u8; 2] = [0x16, 0x03];

/// A received frame.
#[derive(Debug, Default)]
pub(super) struct RequestFrame {
    pub(super) payload: Vec<u8>,
    /// Memory reserved for the frame. Held until the request has been handled.
    pub(super) reservation: MemoryReservation,
}

/// A framed connection.
pub(super) struct FramedStream {
    stream: BoxedStream,
    memory_pool: MemoryPool,
    /// Bytes of the next frame that were already read.
    buffered: Vec<u8>,
}

impl FramedStream {
    pub(super) fn new(stream: BoxedStream, memory_pool: MemoryPool) -> FramedStream {
        FramedStream {
            stream,
            memory_pool,
            buffered: Vec::new(),
        }
    }

    /// Reads the next frame of at most `limit` bytes. `idle_timeout` is the timeout for its first byte, and
    /// `io_timeout` for the rest.
    ///
    /// The buffer grows with the received bytes, not with the size prefix. Large frames reserve memory from
    /// the listener's pool.
    ///
    /// # Errors
    ///
    /// [`CloseReason`], after which the connection is unusable.
    pub(super) async fn next(
        &mut self,
        limit: u32,
        idle_timeout: Duration,
        io_timeout: Duration,
    ) -> Result<RequestFrame, CloseReason> {
        timeout(idle_timeout, self.wait_for_data())
            .await
            .unwrap_or(Err(CloseReason::Idle(idle_timeout)))?;
        timeout(io_timeout, self.read_payload(limit))
            .await
            .unwrap_or(Err(CloseReason::ReadTimeout(io_timeout)))
    }

    /// Waits for a frame's first byte.
    async fn wait_for_data(&mut self) -> Result<(), CloseReason> {
        if self.buffered.is_empty() && (&mut self.stream).take(1).read_buf(&mut self.buffered).await? == 0 {
            return Err(CloseReason::Disconnected);
        }
        Ok(())
    }

    async fn read_payload(&mut self, limit: u32) -> Result<RequestFrame, CloseReason> {
        let mut frame = RequestFrame::default();
        let mut remaining = self.read_size(limit).await?;
        loop {
            let chunk = remaining.min(SMALL_REQUEST_BYTES_MAX);
            self.read(chunk, &mut frame.payload).await?;
            remaining -= chunk;
            if remaining == 0 {
                return Ok(frame);
            }
            // Account for the received bytes before reading more.
            self.memory_pool.reserve(chunk, &mut frame.reservation).await;
        }
    }

    /// Reads and validates a frame's size prefix.
    async fn read_size(&mut self, limit: u32) -> Result<u32, CloseReason> {
        let mut prefix = Vec::new();
        self.read(4, &mut prefix).await?;
        if prefix[..2] == TLS_HANDSHAKE {
            return Err(CloseReason::UnexpectedTls);
        }
        let size = i32::from_be_bytes(prefix[..].try_into().expect("four bytes were read"));
        let length = u32::try_from(size).ok().filter(|length| *length <= limit);
        length.ok_or(CloseReason::FrameSize {
            size: i64::from(size),
            limit,
        })
    }

    /// Appends exactly `length` bytes to the buffer.
    async fn read(&mut self, length: u32, payload: &mut Vec<u8>) -> Result<(), CloseReason> {
        let mut buffered = &self.buffered[..];
        let read = (&mut buffered)
            .chain(&mut self.stream)
            .take(u64::from(length))
            .read_to_end(payload)
            .await?;
        let consumed = self.buffered.len() - buffered.len();
        self.buffered.drain(..consumed);
        if u32::try_from(read) == Ok(length) {
            Ok(())
        } else {
            Err(CloseReason::TruncatedRequest)
        }
    }

    /// Writes a whole frame.
    ///
    /// # Errors
    ///
    /// Same as [`FramedStream::next`].
    pub(super) async fn write(&mut self, frame: &[u8], io_timeout: Duration) -> Result<(), CloseReason> {
        let write = async {
            self.stream.write_all(frame).await?;
            self.stream.flush().await?;
            Ok(())
        };
        timeout(io_timeout, write)
            .await
            .unwrap_or(Err(CloseReason::WriteTimeout(io_timeout)))
    }

    /// Completes when the client disconnects. Data received meanwhile is buffered for the next frame. Once
    /// the buffer is full, a disconnect goes undetected.
    pub(super) async fn disconnected(&mut self) -> CloseReason {
        while self.buffered.len() < READ_AHEAD_BYTES_MAX {
            let room = READ_AHEAD_BYTES_MAX - self.buffered.len();
            let mut stream = (&mut self.stream).take(room as u64);
            match stream.read_buf(&mut self.buffered).await {
                Ok(0) => return CloseReason::Disconnected,
                Ok(_) => {}
                Err(error) => return error.into(),
            }
        }
        pending().await
    }

    /// Shuts the stream down gracefully (TLS `close_notify`), ignoring errors.
    pub(super) async fn close(&mut self, io_timeout: Duration) {
        drop(timeout(io_timeout, self.stream.shutdown()).await);
    }
}
