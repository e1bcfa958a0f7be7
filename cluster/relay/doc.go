// Package relay forwards media from the publisher's node to the subscribers' nodes. Each layer is sent directly,
// once per pair of nodes, and only while it has a subscriber. This package decides when; the media engine handles
// the packets and treats another node as one more connection.
//
// Each node has one Relays. Its loop compares the local clients' demand, which the engine reports, with the
// incoming media, and assigns the demand to one puller per origin node. A puller is a goroutine that sends
// requests over a stream of the cluster link. On the origin node one goroutine serves that stream. Two nodes share
// one lane, a numbered media.Relay that carries both directions.
//
// Media is independent of room ownership. It keeps flowing when a room moves, a link stream breaks or the
// membership is wrong for a few seconds.
package relay
