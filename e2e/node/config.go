package node

import (
	"dragoman/cmd/serve"
	"dragoman/config"
)

// LoadConfig reads a file in development mode. It accepts public listeners, which the caller must replace. Without a
// file, it enables all dialects and does not read the environment.
func LoadConfig(file string) (config.Config, error) {
	if file == "" {
		cfg := config.Development()
		for _, s := range serve.Sections() {
			cfg.Dialects = append(cfg.Dialects, config.Dialect{Name: s.Name, Enabled: true, Settings: map[string]any{}})
		}
		return cfg, nil
	}
	loaded, err := config.Load(config.Options{File: file, Dev: new(true), Insecure: true, Sections: serve.Sections()})
	if err != nil {
		return config.Config{}, err
	}
	serve.CloseSite(loaded)
	return loaded.Config, nil
}
