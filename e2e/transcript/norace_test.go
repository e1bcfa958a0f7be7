//go:build !race

package transcript

// longest is the number of frames in a long recording.
const longest = 100_000
