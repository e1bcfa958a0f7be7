//go:build !race || long

package main

// useGroupsData checks what the data has from 0.7.0 on: the results of polls, and open breakout rooms with their own state.
func (n *installation) useGroupsData() {
	host := n.visit("snapshot", "Hana", `"room": "workshop", "password": "$workshopLink"`)
	host.shows("room.groups.1.name", "Blue")
	host.shows("room.group", "")
	contains(n.T, host.await("pollResults").text, "Morning?", `"counts":[1,0]`, "Evening?", `"counts":[0,1]`)

	guest := n.visit("snapshot", "Gil", `"room": "workshop", "password": "open sesame"`)
	guest.shows("room.group", host.received["snapshot"].get("data.room.groups.0.id"))
	contains(n.T, guest.await("poll").text, "Ready?", `"over":false`, `"counts":[0,1]`)
}

// await returns the last message of a type, and waits if there is none.
func (tab lobbyTab) await(kind string) stepResult {
	tab.n.Helper()
	wait(tab.n.T, "the message "+kind, func() bool {
		tab.request(`"type": "ping"`)
		return tab.received[kind].text != ""
	})
	return tab.received[kind]
}
