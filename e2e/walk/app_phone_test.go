package walk

import (
	"dragoman/dialects/sip/siptest"
)

// phone is a caller. Its microphone is always on, and the key 1 switches the mute on the server.
type phone struct {
	*tab
	call *siptest.Phone
}

func newPhone(t *tab) app { return &phone{tab: t} }

func (p *phone) run() {
	if err := p.await(p.dialIn); err != nil {
		p.end(err.Error())
		return
	}
	p.sends[camera] = false
	p.enter()
}

func (p *phone) dialIn() error {
	n := p.site.findNode(0)
	number, _, err := n.Internals().DB.DialIns().Put(p.ctx, roomName, nil)
	if err != nil {
		return err
	}
	conn, err := p.site.virtual.Outside.DialContext(p.ctx, "tcp", n.Ports().SIP)
	if err != nil {
		return err
	}
	p.call = siptest.NewPhone(p.site.t, conn, "+49301234567", number.ID)
	p.call.Call()
	p.call.Press(string(number.PIN))
	return nil
}

func (*phone) leave()                  {}
func (*phone) hasButton(d device) bool { return d == microphone }
func (p *phone) press(device)          { p.enqueue(func() { p.call.Press("1") }) }
