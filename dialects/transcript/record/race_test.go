//go:build race

package record

// longest is the number of frames in a long recording. The race detector makes each ten times slower.
const longest = 20_000
