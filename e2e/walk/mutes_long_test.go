//go:build long && !race

package walk

import "testing"

func TestMuteSequencesOfFourSteps(t *testing.T) {
	playWithEachClient(t, func(m muteModel) [][]string { return listSequences(m, nil, 4) })
}
