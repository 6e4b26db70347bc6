"""The generated tables of docs/reference/ must be what the servers say today."""

import sys

import compatibility

if __name__ == "__main__":
    sys.argv.append("--check")
    sys.exit(compatibility.main())
