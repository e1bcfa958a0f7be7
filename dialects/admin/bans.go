package admin

import (
	"cmp"
	"net/http"
	"time"

	"dragoman/bridge"
)

// Bans lists the bans of a room.
type Bans struct {
	Bans []Ban `json:"bans"`
	// Redacted is set for a read-only key, which gets no names or accounts. Like the call history, they are personal data
	// of earlier meetings.
	Redacted bool `json:"redacted,omitempty"`
}

// Ban is the record of one banned person. A stored ban may lack the name, the author and the time.
type Ban struct {
	ID          bridge.BanID  `json:"id"`
	Name        string        `json:"name,omitempty"`
	By          string        `json:"by,omitempty"`
	At          time.Time     `json:"at,omitzero"`
	Account     bridge.UserID `json:"account,omitempty"`
	Evidence    []string      `json:"evidence"` // that still counts: account, link, browser, address
	AddressOnly bool          `json:"address_only"`
	Until       string        `json:"until"`
}

// The values of Ban.Until.
const (
	UntilLifted     = "lifted"
	UntilMeetingEnd = "meeting_end"
)

func banOf(b bridge.BanRecord, redacted bool) Ban {
	out := Ban{ID: b.ID, At: b.At.UTC(), Evidence: []string{}, AddressOnly: b.AddressOnly, Until: UntilLifted}
	if !redacted {
		out.Name, out.By, out.Account = b.Name, b.By, b.Account
	}
	if b.ForMeeting {
		out.Until = UntilMeetingEnd
	}
	add := func(name string, counts bool) {
		if counts {
			out.Evidence = append(out.Evidence, name)
		}
	}
	add("account", b.Account != "")
	add("link", b.Link)
	add("browser", b.Browser)
	add("address", b.Address)
	return out
}

// mainRoomIn returns the request's room or, for a breakout room, the main room, which has the bans.
func (d *Dialect) mainRoomIn(r *http.Request) (bridge.RoomID, error) {
	id, err := roomIn(r)
	if err != nil {
		return "", err
	}
	info, _ := d.host.Lookup(r.Context(), id) // the room need not run
	return cmp.Or(info.Parent, id), nil
}

func (d *Dialect) listBans(w http.ResponseWriter, r *http.Request) error {
	if d.cfg.Access == nil {
		return bridge.Errorf(bridge.NotSupported, "cannot list bans: the node has no database")
	}
	room, err := d.mainRoomIn(r)
	if err != nil {
		return err
	}
	records, err := d.cfg.Access.ListBans(r.Context(), room)
	if err != nil {
		return err
	}
	_, denied := d.authorize(r, true)
	out := Bans{Bans: []Ban{}, Redacted: denied != nil}
	for _, b := range records {
		out.Bans = append(out.Bans, banOf(b, out.Redacted))
	}
	writeJSON(w, http.StatusOK, out)
	return nil
}

func (d *Dialect) liftBan(w http.ResponseWriter, r *http.Request) error {
	return d.changeBans(w, r, func(s *bridge.Session) error {
		return s.Do(r.Context(), bridge.LiftBan{ID: bridge.BanID(r.PathValue("ban"))})
	})
}

func (d *Dialect) liftBans(w http.ResponseWriter, r *http.Request) error {
	return d.changeBans(w, r, func(s *bridge.Session) error { return s.Do(r.Context(), bridge.LiftBans{}) })
}

func (d *Dialect) changeBans(w http.ResponseWriter, r *http.Request, change func(*bridge.Session) error) error {
	room, err := d.mainRoomIn(r)
	if err == nil && d.cfg.Access != nil {
		err = d.cfg.Access.OpenForBans(r.Context(), room)
	}
	if err == nil {
		err = d.withSession(r.Context(), room, change)
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}
