# The configuration under test. The test node replaces listeners, TLS and storage, so this can be your site's file.
rooms:
  - name: board
    max: 2
