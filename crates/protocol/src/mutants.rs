//! Mutants: bugs injected into a state machine to check that its simulation detects them.
//!
//! A crate declares its mutants with [`mutants!`](crate::mutants!) in a `mutants` module behind the `mutants`
//! feature, and tests for them with [`mutant!`](crate::mutant!). Without the feature they are compiled out.

/// Evaluates to true if the calling crate's mutant is active. Always false without its `mutants` feature.
#[macro_export]
#[expect(clippy::crate_in_macro_def, reason = "each crate declares its own mutants")]
macro_rules! mutant {
    ($name:ident) => {{
        #[cfg(feature = "mutants")]
        {
            crate::mutants::is_active(crate::mutants::Mutant::$name)
        }
        #[cfg(not(feature = "mutants"))]
        {
            false
        }
    }};
}

/// Declares a crate's mutants: the `Mutant` enum, `activate` and `is_active`.
///
/// Activation is per thread, so several mutants can be tested in parallel.
#[macro_export]
macro_rules! mutants {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// An injectable bug.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Mutant {
            $($(#[$doc])* $name,)*
        }

        impl Mutant {
            /// All mutants.
            pub const ALL: &[Mutant] = &[$(Mutant::$name,)*];
        }

        impl ::std::fmt::Display for Mutant {
            fn fmt(&self, out: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                write!(out, "{self:?}")
            }
        }

        thread_local! {
            static ACTIVE: ::std::cell::Cell<Option<Mutant>> = const { ::std::cell::Cell::new(None) };
        }

        /// Activates a mutant on the current thread. `None` deactivates it.
        pub fn activate(mutant: Option<Mutant>) {
            ACTIVE.set(mutant);
        }

        pub(crate) fn is_active(mutant: Mutant) -> bool {
            ACTIVE.get() == Some(mutant)
        }
    };
}
