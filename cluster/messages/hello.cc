#include "cluster/messages/hello.h"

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

std::string Printable(std::string_view text) {
  std::string shown;
  for (const char c : text.substr(0, 64)) shown += c >= ' ' && c <= '~' ? c : '?';
  return shown;
}

tl::unexpected<Status> Refuse(std::string why) {
  return Error(ErrorCode::kInvalid, std::move(why));
}

Result<void> CheckVersion(uint64_t theirs) {
  if (theirs >= kOldestBusVersion) return {};
  return Refuse("it speaks bus version " + std::to_string(theirs) + ", the oldest known here is " +
                std::to_string(kOldestBusVersion));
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

}  // namespace

// The greetings have no layout. Their readers must also recognise those of older versions.
std::string Encode(const Challenge& challenge) {
  std::string frame;
  coding::FrameWriter(Challenge::kType, &frame)
      .Number(challenge.bus_version)
      .Number(challenge.node)
      .End(challenge.nonce);
  return frame;
}

std::string Encode(const Hello& hello) {
  std::string frame;
  coding::FrameWriter(Hello::kType, &frame)
      .Number(hello.bus_version)
      .Number(hello.node)
      .Number(hello.ring_id)
      .Number(hello.started_at_ms)
      .Number(hello.up_ms)
      .Number(hello.address.port)
      .End(hello.cluster_name, hello.nonce, hello.proof, hello.address.host);
  return frame;
}

Result<Challenge> DecodeChallenge(std::span<const std::string_view> fields) {
  if (!fields.empty() && (fields[0].starts_with('+') || fields[0].starts_with('-'))) {
    return Refuse(std::string(kIsClientPort));
  }
  if (fields.size() < 2 || fields[0].empty() || fields[0][0] != char{Challenge::kType} ||
      fields[1].size() != kNonceBytes) {
    return Refuse("it does not begin with a challenge");
  }
  Challenge challenge{.nonce = std::string(fields[1])};
  Reader head(fields[0].substr(1));
  challenge.bus_version = head.done() ? 1 : head.Varint();  // version 1 did not say it
  if (challenge.bus_version < kOldestBusVersion) return challenge;
  challenge.node = head.Varint();
  if (!head.ok() || challenge.node == 0) return Refuse("its challenge is malformed");
  return challenge;
}

Result<Hello> DecodeHello(std::span<const std::string_view> fields) {
  if (fields.size() < 4) return Refuse("it does not say hello");
  Reader head(fields[0]);
  if (head.Byte() != Hello::kType) return Refuse("it does not say hello");
  Hello hello;
  hello.bus_version = head.Varint();
  if (head.ok() && hello.bus_version < kOldestBusVersion) return hello;
  hello.node = head.Varint();
  hello.ring_id = head.Varint();
  hello.started_at_ms = static_cast<int64_t>(head.Varint());
  hello.up_ms = static_cast<int64_t>(head.Varint());
  hello.address.port = static_cast<uint16_t>(head.Varint());
  if (!head.ok() || hello.node == 0 || fields.size() < 5 || fields[1].size() > kMaxNameBytes ||
      fields[2].size() != kNonceBytes || fields[4].size() > kMaxNameBytes) {
    return Refuse("its hello is malformed");
  }
  hello.cluster_name = fields[1];
  hello.nonce = fields[2];
  hello.proof = fields[3];
  hello.address.host = fields[4];
  return hello;
}

std::string Handshake::Open(const Hello& self) const {
  return Encode(Challenge{.node = self.node, .nonce = nonce_});
}

Result<bool> Handshake::Receive(std::span<const std::string_view> fields, Hello self,
                                std::string_view secret, std::string* out) {
  if (awaits_challenge()) {
    Result<void> taken = TakeChallenge(fields);
    if (!taken) return tl::unexpected(std::move(taken.error()));
    SayHello(std::move(self), secret, false, out);
    return false;
  }
  Result<Hello> hello = DecodeHello(fields);
  if (!hello) return tl::unexpected(std::move(hello.error()));
  const NodeId challenger = std::exchange(peer_, *std::move(hello)).node;
  Result<void> proven = Check(self, secret);
  const std::string known_as = Printable(ToString(peer_.address));
  if (role_ == HelloRole::kAcceptor) {
    peer_nonce_ = peer_.nonce;
    SayHello(self, secret, !proven, out);
  } else if (proven && (peer_.nonce != peer_nonce_ || peer_.node != challenger)) {
    return Refuse("its hello does not fit its challenge");
  }
  if (!proven) return tl::unexpected(std::move(proven.error()));
  if (peer_.address == self.address) return true;
  if (role_ == HelloRole::kAcceptor) {
    return Refuse("it dialled " + known_as + ", and this node announces " + ToString(self.address));
  }
  elsewhere_ = peer_.address;
  return Refuse("it announces another address, " + known_as);
}

Result<void> Handshake::TakeChallenge(std::span<const std::string_view> fields) {
  Result<Challenge> challenge = DecodeChallenge(fields);
  if (!challenge) return tl::unexpected(std::move(challenge.error()));
  Result<void> version = CheckVersion(challenge->bus_version);
  if (!version) return version;
  peer_nonce_ = std::move(challenge->nonce);
  peer_.node = challenge->node;
  return {};
}

// Checks that the sender of peer_ belongs to this cluster.
Result<void> Handshake::Check(const Hello& self, std::string_view secret) const {
  Result<void> version = CheckVersion(peer_.bus_version);
  if (!version) return version;
  if (peer_.cluster_name != self.cluster_name) {
    return Refuse("its cluster is '" + Printable(peer_.cluster_name) + "', ours is '" +
                  Printable(self.cluster_name) + "'");
  }
  const HelloRole role = role_ == HelloRole::kDialler ? HelloRole::kAcceptor : HelloRole::kDialler;
  if (SameBytes(peer_.proof, ProofOf(secret, role, peer_, self.node, nonce_))) return {};
  return Refuse(secret.empty() ? "it has a cluster-secret, this node has none"
                               : "its cluster-secret is another one or none");
}

void Handshake::SayHello(Hello self, std::string_view secret, bool refuses,
                         std::string* out) const {
  self.nonce = nonce_;
  self.proof =
      refuses ? std::string(kRefused) : ProofOf(secret, role_, self, peer_.node, peer_nonce_);
  out->append(Encode(self));
}

}  // namespace cartwheel
