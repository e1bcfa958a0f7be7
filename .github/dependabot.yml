version: 2
updates:
  # e2e/livekitd and the npm packages under e2e pin the versions that the manual names as tested.
  - package-ecosystem: gomod
    directories: [/, /.ci/lint, /.ci/mutate, /.ci/package]
    schedule: {interval: weekly}
    commit-message: {prefix: build}
    groups:
      pion:
        patterns: [github.com/pion/*]
      livekit:
        patterns: [github.com/livekit/*]
      others:
        patterns: ["*"]
        exclude-patterns: [github.com/pion/*, github.com/livekit/*]
  - package-ecosystem: npm
    directory: /.ci/lint
    schedule: {interval: monthly}
    commit-message: {prefix: build}
    groups:
      linters:
        patterns: ["*"]
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: monthly}
    commit-message: {prefix: build}
