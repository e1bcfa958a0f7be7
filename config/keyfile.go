package config

import (
	"errors"

	yaml "go.yaml.in/yaml/v3"

	"dragoman/config/textfile"
)

// ParseKeyFile returns the secrets by API key from a key file of livekit-server.
func ParseKeyFile(data []byte) (keys map[string]string, err error) {
	text, err := textfile.Decode(data)
	if err != nil || yaml.Unmarshal([]byte(text), &keys) != nil || len(keys) == 0 {
		return nil, errors.New(`expected a line "KEY: SECRET"`) // the parser's error might quote a secret
	}
	return keys, nil
}
