package spreed

import (
	"context"
	"encoding/json"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// attrNotice marks a chat message that is meant only for other dialects.
const attrNotice = "spreed/notice"

// presentation is a presentation or a YouTube video that the client shows. Only Spreed clients can display one, so
// other dialects get a notice (PROTOCOL.md 14.11).
type presentation struct {
	noticed time.Time // when the last public notice was sent; zero if nothing is shown
}

// notePresentation handles a Presentation or YouTubeVideo document for a member of another dialect. The client
// sends each document on all its calls, and repeats the current state on a new call.
func (cs *calls) notePresentation(ctx context.Context, l *peerConn, d wire.ChannelDocument) error {
	p, payload, note := &cs.slides, d.Presentation, bridge.NewNotice("notice.spreed.presentation")
	if d.Type == wire.TypeYouTubeVideo {
		p, payload, note = &cs.youTube, d.YouTubeVideo, bridge.NewNotice("notice.spreed.youTube")
	}
	var action struct{ Type string }
	_ = json.Unmarshal(payload, &action) // an invalid payload is ignored like an unknown action
	switch action.Type {
	case "Hide":
		*p = presentation{}
	case "Select", "Play": // not Show, which every viewer repeats
		text := cs.handler().conn.Env.Catalog.Default().Format(note)
		if say, ok := p.notice(l, text); ok && cs.handler().cfg.Notes {
			say.Attrs[dialects.AttrTextKind] = string(note.Kind)
			return cs.handler().ignoreRefusal(cs.meeting.session.Do(ctx, say))
		}
	}
	return nil
}

// notice returns the chat message that notifies the member of a call, or false if it needs none. A message goes to
// the whole room, unless the member is a late joiner that can display a private one.
func (p *presentation) notice(l *peerConn, text string) (bridge.Say, bool) {
	say := bridge.Say{ID: bridge.NewMessageID(), Text: text, Attrs: map[string]string{attrNotice: "1"}}
	switch {
	case p.noticed.IsZero():
	case l.remote.joined <= p.noticed.UnixNano() || l.noticed == p:
		return say, false
	case l.remote.Shows.Has(bridge.ShowsPrivateChat):
		say.To, l.noticed = l.remote.ID, p
		return say, true
	}
	p.noticed = time.Now()
	return say, true
}
