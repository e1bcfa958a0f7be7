package admin

import (
	"context"
	"encoding/hex"
	"net/http"
	"strings"

	"dragoman/bridge"
)

// A nameMask hides from a read-only key some of the names that admit to a room. The nil mask, which
// the other keys have, hides nothing.
type nameMask struct {
	dialect *Dialect
	ctx     context.Context // of the request
	secret  map[string]bool // by room name; see learn
	looked  map[string]bool // the same for the results of lookups
	failed  bool            // a lookup has failed, so all further names are hidden
}

func (d *Dialect) isReadOnly(r *http.Request) bool {
	_, denied := d.authorize(r, true)
	return denied != nil
}

func (d *Dialect) newNameMask(r *http.Request) *nameMask {
	if !d.isReadOnly(r) {
		return nil
	}
	return &nameMask{dialect: d, ctx: r.Context(), secret: map[string]bool{}, looked: map[string]bool{}}
}

// hasSecretName is narrower than bridge.Info.HasSecretName, because an operator's scripts request the other rooms by name.
func hasSecretName(room bridge.Info) bool {
	return room.Unlisted && !room.Invited || room.HasLobbyName()
}

// learn saves the lookups of rooms whose state is known.
func (m *nameMask) learn(rooms ...bridge.Info) {
	if m == nil {
		return
	}
	for _, room := range rooms {
		m.secret[string(room.ID)] = hasSecretName(room)
	}
}

// forget undoes learn for a room that has ended.
func (m *nameMask) forget(id bridge.RoomID) {
	if m != nil {
		delete(m.secret, string(id))
	}
}

// expireLookups makes an event stream look up again the rooms that it does not follow.
func (m *nameMask) expireLookups() {
	if m != nil {
		m.failed = false
		clear(m.looked)
	}
}

func (m *nameMask) hides(name string) bool {
	if m == nil || name == "" {
		return false
	}
	secret, known := m.secret[name]
	if !known {
		secret, known = m.looked[name]
	}
	if known || m.failed {
		return secret || !known
	}
	ctx, cancel := context.WithTimeout(m.ctx, lookupTimeout)
	defer cancel()
	room, err := m.dialect.lookUpAnywhere(ctx, bridge.RoomID(name))
	m.failed = bridge.IgnoreCode(err, bridge.NotFound) != nil
	m.looked[name] = m.failed || hasSecretName(room)
	return m.looked[name]
}

// apply returns a room's name, or a substitute that is the same on all nodes.
func (m *nameMask) apply(name string) string {
	if !m.hides(name) {
		return name
	}
	return "hidden-" + hex.EncodeToString(m.dialect.env.IDs.Key("admin room alias\x00" + name)[:6])
}

func (m *nameMask) applyToRoom(r Room) Room {
	if !m.hides(r.ID) {
		return r
	}
	if strings.Contains(strings.ToLower(r.Title), strings.ToLower(r.ID)) {
		r.Title = ""
	}
	r.ID, r.NameHidden, r.About, r.Home = m.apply(r.ID), true, "", ""
	return r
}

func (m *nameMask) applyToPeering(p Peering) Peering {
	if m.hides(p.Room) {
		alias := m.apply(p.Room)
		p.Room, p.Theirs, p.Error = alias, alias, strings.ReplaceAll(p.Error, p.Room, alias)
	}
	return p
}

// applyToRecording also hides the names of the files, which usually contain that of the room.
func (m *nameMask) applyToRecording(r MediaRecording) MediaRecording {
	if !m.hides(r.Room) {
		return r
	}
	alias := m.apply(r.Room)
	r.Room, r.Title, r.RoomTitle, r.Location, r.Reason = alias, "", "", "", strings.ReplaceAll(r.Reason, r.Room, alias)
	for i := range r.Files {
		r.Files[i].Name = alias
	}
	return r
}

// applyToTranscripts keeps only the time and the random part of each file's name, because the rest may name a room.
func (m *nameMask) applyToTranscripts(all Transcripts) Transcripts {
	for i, tap := range all.Recordings {
		all.Recordings[i].Room = m.apply(tap.Room)
	}
	for i, f := range all.Files {
		if parts := strings.Split(f.Name, "-"); m != nil && len(parts) > 3 {
			all.Files[i].Name = strings.Join([]string{parts[0], parts[1], parts[len(parts)-1]}, "-")
		}
	}
	return all
}

func (m *nameMask) applyToEvent(e streamEvent) streamEvent {
	if e.Is != nil {
		e.Is = new(m.applyToRoom(*e.Is))
	}
	if e.Peering != nil {
		e.Peering = new(m.applyToPeering(*e.Peering))
	}
	e.Room = m.apply(e.Room)
	return e
}
