package walk

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// action is a moderator's verb, with the types of bridge.Command that it causes.
type action struct {
	commands string
	verb
}

// actions are ordered so that each is possible after the previous ones.
var actions = []action{
	{"Mute", verb{"stop-microphone", "p", 4, func(s step) { s.stopDevice(microphone) }}},
	{"StopCamera", verb{"stop-camera", "p", 4, func(s step) { s.stopDevice(camera) }}},
	{"Unpublish", verb{"stop-screen", "p", 3, func(s step) { s.stopDevice(screen) }}},
	{"Mute", verb{"force-mute", "p", 1, step.toggleForcedMute}},
	{"DisableMicrophones EnableMicrophones", verb{"microphones", "", 1, step.toggleMicrophones}},
	{"LimitScreens", verb{"limit-screens", "", 2, step.toggleScreenLimit}},
	{"Permit", verb{"presenter", "p", 2, step.togglePresenter}},
	{"Amend", verb{"give-name", "p", 3, step.giveName}},
	{"LowerHands", verb{"lower-hand", "p", 1, step.lowerHand}},
	{"AllowHands", verb{"allow-hands", "", 1, step.toggleHands}},
	{"ClearChat", verb{"clear-chat", "", 2, step.clearChat}},
	{"ShareChat", verb{"share-chat", "", 1, func(s step) { s.configure("shareChat", !s.room.main().ChatShared) }}},
	{"AllowChat", verb{"allow-chat", "", 1, step.toggleChat}},
	{"StartPoll StopPoll", verb{"poll", "", 2, step.togglePoll}},
	{"StartTimer StopTimer", verb{"timer", "", 1, step.toggleTimer}},
	{"StopAgents", verb{"stop-agents", "", 1, func(s step) { s.moderate("stopAgents", nil) }}},
	{"Describe", verb{"title", "", 1, step.changeTitle}},
	{"SetSecrets", verb{"password", "", 1, step.changeListenerPassword}},
	{"OpenBreakouts", verb{"open-groups", "n", 3, step.openGroups}},
	{"AssignGroup", verb{"assign", "pn", 3, step.assign}},
	{"MessageBreakouts", verb{"message-groups", "", 1, func(s step) { s.moderate("broadcast", object{"text": "Five more minutes"}) }}},
	{"CloseBreakouts", verb{"close-groups", "", 2, step.closeGroups}},
	{"SetWaitingRoom", verb{"waiting-room", "", 1, step.toggleWaitingRoom}},
	{"SendToWaiting", verb{"send-back", "p", 3, step.sendBack}},
	{"MessageWaiting", verb{"message-waiting", "", 1, func(s step) { s.moderate("messageWaiting", object{"text": "We start soon"}) }}},
	{"Admit", verb{"admit-all", "", 6, step.admitAll}},
	{"SetRole", verb{"promote", "p", 1, step.toggleModerator}},
	{"Kick", verb{"kick", "p", 3, func(s step) { s.remove("kick", func() {}) }}},
	{"Kick", verb{"ban", "p", 2, step.ban}},
	{"LiftBan LiftBans", verb{"lift-bans", "n", 2, step.liftBans}},
	{"Debrief", verb{"debrief", "", 1, step.debrief}},
	{"Lock", verb{"lock", "", 1, step.toggleLock}},
	{"CloseRoom", verb{"end", "", 1, step.endMeeting}},
}

// otherCommands lists the commands without an action, by the reason.
var otherCommands = map[string]string{
	"any participant sends it": `EndAdmission Enter Publish PutDoc RaiseHand Rename RequestCaptions Say Seen Send SetAttrs SetConsent
		SetReady SetTrack Subscribe Typing Unsubscribe Vote Want`,
	"a session or a service sends it by itself": `ConfirmChat ConfirmStreamNotice HoldChat RecheckAccess ReportCaptions ReportClearing ReportCodec
		ReportCongestion ReportDevices ReportGroup ReportMoveFailure ReportQuality ReportTalking ReportTraffic ReportUnplayable SendCaption SyncGroup Touch`,
	"it follows the room's definition": "ChangeSecrets Configure SetEnd SetMax",
	"the site has no second meeting":   "MoveTo Transfer",
	"the site has no recorder":         "Record StopStreams",
	"a configured room has no address": "OpenAddress",
}

func listActionVerbs() (all []verb) {
	for _, a := range actions {
		all = append(all, a.verb)
	}
	return all
}

func TestEveryCommandHasARow(t *testing.T) {
	rows := slices.Collect(maps.Values(otherCommands))
	for _, a := range actions {
		rows = append(rows, a.commands)
	}
	listed, declared := strings.Fields(strings.Join(rows, " ")), parseCommands(t)
	for _, name := range declared {
		if !slices.Contains(listed, name) {
			t.Errorf("bridge.%s has no row: add it to actions if a moderator sends it, and otherwise to otherCommands", name)
		}
	}
	for _, name := range listed {
		if !slices.Contains(declared, name) {
			t.Errorf("bridge.%s has a row, but is no command", name)
		}
	}
}

// parseCommands returns the names of the types that implement bridge.Command.
func parseCommands(t *testing.T) (names []string) {
	paths, _ := filepath.Glob("../../bridge/*.go")
	for _, path := range slices.DeleteFunc(paths, func(p string) bool { return strings.HasSuffix(p, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.Name == "apply" {
				if receiver, ok := f.Recv.List[0].Type.(*ast.Ident); ok && receiver.IsExported() {
					names = append(names, receiver.Name)
				}
			}
		}
	}
	return names
}

func TestEveryActionDuringAFault(t *testing.T) {
	for _, fault := range []string{"stall", "reset"} {
		t.Run(fault, func(t *testing.T) {
			text := withoutRefusals + " chair view1 | say host, share view1, hand view1"
			for _, a := range actions {
				arguments := strings.NewReplacer("p", " view1", "n", " 1").Replace(a.parameters)
				interruption := fault
				if a.name == "admit-all" || a.name == "message-waiting" { // a reset removes the guest from the waiting room
					interruption = "stall"
				}
				text += fmt.Sprintf(" | %s view1, %s%s", interruption, a.name, arguments)
				if slices.Contains([]string{"kick", "lift-bans", "debrief"}, a.name) {
					text += " | join-all | admit-all"
				}
			}
			checkPlan(t, plan(text))
		})
	}
}
