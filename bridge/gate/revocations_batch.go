package gate

import (
	"context"
	"encoding/json"
	"slices"

	"dragoman/bridge"
)

// maxBatchQuery is the number of tickets in one call of GetAll.
const maxBatchQuery = 1000

// batchStore is a TicketStore that reads several tickets in one round trip.
type batchStore interface {
	// GetAll omits the unknown tickets.
	GetAll(ctx context.Context, tickets []bridge.Secret) (map[bridge.Secret][]byte, error)
}

// revocationBatch holds the results of load for one join or one sweep, by ticket.
type revocationBatch map[bridge.Secret]revocation

// readBatch reads the revocations of several names together. The result lacks those that it could not read.
func (r *Revocations) readBatch(ctx context.Context, names []string) revocationBatch {
	if len(names) < 2 {
		return nil
	}
	store, ok := r.tickets().(batchStore)
	if !ok {
		return nil
	}
	var tickets []bridge.Secret
	for _, name := range names {
		tickets = append(tickets, grantTicket(name))
	}
	batch := revocationBatch{}
	for part := range slices.Chunk(tickets, maxBatchQuery) {
		found, err := store.GetAll(ctx, part)
		if err != nil {
			return batch
		}
		for _, ticket := range part {
			var rec revocation
			if data, isStored := found[ticket]; isStored {
				err = json.Unmarshal(data, &rec)
			}
			if err != nil {
				return batch
			}
			batch[ticket] = rec
		}
	}
	return batch
}

// loadFrom is load, unless the batch has the result. The batch may be nil.
func (r *Revocations) loadFrom(ctx context.Context, batch revocationBatch, ticket bridge.Secret) (revocation, error) {
	if rec, ok := batch[ticket]; ok {
		return rec, nil
	}
	return r.load(ctx, ticket)
}
