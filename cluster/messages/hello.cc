#include "cluster/messages/hello.h"

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace {

// Names come from strangers, so their length is bounded. The log shows only their printable start.
constexpr size_t kMaxNameBytes = 255;
// A refusal sends this instead of a proof. A peer without a secret would accept an empty one.
constexpr std::string_view kRefused = "refused";
constexpr std::string_view kOwnSecretLacks = "it has a cluster-secret, this node has none";

std::string Printable(std::string_view text) {
  std::string shown;
  for (const char c : text.substr(0, 64)) shown += c >= ' ' && c <= '~' ? c : '?';
  return shown;
}

std::unexpected<Status> Refuse(std::string why) {
  return Error(ErrorCode::kInvalid, std::move(why));
}

Result<void> CheckVersion(uint64_t theirs) {
  if (theirs >= kOldestBusVersion) return {};
  return Refuse(fmt::format(
      "it runs a release before 0.5.0 (bus {}): upgrade that node, as upgrading.md says", theirs));
}

// The peer must not get our state: if the ring is the same, it would take the higher level without
// any pledge. Joiner recognises another ring of level 0.
bool HasOldRing(const Hello& self, const Hello& peer) {
  if (peer.level >= kOldestLevel) return false;
  constexpr uint32_t kNotTold = 0;  // a node without a ring, or a ring of level 0
  return peer.level != kNotTold || (peer.ring_id != 0 && peer.ring_id == self.ring_id);
}

// Returns the proof that `hello` must carry. Its sender has `role`, and talks to `peer` with the
// nonce `peer_nonce`.
std::string ProofOf(std::string_view secret, HelloRole role, const Hello& hello, NodeId peer,
                    std::string_view peer_nonce) {
  if (secret.empty()) return {};
  std::string said(1, static_cast<char>(role));
  PutVarint(&said, hello.bus_version);
  PutBytes(&said, hello.nonce);
  PutBytes(&said, peer_nonce);
  PutFixed64(&said, hello.node);
  PutFixed64(&said, peer);
  PutFixed64(&said, hello.ring_id);
  PutFixed64(&said, static_cast<uint64_t>(hello.started_at_ms));
  PutFixed64(&said, static_cast<uint64_t>(hello.up_ms));
  PutBytes(&said, hello.cluster_name);
  PutBytes(&said, hello.address.host);
  PutVarint(&said, hello.address.port);
  return HmacSha256(secret, said);
}

// Reads the first number of a greeting's head. Returns nothing if that number is malformed.
std::optional<uint64_t> BusVersionOf(std::string_view head) {
  Reader numbers(head.substr(1));
  const uint64_t version = numbers.Varint();
  return numbers.ok() ? std::optional(version) : std::nullopt;
}

}  // namespace

namespace coding {

bool Layout(auto& frame, Is<Challenge> auto& m) {
  frame.Number(m.bus_version).Number(m.node);
  if (frame.GoesOn(m.offers.any())) frame.Flags(m.offers.by_secret, m.offers.by_certificate);
  return frame.End(m.nonce) && m.node != 0;
}

// The reader accepts any number as the port, and keeps its low 16 bits.
bool Layout(auto& frame, Is<Hello> auto& m) {
  frame.Number(m.bus_version).Number(m.node).Number(m.ring_id);
  frame.Number(m.started_at_ms).Number(m.up_ms).Number(m.address.port, UINT64_MAX);
  const bool has_ports = m.tls_port > 0 || m.sentinel_port > 0;
  if (frame.GoesOn(m.level != 0 || has_ports)) frame.Number(m.level);
  if (frame.GoesOn(has_ports)) frame.Number(m.tls_port);
  if (frame.GoesOn(m.sentinel_port > 0)) frame.Number(m.sentinel_port);
  return frame.End(m.cluster_name, m.nonce, m.proof, m.address.host) && m.node != 0 &&
         m.nonce.size() == kNonceBytes && m.cluster_name.size() <= kMaxNameBytes &&
         m.address.host.size() <= kMaxNameBytes;
}

}  // namespace coding

std::string Encode(const Challenge& challenge) {
  std::string frame;
  Codec<Challenge>::Write(challenge, &frame);
  return frame;
}

std::string Encode(const Hello& hello) {
  std::string frame;
  Codec<Hello>::Write(hello, &frame);
  return frame;
}

// A greeting of an older bus version has another layout. So both readers check the version first.
Result<Challenge> DecodeChallenge(std::span<const std::string_view> fields) {
  if (!fields.empty() && (fields[0].starts_with('+') || fields[0].starts_with('-'))) {
    return Refuse(std::string(kIsClientPort));
  }
  if (fields.size() < 2 || fields[0].empty() || fields[0][0] != char{Challenge::kType} ||
      fields[1].size() != kNonceBytes) {
    return Refuse("it does not begin with a challenge");
  }
  Challenge challenge{.nonce = std::string(fields[1])};
  // Version 1 did not send its number.
  challenge.bus_version = fields[0].size() == 1 ? 1 : BusVersionOf(fields[0]).value_or(0);
  if (challenge.bus_version < kOldestBusVersion) return challenge;
  if (!Codec<Challenge>::Read(fields, &challenge)) return Refuse("its challenge is malformed");
  return challenge;
}

Result<Hello> DecodeHello(std::span<const std::string_view> fields) {
  if (fields.size() < 4 || fields[0].empty() || fields[0][0] != char{Hello::kType}) {
    return Refuse("it does not say hello");
  }
  Hello hello;
  hello.bus_version = BusVersionOf(fields[0]).value_or(kBusVersion);
  if (hello.bus_version < kOldestBusVersion) return hello;
  if (!Codec<Hello>::Read(fields, &hello)) return Refuse("its hello is malformed");
  return hello;
}

Result<void> CheckLevels(const Hello& self, const Hello& peer) {
  const uint64_t ours = self.bus_version - BusVersionOfLevel(0);
  const uint64_t theirs = peer.bus_version - BusVersionOfLevel(0);
  if (theirs < self.level) {
    return Refuse(
        fmt::format("it supports levels up to {} (bus {}), and this ring is at level {} "
                    "(bus {}): upgrade that node",
                    theirs, peer.bus_version, self.level, BusVersionOfLevel(self.level)));
  }
  if (ours < peer.level) {
    return Refuse(
        fmt::format("its ring is at level {}, and this node supports levels up to {}: "
                    "upgrade this node",
                    peer.level, ours));
  }
  return {};
}

std::string Handshake::Open(const Hello& self) const {
  return Encode(Challenge{.node = self.node, .nonce = nonce_, .offers = own_});
}

Result<bool> Handshake::Receive(std::span<const std::string_view> fields, Hello self,
                                std::string_view secret, std::string* out) {
  const bool is_challenge = awaits_challenge();
  if (is_challenge) {
    if (Result<void> read = TakeChallenge(fields); !read) return std::unexpected(read.error());
  }
  if (taken_.by_certificate) secret = {};
  if (is_challenge) {
    const Result<void> is_protected = CheckProtection();
    SayHello(std::move(self), secret, !is_protected, out);
    return is_protected.transform([] { return false; });
  }
  Result<Hello> hello = DecodeHello(fields);
  if (!hello) return std::unexpected(std::move(hello.error()));
  const NodeId challenger = std::exchange(peer_, *std::move(hello)).node;
  Result<void> proven = Check(self, secret);
  const std::string known_as = Printable(ToString(peer_.address));
  if (role_ == HelloRole::kAcceptor) {
    peer_nonce_ = peer_.nonce;
    SayHello(self, secret, !proven, out);
  } else if (proven && (peer_.nonce != peer_nonce_ || peer_.node != challenger)) {
    return Refuse("its hello does not fit its challenge");
  }
  if (!proven) return std::unexpected(std::move(proven.error()));
  if (peer_.address == self.address) return true;
  if (role_ == HelloRole::kAcceptor) {
    return Refuse("it dialled " + known_as + ", and this node announces " + ToString(self.address));
  }
  elsewhere_ = peer_.address;
  return Refuse("it announces another address, " + known_as);
}

Result<void> Handshake::TakeChallenge(std::span<const std::string_view> fields) {
  Result<Challenge> challenge = DecodeChallenge(fields);
  if (!challenge) return std::unexpected(std::move(challenge.error()));
  Result<void> version = CheckVersion(challenge->bus_version);
  if (!version) return version;
  peer_nonce_ = std::move(challenge->nonce);
  peer_.node = challenge->node;
  peer_.bus_version = challenge->bus_version;
  offered_ = challenge->offers;
  taken_.by_certificate = own_.by_certificate && offered_.by_certificate;
  taken_.by_secret = own_.by_secret && offered_.by_secret && !taken_.by_certificate;
  return {};
}

Result<void> Handshake::CheckProtection() const {
  if (taken_.any() || (!own_.any() && !offered_.any())) return {};
  if (own_.by_certificate) return Refuse("it has no tls-cluster, and shares no cluster-secret");
  if (own_.by_secret && !offered_.by_certificate) return Refuse(std::string(kOtherSecret));
  return Refuse(
      std::string(offered_.by_secret ? kOwnSecretLacks : "it has tls-cluster, this node has not"));
}

// Checks that the sender of peer_ belongs to this cluster.
Result<void> Handshake::Check(const Hello& self, std::string_view secret) const {
  Result<void> version = CheckVersion(peer_.bus_version);
  if (version) version = CheckLevels(self, peer_);
  if (!version) return version;
  if (HasOldRing(self, peer_)) {
    return Refuse(
        fmt::format("its ring is at level {}, and this node serves rings from level {} on: send "
                    "DYN.UPGRADE there, or stop all its nodes, and convert them",
                    peer_.level, kOldestLevel));
  }
  if (peer_.cluster_name != self.cluster_name) {
    return Refuse("its cluster is '" + Printable(peer_.cluster_name) + "', ours is '" +
                  Printable(self.cluster_name) + "'");
  }
  const HelloRole role = role_ == HelloRole::kDialler ? HelloRole::kAcceptor : HelloRole::kDialler;
  if (Result<void> is_protected = CheckProtection(); !is_protected) return is_protected;
  if (SameBytes(peer_.proof, ProofOf(secret, role, peer_, self.node, nonce_))) return {};
  return Refuse(std::string(secret.empty() ? kOwnSecretLacks : kOtherSecret));
}

void Handshake::SayHello(Hello self, std::string_view secret, bool refuses,
                         std::string* out) const {
  self.nonce = nonce_;
  // An earlier release sees no fault in this, and would blame the secret. But it logs the name.
  if (role_ == HelloRole::kAcceptor &&
      (peer_.bus_version < kOldestBusVersion || HasOldRing(self, peer_))) {
    self.cluster_name = fmt::format("at level {}; this node is below level {}: upgrade it",
                                    self.level, kOldestLevel);
  }
  self.proof =
      refuses ? std::string(kRefused) : ProofOf(secret, role_, self, peer_.node, peer_nonce_);
  out->append(Encode(self));
}

}  // namespace cartwheel
