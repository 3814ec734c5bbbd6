//! [`AddressRange`]: a range of network addresses that is banned from a room.

use alloc::{format, string::String};
use core::{
    fmt,
    net::{IpAddr, Ipv6Addr},
    str::FromStr,
};

use kernel::{DecodeError, Reader, Wire, Writer};

/// The number of bits before an IPv4 address that is mapped to IPv6, as in `::ffff:192.0.2.1`.
const MAPPED_BITS: u8 = 96;

/// The prefix length of an IPv6 user's network: providers give each customer at least a /64.
const USER_BITS_V6: u8 = 64;

/// All addresses that begin with the same bits (CIDR, RFC 4632), such as `203.0.113.0/24` or `2001:db8::/64`.
///
/// ```text
/// address u128 | prefix bits u8        IPv4 addresses are mapped to IPv6
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AddressRange {
    /// The first address of the range, as an IPv6 address.
    first: u128,
    prefix_bits: u8,
}

impl AddressRange {
    /// The range of addresses that one user can control: a single IPv4 address, or an IPv6 /64.
    #[must_use]
    pub fn of_user(address: IpAddr) -> Self {
        let bits = if address.to_canonical().is_ipv4() { 128 } else { USER_BITS_V6 };
        Self::new(address_bits(address), bits)
    }

    const fn new(address: u128, prefix_bits: u8) -> Self {
        Self { first: address & mask(prefix_bits), prefix_bits }
    }

    /// True if the range is no wider than the addresses of one user.
    pub(crate) const fn is_of_one_user(&self) -> bool {
        // The IPv6 network `::/64` is not one user's range, because it contains all mapped IPv4 addresses.
        self.prefix_bits == 128
            || self.prefix_bits >= USER_BITS_V6 && self.first & mask(USER_BITS_V6) != 0
    }

    /// True if the range is wider than a provider's usual network: /16 in IPv4, and /32 in IPv6.
    pub(crate) const fn is_sweeping(&self) -> bool {
        let is_ipv4 = self.first & mask(USER_BITS_V6) == 0;
        self.prefix_bits < if is_ipv4 { MAPPED_BITS + 16 } else { 32 }
    }

    /// True if the address is in the range.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        address_bits(address) & mask(self.prefix_bits) == self.first
    }
}

/// Converts an IPv4 range with wildcards, such as `203.0.*.*`, to CIDR notation.
fn without_wildcards(text: &str) -> Option<String> {
    let numbers = text.trim_end_matches(".*");
    let count = numbers.split('.').count();
    let is_range = numbers.len() < text.len() && count < 4 && !numbers.contains('/');
    is_range.then(|| format!("{numbers}{}/{}", ".0".repeat(4 - count), 8 * count))
}

const fn mask(prefix_bits: u8) -> u128 {
    match 128 - prefix_bits {
        128 => 0,
        free_bits => u128::MAX << free_bits,
    }
}

/// An address as an IPv6 address. An IPv4 address is mapped, so that both spellings of it are equal.
fn address_bits(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped().to_bits(),
        IpAddr::V6(address) => address.to_bits(),
    }
}

/// Encodes an address. An IPv4 address is mapped to IPv6.
pub(crate) fn put_address(address: IpAddr, writer: &mut Writer) {
    writer.put_u128(address_bits(address));
}

/// Decodes the output of [`put_address`].
pub(crate) fn take_address(reader: &mut Reader) -> Result<IpAddr, DecodeError> {
    Ok(Ipv6Addr::from_bits(reader.take_u128()?).to_canonical())
}

impl FromStr for AddressRange {
    type Err = ();

    /// Parses an address or a range: `203.0.113.7`, `203.0.113.0/24`, `203.0.113.*` or `2001:db8::/64`.
    fn from_str(text: &str) -> Result<Self, ()> {
        if let Some(range) = without_wildcards(text) {
            return range.parse();
        }
        let (address, length) = match text.split_once('/') {
            Some((address, length)) => (address, Some(length)),
            None => (text, None),
        };
        let address: IpAddr = address.parse().map_err(drop)?;
        let before = if address.is_ipv4() { MAPPED_BITS } else { 0 };
        let length = match length {
            // `u8::from_str` would accept a sign.
            Some(length) if length.bytes().all(|byte| byte.is_ascii_digit()) => {
                length.parse::<u8>().map_err(drop)?
            }
            Some(_) => return Err(()),
            None => 128 - before,
        };
        if length > 128 - before {
            return Err(());
        }
        Ok(Self::new(address_bits(address), before + length))
    }
}

impl fmt::Display for AddressRange {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let address = Ipv6Addr::from_bits(self.first);
        match address.to_ipv4_mapped() {
            Some(address) if self.prefix_bits >= MAPPED_BITS => {
                write!(formatter, "{address}/{}", self.prefix_bits - MAPPED_BITS)
            }
            _ => write!(formatter, "{address}/{}", self.prefix_bits),
        }
    }
}

impl Wire for AddressRange {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u128(self.first);
        writer.put_u8(self.prefix_bits);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let first = reader.take_u128()?;
        let prefix_bits = reader.take_u8()?;
        if prefix_bits > 128 || first & !mask(prefix_bits) != 0 {
            return Err(DecodeError("an address range"));
        }
        Ok(Self { first, prefix_bits })
    }
}

#[cfg(test)]
mod tests {
    use super::AddressRange;
    use alloc::string::ToString;
    use kernel::Wire;

    fn contains(range: &str, address: &str) -> bool {
        range.parse::<AddressRange>().unwrap().contains(address.parse().unwrap())
    }

    #[test]
    fn a_range_contains_the_addresses_that_begin_with_its_bits() {
        assert!(
            contains("203.0.113.0/24", "203.0.113.255")
                && !contains("203.0.113.0/24", "203.0.114.0")
        );
        assert!(
            contains("203.0.113.7", "::ffff:203.0.113.7")
                && !contains("203.0.113.7", "203.0.113.6")
        );
        assert!(
            contains("2001:db8::/64", "2001:db8::1")
                && !contains("2001:db8::/64", "2001:db8:0:1::")
        );
        assert!(contains("0.0.0.0/0", "192.0.2.1") && !contains("0.0.0.0/0", "2001:db8::1"));
        assert!(contains("::/0", "192.0.2.1"));
    }

    #[test]
    fn a_range_survives_a_round_trip_through_text() {
        for (text, written) in [
            ("203.0.113.7/24", "203.0.113.0/24"),
            ("203.0.113.7", "203.0.113.7/32"),
            ("203.0.113.*", "203.0.113.0/24"),
            ("203.0.*.*", "203.0.0.0/16"),
            ("2001:db8::7/64", "2001:db8::/64"),
            ("2001:db8::7", "2001:db8::7/128"),
            ("::/0", "::/0"),
        ] {
            let range: AddressRange = text.parse().unwrap();
            assert_eq!(range.to_string(), written);
            assert_eq!(written.parse(), Ok(range));
            assert_eq!(AddressRange::from_bytes(range.to_bytes()), Ok(range));
        }
        for invalid in [
            "",
            "bo",
            "203.0.113.0/33",
            "203.0.113.0/+1",
            "203.0.113.0/",
            "::/129",
            "1.2.3",
            "/24",
            "*",
            "1.2.3.4.*",
        ] {
            assert_eq!(invalid.parse::<AddressRange>(), Err(()), "{invalid}");
        }
    }

    #[test]
    fn the_range_of_a_user_is_one_ipv4_address_or_one_ipv6_network() {
        let of_user = |address: &str| AddressRange::of_user(address.parse().unwrap()).to_string();
        assert_eq!(of_user("203.0.113.7"), "203.0.113.7/32");
        assert_eq!(of_user("2001:db8::7"), "2001:db8::/64");
    }
}
