package sip

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/config/textfile"
)

//go:generate prompts/generate.sh ../../bridge/catalog/languages/en.json en-us prompts/en
//go:generate prompts/generate.sh ../../bridge/catalog/languages/de.json de prompts/de
//go:embed prompts/*/*.opus
var promptFiles embed.FS

// The prompts. Their texts are in the catalogue, with the prefix "sip.".
const (
	promptID           = "id"
	promptPIN          = "pin"
	promptPINHash      = "pin-hash"
	promptWrong        = "wrong"
	promptLimited      = "limited"
	promptNotStarted   = "not-started"
	promptLocked       = "locked"
	promptFull         = "full"
	promptRefused      = "refused"
	promptWaiting      = "waiting"
	promptJoined       = "joined"
	promptHelp         = "help"
	promptMuted        = "muted"
	promptUnmuted      = "unmuted"
	promptForceMuted   = "force-muted"
	promptNotAllowed   = "not-allowed"
	promptHandUp       = "hand-up"
	promptHandDown     = "hand-down"
	promptRecording    = "recording"
	promptRecordingAsk = "recording-ask"
	promptRecordingOff = "recording-off"
	promptStream       = "stream"
	promptStreamAsk    = "stream-ask"
	promptStreamOff    = "stream-off"
	promptConsentYes   = "consent-yes"
	promptConsentNo    = "consent-no"
	promptAgent        = "agent"
	promptBreakout     = "breakout"
	promptClosing      = "breakout-ending"
	promptMainRoom     = "main-room"
	promptRestart      = "restart"
	promptRestartOff   = "restart-off"
	promptGoodbye      = "goodbye"
)

// LoadPrompts returns the embedded prompts by name, replaced by the files NAME.opus in dir, which may be empty. A prompt
// that the language lacks is English.
func LoadPrompts(language *catalog.Language, dir string) (map[string][]byte, error) {
	all := map[string][]byte{}
	for _, code := range []string{catalog.English().Code(), language.Code()} {
		embedded, err := readPrompts(promptFiles, path.Join("prompts", code))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		maps.Copy(all, embedded)
	}
	if dir == "" {
		return all, nil
	}
	own, err := readPrompts(os.DirFS(dir), ".")
	if err != nil {
		return nil, fmt.Errorf("cannot read the prompts in %s: %w", dir, err)
	}
	for name, audio := range own {
		if all[name] == nil {
			return nil, fmt.Errorf("%s.opus in %s is not the name of a prompt", name, dir)
		}
		all[name] = audio
	}
	return all, nil
}

func readPrompt(files fs.FS, name string) ([]byte, error) {
	f, err := files.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	return textfile.ReadAll(f, name, textfile.MaxSize)
}

func readPrompts(files fs.FS, dir string) (map[string][]byte, error) {
	entries, err := fs.ReadDir(files, dir)
	if err != nil {
		return nil, err
	}
	all := map[string][]byte{}
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), ".opus")
		if !ok {
			continue
		}
		if all[name], err = readPrompt(files, path.Join(dir, e.Name())); err != nil {
			return nil, err
		}
		if !bytes.HasPrefix(all[name], []byte("OggS")) || !bytes.Contains(all[name], []byte("OpusHead")) {
			return nil, fmt.Errorf("%s is not an Ogg Opus file", e.Name())
		}
	}
	return all, nil
}

// play queues prompts.
func (c *call) play(names ...string) {
	for _, name := range names {
		if err := c.peer.Play(bridge.Prompt{Name: name, Audio: c.server.prompts[name]}); err != nil {
			c.log.Debug("could not play a prompt", "prompt", name, "err", err)
		}
	}
}

// interrupt replaces the queued prompts. The notice of a recording or a stream is never cut off.
func (c *call) interrupt(names ...string) {
	if !c.noticeQueued && !c.public.queued {
		_ = c.peer.StopPrompts() // fails only if the peer is closed
	}
	c.play(names...)
}

// playRecordingNotice notifies the caller of a recording, ahead of all other prompts. A caller that cannot be
// notified counts as objecting, until it consents.
func (c *call) playRecordingNotice(ctx context.Context) {
	c.noticeQueued = false // an earlier notice may be followed by the announcement of that recording's end
	// A caller who is not streamed must know that the key 3 also answers that question.
	if c.public.queued || c.public.announced != 0 && c.room.IsStreamed() && !c.room.WillStream(c.self) {
		c.public.queued = false
		defer c.playStreamNotice()
	}
	name := promptRecording
	if c.room.Consent == bridge.ConsentAsk && c.self.Consent != bridge.ConsentYes {
		name = promptRecordingAsk
	}
	c.interrupt()
	err := c.peer.Play(bridge.Prompt{Name: name, Audio: c.server.prompts[name], Required: true})
	if c.noticeQueued = err == nil; c.noticeQueued {
		return
	}
	c.log.Warn("could not play the recording notice; the caller is recorded only after consenting", "err", err)
	if c.session.Do(ctx, bridge.SetConsent{Consent: bridge.ConsentNo}) != nil {
		c.end("the caller could be neither notified of the recording nor left out of it")
	}
}

func (c *call) observeAgents(e bridge.Event) {
	if changed, ok := e.(bridge.RoomChanged); ok {
		c.announceAgents(changed.Room)
	}
}

// announceAgents notifies the caller when the first dispatched agent starts to listen.
func (c *call) announceAgents(room bridge.Info) {
	was := c.hasAgent
	if c.hasAgent = len(room.Agents) > 0; c.hasAgent && !was {
		c.play(promptAgent)
	}
}

// announceRestart notifies the caller that the node is about to end the call, or that it no longer is.
func (c *call) announceRestart(on bool) {
	if c.restarting = on; on {
		c.play(promptRestart)
	} else {
		c.play(promptRestartOff)
	}
}

func (c *call) onPlayed(ctx context.Context, name string) {
	switch name {
	case promptRecording, promptRecordingAsk:
		c.noticeQueued = false
	case promptStream, promptStreamAsk:
		c.onStreamNoticePlayed(ctx)
	case promptGoodbye:
		c.end(c.refusal)
	}
}
