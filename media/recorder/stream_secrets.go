package recorder

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

// secretsLife is how long a stream's keys outlast its longest duration, if no node has deleted them.
const secretsLife = time.Hour

// openOutput is an output with its secrets readable, for the encrypted store and the links between nodes.
type openOutput struct {
	Output recording.Output `json:"output"`
	URL    string           `json:"url,omitempty"`
	S3     *storedS3        `json:"s3,omitempty"`
}

func revealOutputs(outputs []recording.Output) (all []openOutput) {
	for _, o := range outputs {
		open := openOutput{Output: o, URL: string(o.URL)}
		if o.HLS.S3 != nil {
			open.S3 = new(revealS3(*o.HLS.S3))
		}
		all = append(all, open)
	}
	return all
}

func concealOutputs(all []openOutput) (outputs []recording.Output) {
	for _, open := range all {
		o := open.Output
		if o.URL = bridge.Secret(open.URL); open.S3 != nil {
			o.HLS.S3 = open.S3.conceal()
		}
		outputs = append(outputs, o)
	}
	return outputs
}

// selectSecrets returns the running outputs that have a secret.
func selectSecrets(outputs []recording.Output) []recording.Output {
	return slices.DeleteFunc(slices.Clone(outputs), func(o recording.Output) bool { return !o.State.Running() || o.URL == "" && o.HLS.S3 == nil })
}

func (s *Service) secretsTicket(id bridge.UUID) bridge.Secret {
	return s.ticket("outputs/" + id.String())
}

// storeSecrets replaces the stored secrets with those of the running ones of some outputs. It needs st.secrets.
func (st *stream) storeSecrets(ctx context.Context, outputs []recording.Output) error {
	s, outputs := st.service, selectSecrets(outputs)
	isSame := func(a, b recording.Output) bool { return a.ID == b.ID && a.URL == b.URL }
	if slices.EqualFunc(outputs, st.storedSecrets, isSame) {
		return nil
	}
	value, err := json.Marshal(revealOutputs(outputs))
	if err == nil {
		err = s.cfg.Tickets.Put(ctx, persist.TicketRecording, s.secretsTicket(st.job.id), value, time.Now().Add(s.cfg.MaxDuration+secretsLife))
	}
	if err == nil {
		st.storedSecrets = outputs
	}
	return err
}

// updateSecrets stores the secrets of the running outputs, and deletes the others.
func (st *stream) updateSecrets(ctx context.Context) error {
	st.secrets.Lock()
	defer st.secrets.Unlock()
	return st.storeSecrets(ctx, st.listOutputs())
}

// forgetStoredSecrets makes the stream store its secrets again, after the store has lost its entry.
func (st *stream) forgetStoredSecrets() {
	st.secrets.Lock()
	defer st.secrets.Unlock()
	st.storedSecrets = nil
	st.signal()
}

// loadSecrets completes the outputs of a predecessor. An output without its secrets fails when it starts.
func (st *stream) loadSecrets(ctx context.Context) error {
	value, err := st.service.cfg.Tickets.Get(ctx, st.service.secretsTicket(st.job.id))
	if err != nil {
		return bridge.IgnoreCode(err, bridge.NotFound)
	}
	var all []openOutput
	_ = json.Unmarshal(value, &all) // the value is authenticated
	st.secrets.Lock()
	defer st.secrets.Unlock()
	st.storedSecrets = concealOutputs(all)
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, o := range st.storedSecrets {
		if f := st.findFeed(o.ID); f != nil && f.initial.State.Running() {
			f.initial.URL, f.initial.HLS.S3 = o.URL, o.HLS.S3
		}
	}
	return nil
}

func (s *Service) deleteSecrets(id bridge.UUID) {
	_, _ = s.cfg.Tickets.Take(s.storeCtx, s.secretsTicket(id)) // they expire anyway
}
