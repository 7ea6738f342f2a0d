# A client's manifest states the oldest driver that it supports, so raise that only for a fault or an advisory, together with
# the client's README. test/t/clients/once_versions tries the newest drivers every night.
version: 2
updates:
  - package-ecosystem: gomod
    # The example's module includes the client's, so both must change at once.
    directories: [/clients/go, /examples/go]
    schedule:
      interval: weekly
    groups:
      go:
        patterns: ['*']

  - package-ecosystem: npm
    directories: [/clients/typescript, /examples/node]
    schedule:
      interval: weekly
    versioning-strategy: increase-if-necessary
    groups:
      node:
        patterns: ['*']

  - package-ecosystem: pip
    directory: /clients/python
    schedule:
      interval: weekly
    versioning-strategy: increase-if-necessary

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ['*']
