// Programs that nodes start, and clients cannot name. A command over several slots runs at the
// coordinator. It leaves its writes to the homes of its keys: |overwrite for a string, |change for
// elements.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "commands/command_row.h"
#include "commands/execution.h"
#include "storage/object.h"

namespace cartwheel {

// Replaces the key's contents with encoded copies (storage/sibling_copy.h).
void OverwriteKey(Execution& x);
inline constexpr CommandRow kOverwrite = {"|overwrite", 3,  kWrite, OneKey(kKeyOverwrite),
                                          OverwriteKey, "", ""};

// Encodes a program's changes to the elements of a key, which now has this kind. The encoding has
// no dots: the home mints its own.
//
//   changes := replaces:byte kind:byte expires:byte [expires_at_ms:varint] { name:bytes put:byte
//              [value:bytes when put is not 0] [deadline_ms:varint when put is 2] }*
//
std::string EncodeChanges(const Object& delta, ElementKind kind);
void ChangeElements(Execution& x);
inline constexpr CommandRow kChangeElements = {"|change",      3,  kWrite, OneKey(kChangesKey),
                                               ChangeElements, "", ""};

// The coordinator reports the keyspace events of those two.
inline bool CarriesResult(const CommandRow& row) {
  return row.action.program == OverwriteKey || row.action.program == ChangeElements;
}

// PUBLISH and SPUBLISH within an EXEC. The home sends the messages in the order of the writes. In a
// transaction across slots, the coordinator does.
void PublishAtHome(Execution& x);
inline constexpr CommandRow kPublishAtHome = {"|publish", 3, 0, kNoKeys, PublishAtHome, "", ""};
inline constexpr CommandRow kShardPublishAtHome = {"|spublish",   3,  0, kNoKeys,
                                                   PublishAtHome, "", ""};
inline ScriptMessage MessageOf(const CommandRow& row, std::span<const std::string_view> words) {
  return {&row == &kShardPublishAtHome, std::string(words[1]), std::string(words[2])};
}

// Deletes a collection that has expired.
void ExpireKey(Execution& x);
inline constexpr CommandRow kExpireKey = {"|expire", 2,  kWrite, OneKey(kKeyRemove),
                                          ExpireKey, "", ""};

// Removes some expired fields of a hash.
void ExpireFields(Execution& x);
inline constexpr CommandRow kExpireFields = {"|expire-fields", 2,  kWrite, OneKey(kKeyRemove),
                                             ExpireFields,     "", ""};

// |keep-script key sha text most_bytes: adds a script that EVAL has brought to the hash of such
// scripts. If the hash would pass its bounds, the oldest scripts go. The reply is a simple string
// of their SHA1s, with a blank after each.
void KeepScript(Execution& x);
inline constexpr CommandRow kKeepScript = {
    "|keep-script", 5, kWrite | kDenyOom, OneKey(kChangesKey), KeepScript, "", ""};

}  // namespace cartwheel
