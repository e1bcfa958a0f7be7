// Writes the files of this directory; see README.md. Standard input is speech: 32-bit floats, mono, 48 kHz.
#include <math.h>
#include <opus/opus.h>
#include <stdio.h>
#include <stdlib.h>

enum { FRAME = 960, SECOND = 50 * FRAME, PACKETS = 24, FIRST_STORED = 15 };

static float speech[10 * SECOND];

static FILE *create(const char *name, const char *extension) {
	char path[64];
	snprintf(path, sizeof path, "%s.%s", name, extension);
	FILE *f = fopen(path, "wb");
	if (!f) {
		perror(path);
		exit(1);
	}
	return f;
}

// encode appends a frame's packet to a file, and returns its size.
static int encode(OpusEncoder *e, const float *pcm, int samples, unsigned char *packet, FILE *f) {
	double energy = 1e-10;
	for (int i = 0; i < samples; i++) energy += pcm[i] * pcm[i];
	int size = opus_encode_float(e, pcm, FRAME, packet, 255);
	if (size < 0) exit(1);
	fputc(size, f);
	fputc(lround(-10 * log10(energy / samples)), f);
	fwrite(packet, 1, size, f);
	return size;
}

static int is_lost(int i) { return i == 16 || i == 17 || i == 20 || i == 21; }

// write_lossy mixes the speech with an echo, which differs between the channels.
static void write_lossy(const char *name, int channels, int application, int bitrate, int fec) {
	OpusEncoder *e = opus_encoder_create(48000, channels, application, NULL);
	opus_encoder_ctl(e, OPUS_SET_BITRATE(bitrate));
	opus_encoder_ctl(e, OPUS_SET_FORCE_CHANNELS(channels));
	opus_encoder_ctl(e, OPUS_SET_INBAND_FEC(fec));
	opus_encoder_ctl(e, OPUS_SET_PACKET_LOSS_PERC(10 * fec));
	unsigned char packets[PACKETS][255];
	int sizes[PACKETS];
	FILE *f = create(name, "packets");
	for (int i = 0; i < PACKETS; i++) {
		float pcm[2 * FRAME];
		for (int j = 0; j < channels * FRAME; j++) {
			const float *s = speech + 100 + i * FRAME + j / channels;
			pcm[j] = 0.4 * s[0] + (j % channels ? -0.5 : 0.2) * s[-100];
		}
		sizes[i] = encode(e, pcm, channels * FRAME, packets[i], f);
	}
	fclose(f);
	f = create(name, "pcm");
	const int rates[] = {8000, 16000, 48000};
	for (int r = 0; r < 3; r++) {
		OpusDecoder *d = opus_decoder_create(rates[r], 1, NULL);
		for (int i = 0; i < PACKETS; i++) {
			opus_int16 pcm[FRAME];
			int from = i + is_lost(i);
			int n = opus_decode(d, is_lost(from) ? NULL : packets[from], is_lost(from) ? 0 : sizes[from], pcm, rates[r] / 50, is_lost(i));
			if (n < 0) exit(1);
			if (i >= FIRST_STORED) fwrite(pcm, sizeof *pcm, n, f);
		}
	}
	fclose(f);
}

// write_pause writes 1 s of speech, a pause of 4 s and 1 s of speech that is 20 dB quieter, over noise at -55 dBov.
static void write_pause(void) {
	OpusEncoder *e = opus_encoder_create(48000, 1, OPUS_APPLICATION_VOIP, NULL);
	opus_encoder_ctl(e, OPUS_SET_BITRATE(24000));
	opus_encoder_ctl(e, OPUS_SET_DTX(1));
	FILE *f = create("pause", "packets");
	unsigned random = 1;
	float noise = 0;
	for (int at = 0; at < 6 * SECOND;) {
		float pcm[FRAME];
		unsigned char packet[255];
		for (int j = 0; j < FRAME; j++, at++) {
			random = random * 1664525 + 1013904223;
			noise = 0.9 * noise + 0.00134 * (int)random / 0x1p31;
			pcm[j] = noise + (at < SECOND ? speech[at] : at >= 5 * SECOND ? 0.1 * speech[at - 5 * SECOND] : 0);
		}
		encode(e, pcm, FRAME, packet, f);
	}
	fclose(f);
}

int main(void) {
	if (fread(speech, sizeof speech, 1, stdin) != 1) return 1;
	write_lossy("mono", 1, OPUS_APPLICATION_VOIP, 32000, 1);
	write_lossy("stereo", 2, OPUS_APPLICATION_VOIP, 64000, 1);
	write_lossy("celt", 2, OPUS_APPLICATION_RESTRICTED_LOWDELAY, 32000, 0);
	write_pause();
	puts(opus_get_version_string());
}
