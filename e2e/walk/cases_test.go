package walk

import "testing"

// cases are plans that have failed.
var cases = map[string]plan{
	"all clients": "cluster chair view1 k3k1 opentalk1 spreed1 livekit1 asn1 ahoy1 nkmedia1 | say livekit1, say nkmedia1, hand k3k1, poll",

	"a rename outlasts the loss of its result": "host cluster view1 asn1 | rename host, force-mute asn1, poll, roam host, wait 1s",

	"k3k stays after an outage of the store":      "k3k1 | outage, reset k3k1, wait 20s",
	"Spreed is sent back and admitted":            "chair spreed1 | send-back spreed1 | admit-all",
	"OpenTalk returns after its group has closed": "k3k1 opentalk1 | open-groups 1 | reset k3k1, reset opentalk1, close-groups",
	"OpenTalk returns after new groups":           "k3k1 opentalk1 | open-groups 1 | reset k3k1, reset opentalk1, open-groups 0",
	"OpenTalk opens its link again in a group":    "k3k1 | open-groups 0 | leave k3k1 | join-all | visit host 1",
	"Spreed keeps its name":                       "spreed1 | stall spreed1",
	"Spreed keeps a given name":                   "spreed1 | give-name spreed1 | stall spreed1",
	"other rooms get a new name":                  "view1 | open-groups 1 | rename view1",
	"other rooms get the name of a Spreed page":   "spreed1 | open-groups 1 | reload spreed1",
	"a private line during a reset":               "view1 | reset view1, wait 1s, whisper host view1",
	"a private line during a stall":               "view1 k3k1 spreed1 | stall view1, stall k3k1, stall spreed1, whisper host view1, whisper host k3k1, whisper host spreed1",
	"Spreed gets the lines of a stall":            "keep_chat spreed1 | stall spreed1, say host",
	"Spreed gets the history once":                "keep_chat spreed1 view1 | say host | say view1 | drain 0",
	"Spreed shows the last speaker after a stall": "spreed1 | say host | stall spreed1 | say host",
	"the meeting view gets the lines of a reset":  "view1 | reset view1, wait 1s, say host",
	"a hand outlasts a stall":                     "view1 | hand view1 | stall view1",
	"a hand outlasts a restart":                   "view1 | hand view1 | drain 0",
	"LiveKit agrees with the room about its hand": "livekit1 | hand livekit1 | drain 0",
	"a kick outlasts a stall":                     "k3k1 spreed1 | stall k3k1, stall spreed1, kick k3k1, kick spreed1 | join-all",

	"limited screens outlast a failover": "cluster chair view1 k3k1 spreed1 | limit-screens | presenter k3k1 | open-groups 1 | crash 0 | reload spreed1 | limit-screens",
	"LiveKit's token outlasts the limit": "livekit1 livekit2 | limit-screens | open-groups 0 | drain 0 | limit-screens",

	"asn waits on another node":             "cluster waiting_room asn2 | reload asn2 | roam asn2 | admit-all",
	"clients are sent back on their way":    "cluster chair view1 livekit1 | roam view1, reset view1, roam livekit1, reset livekit1, wait 1s, send-back view1, send-back livekit1 | admit-all",
	"a lock ends with the last participant": "host | lock | reload host",

	"OpenTalk returns at the start of an outage":       "cluster waiting_room k3k1 k3k2 | reset k3k1, wait 1s, outage, roam k3k2, say host, wait 20s",
	"OpenTalk gets a poll's live result":               "k3k1 | poll | vote host 1 | reset k3k1",
	"LiveKit gets the lines of a failover":             "cluster livekit1 | crash 1, say host",
	"LiveKit misses a departure from its group":        "spreed1 livekit1 | open-groups 1, stall livekit1, kick spreed1",
	"OpenTalk lists a guest who was sent back":         "chair view1 | send-back view1 | reset chair",
	"OpenTalk's token is stored after an outage":       "waiting_room k3k1 | outage, reset k3k1, wait 6s | crash 0",
	"a failover repeats no line on a new node":         "cluster view1 k3k2 | drain 1 | roam k3k2, roam k3k2, say host | crash 0",
	"OpenTalk sees an admission to its group":          "chair view1 | open-groups 0 | assign view1 1 | send-back view1 | admit-all",
	"NkMEDIA returns to its group past a waiting room": "waiting_room chair nkmedia1 nkmedia2 | open-groups 1, crash 1 | leave chair | join-all",

	"stopped devices outlast a new session":    "view1 | share view1 | roam view1, stop-microphone view1, stop-camera view1, stop-screen view1",
	"a stopped screen outlasts a resumption":   "view1 | share view1 | stall-reset view1, stop-screen view1",
	"a cleared chat outlasts a new session":    "view1 | say host | roam view1, clear-chat",
	"a ban applies to the account's phone":     "max1 max2 | leave max2 | ban max1 | join-all",
	"a ban spares the browser's next user":     "max1 cleo | ban max1 | reload cleo",
	"an account has one vote":                  "max1 max2 | poll | vote max1 0, vote max2 1",
	"the browser's next user has its own vote": "max1 cleo | poll | vote max1 0 | switch-user",

	"a reconnection takes no expired sign-in":      "expiry max1 cleo | expire, switch-guest | stall cleo",
	"a restart or a move takes no expired sign-in": "expiry max1 cleo | expire, switch-guest | crash 0 | open-groups 0",
	"a waiting guest takes no expired sign-in":     "expiry waiting_room max1 max2 cleo | expire, switch-guest | reset cleo",
	"a guest's ban spares the previous user":       "expiry max1 max2 cleo | expire, switch-guest | stall cleo, wait 6s, ban cleo | stall max2",
	"a reconnection takes no later sign-in":        "view2 | other-tab view2 | stall view2 | other-tab view2 | crash 0",
	"a page learns of its sign-out":                "max1 max2 | other-tab max1 | roam max2, other-tab max2",
	"a visit outlasts its sign-in":                 "expiry max1 max2 | expire | stall max1 | crash 0 | open-groups 1 | roam max1, ban max2 | join-all",
	"a ban spares a guest who is inside":           "max1 max2 cleo | switch-guest | ban max2 | stall cleo | reload cleo | crash 0 | switch-user",

	"the end outlasts a stall":                       "k3k1 spreed1 livekit1 | stall k3k1, stall spreed1, stall livekit1, end | join-all | reset k3k1, stall spreed1",
	"OpenTalk's stopped camera stays off in a group": "k3k1 | stop-camera k3k1 | open-groups 0",
	"OpenTalk's camera button does not unmute":       "k3k1 | stop-microphone k3k1 | camera k3k1",
	"Spreed's new call forwards no stopped camera":   "spreed1 | stall spreed1, stop-camera spreed1, wait 1s, crash 0",
	"Spreed's mute outlasts disabled microphones":    "spreed1 | stop-microphone spreed1 | microphones | crash 0 | microphones",
	"Ahoy's mute outlasts a forced one":              "ahoy1 | stop-microphone ahoy1 | force-mute ahoy1 | force-mute ahoy1",
	"Ahoy's mute outlasts disabled microphones":      "ahoy1 | stop-microphone ahoy1 | microphones | microphones",
	"a forced mute applies to one account":           "max1 max2 cleo | force-mute max1, crash 0 | switch-user | force-mute max2",
	"two devices stay in their own rooms":            "cluster max1 max2 | open-groups 0 | assign max1 0 | assign max2 1 | roam max2 | drain 0 | drain 1",
	"LiveKit is sent back in a locked room":          "waiting_room livekit1 | admit-all | lock | send-back livekit1",
	"signing in sheds no vote or ban":                "view2 | poll | vote view2 0 | sign-in | vote view2 1 | ban view2 | sign-in",
	"Spreed's receipt prevents a repeated line":      "cluster spreed1 spreed2 | roam spreed2, whisper spreed1 spreed2 | roam spreed1, whisper spreed2 spreed1",
	"LiveKit misses a departure and a return":        "view2 livekit2 | hand view2 | hand view2 | hand view2 | stall livekit2, open-groups 1, wait 1s, close-groups",
	"a line that is held over a move arrives once":   "keep_chat spreed1 | roam spreed1, say host, wait 100ms, open-groups 0 | roam spreed1, close-groups",
	"a group's held line arrives once":               "keep_chat spreed1 view2 | open-groups 0 | assign spreed1 1, assign view2 1 | roam spreed1, say view2, wait 100ms, assign spreed1 0 | roam spreed1, assign spreed1 1",
	"Spreed learns of a line that a crash withholds": "keep_chat chair spreed2 | roam spreed2, say chair, wait 100ms, crash 1",
}

func TestCases(t *testing.T) {
	for name, p := range cases {
		t.Run(name, func(t *testing.T) { checkPlan(t, p) })
	}
}
