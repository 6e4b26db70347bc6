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
constexpr uint64_t kBusOfLevel0 = 14;
constexpr uint64_t kBusOfLevel1 = 15;
constexpr uint64_t kBusOfLevel2 = 16;
constexpr uint64_t kBusOfLevel3 = 17;
constexpr uint64_t kBusOfLevel4 = 18;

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

TEST(FormatOfHandshake, AtLevel0StaysAsFrozen) {
  Samples samples(0, "handshake");
  const Hello acceptor = HelloOf(kNodeA, kBusOfLevel0);
  const Hello dialler = HelloOf(kNodeB, kBusOfLevel0);
  CheckHandshake(&samples, "with_secret", acceptor, dialler, kClusterSecret);
  CheckHandshake(&samples, "without_secret", acceptor, dialler, "");
}

TEST(FormatOfHandshake, AtLevel1StaysAsFrozen) {
  Samples samples(1, "handshake");
  Hello acceptor = HelloOf(kNodeA, kBusOfLevel1);
  Hello dialler = HelloOf(kNodeB, kBusOfLevel1);
  CheckHandshake(&samples, "before_the_rise", acceptor, dialler, kClusterSecret);
  acceptor.level = dialler.level = 1;
  CheckHandshake(&samples, "after_the_rise", acceptor, dialler, kClusterSecret);
  acceptor.tls_port = dialler.tls_port = 6380;
  CheckHandshake(&samples, "with_tls_port", acceptor, dialler, kClusterSecret);
  const Challenge offer{kBusOfLevel1, kNodeA, std::string(kNonceBytes, 'a'), {.by_secret = true}};
  samples.Check("offer_of_tls", Encode(offer), [](const std::string& frame) {
    const Result<Challenge> read = DecodeChallenge(FrameReader(frame).fields());
    return read && read->offers.by_secret && !read->offers.by_certificate;
  });
}

TEST(FormatOfHandshake, AtLevel2StaysAsFrozen) {
  Samples samples(2, "handshake");
  Hello acceptor = HelloOf(kNodeA, kBusOfLevel2);
  Hello dialler = HelloOf(kNodeB, kBusOfLevel2);
  acceptor.level = dialler.level = 2;
  CheckHandshake(&samples, "after_the_rise", acceptor, dialler, kClusterSecret);
  acceptor.sentinel_port = dialler.sentinel_port = 300;
  CheckHandshake(&samples, "with_sentinel_port", acceptor, dialler, kClusterSecret);
}

TEST(FormatOfHandshake, AtLevel3StaysAsFrozen) {
  Samples samples(3, "handshake");
  Hello acceptor = HelloOf(kNodeA, kBusOfLevel3);
  Hello dialler = HelloOf(kNodeB, kBusOfLevel3);
  acceptor.level = dialler.level = 3;
  CheckHandshake(&samples, "after_the_rise", acceptor, dialler, kClusterSecret);
}

TEST(FormatOfHandshake, AtLevel4StaysAsFrozen) {
  Samples samples(4, "handshake");
  Hello acceptor = HelloOf(kNodeA, kBusOfLevel4);
  Hello dialler = HelloOf(kNodeB, kBusOfLevel4);
  acceptor.level = dialler.level = 4;
  CheckHandshake(&samples, "after_the_rise", acceptor, dialler, kClusterSecret);
}

}  // namespace
}  // namespace cartwheel::frozen
