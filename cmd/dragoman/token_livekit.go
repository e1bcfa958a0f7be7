package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects/livekit"
)

func tokenLiveKit() *cobra.Command {
	var (
		output, keyName, role string
		claims                livekit.JoinClaims
		life                  time.Duration
	)
	c := &cobra.Command{
		Use: "livekit", Short: "Generate a join token for LiveKit clients", Args: cobra.NoArgs,
		Long: "Generates a token with which a LiveKit client joins one room. Pass the node's configuration, because\n" +
			"the token is signed with one of dialects.livekit.keys. Without a configuration it is signed with the\n" +
			"key of development mode. The token is not stored.\n\n" +
			"A room of the operator or of a user admits the token only if dialects.livekit.open_rooms lists that room.",
		Example: "  dragoman token livekit -c dragoman.yaml --room stand-up --identity ann --display-name Ann",
	}
	src, f := sourceFlags(c), c.Flags()
	src.opensNoStore, src.acceptsDev = true, true
	f.StringVar(&claims.Room, "room", "", "room that the token admits to (required)")
	f.StringVar(&claims.Identity, "identity", "", "identity of the participant, unique in the room (required)")
	f.StringVar(&claims.Name, "display-name", "", "display name (default: the identity)")
	f.StringVar(&role, "role", "speaker", "role in the room: listener, speaker or moderator")
	f.StringArrayVar(&claims.Agents, "agent", nil, "agent to dispatch if this token starts the meeting; may be repeated")
	f.StringVar(&keyName, "api-key", "", "name of the API key that signs the token (default: the first key)")
	f.DurationVar(&life, "life", time.Hour, "lifetime of the token")
	outputFlag(c, &output)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if claims.Room == "" || claims.Identity == "" || life <= 0 {
			return usageError{errors.New("--room or --identity is missing, or --life is not positive")}
		}
		i := slices.Index(bridge.RoleNames(), role)
		if i <= 0 {
			return usageError{fmt.Errorf("invalid --role %q: expected listener, speaker or moderator", role)}
		}
		loaded, err := src.load()
		if err != nil {
			return err
		}
		key, err := findLiveKitKey(&loaded.Config, keyName)
		if err != nil {
			return err
		}
		claims.Name, claims.Role = cmp.Or(claims.Name, claims.Identity), bridge.Role(i)
		token, err := key.JoinToken(claims, life)
		if err != nil {
			return usageError{errors.New(bridge.MessageOf(err))}
		}
		made := newToken{string(token), time.Now().Add(life).Truncate(time.Second).UTC()}
		return writeOutput(c, output, made, func(t *table) { t.row(made.Token) })
	}
	return c
}

// findLiveKitKey returns the API key with a name, or the first one for an empty name.
func findLiveKitKey(cfg *config.Config, name string) (livekit.Key, error) {
	section, err := serve.LiveKitSection(cfg)
	if err == nil {
		err = section.Validate()
	}
	keys := section.EffectiveKeys(cfg.Dev)
	i := slices.IndexFunc(keys, func(k livekit.Key) bool { return name == "" || k.Key == name })
	switch {
	case err != nil:
		return livekit.Key{}, err
	case len(keys) == 0:
		return livekit.Key{}, errors.New("cannot sign a token: dialects.livekit.keys is empty; add a key and reload the node")
	case i < 0:
		return livekit.Key{}, fmt.Errorf("cannot sign a token: dialects.livekit.keys has no key %q", name)
	}
	return keys[i], nil
}
