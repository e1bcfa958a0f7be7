package dialin

import (
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/node"
)

func scriptedPhone(t *testing.T, n *node.Node, called string) *siptest.Phone {
	conn, err := net.Dial("udp", n.Ports().SIP)
	must(t, err)
	return siptest.NewPhone(t, conn, "+49301234567", called)
}

func TestDrainingNodeAdmitsCallersToRunningMeetings(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		listenForCalls(c)
		c.Drain.Timeout = time.Hour
	}})
	operator, numbers := node.Operator(n.Admin()), map[string]admin.DialIn{}
	for _, name := range []string{"running", "empty"} {
		_, err := operator.Create(t.Context(), admin.Spec{ID: name})
		must(t, err)
		numbers[name], err = operator.SetDialIn(t.Context(), name, admin.DialInRequest{})
		must(t, err)
	}
	call := func(name string, want int) {
		t.Helper()
		p := scriptedPhone(t, n, numbers[name].ID)
		p.Call()
		t.Cleanup(func() { p.Send(p.Text("BYE", "")); p.Response() })
		p.Press(numbers[name].PIN + "0") // the response to the last key follows the join
		r, err := operator.Room(t.Context(), name)
		if must(t, err); len(r.Participants) != want {
			t.Errorf("%s has %d participants, want %d", name, len(r.Participants), want)
		}
	}
	n.Drain(true)
	scriptedPhone(t, n, "100").Do(503, "OPTIONS", "")
	n.Drain(false)
	call("running", 1)
	n.Drain(true)
	scriptedPhone(t, n, "100").Do(200, "OPTIONS", "")
	call("running", 2)
	call("empty", 0)
}

func TestRefusedSourceIsAFailure(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		listenForCalls(c)
		c.SIP.Trunks = []config.SIPTrunk{{Name: "other", Addresses: []string{"127.0.0.2"}}}
	}})
	for range 3 {
		scriptedPhone(t, n, "100").Do(403, "OPTIONS", "")
	}
	var list struct{ Failures []admin.FailedConnection }
	must(t, node.Operator(n.Admin()).Do(t.Context(), http.MethodGet, "/api/v1/failures", nil, &list))
	if f := list.Failures; len(f) != 1 || f[0].Dialect != "sip" || f[0].Remote != "127.0.0.1" || !strings.Contains(f[0].Reason, "sip.trunks[].addresses") {
		t.Errorf("the failures are %+v", f)
	}
}
