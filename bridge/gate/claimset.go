package gate

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
)

// maxClaimDepth is the number of nested objects that a claimSet covers. Keycloak's client roles need three.
const maxClaimDepth = 5

// A claimSet holds the values of all claims as text. The name of a nested claim is its path, joined with dots, so a name
// that contains dots needs no escaping. An empty list is not nil.
type claimSet map[string][]string

// readClaimSet returns the claims of a JWT without verifying it. An opaque token has none.
func readClaimSet(token string) (set claimSet) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return nil
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &set) != nil {
		return nil
	}
	return set
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *claimSet) UnmarshalJSON(data []byte) error {
	var object map[string]any
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&object); err != nil {
		return err
	}
	*s = claimSet{}
	s.addObject("", object, maxClaimDepth)
	return nil
}

func (s *claimSet) addObject(prefix string, object map[string]any, depth int) {
	if depth == 0 {
		return
	}
	for name, value := range object {
		switch v := value.(type) {
		case nil:
		case map[string]any:
			s.addObject(prefix+name+".", v, depth-1)
		case []any:
			s.addValues(prefix+name, v...)
		default:
			s.addValues(prefix+name, v)
		}
	}
}

func (s *claimSet) addValues(name string, values ...any) {
	texts := append([]string{}, (*s)[name]...)
	for _, v := range values {
		switch v.(type) {
		case string, bool, json.Number:
			texts = append(texts, fmt.Sprint(v))
		}
	}
	(*s)[name] = texts
}
