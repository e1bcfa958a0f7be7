package dialects

import (
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/sdpscan"
)

// SimulcastLayers returns the layers that a section sends, lowest first. It is for clients whose a=rid lines start
// with the highest layer.
func SimulcastLayers(s sdpscan.Section) (layers []bridge.Layer) {
	if !s.Has("simulcast") {
		return nil
	}
	for _, rid := range slices.Backward(s.Values("rid")) {
		if name, direction, _ := strings.Cut(rid, " "); strings.HasPrefix(direction, "send") {
			layers = append(layers, bridge.Layer{RID: strings.Clone(name)})
		}
	}
	return layers
}
