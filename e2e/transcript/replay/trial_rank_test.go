package replay

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"dragoman/dialects/transcript"
)

// Each client sorts above all earlier ones, which is the worst case for unaimed draws.
func TestRanksOfALargeTeam(t *testing.T) {
	const size = 30
	script, earlier := &transcript.Script{}, []any{}
	for i := range size {
		script.Steps = append(script.Steps, transcript.Step{Msg: transcript.Value{V: map[string]any{"$cap": strconv.Itoa(i), "$above": earlier}}})
		earlier = append(earlier, strconv.Itoa(i))
	}
	r, random, ids := newRanking(script), rand.New(rand.NewPCG(1, 2)), make([]string, size)
	for i := range ids {
		rank, of := r.rankOf(strconv.Itoa(i))
		for range drawsPerRank * of {
			if ids[i] = fmt.Sprint(random.Uint64()); r.accept(ids[i], rank, of) {
				break
			}
		}
	}
	if !slices.IsSorted(ids) {
		t.Error(ids)
	}
}
