//go:build !race || long

package main

import (
	"path"
	"slices"
	"strings"
	"testing"

	"dragoman/dialects/admin"
)

// lists runs "dragoman user", and checks the kinds and holders of the listed credentials.
func (n *installation) lists(args string, want ...string) {
	n.Helper()
	var got []string
	all := parseJSON[admin.Credentials](n.T, n.do("dragoman user "+args+" -o json").text)
	for _, c := range all.List {
		got = append(got, strings.TrimSpace(string(c.Kind)+" "+strings.TrimSuffix(c.Holder, "@example.org")))
	}
	if slices.Sort(got); !slices.Equal(got, want) || all.Incomplete {
		n.Errorf("user %s lists %q, want %q", args, got, want)
	}
}

// Jane organizes a meeting. Gus is invited as a guest, and Joe has an account.
func TestUserRestore(t *testing.T) {
	n := installData(t, data040)
	n.start(thisBuild)
	ofJane := []string{"invitation", "invitation gus", "invitation joe", "pin", "pin gus", "pin joe"}
	n.lists("revoke file:jane --logins-only")
	if text := n.do("dragoman user revoke file:jane --logins-only").text; strings.Contains(text, "nothing matched") {
		t.Errorf("a stored account did not match: %s", text)
	}
	want(t, exitNotFound, "user", "restore", "file:jane")
	n.lists("revoke file:jane", ofJane...)
	n.useCodes("refused", "hostCode", "gusCode")

	// A second revocation ends only the link that Jane has created since, and only that link is restored.
	n.vars["cookie"] = n.do(`POST /lobby/home/api/session {"user": "jane", "password": "open sesame"}`).cookie
	n.vars["laterCode"] = path.Base(n.do("POST /lobby/home/api/rooms/$planning/links {}").get("url"))
	contains(t, n.do("dragoman user revoke file:jane").text, "of rooms: 1", "Planning", "dragoman user restore file:jane")
	n.stop()
	n.start(thisBuild)
	contains(t, n.do("dragoman user restore file:jane").text, "of rooms: 1", "still applies")
	contains(t, want(t, exitNotFound, "user", "restore", "file:jane"), "--earlier")
	n.useCodes("snapshot", "laterCode")
	n.useCodes("refused", "hostCode")

	n.lists("restore file:jane --earlier", ofJane...)
	n.useCodes("snapshot", "hostCode", "gusCode")
	n.usePINs("roomPIN", "gusPIN")
	contains(t, n.try("GET /lobby/home/api/rooms").status, "401")

	n.lists("revoke file:joe", "invitation joe", "pin joe")
	n.useCodes("refused", "joeCode")
	n.lists("restore file:joe", "invitation joe", "pin joe")
	n.useCodes("snapshot", "joeCode")
	n.usePINs("joePIN")

	// Credentials that were also revoked in another way stay invalid.
	n.do("dragoman user revoke file:joe")
	n.do("dragoman user revoke file:jane")
	n.do("dragoman room invite $planning --revoke $hostCode")
	n.lists("restore file:joe")
	n.useCodes("refused", "joeCode")
	n.do("dragoman user restore file:jane")
	n.useCodes("refused", "hostCode")
	n.useCodes("snapshot", "joeCode") // whichever of the two is restored first
	n.usePINs("joePIN")

	// An invitee who is revoked again is not restored with the organizer.
	for _, args := range []string{"revoke file:jane", "revoke file:joe", "restore file:joe", "revoke file:joe", "restore file:jane"} {
		n.do("dragoman user " + args)
		n.useCodes("refused", "joeCode")
	}
	n.do("dragoman user restore file:joe")
	n.useCodes("snapshot", "joeCode")

	n.lists("restore file:rex", "invitation", "pin") // revoked by 0.4.0
	n.useCodes("snapshot", "revokedHostCode")
}
