package h264test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// This file edits NAL units as strings of the characters 0 and 1, without emulation prevention bytes and the stop bit.

func toBits(nal []byte) string {
	var b strings.Builder
	zeros := 0
	for _, c := range nal {
		if zeros < 2 || c != 3 {
			fmt.Fprintf(&b, "%08b", c)
		}
		if zeros++; c != 0 {
			zeros = 0
		}
	}
	return strings.TrimSuffix(strings.TrimRight(b.String(), "0"), "1")
}

func fromBits(bits string) (nal []byte) {
	bits += "10000000"
	for zeros := 0; len(bits) >= 8; bits = bits[8:] {
		c, _ := strconv.ParseUint(bits[:8], 2, 8) // the characters are valid
		if zeros >= 2 && c <= 3 {
			nal, zeros = append(nal, 3), 0
		}
		if zeros++; c != 0 {
			zeros = 0
		}
		nal = append(nal, byte(c))
	}
	return nal
}

func fixed(size, value int) string { return fmt.Sprintf("%0*b", size, value&(1<<size-1)) }

func golomb(value int) string {
	code := strconv.FormatInt(int64(value+1), 2)
	return strings.Repeat("0", len(code)-1) + code
}

// renumber replaces the PPS ID, which follows some Exp-Golomb codes, with 16 * ID + 15. The new code is 8 bits longer, so
// that CABAC data stays aligned. The ID must be below 15.
func renumber(nal []byte, codesBefore int) []byte {
	bits, at := toBits(nal), 8
	codeSize := func() int { return 2*strings.IndexByte(bits[at:], '1') + 1 }
	for range codesBefore {
		at += codeSize()
	}
	end := at + codeSize()
	return fromBits(bits[:at] + "0000" + bits[at:end] + "0000" + bits[end:])
}

func renumberPPS(pps []byte) []byte { return renumber(pps, 0) }

// useSecondPPS makes the slices refer to the result of renumberPPS.
func useSecondPPS(units [][]byte) [][]byte {
	units = slices.Clone(units)
	for i, nal := range units {
		if isSlice(nal) {
			units[i] = renumber(nal, 2)
		}
	}
	return units
}
