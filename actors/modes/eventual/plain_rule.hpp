// The value rule of a get, put or remove in a bucket with last-write-wins or siblings.
#pragma once

#include "actors/modes/eventual/operation_parts.hpp"

namespace crema {

class plain_rule : public value_rule, protected operation_part {
public:
  explicit plain_rule(const operation_part& part);

  result<next_step> after_read(const std::string& object) override;
  bool adds_data() const override;
  bool sets_deadline() const override { return request().ttl_ms != 0; }
  void also_replace(const protocol::dot_clock& writes) override;
  void prepare_put(node_id to, replica_op& op) override;
  std::optional<result<next_step>> on_write_answer(node_id from, replica_answer& answer) override;
  void after_write(dot given) override;

protected:
  void take_object(const std::string& object);
  client_reply acknowledgement(dot given);

private:
  static constexpr uint8_t rereads_max = 32;

  bool read_values(const std::string& object, client_reply& r) const;

  protocol::dot_clock replaced_; // The versions that the write replaces.
  bool has_context_;             // The client or the read has named them.
  bool existed_ = false;
  uint8_t rereads_ = 0;
};

} // namespace crema
