//go:build !race || long

package main

func hasHostsData(dir string) bool { return dir != data040 && dir != data050 }

// useHostsData checks what the data has from 0.6.0 on: a transferred meeting with a co-host, single bans and a running poll.
func (n *installation) useHostsData() {
	contains(n.T, n.do("dragoman user show file:joe").text, "Lesson")
	bans := n.do("dragoman room bans $lesson").text
	contains(n.T, bans, "Pia", "Jane")
	coHost := n.visitWith(n.headerOf("192.0.2.2", "$janeCookie"), "snapshot", "Jane", `"room": "$lesson"`)
	coHost.shows("self.moderator", "true")
	n.visit("refused", "Pia", `"invite": "$lessonCode"`)
	n.visit("snapshot", "Quinn", `"invite": "$lessonCode"`)
	voter := n.visit("snapshot", "Vera", `"invite": "$lessonCode"`)
	wait(n.T, "the voter's status", func() bool {
		voter.request(`"type": "ping"`)
		return voter.received["pollStatus"].get("data.voted") == "true"
	})
	contains(n.T, voter.received["poll"].text, "Lunch?", `"over":false`, `"counts":[0,1]`)
}

func (n *installation) askAboutAdditionsOf060() {
	n.vars["ban"] = n.ask("GET /api/v1/rooms/$lesson/bans").get("bans.0.id")
	n.ask("dragoman room bans $lesson -o json", "DELETE /api/v1/rooms/$lesson/bans/$ban",
		"dragoman user add kim --name Kim --mail kim@example.org --password-file $password", "dragoman user password kim --password-file $password",
		"GET /api/v1/users?search=doe", "dragoman user list -o json", "GET /api/v1/users/file:jane", "dragoman user show file:jane -o json",
		`POST /api/v1/users/transfer {"from": "file:jane", "to": "file:tom"}`, "dragoman user transfer file:tom file:jane -o json")
}
