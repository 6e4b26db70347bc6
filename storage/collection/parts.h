// A large collection travels in parts (docs/internals/large-collections.md). In a message, an
// *offer* stands in the place of its object. The receiver then turns a copy of its own version into
// the offered one. It asks for the prints of ever shorter runs of elements, and for the elements of
// the runs that differ. The result is the sender's object, so a merge needs no rules for parts.
//
//   offer    := 0xff 0xff 0xff 0xff 0x7f hash:fixed64 size:varint head:bytes elements_head:bytes
//               { kind:byte count:varint print:fixed64 }*
//   question := { kind:byte first:varint count:varint divide:byte }*     runs, by the sender's
//   ranks answer   := { count:varint ( { shorter } when divide | { key data:bytes } ) }* shorter :=
//   count:varint print:fixed64 [key of its beginning, except for the first] key      :=
//   order:fixed64 rest:bytes
//
// No object begins as an offer does. `hash` is the version hash, and `size` the ByteSize. `head` is
// the object without its elements. An answer may end early, also within its last run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/collection/pausing_work.h"
#include "storage/object.h"

namespace cartwheel {

inline constexpr std::string_view kOfferMagic = "\xff\xff\xff\xff\x7f";
inline bool IsOffer(std::string_view bytes) { return bytes.starts_with(kOfferMagic); }

struct Offer {
  struct Table {
    ElementKind kind;
    uint64_t count;
    uint64_t print;
  };
  uint64_t hash = 0;
  uint64_t size = 0;
  Object outline;  // its elements have only their head
  std::vector<Table> tables;
};

// Answers one question about an offered object.
class PartGiver {
 public:
  // The object has elements.
  static std::string EncodeOffer(uint64_t hash, const Object& object);

  PartGiver(Elements elements, std::string question, const Slicing& slicing);
  // Does one slice. Returns whether it is done.
  bool Work();
  // Empty if the question is malformed, or if a page is lost.
  std::string_view answer() const { return work_.is_whole() ? answer_ : std::string_view(); }

 private:
  bool Answer();
  void Divide(const ElementTable& table, size_t first, size_t count);
  // Returns whether all have fitted.
  bool Give(const ElementTable& table, size_t first, size_t count);

  const Elements elements_;
  const std::string question_;
  std::string answer_;
  PausingWork work_;
};

// Builds the offered object.
class PartTaker {
 public:
  static std::optional<Offer> DecodeOffer(std::string_view bytes);

  // `own` is the receiver's version, or empty.
  PartTaker(Offer offer, const Object& own, const Slicing& slicing);

  enum class State : uint8_t { kWorks, kAsks, kDone, kFailed };
  // Does one slice. After kAsks, send question(), and call TakeAnswer before the next slice.
  State Work();
  const std::string& question() const { return question_; }
  void TakeAnswer(std::string_view answer);
  // After kAsks: the elements so far. A later taker of any version of the key may go on from them.
  const Elements& built() const { return built_; }
  // Before the first slice.
  void GoOnFrom(Elements built) {
    built_ = std::move(built);
    goes_on_ = true;
  }
  // After kDone.
  Object TakeObject() { return std::move(offer_.outline); }

 private:
  struct Bound {
    uint64_t order = 0;
    std::string rest;

    ElementKey key() const { return {order, rest}; }
  };
  // Elements of the offered table. They lie from `from` to before `until`.
  struct Run {
    ElementKind kind;
    uint64_t first = 0;
    uint64_t count = 0;
    Bound from = {};
    std::optional<Bound> until = {};  // nothing: the end
    bool divides = false;
  };

  // These return false if the answers do not lead to the offered version.
  bool Build();
  bool AskSome();
  bool TakeShorter(const Run& run, Reader* in);
  bool TakeElements(Run run, Reader* in);
  bool IsOffered(ElementKind kind, const ElementKey& key, const Element& element) const;
  bool Finish();
  // Keeps the run for a question, unless this side has the same elements there.
  void Judge(Run run, uint64_t print);
  void Erase(ElementKind kind, const ElementKey& from, const std::optional<ElementKey>& until);

  Offer offer_;
  Elements built_;
  std::vector<Run> runs_;
  std::string question_;  // empty unless it awaits an answer
  std::string answer_;
  bool is_built_ = false;
  bool goes_on_ = false;
  PausingWork work_;
};

}  // namespace cartwheel
