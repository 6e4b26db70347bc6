// The handshake of the bus.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>

#include "cluster/messages/hello.h"
#include "tests/unit/cluster/messages/frame_reader.h"
#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

constexpr uint64_t kRingOfHello = 0x0102030405060708;
constexpr std::string_view kClusterSecret = "a secret of 16 bytes or more";
constexpr uint64_t kBusOfLevel4 = 18;
constexpr uint64_t kBusOfLevel5 = 19;

Hello HelloOf(NodeId node, uint64_t bus_version) {
  Hello hello;
  hello.bus_version = bus_version;
  hello.node = node;
  hello.ring_id = kRingOfHello;
  hello.started_at_ms = kWallMs;
  hello.up_ms = 300;
  hello.cluster_name = "name";
  hello.address = {"127.0.0.1", 17001};
  return hello;
}

// One side of a connection. The acceptor is node A, and the dialler is node B.
struct Side {
  Side(HelloRole role, Hello hello, std::string_view cluster_secret)
      : handshake(role, std::string(kNonceBytes, role == HelloRole::kAcceptor ? 'a' : 'd')),
        self(std::move(hello)),
        secret(cluster_secret) {}

  // Returns whether the peer has proven itself.
  Result<bool> Take(const std::string& frame) {
    return handshake.Receive(FrameReader(frame).fields(), self, secret, &said);
  }

  Handshake handshake;
  Hello self;
  std::string_view secret;
  std::string said;
};

// Two nodes that say these hellos write the samples. A node of today accepts each sample.
void CheckHandshake(Samples* samples, const std::string& name, const Hello& of_acceptor,
                    const Hello& of_dialler, std::string_view secret) {
  const std::string challenge = Encode(Challenge{.bus_version = of_acceptor.bus_version,
                                                 .node = of_acceptor.node,
                                                 .nonce = std::string(kNonceBytes, 'a')});
  Side dialler(HelloRole::kDialler, of_dialler, secret);
  Side acceptor(HelloRole::kAcceptor, of_acceptor, secret);
  ASSERT_TRUE(dialler.Take(challenge) && acceptor.Take(dialler.said));

  Side dialler_now(HelloRole::kDialler, HelloOf(kNodeB, kBusVersion), secret);
  Side acceptor_now(HelloRole::kAcceptor, HelloOf(kNodeA, kBusVersion), secret);
  const auto proves = [](Side* side, const std::string& frame, Hello expected) {
    if (!side->Take(frame).value_or(false)) return false;
    expected.nonce = side->handshake.peer().nonce;
    expected.proof = side->handshake.peer().proof;
    return Encode(side->handshake.peer()) == Encode(expected);
  };
  samples->Check(name + ".challenge", challenge,
                 [&](const std::string& frame) { return dialler_now.Take(frame).has_value(); });
  samples->Check(name + ".dialler", dialler.said, [&](const std::string& frame) {
    return proves(&acceptor_now, frame, of_dialler);
  });
  samples->Check(name + ".acceptor", acceptor.said, [&](const std::string& frame) {
    return proves(&dialler_now, frame, of_acceptor);
  });
}

// Today's nodes read such a frame only as far as its version.
void CheckRefused(Samples* samples, const std::string& name, HelloRole reader) {
  samples->CheckReads(name, [reader](const std::string& frame) {
    Side now(reader, HelloOf(kNodeC, kBusVersion), kClusterSecret);
    const Result<bool> taken = now.Take(frame);
    return !taken && taken.error().message.starts_with("it runs a release before 0.5.0");
  });
}

// Today's nodes write the same bytes for the same greeting.
void CheckOldHandshake(Samples* samples, const std::string& name, const Hello& of_acceptor) {
  CheckRefused(samples, name + ".challenge", HelloRole::kDialler);
  CheckRefused(samples, name + ".dialler", HelloRole::kAcceptor);
  samples->CheckReads(name + ".acceptor", [&](const std::string& frame) {
    const FrameReader frozen(frame);
    Hello hello = of_acceptor;
    hello.nonce = std::string(kNonceBytes, 'a');
    hello.proof = frozen.fields()[3];
    return Encode(hello) == frame;
  });
}

TEST(FormatOfHandshake, OfLevels0To3IsRefusedByItsVersion) {
  Samples level0(0, "handshake");
  CheckOldHandshake(&level0, "with_secret", HelloOf(kNodeA, 14));
  CheckOldHandshake(&level0, "without_secret", HelloOf(kNodeA, 14));

  Samples level1(1, "handshake");
  Hello acceptor = HelloOf(kNodeA, 15);
  CheckOldHandshake(&level1, "before_the_rise", acceptor);
  acceptor.level = 1;
  CheckOldHandshake(&level1, "after_the_rise", acceptor);
  acceptor.tls_port = 6380;
  CheckOldHandshake(&level1, "with_tls_port", acceptor);
  level1.Check("offer_of_tls",
               Encode(Challenge{15, kNodeA, std::string(kNonceBytes, 'a'), {.by_secret = true}}));

  Samples level2(2, "handshake");
  acceptor = HelloOf(kNodeA, 16);
  acceptor.level = 2;
  CheckOldHandshake(&level2, "after_the_rise", acceptor);
  acceptor.sentinel_port = 300;
  CheckOldHandshake(&level2, "with_sentinel_port", acceptor);

  Samples level3(3, "handshake");
  acceptor = HelloOf(kNodeA, 17);
  acceptor.level = 3;
  CheckOldHandshake(&level3, "after_the_rise", acceptor);
}

TEST(FormatOfHandshake, AtLevel4StaysAsFrozen) {
  Samples samples(4, "handshake");
  Hello acceptor = HelloOf(kNodeA, kBusOfLevel4);
  Hello dialler = HelloOf(kNodeB, kBusOfLevel4);
  acceptor.level = dialler.level = 4;
  CheckHandshake(&samples, "after_the_rise", acceptor, dialler, kClusterSecret);
}

TEST(FormatOfHandshake, AtLevel5StaysAsFrozen) {
  Samples samples(5, "handshake");
  Hello acceptor = HelloOf(kNodeA, kBusOfLevel5);
  Hello dialler = HelloOf(kNodeB, kBusOfLevel5);
  acceptor.level = dialler.level = 5;
  CheckHandshake(&samples, "after_the_rise", acceptor, dialler, kClusterSecret);
}

}  // namespace
}  // namespace cartwheel::frozen
