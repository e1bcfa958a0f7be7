//go:build long && !race

package main

import "testing"

func TestPreviousReleaseRevocationsSurviveARestore(t *testing.T) {
	checkRestoreKeepsRevocations(t, previousRelease, previousRelease, thisBuild)
}
