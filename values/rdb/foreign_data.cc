#include "values/rdb/foreign_data.h"

#include <fmt/format.h>

#include "values/rdb/dump_writer.h"
#include "values/rdb/module_value.h"
#include "values/rdb/stored_form.h"

namespace cartwheel {
namespace {

constexpr uint8_t kEarlyModuleType = 6;
constexpr uint8_t kArrayType = 28;     // of Redis
constexpr uint8_t kPathHashType = 23;  // of Valkey

bool PassString(DumpReader* in) {
  std::string room;
  in->String(&room);
  return true;
}

bool PassModuleField(uint64_t tag, DumpReader* in) {
  switch (tag) {
    case 0: return true;
    case 1:
    case 2: in->Count(); return true;
    case 3: in->Fixed32(); return true;
    case 4: in->Fixed64(); return true;
    case 5: return PassString(in);
    default: return false;
  }
}

bool PassArrayElement(DumpReader* in) {
  in->Count();
  const uint64_t tag = in->Count();
  if (tag == 0 || tag == 3) return PassString(in);
  in->Fixed64();
  return tag < 3;
}

Result<void> SkipItems(RdbInput* input, uint64_t count, bool (*pass)(DumpReader*)) {
  Result<void> passed = input->Expect(count);
  for (; passed && count > 0; --count)
    passed = input->Take(pass).transform([](std::string_view) {});
  return passed;
}

Result<void> SkipModuleFields(RdbInput* input) {
  for (uint64_t tag = 1; tag != 0;) {
    const auto taken = input->Take([&tag](DumpReader* in) {
      tag = in->Count();
      return PassModuleField(tag, in);
    });
    if (!taken) return std::unexpected(taken.error());
  }
  return {};
}

// RediSearch's note begins with two numbers. The second counts the indexes. The rest
// differs between versions. But each index begins with its name and a NUL, its flags, the number
// of its fields, and a field's name.
Result<std::vector<std::string>> FindIndexNames(RdbInput* input) {
  constexpr size_t kMostNames = 1000;
  constexpr size_t kMostNameBytes = 1024;
  std::vector<std::string> names;
  std::string last_text;
  std::vector<uint64_t> numbers;  // the first three behind that text
  uint64_t count = 0;
  for (uint64_t tag = 1, at = 0; tag != 0; ++at) {
    std::string text;
    uint64_t number = 0;
    const auto taken = input->Take([&](DumpReader* in) {
      std::string room;
      tag = in->Count();
      if (tag == 2) number = in->Count();
      if (tag == 5) text = in->String(&room).substr(0, kMostNameBytes);
      return tag == 2 || tag == 5 || PassModuleField(tag, in);
    });
    if (!taken) return std::unexpected(taken.error());
    if (at == 1) count = number;
    if (tag != 5) {
      if (numbers.size() < 3) numbers.push_back(number);
      continue;
    }
    if (last_text.ends_with('\0') && numbers.size() == 2 && numbers[0] > 1 && numbers[1] > 0 &&
        names.size() < kMostNames) {
      names.push_back(last_text.substr(0, last_text.size() - 1));
    }
    last_text = std::move(text);
    numbers.clear();
  }
  if (names.size() < count) names.emplace_back();
  return names;
}

Result<void> SkipArray(RdbInput* input) {
  uint64_t elements = 0;
  const auto head = input->Take([&elements](DumpReader* in) {
    elements = in->Count();
    const uint64_t has_next = in->Count();
    if (has_next == 1) in->Count();
    return has_next <= 1;
  });
  if (!head) return std::unexpected(head.error());
  return SkipItems(input, elements, PassArrayElement);
}

bool PassField(DumpReader* in) {
  PassString(in);
  return PassString(in);
}

Result<void> SkipPathHash(RdbInput* input) {
  const auto paths = input->TakeOne(&DumpReader::Count);
  if (!paths) return std::unexpected(paths.error());
  Result<void> passed = input->Expect(*paths);
  for (uint64_t left = *paths; passed && left > 0; --left) {
    passed =
        SkipItems(input, 1, PassString)
            .and_then([input] { return input->TakeOne(&DumpReader::Count); })
            .and_then([input](uint64_t fields) { return SkipItems(input, fields, PassField); });
  }
  return passed;
}

}  // namespace

Result<std::vector<std::string>> SkipModuleNote(RdbInput* input) {
  return input->TakeOne(&DumpReader::Count).and_then([input](uint64_t id) {
    const auto is = [id](std::string_view name) { return id == ModuleId(name, id & 1023); };
    if (is("ft_index0")) return FindIndexNames(input);
    return SkipModuleFields(input).transform(
        [&] { return std::vector<std::string>(is("Vk-Search") ? 1 : 0); });
  });
}

Result<void> SkipKeyNotes(RdbInput* input) {
  const auto classes = input->TakeOne(&DumpReader::Count);
  if (!classes) return std::unexpected(classes.error());
  for (uint64_t left = *classes; left > 0; --left) {
    auto passed = input->TakeOne(&DumpReader::Fixed32).and_then([input](uint32_t) {
      return SkipModuleFields(input);
    });
    if (!passed) return passed;
  }
  return {};
}

std::string_view ValueOfDump(std::string_view dump) {
  constexpr uint64_t kMostNoteBytes = 1 << 20;
  const std::string_view value = dump.substr(0, dump.size() - kDumpTailBytes);
  if (!HasKeyNotes(dump)) return value;
  RdbInput input(SourceOfBytes(value.substr(1, kMostNoteBytes)), kMostNoteBytes);
  return SkipKeyNotes(&input) ? value.substr(1 + input.offset()) : std::string_view();
}

std::optional<std::string> ForeignTypeOf(std::string_view dump, uint64_t most_bytes) {
  const std::string_view value = ValueOfDump(dump);
  const RdbFamily family = FamilyOfVersion(VersionOfDump(dump));
  if (value.empty() || FormOf(family, static_cast<uint8_t>(value[0]))) return std::nullopt;
  if (static_cast<uint8_t>(value[0]) == kDumpedModule) {
    DumpReader in(value.substr(1), most_bytes);
    const auto read = ReadModuleValue(&in, most_bytes);
    if (!read) return "a damaged value of a module";
    if (!read->foreign.empty()) return read->foreign;
    return std::nullopt;
  }
  RdbInput input(SourceOfBytes(value.substr(1)), UINT64_MAX);
  const auto named = NameForeignValue(family, static_cast<uint8_t>(value[0]), &input);
  return named ? named->what : "a damaged value of a module";
}

Result<ForeignValue> NameForeignValue(RdbFamily family, uint8_t type, RdbInput* input) {
  if (type == kEarlyModuleType) {
    return input->TakeOne(&DumpReader::Count).transform([type](uint64_t id) {
      return ForeignValue{type, DescribeModule(id)};
    });
  }
  const bool is_redis = family == RdbFamily::kRedis;
  if (is_redis && type == kArrayType) return ForeignValue{type, "an array of Redis 8", true};
  if (!is_redis && type == kPathHashType)
    return ForeignValue{type, "a path hash of Valkey 9", true};
  return ForeignValue{type, fmt::format("type {} of {}", type, is_redis ? "Redis" : "Valkey")};
}

Result<void> SkipForeignValue(const ForeignValue& value, RdbInput* input) {
  if (value.type == kDumpedModule) return SkipModuleFields(input);
  return value.type == kArrayType ? SkipArray(input) : SkipPathHash(input);
}

}  // namespace cartwheel
