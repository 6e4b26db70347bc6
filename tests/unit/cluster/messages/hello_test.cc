#include "cluster/messages/hello.h"

#include <gtest/gtest.h>

#include <functional>
#include <vector>

#include "protocol/request_parser.h"

namespace cartwheel {
namespace {

// The frame as the other side reads it. Copies the fields out of the parser's buffer.
class Wire {
 public:
  explicit Wire(const std::string& frame) : parser_(ParserLimits{}) {
    const std::span<char> space = parser_.Prepare();
    EXPECT_GE(space.size(), frame.size());
    std::copy(frame.begin(), frame.end(), space.begin());
    parser_.Commit(frame.size());
    EXPECT_EQ(parser_.Next(), RequestParser::Outcome::kCommand);
  }
  std::span<const std::string_view> fields() const { return parser_.arguments(); }

 private:
  RequestParser parser_;
};

std::string Nonce(char fill) { return std::string(kNonceBytes, fill); }

const Address kLive{"10.0.0.2", 17002};
const Address kDead{"10.0.0.3", 17003};

Hello SomeHello() {
  Hello hello;
  hello.node = 0xfedcba9876543210;
  hello.ring_id = 77;
  hello.started_at_ms = 1700000000000;
  hello.up_ms = 5000;
  hello.level = kOldestLevel;
  hello.cluster_name = "carts";
  hello.address = kLive;
  hello.nonce = Nonce('d');
  return hello;
}

// One node of a handshake.
struct Side {
  Side(HelloRole role, NodeId node, std::string its_secret, TlsOffers offers = {})
      : handshake(role, Nonce(role == HelloRole::kDialler ? 'd' : 'a'), offers),
        secret(std::move(its_secret)) {
    self = SomeHello();
    self.node = node;
    self.nonce.clear();
  }
  // Returns the answer to a frame. When the handshake is over, `end` is "sure" or the reason.
  std::string Take(const std::string& frame) {
    if (frame.empty() || !end.empty()) return {};
    const Wire wire(frame);
    std::string answer;
    const Result<bool> sure = handshake.Receive(wire.fields(), self, secret, &answer);
    if (!sure) end = sure.error().message;
    if (sure && *sure) end = "sure";
    return answer;
  }

  Handshake handshake;
  Hello self;
  std::string secret;
  std::string end;
};

Side Dialler(std::string secret = "secret") { return {HelloRole::kDialler, 1, std::move(secret)}; }
Side Acceptor(std::string secret = "secret") {
  return {HelloRole::kAcceptor, 2, std::move(secret)};
}

// Both sides talk until they are done. Somebody in between may change the frames.
using FrameChange = std::function<std::string(const std::string& frame)>;
void Converse(
    Side* dialler, Side* acceptor, const FrameChange& change = [](const auto& f) { return f; }) {
  const std::string hello = dialler->Take(change(acceptor->handshake.Open(acceptor->self)));
  dialler->Take(change(acceptor->Take(change(hello))));
}

TEST(HelloTest, TheDiallerPrefersCertificatesAndThenNeedsNoSecret) {
  Side dialler(HelloRole::kDialler, 1, "one", {true, true});
  Side acceptor(HelloRole::kAcceptor, 2, "another", {true, true});
  acceptor.handshake.set_taken({.by_certificate = true});
  Converse(&dialler, &acceptor);
  EXPECT_TRUE(dialler.handshake.taken().by_certificate && !dialler.handshake.taken().by_secret);
  EXPECT_EQ(dialler.end, "sure");
  EXPECT_EQ(acceptor.end, "sure");
}

TEST(HelloTest, ARelayCannotTakeTheOfferOfTlsAway) {
  for (const uint64_t version : {kOldestBusVersion, kBusVersion}) {
    Side dialler(HelloRole::kDialler, 1, "secret", {.by_secret = true});
    Side acceptor(HelloRole::kAcceptor, 2, "secret", {.by_secret = true});
    dialler.Take(acceptor.Take(dialler.Take(Encode(Challenge{version, 2, Nonce('a')}))));
    EXPECT_EQ(dialler.end, kOtherSecret);
    EXPECT_EQ(acceptor.end, kOtherSecret);
  }
}

TEST(HelloTest, NoVersionOfTheBusGetsAPlainLinkToANodeWithTls) {
  for (uint64_t version = BusVersionOfLevel(0); version <= kBusVersion; ++version) {
    Side plain = Dialler();
    plain.self.bus_version = version;
    Side acceptor(HelloRole::kAcceptor, 2, "secret", {.by_secret = true});
    acceptor.Take(plain.Take(Encode(Challenge{.node = 2, .nonce = Nonce('a')})));
    EXPECT_TRUE(!acceptor.end.empty() && acceptor.end != "sure") << version;
  }
}

TEST(HelloTest, ComesOutAsItWentIn) {
  Hello sent = SomeHello();
  sent.proof = "proof";
  const Wire wire(Encode(sent));
  const Result<Hello> read = DecodeHello(wire.fields());
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->bus_version, kBusVersion);
  EXPECT_EQ(read->node, sent.node);
  EXPECT_EQ(read->ring_id, sent.ring_id);
  EXPECT_EQ(read->started_at_ms, sent.started_at_ms);
  EXPECT_EQ(read->up_ms, sent.up_ms);
  EXPECT_EQ(read->cluster_name, sent.cluster_name);
  EXPECT_EQ(read->address, sent.address);
  EXPECT_EQ(read->nonce, sent.nonce);
  EXPECT_EQ(read->proof, sent.proof);

  const Wire challenge(Encode(Challenge{.node = 7, .nonce = Nonce('c')}));
  ASSERT_TRUE(DecodeChallenge(challenge.fields()));
  EXPECT_EQ(DecodeChallenge(challenge.fields())->node, 7u);
  EXPECT_EQ(DecodeChallenge(challenge.fields())->nonce, Nonce('c'));
}

TEST(HelloTest, LaterFieldsOfANewerVersionAreIgnored) {
  const Wire wire(Encode(SomeHello()));
  std::vector<std::string_view> fields(wire.fields().begin(), wire.fields().end());
  const std::string longer_head = std::string(fields[0]) + "\x05";
  fields[0] = longer_head;
  fields.push_back("something new");
  EXPECT_TRUE(DecodeHello(fields));
}

TEST(HelloTest, MalformedBytesAreRefused) {
  Hello shortest = SomeHello();
  shortest.level = 0;
  const Wire wire(Encode(shortest));
  const std::vector<std::string_view> good(wire.fields().begin(), wire.fields().end());
  for (size_t count = 0; count < good.size(); ++count) {
    EXPECT_FALSE(DecodeHello(std::span(good).first(count)));
  }
  for (size_t length = 0; length < good[0].size(); ++length) {
    std::vector<std::string_view> bad = good;
    bad[0] = good[0].substr(0, length);
    EXPECT_FALSE(DecodeHello(bad)) << length;
  }
  std::vector<std::string_view> bad = good;
  bad[2] = "short";
  EXPECT_FALSE(DecodeHello(bad));
  Hello nobody = SomeHello();
  nobody.node = 0;
  EXPECT_FALSE(DecodeHello(Wire(Encode(nobody)).fields()));
  EXPECT_FALSE(DecodeChallenge(good));
  EXPECT_FALSE(DecodeHello(Wire(Encode(Challenge{.node = 7, .nonce = Nonce('c')})).fields()));
  EXPECT_FALSE(DecodeChallenge(Wire(Encode(Challenge{.nonce = Nonce('c')})).fields()));
}

TEST(HandshakeTest, TheSameNameAndSecretMayTalk) {
  for (const std::string secret : {"secret", ""}) {
    Side dialler = Dialler(secret);
    Side acceptor = Acceptor(secret);
    Converse(&dialler, &acceptor);
    EXPECT_EQ(dialler.end, "sure");
    EXPECT_EQ(acceptor.end, "sure");
    EXPECT_EQ(dialler.handshake.peer().node, 2u);
    EXPECT_EQ(acceptor.handshake.peer().node, 1u);
  }
}

TEST(HandshakeTest, AnotherNameOrSecretIsRefusedWithItsReasonOnBothSides) {
  const auto ends = [](Side dialler, Side acceptor) {
    Converse(&dialler, &acceptor);
    return std::pair(dialler.end, acceptor.end);
  };
  const std::string another = "its cluster-secret is another one or none";
  const std::string none_here = "it has a cluster-secret, this node has none";
  EXPECT_EQ(ends(Dialler(), Acceptor("another")), std::pair(another, another));
  EXPECT_EQ(ends(Dialler(""), Acceptor()), std::pair(none_here, another));
  EXPECT_EQ(ends(Dialler(), Acceptor("")), std::pair(another, none_here));
  Side renamed = Acceptor();
  renamed.self.cluster_name = "other";
  const std::pair<std::string, std::string> names = {"its cluster is 'other', ours is 'carts'",
                                                     "its cluster is 'carts', ours is 'other'"};
  EXPECT_EQ(ends(Dialler(), renamed), names);
}

TEST(HandshakeTest, AnOlderBusIsRefusedByItsVersion) {
  const std::string line =
      "it runs a release before 0.5.0 (bus 1): upgrade that node, as upgrading.md says";
  const std::string nonce = Nonce('a');
  // As version 1 wrote them.
  Side dialler = Dialler();
  dialler.Take("*2\r\n$1\r\n\x01\r\n$32\r\n" + nonce + "\r\n");
  EXPECT_EQ(dialler.end, line);
  Side acceptor = Acceptor();
  acceptor.Take("*4\r\n$5\r\n\x02\x01\x07\x07\x07\r\n$1\r\nc\r\n$32\r\n" + nonce +
                "\r\n$0\r\n\r\n");
  EXPECT_EQ(acceptor.end, line);
}

// Earlier releases log the cluster's name.
TEST(HandshakeTest, AReleaseBeforeTheLastIsRefusedAndToldWhy) {
  for (uint32_t level = 0; level < kOldestLevel; ++level) {
    Side old = Dialler();
    old.self.bus_version = BusVersionOfLevel(level);
    Side acceptor = Acceptor();
    const std::string answer = acceptor.Take(old.Take(acceptor.handshake.Open(acceptor.self)));
    EXPECT_TRUE(acceptor.end.starts_with("it runs a release before 0.5.0")) << acceptor.end;
    EXPECT_EQ(DecodeHello(Wire(answer).fields())->cluster_name,
              "at level 4; this node is below level 4: upgrade it");
  }
}

TEST(HandshakeTest, TheLastReleaseIsRefusedOnlyAfterTheRise) {
  for (const uint32_t level : {kOldestLevel, kHighestLevel}) {
    Side old = Dialler();
    Side acceptor = Acceptor();
    old.self.bus_version = kOldestBusVersion;
    acceptor.self.level = level;
    Converse(&old, &acceptor);
    EXPECT_EQ(acceptor.end, level == kOldestLevel
                                ? "sure"
                                : "it supports levels up to 4 (bus 18), and this ring is at "
                                  "level 5 (bus 19): upgrade that node");
  }
}

TEST(HandshakeTest, AConvertedNodeGetsNoLinkToItsRingAtALowerLevel) {
  for (uint32_t level = 0; level < kOldestLevel; ++level) {
    for (const bool dials : {false, true}) {
      Side dialler = Dialler();
      Side acceptor = Acceptor();
      Hello& old = (dials ? acceptor : dialler).self;
      old.bus_version = kOldestBusVersion;
      old.level = level;
      Converse(&dialler, &acceptor);
      const std::string& end = (dials ? dialler : acceptor).end;
      EXPECT_TRUE(end.starts_with("its ring is at level " + std::to_string(level))) << end;
    }
  }
}

// Such a node says level 0.
TEST(HandshakeTest, TheLastReleaseMayComeWithoutARingOrWithAnEmptyOne) {
  for (const uint64_t ring : {0, 78}) {
    Side old = Dialler();
    Side acceptor = Acceptor();
    old.self.bus_version = kOldestBusVersion;
    old.self.level = 0;
    old.self.ring_id = ring;
    Converse(&old, &acceptor);
    EXPECT_EQ(acceptor.end, "sure");
  }
}

TEST(HandshakeTest, ANodeBelowTheRingsLevelLearnsWhyItIsRefused) {
  Side dialler = Dialler();
  Side later = Acceptor();
  later.self.bus_version = kBusVersion + 1;
  later.self.level = kHighestLevel + 1;
  Converse(&dialler, &later);
  EXPECT_TRUE(later.end.ends_with("upgrade that node")) << later.end;
  EXPECT_EQ(dialler.end,
            "its ring is at level 6, and this node supports levels up to 5: upgrade this node");
}

TEST(HandshakeTest, AClientPortIsNamedAsOne) {
  for (const std::string reply : {"+PONG\r\n", "-NOAUTH Authentication required.\r\n"}) {
    Side dialler = Dialler();
    dialler.Take(reply);
    EXPECT_TRUE(dialler.end.starts_with("it is a port for clients")) << dialler.end;
  }
}

// A node dials a dead node's address. A stranger listens there, and relays all to a live node.
TEST(HandshakeTest, AStrangerWhoRelaysItToAnotherNodeIsRefusedByBoth) {
  Side dialler = Dialler();
  dialler.self.address = kDead;
  Side acceptor = Acceptor();
  Converse(&dialler, &acceptor);
  EXPECT_EQ(acceptor.end, "it dialled 10.0.0.3:17003, and this node announces 10.0.0.2:17002");
  EXPECT_EQ(dialler.end, "it announces another address, 10.0.0.2:17002");
  EXPECT_EQ(dialler.handshake.elsewhere(), kLive);
}

TEST(HandshakeTest, AStrangerWhoChangesWhatItRelaysIsRefusedByBoth) {
  const auto ends = [](const std::function<void(Hello*)>& forge) {
    Side dialler = Dialler();
    dialler.self.address = kDead;
    Side acceptor = Acceptor();
    Converse(&dialler, &acceptor, [&](const std::string& frame) {
      const Wire wire(frame.empty() ? "PING\r\n" : frame);
      Result<Hello> hello = DecodeHello(wire.fields());
      if (!hello) return frame;
      hello->address = hello->address == kDead ? kLive : kDead;
      forge(&*hello);
      return Encode(*hello);
    });
    return dialler.end + "; " + acceptor.end;
  };
  const std::string refused =
      "its cluster-secret is another one or none; its cluster-secret is another one or none";
  EXPECT_EQ(ends([](Hello*) {}), refused);
  EXPECT_EQ(ends([](Hello* hello) { hello->proof.clear(); }), refused);
  EXPECT_EQ(ends([](Hello* hello) { hello->node = 3; }), refused);
}

TEST(HandshakeTest, AProofIsGoodForOneConnectionRoleAndPairOfNodesOnly) {
  // What the dialler said to the acceptor.
  Side dialler = Dialler();
  Side first = Acceptor();
  const std::string hello = dialler.Take(first.handshake.Open(first.self));
  const auto taken = [&hello](Side side) {
    side.Take(hello);
    return side.end;
  };
  ASSERT_EQ(taken(Acceptor()), "sure");
  const std::string refused = "its cluster-secret is another one or none";
  Side later = Acceptor();  // replayed
  later.handshake = Handshake(HelloRole::kAcceptor, Nonce('b'));
  EXPECT_EQ(taken(std::move(later)), refused);
  Side other = Acceptor();  // to another node at that address
  other.self.node = 3;
  EXPECT_EQ(taken(std::move(other)), refused);
  Side reflected = Dialler();  // back to its sender, as if from an acceptor
  reflected.Take(first.handshake.Open(first.self));
  EXPECT_EQ(taken(std::move(reflected)), refused);
}

TEST(HandshakeTest, ANameFromAStrangerIsShownShortAndPrintable) {
  Side rude = Dialler("");
  rude.self.cluster_name = "a\nb" + std::string(200, 'x');
  Side acceptor = Acceptor("");
  Converse(&rude, &acceptor);
  EXPECT_EQ(acceptor.end, "its cluster is 'a?b" + std::string(61, 'x') + "', ours is 'carts'");
}

}  // namespace
}  // namespace cartwheel
