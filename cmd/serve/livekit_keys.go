package serve

import (
	"context"
	"maps"
	"slices"

	"dragoman/config"
	"dragoman/dialects/livekit"
)

// liveKitKeys is the configuration key of the LiveKit dialect's API keys.
const liveKitKeys = "dialects." + livekit.Name + ".keys"

func isLiveKit(d config.Dialect) bool { return d.Name == livekit.Name }

// LiveKitSection returns the settings of the LiveKit dialect, with the secrets read from their files.
func LiveKitSection(cfg *config.Config) (livekit.Config, error) {
	c := livekit.DefaultConfig()
	err := cfg.Section(livekit.Name)(&c)
	return c, err
}

// LacksLiveKitKeys reports whether the LiveKit dialect is enabled, but has no key with which a client could join.
func LacksLiveKitKeys(cfg *config.Config) bool {
	i := slices.IndexFunc(cfg.Dialects, isLiveKit)
	c, err := LiveKitSection(cfg)
	return i >= 0 && cfg.Dialects[i].Enabled && err == nil && len(c.EffectiveKeys(cfg.Dev)) == 0
}

// liveKitDialect returns the mounted LiveKit dialect, or nil.
func (m *mountedDialects) liveKitDialect() *livekit.Dialect {
	for _, r := range m.routes {
		if d, ok := r.Dialect.(*livekit.Dialect); ok {
			return d
		}
	}
	return nil
}

// withChangedSecrets adds liveKitKeys to the changed keys if only the content of a secret_file has changed.
func (m *mountedDialects) withChangedSecrets(changed []string, read *config.Config) []string {
	d := m.liveKitDialect()
	if c, err := LiveKitSection(read); d != nil && err == nil && !d.UsesKeys(c) && !slices.Contains(changed, liveKitKeys) {
		return append(changed, liveKitKeys)
	}
	return changed
}

// copyLiveKitKeys clones what it changes, because other goroutines read the previous configuration.
func copyLiveKitKeys(to, from *config.Config) {
	i, j := slices.IndexFunc(to.Dialects, isLiveKit), slices.IndexFunc(from.Dialects, isLiveKit)
	if i < 0 || j < 0 {
		return
	}
	settings := map[string]any{}
	maps.Copy(settings, to.Dialects[i].Settings)
	if settings["keys"] = from.Dialects[j].Settings["keys"]; settings["keys"] == nil {
		delete(settings, "keys")
	}
	to.Dialects = slices.Clone(to.Dialects)
	to.Dialects[i].Settings = settings
}

func applyLiveKitKeys(ctx context.Context, s *Server, _, is *config.Config) ([]string, error) {
	c, err := LiveKitSection(is)
	if d := s.mounted.liveKitDialect(); d != nil && err == nil {
		d.SetKeys(c)
	}
	names, err := liveKitKeyNames(is)
	if err != nil {
		return nil, err
	}
	if err := s.access.SetAPIKeys(ctx, names); err != nil {
		s.log.Warn("could not store the change of the LiveKit API keys; retrying", "err", err)
	}
	return nil, nil
}
