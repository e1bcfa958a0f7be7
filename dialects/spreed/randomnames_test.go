package spreed

import (
	"math/rand/v2"
	"strings"
	"testing"

	"dragoman/bridge"
)

func isListedIfOpened(spec bridge.Spec, name string) bool {
	spec.ID, spec.Creator.Client = bridge.RoomID(name), true
	return new(siteRules).restrictRoom(spec).Info().IsListedForClients()
}

func TestGeneratedNamesAreNeverListed(t *testing.T) {
	for range 1000 {
		name := newRoomName()
		for _, spec := range []bridge.Spec{{}, bridge.Spec{Users: true}.WithName(bridge.ListedName)} {
			if isListedIfOpened(spec, name) || isListedIfOpened(spec, strings.ToUpper(name)) {
				t.Fatalf("%s is listed", name)
			}
		}
	}
}

func TestChosenNamesStayListed(t *testing.T) {
	const names = "DevOpsGuild Team2Review MyTeamRoom1 Q3Planning1 SalesTeamEU Class10bGym SalesTeamUS ProjectXYZ1 B2BWorkshop " +
		"TeamMeeting engineering HRMeeting24 MyDevOpsLab"
	for name := range strings.FieldsSeq(names) {
		if !isListedIfOpened(bridge.Spec{}, name) || !isListedIfOpened(bridge.Spec{}, strings.ToLower(name)) {
			t.Errorf("%s is not listed", name)
		}
	}
	if name := "xKq7mzPatwe"; isListedIfOpened(bridge.Spec{}, name) || !isListedIfOpened(bridge.Spec{}.WithName(bridge.ListedName), name) {
		t.Error("a declaration must override the guess")
	}
}

func TestNamesOfTheOriginalServerAreGuessed(t *testing.T) {
	const alphabet, count = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789", 10_000
	random, listed := rand.New(rand.NewPCG(1, 2)), 0
	for range count {
		name := make([]byte, randomNameSize)
		for i := range name {
			name[i] = alphabet[random.IntN(len(alphabet))]
		}
		if isListedIfOpened(bridge.Spec{}, string(name)) {
			listed++
		}
	}
	if t.Logf("%d of %d are listed", listed, count); listed > count*3/100 {
		t.Error("more than 3 % are listed")
	}
}
