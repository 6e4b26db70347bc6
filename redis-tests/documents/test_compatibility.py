"""docs/reference/commands.md must agree with the servers about every command of Redis 7.0."""

import sys

import compatibility

if __name__ == "__main__":
    sys.argv.append("--check")
    sys.exit(compatibility.main())
