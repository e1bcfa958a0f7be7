// Runs the end-to-end tests of @livekit/rtc-node unchanged from its package. They run one at a time, because the
// package's native library can corrupt its heap when many rooms connect concurrently.
export default {
  root: "node_modules/@livekit/rtc-node",
  test: {
    include: ["src/tests/e2e*.test.ts"],
    exclude: [],
    setupFiles: [`${import.meta.dirname}/vitest.setup.mjs`],
    fileParallelism: false,
    maxConcurrency: 1,
    server: { deps: { inline: [/rtc-node\/src/] } },
  },
};
