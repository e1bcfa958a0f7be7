package home

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

type recordingDoc struct {
	ID       bridge.UUID     `json:"id"`
	Title    string          `json:"title"`
	Created  time.Time       `json:"created"`
	Seconds  float64         `json:"seconds"`
	State    recording.State `json:"state"`
	Finished bool            `json:"finished"`
	Playable bool            `json:"playable"`
	Losses   []lossDoc       `json:"losses,omitempty"`
}

type lossDoc struct {
	Name    string          `json:"name,omitempty"`
	Track   string          `json:"track"`
	Screen  bool            `json:"screen,omitempty"`
	Start   time.Time       `json:"start"`
	Seconds float64         `json:"seconds"`
	Cause   recording.Cause `json:"cause"`
}

func describeLosses(losses []recording.Loss) (all []lossDoc) {
	for _, l := range losses {
		all = append(all, lossDoc{Name: l.Name, Track: l.Track, Screen: l.Screen, Start: l.Start, Seconds: l.Length.Seconds(), Cause: l.Cause})
	}
	return all
}

func (s *Server) listRecordings(ctx context.Context, r *request) (any, error) {
	var doc listDoc[recordingDoc]
	if s.env.Recorder == nil {
		return doc, nil
	}
	page, total, err := s.env.Recorder.List(ctx, recording.Filter{Account: r.user.User, Offset: r.offset(), Limit: pageSize})
	if next := r.offset() + pageSize; next < total {
		doc.Next = strconv.Itoa(next)
	}
	for _, x := range page {
		doc.Items = append(doc.Items, recordingDoc{
			ID: x.ID, Title: cmp.Or(x.Title, x.RoomName()), Created: x.Created, Seconds: x.Duration.Seconds(),
			State: x.State, Finished: x.State.Finished(), Playable: len(x.Files) > 0, Losses: describeLosses(x.Losses),
		})
	}
	return doc, err
}

// findOwnRecording returns the ID in the request's path, if the recording belongs to the user.
func (s *Server) findOwnRecording(ctx context.Context, r *request) (id bridge.UUID, err error) {
	if s.env.Recorder == nil || id.UnmarshalText([]byte(r.PathValue("recording"))) != nil || id.IsZero() {
		return id, errNotFound("recording")
	}
	_, total, err := s.env.Recorder.List(ctx, recording.Filter{Account: r.user.User, ID: id})
	if err == nil && total == 0 {
		err = errNotFound("recording")
	}
	return id, err
}

func (s *Server) deleteRecording(ctx context.Context, r *request) (any, error) {
	id, err := s.findOwnRecording(ctx, r)
	if err != nil {
		return nil, err
	}
	return nil, s.env.Recorder.Delete(ctx, id)
}

// shareRecording issues a link for the parameter "days", or without it for recorder.link_life. With the parameter
// "play", the link is for the user's own browser, and is not listed.
func (s *Server) shareRecording(ctx context.Context, r *request) (any, error) {
	id, err := s.findOwnRecording(ctx, r)
	if err != nil {
		return nil, err
	}
	days, err := strconv.ParseUint(cmp.Or(r.URL.Query().Get("days"), "0"), 10, 16)
	if err != nil || days > maxLinkDays {
		return nil, bridge.Errorf(bridge.BadRequest, "a link to a recording can be valid for 1 to %d days", maxLinkDays)
	}
	issue := s.env.RecordingLinks.Share
	if r.URL.Query().Has("play") {
		issue = s.env.RecordingLinks.Issue
	}
	link, err := issue(ctx, id, r.user.User, time.Duration(days)*day)
	return s.describeShare(r, link), err
}

func shareID(link recording.Link) bridge.GrantID {
	return bridge.GrantID(strconv.FormatInt(link.Issued.UnixNano(), 10))
}

// describeShare omits the URL of another user's link, which would outlast this user's role.
func (s *Server) describeShare(r *request, link recording.Link) linkDoc {
	doc := linkDoc{ID: shareID(link), Expires: link.Expires}
	if link.Account == bridge.AccountUUID(r.user.User) {
		origin := s.env.Outside.Shared(r.Request)
		origin.Path = ""
		doc.URL = origin.String() + string(link.Path)
	}
	return doc
}

func (s *Server) listShares(ctx context.Context, r *request) (any, error) {
	id, err := s.findOwnRecording(ctx, r)
	if err != nil {
		return nil, err
	}
	var doc listDoc[linkDoc]
	links, err := s.env.RecordingLinks.ListShared(ctx, id)
	for _, link := range links {
		doc.Items = append(doc.Items, s.describeShare(r, link))
	}
	return doc, err
}

// revokeShare succeeds also for a link that is no longer valid.
func (s *Server) revokeShare(ctx context.Context, r *request) (any, error) {
	id, err := s.findOwnRecording(ctx, r)
	if err != nil {
		return nil, err
	}
	links, err := s.env.RecordingLinks.ListShared(ctx, id)
	for _, link := range links {
		if string(shareID(link)) == r.PathValue("link") {
			err = s.env.RecordingLinks.Revoke(ctx, id, link.Key)
		}
	}
	return nil, err
}

func (s *Server) unshareRecording(ctx context.Context, r *request) (any, error) {
	id, err := s.findOwnRecording(ctx, r)
	if err != nil {
		return nil, err
	}
	return nil, s.env.RecordingLinks.Revoke(ctx, id, "")
}
