package forward

import "time"

// NTPTime converts t to an NTP timestamp (RFC 5905, 6).
func NTPTime(t time.Time) uint64 {
	const since1900 = 2208988800
	return uint64(t.Unix()+since1900)<<32 | uint64(t.Nanosecond())<<32/uint64(time.Second)
}

// RoundTrip computes the round-trip time from the LSR and DLSR fields of a reception report (RFC 3550, 6.4.1), which count
// 1/65536 s. It returns false if the report refers to no recent sender report.
func RoundTrip(lastReport, delay uint32, arrived time.Time) (time.Duration, bool) {
	units := int32(uint32(NTPTime(arrived)>>16) - lastReport - delay)
	rtt := time.Duration(units) * time.Second >> 16
	return max(rtt, time.Microsecond), lastReport != 0 && rtt.Abs() < time.Minute // rounding can make it negative
}
