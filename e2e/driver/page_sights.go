package driver

import (
	"context"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

type pageSnapshot struct {
	Self    pageMember
	Members []pageMember
	Streams []pageStream
	Chat    []pageChat
}

type pageMember struct {
	ID, Name      string
	Hand          string // the time at which it was raised; empty if it is down
	Talking, Gone bool
}

type pageStream struct {
	ID, Owner    string
	Audio        bridge.TrackState
	Screen, Gone bool
}

type pageChat struct{ From, To, Name, Text string }

// pageView is the state that results from the messages of a log.
type pageView struct {
	self    string
	names   map[string]string // by participant ID, including those who have left
	ids     map[string]string // the latest participant of each name
	present map[string]bool
	hands   map[string]bool // by name
	streams map[string]pageStream
	locked  bool
}

// pageSights translates each message type into sights.
var pageSights = map[string]func(v *pageView, m PageMessage) []Sight{
	"pollStatus": pageTurnout,
	"snapshot":   (*pageView).load,
	"member":     func(v *pageView, m PageMessage) []Sight { return v.putMember(pageData[pageMember](m)) },
	"stream":     func(v *pageView, m PageMessage) []Sight { return v.putStream(pageData[pageStream](m)) },
	"chat":       func(v *pageView, m PageMessage) []Sight { return v.readChat(pageData[pageChat](m)) },
	"notice": func(_ *pageView, m PageMessage) []Sight {
		return []Sight{{What: Whispered, Who: notice.ServerName, Text: pageData[pageChat](m).Text}}
	},
	"caption": func(_ *pageView, m PageMessage) []Sight {
		c := pageData[pageChat](m)
		return sightIf(pageData[struct{ Final bool }](m).Final, Sight{What: Captioned, Who: c.Name, Text: c.Text})
	},
	"activity": func(v *pageView, m PageMessage) []Sight {
		p := pageData[pageMember](m)
		return sightIf(p.Talking, Sight{What: Talks, Who: v.names[p.ID]})
	},
	"room": func(v *pageView, m PageMessage) []Sight {
		was := v.locked
		v.locked = pageData[struct{ Locked bool }](m).Locked
		return sightIf(v.locked && !was, Sight{What: Locked})
	},
	"ended": func(_ *pageView, m PageMessage) []Sight {
		reason := pageData[struct{ Reason string }](m).Reason
		return sightIf(reason == "kicked" || reason == "banned", Sight{What: ThrownOut})
	},
	pageClosed: func(*pageView, PageMessage) []Sight { return []Sight{{What: Gone}} },
}

func sightIf(condition bool, s Sight) []Sight {
	if !condition {
		return nil
	}
	return []Sight{s}
}

func readPageLog(log []PageMessage) (*pageView, [][]Sight) {
	v := &pageView{
		names: map[string]string{}, ids: map[string]string{}, present: map[string]bool{}, hands: map[string]bool{}, streams: map[string]pageStream{},
	}
	all := make([][]Sight, len(log))
	for i, m := range log {
		if translate := pageSights[m.Type]; translate != nil {
			all[i] = translate(v, m)
		}
	}
	return v, all
}

func (v *pageView) load(m PageMessage) (all []Sight) {
	at := pageData[pageSnapshot](m)
	v.self, v.names[at.Self.ID] = at.Self.ID, at.Self.Name
	for _, p := range at.Members {
		all = append(all, v.putMember(p)...)
	}
	for _, s := range at.Streams {
		all = append(all, v.putStream(s)...)
	}
	for _, line := range at.Chat {
		all = append(all, v.readChat(line)...)
	}
	return all
}

func (v *pageView) putMember(p pageMember) []Sight {
	was := v.present[p.ID]
	v.present[p.ID] = !p.Gone && p.Name != "" // some participants get a name only after joining
	if p.Gone {
		return []Sight{{What: Left, Who: v.names[p.ID]}}
	}
	v.names[p.ID], v.ids[p.Name], v.hands[p.Name] = p.Name, p.ID, p.Hand != ""
	return sightIf(v.present[p.ID] && !was, Sight{What: Came, Who: p.Name})
}

func (v *pageView) putStream(s pageStream) []Sight {
	old, known := v.streams[s.ID]
	v.streams[s.ID] = s
	switch {
	case s.Gone:
		return sightIf(old.Screen, Sight{What: ScreenOff, Who: v.ownerOf(old)})
	case s.Screen:
		return sightIf(!known, Sight{What: ScreenOn, Who: v.ownerOf(s)})
	case s.Audio == bridge.Live:
		return sightIf(old.Audio > bridge.Live, Sight{What: Unmuted, Who: v.ownerOf(s)})
	}
	return sightIf(old.Audio == bridge.Live, Sight{What: Muted, Who: v.ownerOf(s)})
}

func (v *pageView) ownerOf(s pageStream) string {
	return strings.TrimSuffix(v.names[s.Owner], screenSuffix)
}

func (v *pageView) readChat(line pageChat) []Sight {
	what := Said
	if line.To != "" {
		what = Whispered
	}
	return sightIf(line.From != v.self, Sight{What: what, Who: line.Name, Text: line.Text})
}

func pageHistory(c *PageClient) history {
	return logHistory[PageMessage]{c, func(_ context.Context, log []PageMessage) [][]Sight {
		_, all := readPageLog(log)
		return all
	}}
}

func findPageMember(ctx context.Context, c *PageClient, name string) (string, error) {
	return awaitID(ctx, c, name, func(log []PageMessage) string {
		v, _ := readPageLog(log)
		return v.ids[name]
	})
}

// findPageScreen finds the participant that shares a screen: its owner, or a second participant that only shares it.
func findPageScreen(ctx context.Context, c *PageClient, name string) (feed, error) {
	id, err := awaitID(ctx, c, name+screenSuffix, func(log []PageMessage) string {
		v, _ := readPageLog(log)
		for _, s := range v.streams {
			if s.Screen && v.ownerOf(s) == name {
				return s.Owner
			}
		}
		return ""
	})
	return feed{id, bridge.Screen}, err
}
