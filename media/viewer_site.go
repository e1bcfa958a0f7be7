package media

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"sync/atomic"

	"github.com/pion/rtcp"

	"dragoman/media/layer"
)

// siteBudget is the additional state of a viewer that is a node of a federated site.
type siteBudget struct {
	limit atomic.Uint32               // the estimate while it reduces video, in bit/s; otherwise 0
	ranks map[*layer.Subscription]int // negative positions in the last allocation; the viewer's mu guards it
}

// rankSubscriptions appends the subscriptions in their last order, which keeps the latest speakers of all rooms ahead.
func (b *siteBudget) rankSubscriptions(subs []*layer.Subscription, lines []*line, now int64) []*layer.Subscription {
	for _, l := range lines {
		if l.send.pub != nil {
			l.out.sub.Priority = linkPriority(l.send.pub, now)
		}
		subs = append(subs, &l.out.sub)
	}
	slices.SortStableFunc(subs, func(x, y *layer.Subscription) int { return cmp.Compare(b.ranks[x], b.ranks[y]) })
	return subs
}

// recordAllocation does nothing for a nil siteBudget. wanted is the result of layer.Wanted.
func (b *siteBudget) recordAllocation(subs []*layer.Subscription, bandwidth, wanted int) {
	if b == nil {
		return
	}
	clear(b.ranks)
	if wanted == 0 {
		b.limit.Store(0)
		return
	}
	b.limit.Store(uint32(min(bandwidth, math.MaxInt32)))
	for i, s := range subs {
		b.ranks[s] = i - len(subs)
	}
}

// budgetReportName names the APP packet (RFC 3550, 6.7) that reports a limited budget to a federated site. Its data is
// the budget in bit/s, in 32 bits.
const budgetReportName = "BUDG"

// reportBudget sends a limited budget to a federated site. Pion delivers RTCP only for a track that it reads, so each
// video has a report.
func (f *flow) reportBudget() {
	if f.viewer == nil || f.viewer.site == nil {
		return
	}
	budget := f.viewer.site.limit.Load()
	for _, snd := range *f.outs.Load() {
		if budget > 0 && snd.kind == video {
			f.writeRTCP(&rtcp.ApplicationDefined{SSRC: snd.down.SSRC(), Name: budgetReportName, Data: binary.BigEndian.AppendUint32(nil, budget)})
		}
	}
}

// ParseBudgetReport returns the limited budget that a federated Dragoman reports, in bit/s, or false for other RTCP.
func ParseBudgetReport(p rtcp.Packet) (bps int, ok bool) {
	app, ok := p.(*rtcp.ApplicationDefined)
	if !ok || app.Name != budgetReportName || len(app.Data) < 4 {
		return 0, false
	}
	return int(min(binary.BigEndian.Uint32(app.Data), math.MaxInt32)), true
}
