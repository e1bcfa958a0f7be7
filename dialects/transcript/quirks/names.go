package quirks

// ownNames has the paths of the name with which a client's request introduces its user. LiveKit's is in the token.
const ownNames = "name payload.display_name Status.Status.displayName data.user " +
	"invoke.argument.u8sDisplayName invoke.argument.contact.u8sDisplayName"

// OwnName returns the name of the user that a client's request has, in any dialect, or "".
func OwnName(v any) string {
	m, _ := v.(map[string]any)
	return append(collect(m, ownNames), "")[0]
}
