#!/bin/sh
# Generates NAME.opus for each line "NAME<tab>TEXT" of prompts.txt in the current directory.
# Usage: generate.sh [VOICE]. It needs espeak-ng and FFmpeg.
set -eu
while IFS="$(printf '\t')" read -r name text; do
	espeak-ng -v "${1:-en-us}" -s 155 --stdout "$text" </dev/null |
		ffmpeg -v error -y -i - -ar 16000 -ac 1 -c:a libopus -application voip -b:a 12k \
			-fflags +bitexact -flags:a +bitexact -map_metadata -1 "$name.opus"
done <prompts.txt
