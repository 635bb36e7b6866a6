// What may reach CAF of a connection between nodes. CAF decodes whatever it is sent: it allocates what a length says,
// and follows nested values until the stack ends. So an unauthenticated peer gets nothing to CAF but the few frames
// that make a link, and these are looked at byte by byte. Once the peer is known, headers are checked and nothing else.
//
// A frame of BASP, the protocol of CAF 0.17: a header of 32 bytes, then as many bytes as it says.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace crema::protocol {

class basp_gate {
public:
  enum class side : uint8_t { dialled, accepted };
  enum class verdict : uint8_t {
    pass,
    skip,  ///< Well-formed, but no business of an unauthenticated peer's. Also what CAF itself says when it meets a
           ///< node.
    close, ///< The connection.
  };
  static constexpr size_t header_bytes = 32;
  static constexpr size_t id_bytes = 32; ///< Of a node id as CAF sends it.
  static constexpr uint32_t unauthenticated_bytes_max = 64 * 1024;
  /// A node that is refused says hello again and again, but not for ever on one connection: CAF remembers who did.
  static constexpr size_t words_max = 1000;

  /// @param self the id of this node's CAF, id_bytes long.
  basp_gate(side by, std::string self) : by_(by), self_(std::move(self)) {}

  /// Frames that are a header and nothing else. The first is crema's own: CAF never sees it.
  static std::string ticket_frame(uint64_t ticket);
  static std::string heartbeat_frame();

  /// A header has come. @returns how many bytes follow it, or nothing: the connection is to be closed.
  std::optional<uint32_t> begin(std::string_view header);
  /// Of the frame that has begun, if it is a message from one actor to another that is neither request nor response.
  struct actors {
    uint64_t from, to;
  };
  const std::optional<actors>& plain_message() const { return plain_message_; }
  /// Of the frame that has begun, if it is the first and asks to make this the link of a lane. Nothing follows it.
  const std::optional<uint64_t>& ticket() const { return ticket_; }
  /// The rest of that frame has come. Not asked when the peer is known.
  verdict judge(std::string_view payload);

  /// Whoever dials an address of the configuration and finds a node there knows it. Who was dialled knows a peer whose
  /// hello was accepted: that is told.
  void recognise() { known_ = true; }
  bool known() const { return known_; }
  /// The id that the peer gave; empty: none yet.
  const std::string& peer() const { return peer_; }
  /// How often it has asked to be let in.
  size_t words() const { return words_; }

private:
  verdict judge_greeting(std::string_view payload);
  verdict judge_message(std::string_view payload);

  side by_;
  std::string self_, peer_;
  bool known_ = false;
  size_t words_ = 0;
  uint8_t operation_ = 0, flags_ = 0; ///< Of the frame that has begun.
  std::optional<actors> plain_message_;
  std::optional<uint64_t> ticket_;
};

} // namespace crema::protocol
