package nkmedia

import (
	"cmp"
	"context"
	"regexp"
	"strings"

	"dragoman/bridge"
)

// docLayout is the room document that holds the name of a conference's layout.
const docLayout = Name + "/layout"

const (
	defaultLayout  = "group:grid"
	switchedLayout = "1x1"
)

// The names of FreeSWITCH's layouts and their groups (PROTOCOL.md 11).
var (
	gridNames    = regexp.MustCompile(`^(grid|[1-8]x[1-8]|[57]-grid)(-zoom)?$`)
	speakerNames = regexp.MustCompile(`^(1x1\+2x1|[1-3]up(_[a-z]+)*(\+\d)?|overlaps|2x1-presenter-zoom|presenter(-[a-z]+)+)$`)
)

// parseLayout returns the picture that comes closest to a layout of FreeSWITCH. That is none for switchedLayout.
func parseLayout(name string) (layout bridge.Layout, known bool) {
	name = strings.TrimPrefix(strings.TrimPrefix(name, "group:"), "group ")
	switch {
	case name == switchedLayout:
		return "", true
	case gridNames.MatchString(name):
		return bridge.GridLayout, true
	case speakerNames.MatchString(name):
		return bridge.SpeakerLayout, true
	}
	return "", false
}

// loadFeed starts the feed and the layout of a mixed session from a snapshot.
func (ms *membership) loadFeed(at bridge.Snapshot) {
	ms.feed.Load(at)
	ms.layout = ""
	for _, d := range at.Docs {
		if d.Key == docLayout {
			ms.layout = string(d.Value)
		}
	}
}

func (ms *membership) onDocChanged(_ context.Context, e bridge.DocChanged) error {
	if m := ms.publisher(); e.Doc.Key == docLayout && ms.feed != nil && m != nil {
		ms.layout = string(e.Doc.Value)
		m.showLayout()
	}
	return nil
}

// showLayout applies the conference's layout to a mixed session, and returns the name of the one that it gets.
func (m *mediaSession) showLayout() string {
	name := cmp.Or(m.membership.layout, defaultLayout)
	layout, known := parseLayout(name)
	if !known || m.kind != mcu {
		name, layout = switchedLayout, ""
	}
	if m.peer == nil || m.mix.NoVideo { // in the waiting room, or without video
		return name
	}
	if m.membership.session.ShowPicture(m.peer, layout) != nil {
		return switchedLayout
	}
	return name
}

// setLayout changes the layout of the conference, unless the name is unknown. It returns the one that the session gets.
func (m *mediaSession) setLayout(ctx context.Context, name string) (shown string, err error) {
	ms := m.membership
	if _, known := parseLayout(name); known {
		if err = ms.session.Do(ctx, bridge.PutDoc{Key: docLayout, Value: []byte(name), IfVersion: bridge.AnyVersion}); err == nil {
			ms.layout = name
		}
	}
	return m.showLayout(), err
}

// startLayout applies the field layout of a request that has put a session into an mcu. If the session gets another
// layout, the response names it.
func (m *mediaSession) startLayout(ctx context.Context, q *request, response object) object {
	name := q.values.text("layout")
	shown, _ := m.setLayout(ctx, name) // a participant who may not change the layout still joins
	if name != "" && shown != name {
		response["layout"], response["changed"] = shown, false
	}
	return response
}

// confAction handles session/conf_action.
func (m *mediaSession) confAction(ctx context.Context, q *request) (any, error) {
	name := cmp.Or(q.values.text("layout"), q.values.in("data").text("layout"))
	switch action := cmp.Or(q.values.text("action"), "get_actions"); {
	case m.kind != mcu:
		return nil, refuse(noConference)
	case action == "get_actions":
		return object{"actions": []string{"layout", "get_actions"}}, nil
	case action != "layout":
		return nil, refuse(invalidAction, action)
	case name == "":
		return nil, refuse(missingField, "layout")
	}
	shown, err := m.setLayout(ctx, name)
	switch {
	case bridge.CodeOf(err) == bridge.Forbidden: // a client that may only watch keeps its session, as for an unknown name
	case err != nil:
		return nil, err
	}
	if shown != name {
		return object{"layout": shown, "changed": false}, nil
	}
	return nil, nil
}
