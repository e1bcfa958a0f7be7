#!/bin/sh
# Generates DIRECTORY/NAME.opus for each text "sip.NAME" of a language's catalogue.
# Usage: generate.sh CATALOGUE VOICE DIRECTORY. It needs espeak-ng and FFmpeg.
set -eu
mkdir -p "$3"
sed -n 's/^[[:space:]]*"sip\.\([a-z-]*\)": *"\(.*\)",\{0,1\}$/\1 \2/p' "$1" | while read -r name text; do
	espeak-ng -v "$2" -s 155 --stdout "$text" </dev/null |
		ffmpeg -v error -y -i - -ar 16000 -ac 1 -c:a libopus -application voip -b:a 12k \
			-fflags +bitexact -flags:a +bitexact -map_metadata -1 "$3/$name.opus"
done
