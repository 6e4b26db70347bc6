// The main of a fuzz target that is built without libFuzzer.
//   fuzz_NAME [--seconds N] [--inputs N] [--seed N] [--findings DIRECTORY] FILE_OR_DIRECTORY...
// It feeds the target every named file, and a directory's files in order of name. Then it feeds the
// target's own inputs, if there are any. With --seconds it feeds only mutations of them, until it
// reaches --seconds or --inputs. It writes a failing input to DIRECTORY, by default the current
// one. An empty or missing corpus fails, because such a test would test nothing.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "tests/fuzz/driver/failing_input.h"
#include "tests/fuzz/driver/mutator.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);
// A target may define inputs besides its files. Writes input `number` to `out`. Returns 0 if there
// are no more.
extern "C" __attribute__((weak)) size_t FuzzSeed(size_t number, uint8_t* out, size_t room);

namespace {

using Clock = std::chrono::steady_clock;

struct Arguments {
  std::vector<std::filesystem::path> files;
  int64_t seconds = 0;
  uint64_t inputs = UINT64_MAX;
  uint64_t seed = std::random_device()();
  std::string findings = ".";
  std::string name;
};

void AddFiles(const std::filesystem::path& path, std::vector<std::filesystem::path>* files) {
  if (!std::filesystem::is_directory(path)) return files->push_back(path);
  for (const auto& entry : std::filesystem::directory_iterator(path)) {
    if (entry.is_regular_file()) files->push_back(entry.path());
  }
}

Arguments Read(int argc, char** argv) {
  Arguments arguments;
  arguments.name = std::filesystem::path(argv[0]).filename();
  for (int i = 1; i < argc; ++i) {
    const std::string_view word = argv[i];
    const bool more = i + 1 < argc;
    if (word == "--seconds" && more) {
      arguments.seconds = std::strtoll(argv[++i], nullptr, 10);
    } else if (word == "--inputs" && more) {
      arguments.inputs = std::strtoull(argv[++i], nullptr, 10);
    } else if (word == "--seed" && more) {
      arguments.seed = std::strtoull(argv[++i], nullptr, 10);
    } else if (word == "--findings" && more) {
      arguments.findings = argv[++i];
    } else {
      AddFiles(argv[i], &arguments.files);
    }
  }
  std::sort(arguments.files.begin(), arguments.files.end());
  return arguments;
}

void Run(std::string_view input) {
  // An exact copy on the heap, so that ASan sees a read past its end.
  const std::vector<uint8_t> exact(input.begin(), input.end());
  cartwheel::NoteInput(exact.data(), exact.size());
  LLVMFuzzerTestOneInput(exact.data(), exact.size());
  cartwheel::NoteInput(nullptr, 0);
}

std::vector<std::string> OwnInputs() {
  std::vector<std::string> own;
  if (FuzzSeed == nullptr) return own;
  std::vector<uint8_t> room(cartwheel::Mutator::kMaxBytes);
  while (const size_t size = FuzzSeed(own.size(), room.data(), room.size())) {
    own.emplace_back(room.begin(), room.begin() + static_cast<ptrdiff_t>(size));
  }
  return own;
}

void Replay(const Arguments& arguments, const std::vector<std::string>& corpus,
            const std::vector<std::string>& own) {
  for (size_t i = 0; i < corpus.size(); ++i) {
    std::printf("%s, %zu bytes\n", arguments.files[i].c_str(), corpus[i].size());
    std::fflush(stdout);  // names the culprit if it crashes
    Run(corpus[i]);
  }
  std::printf("%zu inputs of the target's own\n", own.size());
  for (const std::string& input : own) Run(input);
}

void RunMutations(const Arguments& arguments, const std::vector<std::string>& corpus,
                  const std::vector<std::string>& own) {
  std::printf("%lld s of mutations, seed %llu\n", static_cast<long long>(arguments.seconds),
              static_cast<unsigned long long>(arguments.seed));
  std::fflush(stdout);
  cartwheel::Mutator mutator(arguments.seed, &corpus, &own);
  const auto end = Clock::now() + std::chrono::seconds(arguments.seconds);
  uint64_t count = 0;
  for (; count < arguments.inputs && Clock::now() < end; ++count) Run(mutator.Next());
  std::printf("%llu inputs\n", static_cast<unsigned long long>(count));
}

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments = Read(argc, argv);
  if (arguments.files.empty()) {
    std::fprintf(stderr, "no corpus: name a directory with at least one file\n");
    return 1;
  }
  std::filesystem::create_directories(arguments.findings);
  cartwheel::WriteFailingInputTo(arguments.findings + "/" + arguments.name + "-" +
                                 std::to_string(arguments.seed));
  std::vector<std::string> corpus;
  for (const std::filesystem::path& file : arguments.files) {
    std::ifstream in(file, std::ios::binary);
    if (!in) {
      std::fprintf(stderr, "cannot read %s\n", file.c_str());
      return 1;
    }
    corpus.emplace_back((std::istreambuf_iterator<char>(in)), std::istreambuf_iterator<char>());
  }
  const std::vector<std::string> own = OwnInputs();
  arguments.seconds > 0 ? RunMutations(arguments, corpus, own) : Replay(arguments, corpus, own);
  return 0;
}
