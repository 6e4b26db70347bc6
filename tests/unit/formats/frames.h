// Frames compares messages with their frozen samples.
#pragma once

#include <algorithm>
#include <set>
#include <string>
#include <variant>

#include "cluster/membership/control_messages.h"
#include "cluster/messages/messages.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {

// The samples of one level. `types` collects the type numbers that have one.
class Frames {
 public:
  Frames(int level, std::set<uint8_t>* types) : samples_(level, "messages"), types_(types) {}

  void Check(const std::string& name, const DataMessage& message) {
    std::string written;
    std::visit([&written](const auto& m) { Encode(m, &written); }, message);
    CheckFrame(name, written, [](Fields fields) {
      std::string again;
      DecodeData(fields, [&again](const auto& m) { Encode(m, &again); });
      return again;
    });
  }

  // The sample fills a field that today's nodes leave empty.
  template <typename Message>
  void CheckWithRetiredField(const std::string& name, const Message& message) {
    std::string written;
    Encode(message, &written);
    types_->insert(Message::kType);
    samples_.CheckReads(name, [&](const std::string& frame) {
      const FrameReader frozen(frame);
      const FrameReader today(written);
      const auto is_kept = [](std::string_view old, std::string_view now) {
        return now.empty() || now == old;
      };
      std::string again;
      if (Message read; Decode(frozen.fields(), &read)) Encode(read, &again);
      return again == written && std::ranges::equal(frozen.fields(), today.fields(), is_kept);
    });
  }

  void Check(const std::string& name, const ControlMessage& message) {
    CheckFrame(name, EncodeControl(message), [](Fields fields) {
      const Result<ControlMessage> decoded = DecodeControl(fields);
      return decoded ? EncodeControl(*decoded) : "";
    });
  }

  // For a message that the driver handles. The core must not use its type.
  template <typename Message>
  void CheckOfDriver(const std::string& name, const Message& message) {
    std::string written;
    Encode(message, &written);
    CheckFrame(name, written, [](Fields fields) {
      std::string again;
      if (DecodeData(fields, [](const auto&) {}) != Decoding::kUnknownType) return again;
      if (Message read; Decode(fields, &read)) Encode(read, &again);
      return again;
    });
  }

 private:
  // Messages have no operator==. Two of them are equal if they encode alike.
  void CheckFrame(const std::string& name, const std::string& written,
                  std::string (*encode_again)(Fields)) {
    types_->insert(FrameType(FrameReader(written).fields()));
    samples_.Check(name, written, [&](const std::string& frame) {
      return encode_again(FrameReader(frame).fields()) == written;
    });
  }

  Samples samples_;
  std::set<uint8_t>* types_;
};

void CheckLeases(Frames* frames);
void CheckFramesOfLevel5(Frames* frames);

}  // namespace cartwheel::frozen
