# An image with the program alone: docker build -f config/deploy/Dockerfile -t dragoman .
# With FFmpeg and fonts, to compose recordings: add --target ffmpeg, and tag it dragoman:latest-ffmpeg.
ARG GO_IMAGE=golang:1.27
ARG DEBIAN_IMAGE=debian:12-slim

FROM $GO_IMAGE AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags "-s -w" -o /root-of-image/dragoman ./cmd/dragoman \
 && install -D -m 644 LICENSE /root-of-image/usr/share/doc/dragoman/LICENSE \
 && config/deploy/notices.sh /root-of-image/dragoman >/root-of-image/usr/share/doc/dragoman/THIRD-PARTY-NOTICES \
 && install -d -o 65532 -g 65532 -m 700 /root-of-image/data \
 && install -d -m 1777 /root-of-image/tmp \
 && install -D /etc/ssl/certs/ca-certificates.crt /root-of-image/etc/ssl/certs/ca-certificates.crt

FROM $DEBIAN_IMAGE AS ffmpeg
RUN apt-get update \
 && apt-get install -y --no-install-recommends ffmpeg fonts-noto-core fonts-noto-cjk fonts-noto-color-emoji \
 && rm -rf /var/lib/apt/lists/*
COPY --from=build /root-of-image /
USER 65532:65532
VOLUME /data
ENV DRAGOMAN_DATA_DIR=/data
EXPOSE 8080/tcp 7000/udp 7000/tcp
# Dial-in, if sip.listen or sip.tls_listen is set. Its RTP ports (sip.rtp_ports) are published separately.
EXPOSE 5060/udp 5060/tcp 5061/tcp
HEALTHCHECK --start-period=30s CMD ["/dragoman", "healthcheck"]
ENTRYPOINT ["/dragoman"]
CMD ["serve", "--config", "/etc/dragoman.yaml"]

# The last stage is the default target.
FROM scratch
COPY --from=build /root-of-image /
USER 65532:65532
VOLUME /data
ENV DRAGOMAN_DATA_DIR=/data
EXPOSE 8080/tcp 7000/udp 7000/tcp
# Dial-in, if sip.listen or sip.tls_listen is set. Its RTP ports (sip.rtp_ports) are published separately.
EXPOSE 5060/udp 5060/tcp 5061/tcp
HEALTHCHECK --start-period=30s CMD ["/dragoman", "healthcheck"]
ENTRYPOINT ["/dragoman"]
CMD ["serve", "--config", "/etc/dragoman.yaml"]
