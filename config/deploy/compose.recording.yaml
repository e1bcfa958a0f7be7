# Adds recording to compose.yaml: docker compose -f compose.yaml -f compose.recording.yaml up --build
services:
  dragoman:
    image: dragoman:latest-ffmpeg
    build: {target: ffmpeg}
    environment:
      DRAGOMAN_RECORDER_DIR: /data/recordings
      DRAGOMAN_RECORDER_KEEP: 90d
