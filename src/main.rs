//! The `kraft-bridge` executable.

/// The controller allocates heavily; the system allocator costs about a third of its CPU time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    kraft_bridge::cli::main()
}
