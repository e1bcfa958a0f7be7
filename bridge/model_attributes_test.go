package bridge

import "testing"

// All packages derive the names from these constants, so only another release would notice a change.
func TestReleasedAttributeNames(t *testing.T) {
	for released, name := range map[string]string{
		"livekit.from":               AttrImportedFrom,
		"livekit.identity":           AttrIdentity,
		"livekit.via":                AttrVia,
		"livekit/metadata":           AttrMetadata,
		"livekit/own/bridge.link":    attrExportedFrom,
		"livekit/own/bridge.sites":   AttrSites,
		"livekit/own/bridge.viewers": AttrViewers,
		"livekit/session":            AttrSession,
		"livekit/transcription":      AttrTranscription,
	} {
		expectSame(t, "attribute name", name, released)
	}
}
