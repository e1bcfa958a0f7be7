//go:build !race || long

package main

// listReview lists Jane's meetings, starting with the one that has a failed invitation.
const listReview = "GET /lobby/home/api/meetings?from=2099-08-01T00:00:00Z"

func hasFailedInvitation(dir string) bool { return dir == data0100 || dir == previousData }

// useFailedInvitation checks the failed invitation that the data has from 0.10.0 on. The node must not send it, also when it
// expires. want is the invitee that My meetings names, or "" after the expiry.
func (n *installation) useFailedInvitation(want string) {
	n.vars["cookie"] = n.vars["janeCookie"]
	// The node reads the queue at its start, so it would attempt the failed invitation before this one.
	n.do(`POST /lobby/home/api/meetings {"title": "Follow-up", "zone": "Europe/Berlin", "waits": "nobody",
		"starts": "2099-09-01T09:00:00Z", "ends": "2099-09-01T10:00:00Z", "invitees": ["una@example.org"]}`)
	for to := ""; to != "una@example.org"; {
		select {
		case m := <-n.mails:
			to = m.To
		case <-n.deadline().Done():
			n.Fatal("a new invitation was not sent")
		}
	}
	// The mail server would refuse the invitee again, so only this counter shows an attempt.
	metrics := n.await("GET /metrics", "\ndragoman_mails_waiting 0\n")
	contains(n.T, metrics.text, "\ndragoman_mails_given_up_total 0\n")

	list := n.do(listReview)
	if list.get("items.0.title") != "Review" || list.get("items.0.failed.0") != want || list.get("items.0.failed.1") != "" || list.get("items.0.unsent") != "" {
		n.Errorf("want Review with the failed invitee %q and no queued mail, got %s", want, list.text)
	}
}
