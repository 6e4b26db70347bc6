// Handshake: how two nodes authenticate each other before the first message on a bus connection.
//
//   acceptor -> dialler   Challenge   its identity, its nonce, its offers of TLS
//   both                              the TLS handshake, if the dialler takes an offer
//   dialler  -> acceptor  Hello       its identity, the dialled address, its nonce, its proof
//   acceptor -> dialler   Hello       its identity, the address that it announces, its proof
//
// A proof is an HMAC over the hello, the other node and both nonces. Its key is the cluster's
// secret. Without a secret, or with certificates, the proof is empty. The handshake fails unless
// the acceptor announces exactly the dialled address. So a stranger at a dead node's address cannot
// relay the proofs of two live nodes.
//
// A node that offers TLS takes no plain link, so a relay cannot talk two nodes out of TLS.
//
// An acceptor that refuses a dialler still sends its hello, so that both sides can say why. The
// functions are pure: the caller provides the nonces, and runs TLS.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/status.h"
#include "cluster/api/release.h"
#include "cluster/api/types.h"

namespace cartwheel {

// Each level has its own version. A node names the highest, and speaks by its ring's level.
constexpr uint64_t BusVersionOfLevel(uint32_t level) { return 14 + uint64_t{level}; }
inline constexpr uint64_t kOldestBusVersion = BusVersionOfLevel(kOldestLevel);
inline constexpr uint64_t kBusVersion = BusVersionOfLevel(kHighestLevel);
inline constexpr size_t kNonceBytes = 32;
// The error of a handshake with a server that speaks to clients there.
inline constexpr std::string_view kIsClientPort =
    "it is a port for clients: the bus has another one, by default 10000 higher";

inline constexpr std::string_view kOtherSecret = "its cluster-secret is another one or none";

// How the two ends of a TLS link prove themselves.
struct TlsOffers {
  bool by_secret = false;
  bool by_certificate = false;

  bool any() const { return by_secret || by_certificate; }
};

struct Challenge {
  static constexpr uint8_t kType = 1;
  uint64_t bus_version = kBusVersion;
  NodeId node = 0;
  std::string nonce;
  TlsOffers offers = {};
};

struct Hello {
  static constexpr uint8_t kType = 2;
  uint64_t bus_version = kBusVersion;
  NodeId node = 0;
  uint64_t ring_id = 0;       // 0: no ring yet
  int64_t started_at_ms = 0;  // wall clock; tells two processes with one id apart
  int64_t up_ms = 0;          // for how long the process has run, whatever its wall clock says
  std::string cluster_name;
  Address address;    // of the acceptor, as the sender knows it
  std::string nonce;  // the sender's
  std::string proof;
  // The sender refuses peers below this level. The proof lacks it: it only explains a refusal.
  // Release 0.5.0 says 0 at level 0, but also without a ring, and in an empty ring of one.
  uint32_t level = 0;
  uint16_t tls_port = 0;       // announced to clients; 0: there is none
  uint16_t sentinel_port = 0;  // likewise
};

// Checks that each of the two nodes supports the level that the other demands.
Result<void> CheckLevels(const Hello& self, const Hello& peer);

enum class HelloRole : uint8_t { kDialler = 0, kAcceptor = 1 };

std::string Encode(const Challenge& challenge);
std::string Encode(const Hello& hello);
Result<Challenge> DecodeChallenge(std::span<const std::string_view> fields);
// If the hello has an older bus version, reads only that version.
Result<Hello> DecodeHello(std::span<const std::string_view> fields);

// One side of one connection.
class Handshake {
 public:
  Handshake(HelloRole role, std::string nonce, TlsOffers own = {})
      : role_(role), nonce_(std::move(nonce)), own_(own) {}

  // The acceptor's first frame.
  std::string Open(const Hello& self) const;
  // Takes the peer's next frame, and appends the answer to `out`, even for a refusal. `self`
  // describes this node, without nonce and proof. Returns true once both sides are authenticated.
  // An error says why the peer may not talk to this node.
  Result<bool> Receive(std::span<const std::string_view> fields, Hello self,
                       std::string_view secret, std::string* out);

  // The offer that the dialler has taken. Its hello must then wait for the TLS handshake.
  const TlsOffers& taken() const { return taken_; }
  // The acceptor learns that from its TLS handshake.
  void set_taken(TlsOffers taken) { taken_ = taken; }

  // The peer's hello. Trust it only after Receive has returned true.
  const Hello& peer() const { return peer_; }
  // Where to dial instead: the acceptor has proven itself, but announces this address.
  const std::optional<Address>& elsewhere() const { return elsewhere_; }
  // Whether this side is a dialler that has heard nothing yet.
  bool awaits_challenge() const { return role_ == HelloRole::kDialler && peer_nonce_.empty(); }

 private:
  Result<void> TakeChallenge(std::span<const std::string_view> fields);
  Result<void> CheckProtection() const;
  Result<void> Check(const Hello& self, std::string_view secret) const;
  void SayHello(Hello self, std::string_view secret, bool refuses, std::string* out) const;

  HelloRole role_;
  std::string nonce_;
  TlsOffers own_;
  TlsOffers offered_;  // by the acceptor
  TlsOffers taken_;
  std::string peer_nonce_;
  Hello peer_;
  std::optional<Address> elsewhere_;
};

}  // namespace cartwheel
