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
// that contains dots needs no escaping.
type claimSet map[string]claimValues

// claimValues are the values of one claim.
type claimValues struct {
	form  claimForm
	texts []string
}

// A claimForm is the JSON structure that holds a claim's values. Where a name has several forms, only the highest counts,
// so an unrelated object cannot add a role to a plain list.
type claimForm int

const (
	claimAbsent  claimForm = iota
	claimDerived           // the keys of an object, or a member of the objects in a list
	claimPlain             // a value, or a list of values
)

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
	s.addObject("", object, claimPlain, maxClaimDepth)
	return nil
}

func (s *claimSet) addObject(prefix string, object map[string]any, form claimForm, depth int) {
	if depth == 0 {
		return
	}
	for name, value := range object {
		switch v := value.(type) {
		case nil:
		case map[string]any:
			s.addValues(prefix+name, claimDerived, listEnabledKeys(v)...)
			s.addObject(prefix+name+".", v, form, depth-1)
		case []any:
			s.addValues(prefix+name, form, v...)
			for _, element := range v {
				if member, ok := element.(map[string]any); ok {
					s.addObject(prefix+name+".", member, claimDerived, depth-1)
				}
			}
		default:
			s.addValues(prefix+name, form, v)
		}
	}
}

// listEnabledKeys omits the keys that name a role only to deny it.
func listEnabledKeys(object map[string]any) (keys []any) {
	for key, value := range object {
		switch value {
		case nil, false, "false", json.Number("0"):
		default:
			keys = append(keys, key)
		}
	}
	return keys
}

func (s *claimSet) addValues(name string, form claimForm, values ...any) {
	claim := (*s)[name]
	if form < claim.form {
		return
	}
	if form > claim.form {
		claim = claimValues{form: form}
	}
	for _, v := range values {
		switch v.(type) {
		case string, bool, json.Number:
			claim.texts = append(claim.texts, fmt.Sprint(v))
		}
	}
	(*s)[name] = claim
}

// listNames returns the names of the claims that have a prefix.
func (s *claimSet) listNames(prefix string) (names []string) {
	for name := range *s {
		if strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	return names
}
