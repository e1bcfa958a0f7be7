// Package dialin tests dial-in on real nodes. The long tier uses baresip, SIPp and Kamailio on loopback.
package dialin
