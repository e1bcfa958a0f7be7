package dialecttest

import (
	"context"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// Streamer is a Recorder that also announces streams, and sends nothing. Their outputs stay Starting until SetOutput.
type Streamer struct {
	*Recorder

	hosts []string // guarded by Recorder.mu
}

var _ recording.Streamer = (*Streamer)(nil)

// Allow replaces the hosts of the allowed destinations. Without any, streaming is off.
func (s *Streamer) Allow(hosts ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hosts = hosts
}

// CanStream implements recording.Streamer.
func (s *Streamer) CanStream(recording.OutputKind) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.hosts) == 0 {
		return bridge.Errorf(bridge.NotSupported, "streaming is off")
	}
	return nil
}

// CheckOutput implements recording.Streamer.
func (s *Streamer) CheckOutput(_ context.Context, o recording.Output) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.ContainsFunc(s.hosts, func(host string) bool { return strings.Contains(string(o.URL), "://"+host+"/") }) {
		return bridge.Errorf(bridge.Forbidden, "the host is not allowed")
	}
	return nil
}

// JoinStream implements recording.Streamer. Unlike the real service's, its recordings contain the URLs.
func (s *Streamer) JoinStream(ctx context.Context, req recording.Request) (recording.Recording, error) {
	outputs := req.Outputs
	running, _, _ := s.List(ctx, recording.Filter{Room: req.Room, Key: recording.SharedStream})
	if len(running) > 0 {
		return s.ChangeStream(ctx, running[0].ID, recording.Change{Add: outputs})
	}
	req.Key, req.Outputs = recording.SharedStream, applyChange(nil, recording.Change{Add: outputs})
	return s.start(ctx, req, map[string]string{bridge.AttrStream: bridge.StreamOnly, bridge.AttrOutputs: formatOutputs(req.Outputs)})
}

// ChangeStream implements recording.Streamer.
func (s *Streamer) ChangeStream(ctx context.Context, id bridge.UUID, c recording.Change) (recording.Recording, error) {
	return s.changeOutputs(ctx, id, func(all []recording.Output) []recording.Output { return applyChange(all, c) })
}

// SetOutput changes the state of an output of a room's running stream.
func (s *Streamer) SetOutput(ctx context.Context, room bridge.RoomID, output string, state bridge.OutputState, reason string) error {
	running, _, _ := s.List(ctx, recording.Filter{Room: room, Key: recording.SharedStream})
	if len(running) == 0 {
		return bridge.Errorf(bridge.NotFound, "the room is not streamed")
	}
	_, err := s.changeOutputs(ctx, running[0].ID, func(all []recording.Output) []recording.Output {
		return setStates(all, []string{output}, state, reason)
	})
	return err
}

func (s *Streamer) changeOutputs(ctx context.Context, id bridge.UUID, change func([]recording.Output) []recording.Output) (recording.Recording, error) {
	s.mu.Lock()
	i, _ := s.find(id)
	session := s.sessions[id]
	if session == nil {
		s.mu.Unlock()
		return recording.Recording{}, bridge.Errorf(bridge.Closed, "the stream has ended")
	}
	s.all[i].Outputs = change(slices.Clone(s.all[i].Outputs))
	r := s.all[i]
	s.mu.Unlock()
	err := session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{bridge.AttrOutputs: formatOutputs(r.Outputs)}})
	if err == nil && !slices.ContainsFunc(r.Outputs, func(o recording.Output) bool { return o.State.Running() }) {
		return s.Control(ctx, id, recording.Stop)
	}
	return r, err
}

// ReadWatchFile implements recording.Streamer.
func (*Streamer) ReadWatchFile(context.Context, bridge.UUID, string) ([]byte, error) {
	return nil, bridge.Errorf(bridge.NotFound, "there is no such file")
}

func applyChange(all []recording.Output, c recording.Change) []recording.Output {
	for _, added := range c.Add {
		all = slices.DeleteFunc(all, func(o recording.Output) bool { return o.ID == added.ID && !o.State.Running() })
		if !slices.ContainsFunc(all, func(o recording.Output) bool { return o.ID == added.ID }) {
			added.State = bridge.OutputStarting
			all = append(all, added)
		}
	}
	all = setStates(all, c.Pause, bridge.OutputPaused, "")
	all = setStates(all, c.Resume, bridge.OutputActive, "")
	return setStates(all, c.Remove, bridge.OutputFinished, "")
}

func setStates(all []recording.Output, ids []string, state bridge.OutputState, reason string) []recording.Output {
	for i, o := range all {
		if slices.Contains(ids, o.ID) {
			all[i].State, all[i].Reason = state, reason
		}
	}
	return all
}

func formatOutputs(all []recording.Output) string {
	var states []bridge.StreamOutput
	for _, o := range all {
		states = append(states, bridge.StreamOutput{ID: o.ID, State: o.State, Reason: o.Reason})
	}
	return bridge.FormatOutputs(states)
}
