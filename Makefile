# The entry points of this repository. With GCC 16 and CMake 4.4, a fresh Debian 12 or 13 needs only
# `make run` and `make test`.
SYSTEM := $(shell uname -s)
ifneq ($(SYSTEM),Linux)
$(error Cartwheel builds only on Linux, and this is $(subst Darwin,macOS,$(SYSTEM)). Run it with Docker Compose: see deploy/compose.yaml)
endif
BUILD ?= build
# The shell looks for ccache, because the same recipe may just have installed it.
CCACHE = $$(command -v ccache > /dev/null && echo -DCMAKE_CXX_COMPILER_LAUNCHER=ccache)
CONFIGURE = cmake -G Ninja $(CCACHE) -S .
# The recipe of `make run`: cache, queue or store. Each has its own directory. Or only a redis-mode:
# standalone, cluster or both. `strict` is standalone and strict.
MODE =
RECIPE = $(filter cache queue store,$(MODE))
REDIS_MODE_FLAGS = --redis-mode $(patsubst strict,standalone --strict all,$(MODE))
MODE_FLAGS = $(if $(RECIPE),--profile deploy/profiles/$(RECIPE).conf,$(REDIS_MODE_FLAGS))
RUN_DIR = data$(if $(RECIPE),/recipe-$(RECIPE))
# The number of sites of `make run`. A node keeps its site, so each number has its own directory.
SITES =
RUN_FLAGS = --dir $(RUN_DIR)$(if $(filter-out 1,$(SITES)),/sites-$(SITES) --sites $(SITES))
# `make install` puts its files below DESTDIR/PREFIX.
PREFIX ?= /usr/local
# With `no`, `make deb` and `make portable` pack the programs of `make`, which compile only once.
TUNED = yes
SHIPPED = $(BUILD)$(if $(filter yes,$(TUNED)),-tuned)
FUZZ_SECONDS ?= 60
SOAK_MINUTES ?= 30
# The parts that `make asan`, `make tsan` and `make soak` run once more: failed, skipped or all.
AGAIN = failed
# A regular expression for the names of the parts that they run. By default they run all.
PARTS =
CHOSEN_PARTS = --again '$(AGAIN)' --parts='$(value PARTS)'
# The time that `make check` gives clang-tidy for changed older files. New files have no limit.
TIDY_SECONDS ?= 150
# Labels of tests that `make test` and `make test-all` leave out.
SKIP ?= soak
# If set, `make test-all` runs only the tests with these labels.
ONLY =
# The files and folders whose tests `make changed` runs. By default git names them.
PATHS =
# The ninja targets of `make dev`. With `TARGETS=` it only configures.
TARGETS ?= cartwheel
# More compiler flags for `make dev` and `make quick`, such as -g.
DEV_FLAGS ?=
QUICK_SEEDS ?= 3
# Our checks treat warnings as errors. A build directory remembers that, and the other targets leave
# it as it is. So `make test` compiles nothing again, neither after `make` nor after `make check`.
CONFIGURE_STRICT = $(CONFIGURE) -DWERROR=ON
CONFIGURE_DEV = $(CONFIGURE_STRICT) -B build-dev -DCMAKE_BUILD_TYPE=Dev -DCMAKE_CXX_FLAGS='$(DEV_FLAGS)'

.PHONY: all tuned shipped run install uninstall deb test-deb portable test-arm64 dev changed quick test test-all check redis-suite applications compatibility bench instructions asan tsan clang fuzz soak passed mutants format clean

# Builds only the server and cartwheelctl, for release. It does not need the tests' packages.
all:
	@$(BEFORE_BUILD)
	@scripts/build --check $(BUILD)
	@scripts/install-deps build
	@[ -e $(BUILD)/build.ninja ] || $(CONFIGURE) -B $(BUILD) -DTESTS=OFF > /dev/null
	@scripts/build $(BUILD) cartwheel cartwheelctl

# The same programs in BUILD-tuned, with a server that is optimised by a profile of its own work.
tuned:
	@scripts/install-deps deb
	@scripts/tune '$(BUILD)-tuned'

run: BEFORE_BUILD = [ -e $(BUILD)/cartwheelctl ] || scripts/check-first-run 7001 '$(MODE)' '$(SITES)'
run: all
	@exec $(BUILD)/cartwheelctl demo $(RUN_FLAGS) $(if $(MODE),$(MODE_FLAGS))

install: all
	@scripts/install '$(BUILD)' '$(PREFIX)' '$(DESTDIR)'

uninstall:
	@scripts/install --remove '$(PREFIX)' '$(DESTDIR)'

# Builds the programs of the package and the tarball, in the directory SHIPPED.
shipped: $(if $(filter yes,$(TUNED)),tuned) $(if $(filter no,$(TUNED)),all)
	$(if $(filter yes no,$(TUNED)),,$(error TUNED must be yes or no, not '$(TUNED)'))
	@mkdir -p '$(BUILD)'

# Makes the Debian package, in the build directory.
deb: shipped
	@scripts/install-deps deb
	@scripts/make-deb '$(SHIPPED)' '$(BUILD)'

# Installs, runs, upgrades and purges that package in a new Debian root, under systemd. It needs root.
test-deb: all deb
	@scripts/install-deps root
	@CARTWHEEL=$(abspath $(BUILD))/cartwheel PYTHONPATH=redis-tests \
	  /usr/bin/python3 -B redis-tests/operations/clean_root.py

# Makes a tarball with static programs, in the build directory. The linker warns that they need
# glibc's modules. They do not (deploy/portable/any_host.cc), so only a failure shows its output.
portable: shipped
	@scripts/install-deps portable
	@cmake '$(SHIPPED)' > /dev/null  # looks again for the libraries that were missing
	@echo 'linking the static programs'
	@said=$$(scripts/build '$(SHIPPED)' portable_programs 2>&1) || { printf '%s\n' "$$said" >&2; exit 1; }
	@scripts/make-portable '$(SHIPPED)' '$(BUILD)'

# The unit tests and the released directories on an emulated arm64. `ARGS=unit_values` chooses.
test-arm64:
	@scripts/install-deps arm64
	@exec scripts/test-arm64 build-arm64 $(ARGS)

# Builds for the loop of editing and testing: a unit for each folder, little optimisation, mold.
dev:
	@scripts/install-deps dev
	@$(CONFIGURE_DEV) > /dev/null
	@$(if $(TARGETS),scripts/build build-dev $(TARGETS))

# The tests of the changed folders, on the build of `make dev`.
changed:
	@scripts/install-deps dev
	@$(CONFIGURE_DEV) > /dev/null
	@exec scripts/test-changed build-dev $(PATHS)

# Unit tests, stories and a few seeds of the simulator, on the build of `make dev`.
quick:
	@scripts/install-deps dev
	@$(CONFIGURE_DEV) > /dev/null
	@scripts/run-tests build-dev --target quick_programs -L 'unit|script' -LE fuzz
	@build-dev/cartwheel-sim --seeds $(QUICK_SEEDS) --seconds 20

# Installs the packages of the target's name, builds the ninja targets $(1), and gives ctest $(2).
define RUN_TESTS
@scripts/build --check-tests $(BUILD)
@start=$$(date +%s) && scripts/install-deps $@ && installed=$$(($$(date +%s) - start)) && \
$(CONFIGURE) -B $(BUILD) -DTESTS=ON > /dev/null && \
exec scripts/run-tests $(BUILD) --installed $$installed --target '$(1)' $(2)
endef

# The tests that need few packages, no root and no network.
test:
	$(call RUN_TESTS,test_programs,-LE 'extended$(if $(SKIP),|$(SKIP))')

# Those and all others, but the long runs of `make soak`.
test-all:
	$(call RUN_TESTS,all process_programs,-LE 'soak$(if $(SKIP),|$(SKIP))' $(if $(ONLY),-L '$(ONLY)'))

# Run this before a commit. It covers layout, rules, warnings, unit tests, scripts, a minute of
# simulation, the instructions of a request, and clang-tidy, flake8 and mypy on the new files.
check:
	@scripts/install-deps lint
	@scripts/format --check
	@$(CONFIGURE_STRICT) -B $(BUILD) -DTESTS=ON > /dev/null
	@scripts/lint-python
	@scripts/lint-javascript
	@tests/lint_test.py
	@scripts/run-tests $(BUILD) -L 'unit|script|rules' $(if $(JOBS),-j $(JOBS))
	@scripts/simulate $(BUILD) --seconds 60 --first-seed 1001  # `make test-all` plays the first 200
	@bench/instructions $(BUILD)
	@scripts/tidy $(BUILD) --seconds $(TIDY_SECONDS)

# Runs all units of Redis's own test suite on a ring of three. Writes their table in the documents.
redis-suite: all
	@scripts/install-deps test-all
	@CARTWHEEL=$(abspath $(BUILD))/cartwheel python3 redis-tests/redis_suite.py --check-reasons
	@CARTWHEEL=$(abspath $(BUILD))/cartwheel python3 redis-tests/redis_suite.py \
	  --write docs/reference/commands.md

# Job queues, locks and caches that people run on Redis, each with a node killed under it.
applications: all
	@scripts/install-deps apps
	@CARTWHEEL=$(abspath $(BUILD))/cartwheel CARTWHEEL_BUILD=$(abspath $(BUILD)) \
	  /usr/bin/python3 -B redis-tests/run_applications.py
	@CARTWHEEL=$(abspath $(BUILD))/cartwheel PYTHONPATH=redis-tests \
	  /usr/bin/python3 -B redis-tests/machines/run_chart.py -v || [ $$? = 77 ]

# Asks the server for its commands, and writes their table in the documents.
compatibility: all
	@scripts/install-deps test
	@CARTWHEEL=$(abspath $(BUILD))/cartwheel python3 redis-tests/compatibility.py

bench: all tuned
	@scripts/install-deps
	@$(CONFIGURE) -B $(BUILD) -DTESTS=ON > /dev/null
	@scripts/build $(BUILD)
	@bench/run_bench $(BUILD)
	@exec bench/run_peers $(BUILD) --cartwheel $(BUILD)-tuned/cartwheel --all-tests --chart $(BUILD)/speed.svg

# Compares what a request costs with bench/instructions.txt. `bench/instructions --help` lists ARGS.
instructions:
	@scripts/install-deps
	@$(CONFIGURE) -B $(BUILD) -DTESTS=ON > /dev/null
	@exec bench/instructions $(BUILD) $(ARGS)

# clang has one runtime for both sanitizers, so UBSan's reports reach scripts/run-parts, too.
# CMake forgets all options when a directory's compiler changes, so such a directory must go.
asan:
	@scripts/install-deps
	@grep -qs '^CMAKE_CXX_COMPILER:.*clang++-22' build-asan/CMakeCache.txt || rm -rf build-asan
	@$(CONFIGURE_STRICT) -B build-asan -DCMAKE_BUILD_TYPE=RelWithDebInfo -DCMAKE_CXX_COMPILER=clang++-22 \
	  -DCMAKE_C_COMPILER=clang-22 -DCMAKE_CXX_FLAGS_RELWITHDEBINFO='-O1 -g1 -DNDEBUG' \
	  -DSANITIZE=address,undefined > /dev/null
	@exec scripts/run-parts $(CHOSEN_PARTS) asan build-asan -LE 'soak|rules'

# Tests only the code with threads: the engine with its log and checkpoints, and the processes,
# which get I/O threads.
tsan:
	@scripts/install-deps
	@$(CONFIGURE_STRICT) -B build-tsan -DCMAKE_BUILD_TYPE=RelWithDebInfo -DSANITIZE=thread > /dev/null
	@TSAN_OPTIONS="suppressions=$(CURDIR)/tests/tsan_suppressions.txt $$TSAN_OPTIONS" \
	  CARTWHEEL_IO_THREADS=4 \
	  exec scripts/run-parts $(CHOSEN_PARTS) tsan build-tsan -L threads -LE soak

# Compiles each file by itself, so that it must include the headers that it needs.
clang:
	@scripts/install-deps
	@$(CONFIGURE_STRICT) -B build-clang -DCMAKE_UNITY_BUILD=OFF -DCMAKE_CXX_COMPILER=clang++-22 -DCMAKE_C_COMPILER=clang-22 > /dev/null
	@exec scripts/run-tests build-clang -L 'unit|script'

fuzz:
	@scripts/install-deps
	@$(CONFIGURE_STRICT) -B build-fuzz -DCMAKE_BUILD_TYPE=RelWithDebInfo -DCMAKE_CXX_COMPILER=clang++-22 \
	  -DCMAKE_C_COMPILER=clang-22 -DSANITIZE=address,undefined -DFUZZERS=ON > /dev/null
	@exec scripts/fuzz build-fuzz $(FUZZ_SECONDS)

# A thousand kills, new seeds of the simulator, new schedules of faults, and the process tests.
# `make quick` and the tests of `make test-arm64` are among its parts.
soak:
	@scripts/install-deps test-all
	@scripts/install-deps dev
	@scripts/install-deps arm64
	@$(CONFIGURE) -B $(BUILD) -DTESTS=ON > /dev/null
	@exec scripts/soak $(CHOSEN_PARTS) $(BUILD) $(SOAK_MINUTES)

# Prints which parts of those three checks have passed for this tree. `ARGS=asan` chooses one.
passed:
	@scripts/part_results.py $(ARGS)

# Breaks the code on purpose, one place at a time: the tests must notice.
mutants:
	@scripts/install-deps test
	@exec scripts/mutants

format:
	@scripts/install-deps lint
	@scripts/format

clean:
	rm -rf build build-dev build-asan build-tsan build-clang build-fuzz build-arm64
