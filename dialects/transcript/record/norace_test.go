//go:build !race

package record

// longest is the number of frames in a long recording.
const longest = 100_000
