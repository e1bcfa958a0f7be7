//go:build long && !race

package main

import (
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"mime/quotedprintable"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"dragoman/bridge/notify/smtptest"
)

// make test-long builds the release.
const previousRelease = "../../bin/dragoman-f81e182b"

var recordRelease = flag.Bool("record-release", false, "write the previous release's answers and interface, and its data if that is missing")

// TestPreviousReleaseAnswers compares this build with the running release, and the release with its recorded answers.
func TestPreviousReleaseAnswers(t *testing.T) {
	if *recordRelease {
		t.Run("interface", recordPreviousInterface) // first, because the other steps set variables
	}
	if _, err := os.Stat(previousData + "data"); err != nil && *recordRelease {
		recordData(t)
	}
	was := collectAnswers(t, previousRelease, previousData)
	for step, a := range was {
		if a.refusal != "" {
			t.Fatalf("the release refuses %s: %s", step, a.refusal)
		}
	}
	checkCoverage(t, was)
	if *recordRelease {
		writeJSONFile(t, previousData+"answers.json", was)
	}
	reportBreaks(t, "answers.json is outdated", was, recordedAnswers(t))
	reportBreaks(t, "break", was, collectAnswers(t, thisBuild, previousData))
}

// The benchmark needs real time, so the gate omits it.
func TestPreviousReleaseBench(t *testing.T) {
	t.Setenv(runMain, "1") // it runs the program again
	bench := func(binary string) answers {
		n := &installation{T: t, binary: binary, answers: answers{}, vars: map[string]string{"scenario": "1 publisher to 50"}}
		if r := n.ask("dragoman bench -o json --duration 1s --scenario $scenario"); !r.accepted {
			t.Fatal(r)
		}
		return n.answers
	}
	reportBreaks(t, "break", bench(previousRelease), bench(os.Args[0]))
}

// TestPreviousReleaseRollback changes between the release and this build on one data directory, during meetings.
func TestPreviousReleaseRollback(t *testing.T) {
	for name, binaries := range map[string][2]string{"release": {previousRelease, thisBuild}, "build": {thisBuild, previousRelease}} {
		t.Run("written by the "+name, func(t *testing.T) {
			n := newInstallation(t)
			n.writeData(binaries[0])
			for _, binary := range []string{binaries[1], binaries[0]} {
				n.start(binary)
				n.useData()
				n.useHostsData()
				n.useGroupsData()
				n.useSignedInGuests()
				n.useClassData(true)
				n.useFailedInvitation(smtptest.Unknown)
				if n.useLastingData(); n.Failed() {
					n.Fatalf("failed with the binary %q", binary)
				}
				n.stop()
			}
		})
	}
}

// A room that is missing from the configuration keeps its data through an upgrade and a rollback.
func TestPreviousReleaseKeepsRemovedRoom(t *testing.T) {
	n := installData(t, data040)
	misspelt := write(t, "dragoman.yaml", strings.Replace(n.expand(releaseConfig), "hall", "hlal", 1))
	for _, binary := range []string{thisBuild, previousRelease} {
		n.start(binary, "--config", misspelt)
		n.stop()
	}
	n.start(thisBuild)
	n.visit("snapshot", "Lena", `"room": "hall"`).shows("chat.0.text", "said before the upgrade")
}

func writeJSONFile(t *testing.T, name string, v any) {
	data, err := json.MarshalIndent(v, "", " ")
	if err == nil {
		err = os.WriteFile(name, append(data, '\n'), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func recordData(t *testing.T) {
	n := newInstallation(t)
	local := maps.Clone(n.vars)
	n.writeData(previousRelease)
	n.check(os.CopyFS(previousData+"data", os.DirFS(n.vars["data"])))
	n.do("dragoman store backup " + previousData + "dragoman.backup")
	maps.DeleteFunc(n.vars, func(name, _ string) bool { return local[name] != "" || name == "http" || name == "cookie" })
	writeJSONFile(t, previousData+"manifest.json", n.vars)
}

// writeData starts a node, creates the data that useData and useLastingData expect, and stops the node during its meetings.
func (n *installation) writeData(binary string) {
	hash, _ := bcrypt.GenerateFromPassword([]byte("open sesame"), bcrypt.MinCost)
	var users []byte
	for _, name := range []string{"jane", "joe", "max", "rex", "tom"} {
		users = fmt.Appendf(users, "%s:%s %[1]s Doe <%[1]s@example.org>\n", name, hash)
	}
	n.check(os.WriteFile(n.expand("$data/users"), users, 0o600))
	n.start(binary)
	n.scheduleMeeting()
	n.holdSeries()
	n.failInvitation()
	n.removeAnnex()
	n.recordHall()
	n.holdMeetings()
	n.holdLesson()
	n.holdWorkshop()
	n.holdClass()
	n.stop()
}

func (n *installation) scheduleMeeting() {
	signIn := func(user string) string {
		n.vars["cookie"] = n.do(`POST /lobby/home/api/session {"user": "` + user + `", "password": "open sesame"}`).cookie
		return n.vars["cookie"]
	}
	createCode := func(room string) string {
		return path.Base(n.do("POST /lobby/home/api/rooms/" + room + "/links {}").get("url"))
	}
	n.vars["signedOut"] = signIn("joe")
	n.do("DELETE /lobby/home/api/session")
	signIn("rex")
	n.vars["revokedHostCode"] = createCode(n.do(`POST /lobby/home/api/rooms {"title": "Former team"}`).get("room"))
	n.do("dragoman user revoke file:rex")

	n.vars["janeCookie"] = signIn("jane")
	n.vars["planning"] = n.do(`POST /lobby/home/api/meetings {"title": "Planning", "zone": "Europe/Berlin",
		"starts": "2099-01-05T09:00:00Z", "ends": "2099-01-05T10:00:00Z", "invitees": ["gus@example.org", "joe@example.org"]}`).get("room")
	n.vars["hostCode"] = createCode("$planning")
	number := n.do("GET /api/v1/rooms/$planning/dial-in")
	n.vars["dialInID"], n.vars["roomPIN"] = number.get("id"), number.get("pin")
	n.awaitInvitations("", "gus", "joe")
}

// awaitInvitations stores the mailed code and PIN of each invitee, in variables with a prefix.
func (n *installation) awaitInvitations(prefix string, names ...string) {
	for slices.ContainsFunc(names, func(name string) bool { return n.vars[prefix+name+"PIN"] == "" }) {
		select {
		case m := <-n.mails:
			text, _ := io.ReadAll(quotedprintable.NewReader(strings.NewReader(m.Data)))
			if found := regexp.MustCompile(`(?s)/invite/([\w-]{36}).*?personal PIN: (\d{10})`).FindStringSubmatch(string(text)); found != nil {
				name := prefix + strings.TrimSuffix(m.To, "@example.org")
				n.vars[name+"Code"], n.vars[name+"PIN"] = found[1], found[2]
			}
		case <-n.deadline().Done():
			n.Fatal("an invitation with a link and a PIN is missing")
		}
	}
}

// holdSeries schedules a series, cancels its second date, and bans an account, a personal link and a browser.
func (n *installation) holdSeries() {
	n.vars["joeCookie"] = n.do(`POST /lobby/home/api/session {"user": "joe", "password": "open sesame"}`).cookie
	created := n.do(`POST /lobby/home/api/meetings {"title": "Seminar", "zone": "Europe/Berlin", "repeat": "weekly", "until": "2099-04-06",
		"starts": "2099-03-16T09:00:00Z", "ends": "2099-03-16T10:00:00Z", "invitees": ["liv@example.org", "joe@example.org"]}`)
	n.vars["seminar"] = created.get("room")
	n.vars["series"] = n.do("GET /lobby/home/api/meetings?from=2099-03-01T00:00:00Z").get("items.0.id")
	n.awaitInvitations("seminar_", "liv", "joe")
	n.do("DELETE /lobby/home/api/meetings/$series/dates/" + n.do("GET /lobby/home/api/meetings/$series/dates").get("items.1.date"))
	_, n.vars["address"], _ = strings.Cut(n.do("POST /lobby/home/api/rooms/$seminar/address {}").get("url"), "invite=")
	n.vars["seminarCode"] = path.Base(n.do("POST /lobby/home/api/rooms/$seminar/links {}").get("url"))
	for _, tab := range []lobbyTab{
		n.visitWith(n.headerOf("192.0.2.1", "$joeCookie"), "snapshot", "Joe", `"room": "$seminar"`),
		n.visit("snapshot", "Liv", `"invite": "$seminar_livCode"`),
		n.visit("snapshot", "Bea", `"invite": "$seminarCode"`),
	} {
		n.do("dragoman room ban $seminar " + tab.received["snapshot"].get("data.self.id"))
	}
}

// failInvitation schedules a meeting with two invitees. The mail server refuses one of them.
func (n *installation) failInvitation() {
	n.do(`POST /lobby/home/api/meetings {"title": "Review", "zone": "Europe/Berlin", "waits": "nobody",
		"starts": "2099-08-03T09:00:00Z", "ends": "2099-08-03T10:00:00Z", "invitees": ["gus@example.org", "` + smtptest.Unknown + `"]}`)
	n.await(listReview, `"failed"`)
}

// holdLesson transfers Tom's meeting to Joe. Its co-host Jane bans two guests, lifts one ban, and starts a poll.
func (n *installation) holdLesson() {
	n.vars["cookie"] = n.do(`POST /lobby/home/api/session {"user": "tom", "password": "open sesame"}`).cookie
	n.vars["lesson"] = n.do(`POST /lobby/home/api/meetings {"title": "Lesson", "zone": "Europe/Berlin", "waits": "nobody",
		"starts": "2099-06-01T09:00:00Z", "ends": "2099-06-01T10:00:00Z", "co_hosts": ["jane@example.org"]}`).get("room")
	n.vars["lessonCode"] = path.Base(n.do("POST /lobby/home/api/rooms/$lesson/links {}").get("url"))
	n.do("dragoman user transfer file:tom file:joe")
	jane := n.visitWith(n.headerOf("192.0.2.2", "$janeCookie"), "snapshot", "Jane", `"room": "$lesson"`)
	for _, name := range []string{"Pia", "Quinn"} {
		guest := n.visit("snapshot", name, `"invite": "$lessonCode"`)
		jane.request(`"type": "ban", "target": "` + guest.received["snapshot"].get("data.self.id") + `"`)
	}
	n.do("dragoman room unban $lesson Quinn")
	jane.request(`"type": "startPoll", "text": "Lunch?", "choices": ["yes", "no"], "live": true, "seconds": 3600`)
	vera := n.visit("poll", "Vera", `"invite": "$lessonCode"`)
	vera.request(`"type": "vote", "chosen": [1], "activity": "` + vera.received["poll"].get("data.id") + `"`)
}

// holdWorkshop ends two polls and opens two breakout rooms. The host starts a poll in one, and returns to the main room.
func (n *installation) holdWorkshop() {
	n.do(`POST /api/v1/rooms {"id": "workshop", "keep": true, "password": "open sesame"}`)
	n.vars["workshopLink"] = n.do(`POST /api/v1/rooms/workshop/links {"valid_for": "0", "moderator": true}`).get("key")
	host := n.visit("snapshot", "Hana", `"room": "workshop", "password": "$workshopLink"`)
	guest := n.visit("snapshot", "Gil", `"room": "workshop", "password": "open sesame"`)
	poll := func(topic string, choice int) string {
		host.request(`"type": "startPoll", "text": "` + topic + `", "choices": ["yes", "no"], "live": true, "seconds": 3600`)
		wait(n.T, "the poll", func() bool { return guest.await("poll").get("data.topic") == topic })
		id := guest.received["poll"].get("data.id")
		guest.request(fmt.Sprintf(`"type": "vote", "chosen": [%d], "activity": %q`, choice, id))
		return id
	}
	for choice, topic := range []string{"Morning?", "Evening?"} {
		host.request(`"type": "stopPoll", "activity": "` + poll(topic, choice) + `"`)
	}
	n.find("workshop", "Hana")
	n.find("workshop", "Gil")
	host.request(`"type": "openBreakouts", "groups": [{"name": "Red", "assignments": ["$Hana", "$Gil"]}, {"name": "Blue"}]`)
	host.await("moved")
	guest.await("moved")
	poll("Ready?", 1)
	delete(host.received, "moved")
	host.request(`"type": "assign", "target": "$Hana"`)
	host.await("moved")
}

// holdClass bans an invitee, a guest and a guest who has signed in, and limits screens to Pat and the signed-in guest Tom.
// Abe raises his hand, loses his connection, and is muted.
func (n *installation) holdClass() {
	n.vars["maxCookie"] = n.do(`POST /lobby/home/api/session {"user": "max", "password": "open sesame"}`).cookie
	n.vars["cookie"] = n.vars["janeCookie"]
	n.vars["class"] = n.do(`POST /lobby/home/api/meetings {"title": "Class", "zone": "Europe/Berlin", "waits": "nobody",
		"starts": "2099-07-01T09:00:00Z", "ends": "2099-07-01T10:00:00Z", "invitees": ["joe@example.org"]}`).get("room")
	_, n.vars["classCode"], _ = strings.Cut(n.do("POST /lobby/home/api/rooms/$class/address {}").get("url"), "invite=")
	banned := []lobbyTab{
		n.visitWith(n.headerOf("192.0.2.1", "$joeCookie"), "snapshot", "Joe", classLink),
		n.visit("snapshot", "Greg", classLink),
		n.visitWith(n.headerOf("192.0.2.3", "$maxCookie"), "snapshot", "Max", classLink),
	}
	jane := n.visitWith(n.headerOf("192.0.2.2", "$janeCookie"), "snapshot", "Jane", `"room": "$class"`)
	contains(n.T, jane.received["snapshot"].text, "max@example.org")
	for _, tab := range banned {
		jane.request(`"type": "ban", "target": "` + tab.received["snapshot"].get("data.self.id") + `"`)
	}
	jane.request(`"type": "limitScreens", "on": true`)
	n.visit("snapshot", "Pat", classLink)
	n.find("$class", "Pat")
	jane.request(`"type": "allowScreen", "target": "$Pat", "on": true`)
	n.vars["tomCookie"] = n.do(`POST /lobby/home/api/session {"user": "tom", "password": "open sesame"}`).cookie
	tom := n.visitWith(n.headerOf("192.0.2.4", "$tomCookie"), "snapshot", "Tom", classLink)
	tom.shows("self.noScreen", "true")
	jane.request(`"type": "allowScreen", "on": true, "target": "` + tom.received["snapshot"].get("data.self.id") + `"`)

	n.vars["absentVisit"] = "the visit of the client that is absent"
	abe := n.visit("snapshot", "Abe", classLink+`, "visit": "$absentVisit"`)
	n.vars["absentReceipt"] = abe.await("receipt").get("data")
	abe.request(`"type": "hand", "on": true`)
	n.check(abe.ws.Close())
	wait(n.T, "the absence", func() bool {
		return regexp.MustCompile(`"away": ?true`).MatchString(n.do("GET /api/v1/rooms/$class").text)
	})
	jane.request(`"type": "mute", "target": "` + abe.received["snapshot"].get("data.self.id") + `"`)
}

// removeAnnex leaves chat in a configured room, and removes it. A guest without a key is banned there and in hall.
func (n *installation) removeAnnex() {
	n.configureAnnex(true)
	amy := n.publish("Amy", "annex", "")
	n.check(amy.Say(n.deadline(), "", "said before the removal"))
	for _, room := range []string{"annex", "hall"} {
		n.check(n.joinWithoutKey(room, "Zed", bannedAddress))
		n.find(room, "Zed")
		n.do("dragoman room ban " + room + " Zed")
	}
	n.check(amy.Leave(n.deadline()))
	n.configureAnnex(false)
}

func (n *installation) recordHall() {
	rita := n.publish("Rita", "hall", "")
	n.check(rita.Say(n.deadline(), "", "said before the upgrade"))
	n.vars["recording"] = n.do(`POST /api/v1/recorder {"room": "hall"}`).get("id")
	n.await("GET /api/v1/recorder/$recording", `"active"`)
	n.vars["call"] = n.await("GET /api/v1/history?name=rita", "Rita").get("records.0.id")
	n.do("dragoman recorder stop $recording")
	n.await("GET /api/v1/recorder/$recording", `"complete"`)
	n.vars["recordingSum"] = fmt.Sprintf("%x", sha256.Sum256([]byte(n.do("GET /api/v1/recorder/$recording/files/mix.ogg").text)))
	n.vars["playerKey"] = n.do(`POST /api/v1/recorder/$recording/links {"valid_for": "438000h"}`).get("key")
	n.check(rita.Leave(n.deadline()))
}

func (n *installation) holdMeetings() {
	n.do(`POST /api/v1/rooms {"id": "board", "keep": true, "waiting_room": true, "password": "open sesame"}`)
	for name, moderator := range map[string]bool{"guestLink": false, "revokedLink": false, "moderatorLink": true} {
		n.vars[name] = n.do(fmt.Sprintf(`POST /api/v1/rooms/board/links {"valid_for": "0", "moderator": %t}`, moderator)).get("key")
	}
	n.do(`POST /api/v1/rooms/board/links/revoke {"key": "$revokedLink"}`)
	mona := n.visit("snapshot", "Mona", `"room": "board", "password": "$moderatorLink"`)
	tabs := map[string]lobbyTab{}
	for _, name := range []string{"Ada", "Ben", "Eve", "Kim", "Walt"} {
		tabs[name] = n.visit("waiting", name, `"room": "board", "password": "$guestLink"`)
		if name != "Walt" {
			n.do("dragoman room admit board " + name)
			wait(n.T, "the admission", func() bool { return tabs[name].request(`"type": "hand"`).get("data.error") == "" })
		}
	}
	tabs["Ada"].request(`"type": "consent", "on": false`)
	n.find("board", "Ben")
	mona.request(`"type": "promote", "target": "$Ben"`)
	n.do("dragoman room ban board Eve")
	n.do("dragoman room kick board Kim")

	n.do(`POST /api/v1/rooms {"id": "locked", "password": "open sesame"}`)
	n.visit("snapshot", "Ida", `"room": "locked", "password": "open sesame"`)
	n.do("dragoman room lock locked")

	n.publish("Cleo", "hall", "")
	n.do("dragoman room mute hall Cleo")
}

// TestPreviousReleaseAndRevokedUsers rolls back after "user revoke" and "user restore".
func TestPreviousReleaseAndRevokedUsers(t *testing.T) {
	n := installData(t, data040)
	verify := func(binary string, valid map[string]bool) {
		t.Helper()
		n.stop()
		n.start(binary)
		for code, want := range valid {
			if r := n.try(`POST /k3k/v1/invite/verify {"invite_code": "$` + code + `"}`); r.accepted != want {
				t.Errorf("%q answers %s with %s", binary, code, r.status)
			}
		}
	}
	n.start(thisBuild)
	n.do("dragoman user revoke file:joe")
	ended := n.do("dragoman user revoke file:jane -o json")
	n.do("dragoman room access $planning --revoke " + ended.get("credentials.0.id"))
	verify(previousRelease, map[string]bool{"hostCode": false, "gusCode": false, "joeCode": false})
	verify(thisBuild, map[string]bool{"hostCode": false})
	n.do("dragoman user restore file:jane")
	n.do("dragoman user restore file:joe")
	verify(previousRelease, map[string]bool{"hostCode": true, "gusCode": false, "joeCode": true})
	n.usePINs("roomPIN", "joePIN")
}
