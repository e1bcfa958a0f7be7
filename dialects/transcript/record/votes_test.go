package record

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
)

func TestVotesAreHiddenInEveryLanguage(t *testing.T) {
	var builtIn *catalog.Catalog
	ended := &bridge.Poll{Topic: "Lunch?", Choices: []string{"soup", "salad"}, Counts: []int{0, 1}, Over: true}
	for _, n := range []bridge.Notice{ended.Notice(), bridge.NewNotice(bridge.NoticeVoteCounted, "choices", "salad").AsRemote()} {
		for _, l := range builtIn.All() {
			var value any
			if err := json.Unmarshal([]byte(n.Encode()), &value); err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprint(hideVotes("", map[string]any{"text": l.Format(n), "value": value}, true)); strings.Contains(got, "salad") {
				t.Errorf("the transcript has %s", got)
			}
		}
	}
}
