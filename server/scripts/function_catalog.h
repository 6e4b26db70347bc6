// FunctionCatalog: the libraries of functions that the ring has, as this node saw them last.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/status.h"

namespace cartwheel {

class ScriptEngine;
struct FunctionLibrary;

class FunctionCatalog {
 public:
  using Texts = std::map<std::string, std::string, std::less<>>;  // by the name of the library
  using Changes =
      std::map<std::string, std::optional<std::string>, std::less<>>;  // no text deletes

  // This node sees another node's change after this time at the latest. The change waits so long
  // before its reply, unless all nodes confirm that they have ended their leases.
  static constexpr int64_t kLeaseUs = 1'000'000;
  // The lease for an FCALL in a strict database. A node of level 4 waits only so long.
  static constexpr int64_t kStrictLeaseUs = 200'000;

  // The catalog has each change that was stored before this time, in mono_us.
  int64_t read_us() const { return read_us_; }
  // True for one caller after each read. It reads ahead, so the others need not wait.
  bool ClaimRenewal() { return !std::exchange(is_renewing_, true); }
  // Since when this node knows that the stored hash has this LiveVersion.
  int64_t KnownSinceUs(uint64_t version, int64_t now_us);
  // `asked` is when the read of the texts began. Also frees the libraries in the engine that the
  // ring no longer has.
  void Take(Texts&& texts, const Now& asked, ScriptEngine* engine);
  // For a change that this node has stored. It leaves the other libraries alone.
  void Apply(Changes&& changes, ScriptEngine* engine);
  // A read that began before this time may lack such a change, so it gives no lease.
  void set_changed_us(int64_t mono_us) { changed_us_ = mono_us; }
  // For a change that another node has stored before this time.
  void EndLease(int64_t mono_us) {
    changed_us_ = mono_us;
    read_us_ = -kLeaseUs;
  }

  // A stored hash whose elements without `names` have this sum equals the catalog, but for these
  // names. So a read that follows a change need not look at the other libraries.
  struct Mark {
    std::set<std::string> names;
    uint64_t sum = 0;
  };
  void set_mark(std::optional<Mark> mark) { mark_ = std::move(mark); }
  bool has_mark() const { return mark_.has_value(); }
  // nullptr if all libraries must be taken anew.
  const Mark* MarkFor(const ScriptEngine& engine) const;
  // As Take, for a hash that fits the mark. `marked` has what it holds under the mark's names.
  void TakeMarked(Changes&& marked, const Now& asked, ScriptEngine* engine);

  size_t library_count() const { return libraries_.size(); }
  size_t function_count() const { return by_function_.size(); }
  size_t text_bytes() const { return text_bytes_; }
  // The text of the library with this name; nullptr if there is none.
  const std::string* TextOf(std::string_view library) const;
  // The text of the library with this function; nullptr if there is none.
  const std::string* LibraryOf(std::string_view function) const;
  // The same library in the engine, or nullptr. It reads the text only if the engine has dropped
  // it.
  Result<const FunctionLibrary*> Load(std::string_view function, ScriptEngine* engine) const;
  // Whether a library that the changes leave alone has this function.
  bool KeepsFunction(std::string_view function, const Changes& changes) const;
  // The error for a function that no library has. It names a stored library that does not load.
  std::string NotFoundError() const;

 private:
  struct Library {
    std::string text;
    std::string sha = {};                     // empty if it does not load
    std::vector<std::string> functions = {};  // in lower case
  };

  void NoteRead(const Now& asked);
  const Library* Find(std::string_view function) const;
  void Add(const std::string& name, std::string text, ScriptEngine* engine);
  void Remove(const std::string& name);

  std::optional<Mark> mark_;
  int64_t read_us_ = -kLeaseUs;
  int64_t changed_us_ = 0;
  bool is_renewing_ = false;
  std::optional<uint64_t> known_version_;
  int64_t known_since_us_ = 0;
  std::map<std::string, Library, std::less<>> libraries_;  // by name
  size_t text_bytes_ = 0;
  // The names of the libraries, by a function's lowercase name. Two sides of a network partition
  // may each define the same function. The first library wins.
  std::map<std::string, std::set<std::string>> by_function_;
  std::map<std::string, std::string> load_failures_;  // by library
};

}  // namespace cartwheel
