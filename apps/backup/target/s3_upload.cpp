#include "apps/backup/target/s3_upload.hpp"

#include "apps/backup/target/s3_text.hpp"
#include "base/text.hpp"
#include "base/whole_number.hpp"

#include <fmt/format.h>

#include <random>

namespace crema::cli {

namespace {

/// S3 wants at least 5 MiB in each part but the last, and some servers want equal parts.
constexpr size_t upload_part_bytes = size_t{8} << 20;
constexpr size_t upload_parts_max = 10'000;
constexpr const char* token_header = "x-amz-meta-upload";

s3_request abort_request(const std::string& name, const std::string& upload_id) {
  s3_request request{"DELETE", name, {{"uploadId", upload_id}}};
  request.expected_errors = {403, 404}; // Without the right to abort, a lifecycle rule of the bucket has to.
  return request;
}

/// True for "0002/carts-1.values.zst". A longer prefix may belong to another cluster.
bool is_file_of_backup(std::string_view name) {
  auto parts = split(name, '/');
  return parts.size() == 2 && protocol::parse_whole<uint64_t>(parts[0]) && parts[1].size() > 4 &&
         parts[1].substr(parts[1].size() - 4) == ".zst";
}

} // namespace

s3_upload::~s3_upload() {
  if (!upload_id_.empty())
    std::ignore = client_.send(abort_request(name_, upload_id_)); // After a failure, the next run aborts it.
}

result<s3_reply> s3_upload::send(s3_request x) {
  x.guard = [this] { return lock_.check(); };
  return client_.send(std::move(x));
}

result<void> s3_upload::write(std::string_view bytes) {
  while (!bytes.empty()) {
    if (buffer_.size() == upload_part_bytes)
      CREMA_CHECK(send_part());
    auto piece = bytes.substr(0, upload_part_bytes - buffer_.size());
    buffer_.reserve(upload_part_bytes);
    buffer_ += piece;
    bytes.remove_prefix(piece.size());
  }
  return {};
}

result<void> s3_upload::finish() {
  if (upload_id_.empty()) {
    CREMA_CHECK(send({"PUT", name_, {}, buffer_}));
    return {};
  }
  CREMA_CHECK(send_part());
  return complete();
}

result<void> s3_upload::begin() {
  std::random_device random;
  token_ = fmt::format("{:08x}{:08x}", random(), random());
  s3_request request{"POST", name_, {{"uploads", ""}}};
  request.headers = {fmt::format("{}: {}", token_header, token_)};
  request.root = "InitiateMultipartUploadResult";
  CREMA_TRY(auto reply, send(request));
  upload_id_ = xml_text(reply.body, "UploadId");
  if (upload_id_.empty())
    return fail(client_.settings().url_of(name_) + ": the server has given the upload no id");
  return {};
}

result<void> s3_upload::send_part() {
  if (upload_id_.empty())
    CREMA_CHECK(begin());
  if (etags_.size() == upload_parts_max)
    return fail(client_.settings().url_of(name_) + " is too large for an upload to S3");
  CREMA_TRY(
      auto reply,
      send({"PUT", name_, {{"partNumber", std::to_string(etags_.size() + 1)}, {"uploadId", upload_id_}}, buffer_}));
  etags_.push_back(reply.headers["etag"]);
  bytes_ += buffer_.size();
  buffer_.clear();
  return {};
}

result<void> s3_upload::complete() {
  std::string parts = R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)";
  for (size_t i = 0; i < etags_.size(); ++i)
    parts += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", i + 1, xml_escaped(etags_[i]));
  parts += "</CompleteMultipartUpload>";
  s3_request request{"POST", name_, {{"uploadId", upload_id_}}, parts};
  request.root = "CompleteMultipartUploadResult";
  // If a reply is lost, the next attempt finds the upload gone. So the object decides whether it has succeeded.
  auto completed = send(request);
  auto stored = client_.send({"HEAD", name_});
  if (!stored || stored->headers["content-length"] != std::to_string(bytes_) ||
      (!completed && stored->headers[token_header] != token_))
    return !completed ? unexpected{completed.error()}
           : !stored  ? unexpected{stored.error()}
                      : fail(client_.settings().url_of(name_) + ": the server has stored another size than was sent");
  upload_id_.clear();
  return {};
}

result<void> s3_upload::abort_all(s3_client& client, s3_lock& lock) {
  const auto& prefix = client.settings().prefix;
  s3_request listing{"GET", std::nullopt, {{"prefix", prefix}, {"uploads", ""}}};
  listing.root = "ListMultipartUploadsResult";
  listing.expected_errors = {400, 403, 404, 405, 501}; // The user or the server may lack this listing.
  std::vector<s3_request> aborts;
  CREMA_CHECK(client.for_each_page(
      listing, {{"NextKeyMarker", "key-marker"}, {"NextUploadIdMarker", "upload-id-marker"}}, [&](auto page) {
        for (auto x : xml_elements(page, "Upload"))
          if (auto key = xml_text(x, "Key"); key.starts_with(prefix) && is_file_of_backup(key.substr(prefix.size())))
            aborts.push_back(abort_request(key.substr(prefix.size()), xml_text(x, "UploadId")));
      }));
  for (auto& x : aborts) {
    x.guard = [&lock] { return lock.check(); };
    CREMA_CHECK(client.send(x));
  }
  return {};
}

} // namespace crema::cli
