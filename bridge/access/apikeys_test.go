package access

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestFullKeyHistoryEvictsTheOldestRemovedKey(t *testing.T) {
	name := strings.Repeat("k", maxKeyHistory/3)
	oldest, older, configured := keyPeriod{name, 1, 2}, keyPeriod{name, 2, 3}, keyPeriod{name, 1, 0}
	for i, history := range []keyHistory{{oldest, configured, older}, {configured, oldest, older}} {
		var got keyHistory
		data, err := history.encode()
		if err == nil {
			err = json.Unmarshal(data, &got)
		}
		if err != nil || !slices.Equal(got, keyHistory{configured, older}) {
			t.Errorf("history %d: %d keys are left, want the configured and the latest removed one: %v", i, len(got), err)
		}
	}
}
