//go:build !race || long

package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"dragoman/dialects/ahoy/client"
)

// bannedAddress is the only evidence of a ban in hall and annex.
const bannedAddress = "203.0.113.1"

func TestPreviousDataAWeekLater(t *testing.T) {
	for _, dir := range []string{data050, data060, data070, data080, data090, data0100, previousData} {
		n := installData(t, dir)
		n.redateStore(time.Now().Add(-7*24*time.Hour - time.Minute))
		n.start(thisBuild)
		n.useLastingData()
		if hasSignedInGuests(dir) {
			n.useSignedInBan()
		}
		if hasClassData(dir) {
			n.useClassBans()
		}
		if hasFailedInvitation(dir) {
			n.useFailedInvitation("")
		}
		n.stop()
	}
}

// useLastingData checks the series, its address, the bans and the removed room, which all outlast a meeting.
func (n *installation) useLastingData() {
	n.vars["cookie"] = n.vars["janeCookie"]
	dates := n.do("GET /lobby/home/api/meetings/$series/dates")
	for i, want := range []string{"2099-03-16T09:00:00Z", "2099-03-23T09:00:00Z", "2099-03-30T08:00:00Z", "2099-04-06T08:00:00Z", ""} {
		item := fmt.Sprint("items.", i)
		if cancelled := dates.get(item+".cancelled") == "true"; dates.get(item+".starts") != want || cancelled != (i == 1) {
			n.Errorf("date %d of the series is wrong: %s", i, dates.text)
		}
	}
	contains(n.T, n.do("POST /lobby/home/api/rooms/$seminar/address {}").get("url"), n.expand("invite=$address"))
	n.visit("waiting", "Uma", `"invite": "$address"`)

	// Each banned person returns from another network, and Joe also in another browser.
	const elsewhere = "198.51.100.1"
	for _, tab := range []lobbyTab{
		n.visitWith(n.headerOf(elsewhere, "$joeCookie"), "refused", "Joseph", `"room": "$seminar"`),
		n.visitWith(n.headerOf(elsewhere, ""), "refused", "Liv", `"invite": "$seminar_livCode"`),
		n.visitWith(n.headerOf(elsewhere, ""), "refused", "Bea", `"invite": "$seminarCode"`),
	} {
		contains(n.T, tab.received["refused"].text, "banned")
	}
	other := n.visitWith(n.headerOf(elsewhere, ""), "result", "Olivia", `"invite": "$seminar_livCode"`)
	if _, inside := other.received["snapshot"]; inside {
		n.Error("another browser enters with a banned personal link")
	}
	n.visitWith(n.headerOf(elsewhere, ""), "snapshot", "Nora", `"invite": "$seminarCode"`)
	n.checkAddressBan("hall")

	contains(n.T, n.do("dragoman room removed").text, "annex")
	n.configureAnnex(true)
	n.visit("snapshot", "Lena", `"room": "annex"`).shows("chat.0.text", "said before the removal")
	n.checkAddressBan("annex")
	n.configureAnnex(false)
}

func (n *installation) checkAddressBan(room string) {
	n.Helper()
	err := n.joinWithoutKey(room, "Yan", bannedAddress)
	if _, refused := errors.AsType[*client.Refusal](err); !refused {
		n.Errorf("%s does not refuse the banned address: %v", room, err)
	}
	n.check(n.joinWithoutKey(room, "Yan", "203.0.113.2"))
}

func (n *installation) headerOf(address, cookie string) http.Header {
	return http.Header{"X-Forwarded-For": {address}, "Cookie": {n.expand(cookie)}, "Origin": {n.expand("http://$http")}}
}

// joinWithoutKey joins an Ahoy guest, who is known only by address and name.
func (n *installation) joinWithoutKey(room, name, address string) error {
	config := client.Config{URL: "ws://" + n.ports.HTTP + "/ahoy/", Header: http.Header{"X-Forwarded-For": {address}}}
	c, err := client.Join(n.deadline(), config, client.Ticket{Room: room, Name: name})
	if err == nil {
		n.Cleanup(func() { c.Close() })
	}
	return err
}

// configureAnnex adds the room annex to the configuration, or removes it.
func (n *installation) configureAnnex(on bool) {
	text := n.expand(releaseConfig)
	if on {
		text = strings.Replace(text, "{name: hall", "{name: annex, keep_chat: 10}, {name: hall", 1)
	}
	n.check(os.WriteFile(os.Getenv("DRAGOMAN_CONFIG"), []byte(text), 0o600))
	n.do("dragoman node reload")
}
