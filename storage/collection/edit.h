// Edit: a journal on its way to another replica (storage/collection/journal.h). It names the
// version that it was made from. A replica that has this parent changes the same elements, and
// merges nothing. Any other replica merges the edit's delta. Edits exist only
// in a round's writes.
//
//   edit := 0xff 0xff 0xff 0xff 0x7d before:fixed64 after:fixed64 time:fixed64
//           node:fixed64 birth:fixed64 first:varint more:varint seen:bytes { kind:byte change }*
//
// It begins as an offer does (storage/collection/parts.h). `before` and `after` are version hashes.
// One actor has minted the dots from `first` to `first + more`. `seen` is the parent's context.
// A change is a put or an erase of element_table.h. Its one entry names the actor as number 0.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <string_view>

#include "storage/collection/journal.h"

namespace cartwheel {

inline constexpr std::string_view kEditMagic = "\xff\xff\xff\xff\x7d";
inline bool IsEdit(std::string_view bytes) { return bytes.starts_with(kEditMagic); }

class Edit {
 public:
  struct Head {
    uint64_t before = 0;
    uint64_t after = 0;
    uint64_t time = 0;
    DotRun dots;
  };

  // The journal must be one that is sent.
  static void Encode(const Head& head, const Journal& journal, std::string* out);
  // Decodes into an empty edit, which keeps views of the bytes. Accepts only Encode's form.
  bool Decode(std::string_view bytes);

  const Head& head() const { return head_; }
  // Whether it puts an element that is no expiry.
  bool HasValue() const;
  // What the events would have sent without a journal.
  Object Delta() const;
  // Changes the parent, and notes that in an unused journal. Returns false if the journal cannot
  // take it all, or if a page is lost. The object is then as before.
  bool Apply(Object* object, Journal* journal) const;

 private:
  struct Change {
    ElementKind kind;
    ElementKey key;
    ElementFacts element;
  };

  void LookAhead(const Elements& elements, size_t first) const;
  ActorIndex Minter() const;
  // `element` is room for the check.
  bool DecodeChange(Reader* in, const ActorIndex& actors, Element* element);
  bool ApplyChanges(Elements* elements, Journal* journal) const;

  Head head_;
  CausalContext seen_;
  absl::InlinedVector<Change, 4> changes_;
};

}  // namespace cartwheel
