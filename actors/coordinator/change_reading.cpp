#include "actors/coordinator/change_reading.hpp"

#include "protocol/modes/strong/primary/internal_commands.hpp"

#include <map>
#include <utility>

namespace crema {

namespace {

using protocol::change_page;
using protocol::feed_mark;
namespace strong = protocol::strong;

result<change_page> page_in(std::string_view bytes) {
  auto page = change_page::decode(bytes);
  return page ? result<change_page>{std::move(*page)} : fail(errc::storage_failure, "a page cannot be decoded");
}

class change_reading final : public reply_sink, public std::enable_shared_from_this<change_reading> {
public:
  change_reading(listing_port& port, const protocol::bucket& bucket, changes_query query)
      : port_(port), bucket_(bucket), answer_(std::move(query.answer)), surveys_(query.what.cursor.partitions.size()),
        owners_(surveys_.size()), call_(std::move(query.what), bucket.has_primaries()) {}

  /// One request asks a replica for the marks of all its partitions.
  void survey() {
    std::map<std::pair<node_id, size_t>, feed_request> requests;
    for (size_t i = 0; i < surveys_.size(); ++i) {
      auto hash = call_.cursor().partitions[i].dots.have.hash();
      for (auto node : members_to_ask(i)) {
        auto& x = requests[{node, port_.request_group(node, partition_of(i))}];
        x.partitions.push_back(partition_of(i));
        x.hashes.push_back(hash);
      }
    }
    awaited_ = requests.size() + 1;
    for (auto& [to, x] : requests) {
      x.bucket = bucket_.id;
      auto take = [self = shared_from_this(), node = to.first, asked = x.partitions](result<std::string> told) {
        self->take_marks(node, asked, told ? protocol::decode_marks(*told) : std::nullopt);
      };
      port_.ask_feed(to.first, std::move(x), std::move(take));
    }
    on_marks();
  }

  /// The pages of primaries.
  void deliver(std::vector<client_reply> replies) override {
    for (auto& r : replies) {
      auto told = r.values.empty() ? std::nullopt : strong::decode_reply(r.values.front().value);
      take_page(r.id, r.status == errc::ok ? page_in(told ? told->text : "") : unexpected{r.to_failure()});
    }
  }

private:
  partition_id partition_of(size_t index) const {
    return bucket_.in_one_partition ? bucket_.partition_of({}, port_.nodes().ring().partitions())
                                    : static_cast<partition_id>(index);
  }

  /// Notes those that cannot be asked as unread. A slow member is left out if the quorums allow it.
  std::vector<node_id> members_to_ask(size_t index) {
    const auto& nodes = port_.nodes();
    const auto& ring = nodes.ring();
    auto& survey = surveys_[index];
    std::vector<node_id> holders, asked;
    if (!bucket_.has_primaries()) {
      const auto& owners = owners_[index] = nodes.owners_of(partition_of(index), bucket_);
      survey.write_quorum = bucket_.least_write_quorum(owners.size());
      for (const auto& m : ring.members)
        if (bucket_.sloppy || ring.job || m.is_vacated() || contains(owners, m.id))
          holders.push_back(m.id);
    } else if (auto roles = ring.roles.find({bucket_.id, partition_of(index)}); roles != ring.roles.end()) {
      holders.push_back(roles->second.primary);
    }
    auto absent = static_cast<size_t>(count_if(holders, [&nodes](node_id x) { return !nodes.reachable(x); }));
    for (auto node : holders)
      if (!nodes.reachable(node) || (nodes[node].is_late && node != nodes.self() && ++absent < survey.write_quorum))
        survey.unread.push_back(port_.name_of(node));
      else
        asked.push_back(node);
    return asked;
  }

  /// An owner that is no source has an older ring, or may have lost writes. A next owner that is being filled has not.
  bool is_owner(node_id node, partition_id partition) const {
    return contains(owners_[bucket_.in_one_partition ? 0 : partition], node);
  }

  void take_marks(node_id node, const std::vector<partition_id>& asked, std::optional<std::vector<feed_mark>> marks) {
    if (!marks || marks->size() != asked.size())
      marks.emplace(asked.size(), feed_mark{feed_mark::kind::unreadable});
    auto name = port_.name_of(node);
    for (size_t i = 0; i < asked.size(); ++i) {
      auto& survey = surveys_[bucket_.in_one_partition ? 0 : asked[i]];
      auto& x = (*marks)[i];
      if (x.what == feed_mark::kind::unreadable || (x.what != feed_mark::kind::source && is_owner(node, asked[i])))
        survey.unread.push_back(name);
      else if (x.what != feed_mark::kind::absent)
        survey.answers.push_back({node, name, std::move(x)});
    }
    on_marks();
  }

  void on_marks() {
    if (--awaited_ > 0)
      return;
    const auto& nodes = port_.nodes();
    auto lead = 0; // Of the voters that can be reached over the others.
    for (const auto& m : nodes.ring().members)
      lead += !m.votes() ? 0 : nodes.reachable(m.id) ? 1 : -1;
    for (size_t i = 0; i < surveys_.size(); ++i) {
      surveys_[i].is_cut_off = lead <= 0;
      call_.take_survey(i, std::move(surveys_[i]));
    }
    ask_for_pages();
  }

  void ask_for_pages() {
    auto orders = call_.next_round();
    if (orders.empty())
      return answer_(call_.finish());
    awaited_ = orders.size();
    std::vector<client_request> for_primaries;
    for (auto& x : orders) {
      if (!bucket_.has_primaries()) {
        port_.ask_feed(x.node, {message_version_newest, 0, bucket_.id, {partition_of(x.index)}, {}, std::move(x.query)},
                       [self = shared_from_this(), index = x.index](const result<std::string>& told) {
                         self->take_page(index, told.and_then(page_in));
                       });
        continue;
      }
      auto& r = for_primaries.emplace_back();
      r.id = x.index;
      r.what = client_request::kind::run;
      r.bucket = bucket_.id;
      r.key = "-"; // It is about none.
      r.partition = partition_of(x.index);
      r.value = strong::encode_command({strong::internal::name::feed, x.query});
    }
    if (!for_primaries.empty())
      port_.submit(shared_from_this(), std::move(for_primaries));
  }

  void take_page(size_t index, result<change_page> page) {
    if (port_.nodes().ring().successor_of(bucket_.id) != nullptr) // The request may have run in that bucket.
      page = change_page{protocol::feed_loss::sharded};
    call_.take_page(index, std::move(page));
    if (--awaited_ == 0)
      ask_for_pages();
  }

  listing_port& port_;
  protocol::bucket bucket_;
  std::function<void(protocol::feed_result)> answer_;
  std::vector<protocol::partition_survey> surveys_;
  std::vector<std::vector<node_id>> owners_; // Of each leaderless partition.
  protocol::feed_call call_;
  size_t awaited_ = 0;
};

} // namespace

void read_changes(listing_port& port, changes_query query) {
  const auto& ring = port.nodes().ring();
  const auto& cursor = query.what.cursor;
  const auto* bucket = ring.find_bucket(cursor.bucket);
  if (ring.successor_of(cursor.bucket) != nullptr)
    return query.answer({protocol::too_old(protocol::feed_loss::sharded)});
  if (bucket == nullptr || bucket->stage != protocol::bucket_stage::serving)
    return query.answer({failure{errc::no_quorum, "this node does not know the bucket at present"}});
  if (cursor.partitions.size() != bucket->partitions_in_use(ring.partitions()))
    return query.answer({failure{errc::bad_request, "invalid cursor: it has another number of partitions"}});
  std::make_shared<change_reading>(port, *bucket, std::move(query))->survey();
}

} // namespace crema
