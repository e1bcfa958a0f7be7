// Runs the end-to-end tests of @livekit/rtc-node unchanged from its package.
export default {
  root: "node_modules/@livekit/rtc-node",
  esbuild: { tsconfigRaw: "{}" },
  test: { include: ["src/tests/e2e*.test.ts"], exclude: [], fileParallelism: false, server: { deps: { inline: [/rtc-node\/src/] } } },
};
