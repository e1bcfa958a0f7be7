// Package estimate estimates a client's downlink bandwidth from its RTCP feedback. It holds no packets, reads no
// clock and starts no goroutine. The caller passes times from a monotonic clock with any origin. Only History
// is safe for concurrent use.
//
// With transport-wide feedback (TWCC), the estimate is based on delay and loss, similar to
// draft-ietf-rmcat-gcc-02. Congestion is defined differently, because video is rarely paced here and a key frame
// causes a short, harmless queue. Only a persistent queue is congestion. If the call fills the bottleneck, the delivery
// rate is the path's capacity and becomes the estimate. In a queue that is shared with other traffic, the estimate stays
// lowered only if the queue then drains. To detect spare bandwidth, a probe briefly adds padding to the video, up to the
// rate being tested.
//
// Without TWCC, the estimate uses the client's REMB and the loss in receiver reports, which are less precise and
// slower.
package estimate
