//! The `codes!` macro, for enums that are encoded as integers.

/// Declares enums with Kafka's numeric codes. Decoding an unknown code is an error.
#[macro_export]
macro_rules! codes {
    ($(
        $(#[$doc:meta])*
        $name:ident: $int:ty { $( $(#[$variant_doc:meta])* $variant:ident = $code:literal, )* }
    )*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize)]
        pub enum $name { $( $(#[$variant_doc])* $variant, )* }

        impl $name {
            /// All variants, in code order.
            pub const ALL: &'static [$name] = &[$( $name::$variant, )*];

            /// Returns the wire code.
            pub const fn code(self) -> $int {
                match self { $( $name::$variant => $code, )* }
            }

            /// Returns the variant with this code, if any.
            pub const fn from_code(code: $int) -> Option<$name> {
                match code { $( $code => Some($name::$variant), )* _ => None }
            }

            /// Returns the variant's name in PascalCase.
            pub const fn name(self) -> &'static str {
                match self { $( $name::$variant => stringify!($variant), )* }
            }
        }

        impl $crate::wire::Wire for $name {
            fn write(&self, out: &mut Vec<u8>) {
                $crate::wire::Wire::write(&self.code(), out);
            }

            fn read(
                reader: &mut $crate::wire::Reader<'_>,
                field: &'static str,
            ) -> Result<Self, $crate::wire::WireError> {
                let code = <$int as $crate::wire::Wire>::read(reader, field)?;
                $name::from_code(code).ok_or_else(|| reader.out_of_range(field, code))
            }
        }
    )*};
}
