#include "apps/backup/packed_file.hpp"

#include <fmt/format.h>
#include <openssl/evp.h>
#include <zstd.h>

#include <utility>

namespace crema::cli {

namespace {

// One file of each backup is read at the same time, and there may be hundreds.
constexpr size_t piece_bytes = size_t{16} << 10;
constexpr int whole_window_log = 19, changes_window_log = 16;

std::string end_of_digest(EVP_MD_CTX* digest) {
  unsigned char bytes[EVP_MAX_MD_SIZE];
  unsigned int size = 0;
  EVP_DigestFinal_ex(digest, bytes, &size);
  return fmt::format("{:02x}", fmt::join(bytes, bytes + size, ""));
}

std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> new_digest() {
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> digest{EVP_MD_CTX_new(), EVP_MD_CTX_free};
  EVP_DigestInit_ex(digest.get(), EVP_sha256(), nullptr);
  return digest;
}

} // namespace

std::string sha256_of(std::string_view bytes) {
  auto digest = new_digest();
  EVP_DigestUpdate(digest.get(), bytes.data(), bytes.size());
  return end_of_digest(digest.get());
}

std::string damage_of(backup_target& target, const file_facts& file) {
  auto unreadable = [](const failure& x) { return "cannot be read: " + x.text; };
  auto size = target.size_of(file.name);
  if (!size)
    return unreadable(size.error());
  if (!*size)
    return "is missing";
  if (**size != file.bytes)
    return "is damaged: it has " + std::to_string(**size) + " bytes, and had " + std::to_string(file.bytes);
  auto source = target.open(file.name);
  if (!source)
    return unreadable(source.error());
  uint64_t bytes = 0;
  for (auto digest = new_digest();;) {
    auto piece = (*source)->read();
    if (!piece)
      return unreadable(piece.error());
    bytes += piece->size();
    if (piece->empty() && bytes != file.bytes) // The store has just told the right size, so the file may be sound.
      return "cannot be read: the store has sent " + std::to_string(bytes) + " of its " + std::to_string(file.bytes) +
             " bytes";
    if (piece->empty())
      return end_of_digest(digest.get()) != file.sha256 ? "is damaged" : "";
    EVP_DigestUpdate(digest.get(), piece->data(), piece->size());
  }
}

// -- Writing ----------------------------------------------------------------------------------------------------------

packed_writer::packed_writer(bool is_whole) : packer_(ZSTD_createCCtx(), ZSTD_freeCCtx), digest_(new_digest()) {
  ZSTD_CCtx_setParameter(packer_.get(), ZSTD_c_windowLog, is_whole ? whole_window_log : changes_window_log);
  ZSTD_CCtx_setParameter(packer_.get(), ZSTD_c_checksumFlag, 1); // Whoever unpacks it sees damage, too.
}

bool packed_writer::check(const result<void>& outcome) {
  if (!outcome)
    error_ = outcome.error().text;
  return outcome.has_value();
}

bool packed_writer::create(backup_target& target, const std::string& name) {
  path_ = target.path_of(name);
  facts_.name = name;
  return check(target.create(name).transform([this](auto file) { file_ = std::move(file); }));
}

bool packed_writer::write(std::string_view lines) { return pack(lines, false); }

bool packed_writer::pack(std::string_view bytes, bool end) {
  if (!error_.empty())
    return false;
  ZSTD_inBuffer in{bytes.data(), bytes.size(), 0};
  for (size_t left = 1; left > 0;) {
    packed_.resize(piece_bytes);
    ZSTD_outBuffer out{packed_.data(), packed_.size(), 0};
    left = ZSTD_compressStream2(packer_.get(), &out, &in, end ? ZSTD_e_end : ZSTD_e_continue);
    if (ZSTD_isError(left) != 0) {
      error_ = path_ + ": cannot pack: " + ZSTD_getErrorName(left);
      return false;
    }
    if (!end)
      left = in.size - in.pos;
    EVP_DigestUpdate(digest_.get(), packed_.data(), out.pos);
    facts_.bytes += out.pos;
    if (!check(file_->write({packed_.data(), out.pos})))
      return false;
  }
  return true;
}

bool packed_writer::finish() {
  if (!pack({}, true) || !check(file_->finish()))
    return false;
  facts_.sha256 = end_of_digest(digest_.get());
  return true;
}

// -- Reading ----------------------------------------------------------------------------------------------------------

packed_reader::packed_reader() : unpacker_(ZSTD_createDCtx(), ZSTD_freeDCtx) {}

bool packed_reader::fail(const std::string& why) {
  error_ = path_ + ": " + why;
  return false;
}

bool packed_reader::open(backup_target& target, const std::string& name) {
  path_ = target.path_of(name);
  if (auto file = target.open(name))
    file_ = std::move(*file);
  else
    error_ = file.error().text;
  return error_.empty();
}

bool packed_reader::fill() {
  if (at_ >= buffer_.size() / 2) { // Moved less than once a byte.
    buffer_.erase(0, at_);
    at_ = 0;
  }
  while (error_.empty()) {
    if (packed_.empty() && !has_more_) {
      auto piece = file_->read();
      if (!piece) {
        error_ = piece.error().text;
        return false;
      }
      if (piece->empty())
        return within_ ? fail("is cut off") : false;
      packed_ = *piece;
    }
    auto size = buffer_.size();
    buffer_.resize(size + piece_bytes);
    ZSTD_inBuffer in{packed_.data(), packed_.size(), 0};
    ZSTD_outBuffer out{buffer_.data() + size, piece_bytes, 0};
    auto left = ZSTD_decompressStream(unpacker_.get(), &out, &in);
    packed_.remove_prefix(in.pos);
    buffer_.resize(size + out.pos);
    if (ZSTD_isError(left) != 0)
      return fail(std::string{"cannot be unpacked: "} + ZSTD_getErrorName(left));
    within_ = left > 0;
    has_more_ = within_ && out.pos == piece_bytes;
    if (out.pos > 0)
      return true;
  }
  return false;
}

std::string_view packed_reader::peek_at_long_line() {
  if (buffer_.capacity() > 8 * piece_bytes) { // The line before was long.
    buffer_.erase(0, std::exchange(at_, 0));
    buffer_.shrink_to_fit();
  }
  while (buffer_.size() - at_ < piece_bytes && buffer_.find('\n', at_) == std::string::npos && fill()) {
  }
  auto rest = std::string_view{buffer_}.substr(at_);
  return !rest.contains('\n') ? rest : "";
}

std::optional<std::string_view> packed_reader::next() {
  for (size_t looked_at = 0;;) {
    auto rest = std::string_view{buffer_}.substr(at_);
    if (auto end = rest.find('\n', looked_at); end != std::string_view::npos) {
      at_ += end + 1;
      return rest.substr(0, end);
    }
    looked_at = rest.size();
    if (!fill()) {
      if (error_.empty() && !rest.empty())
        fail("ends within a line");
      return std::nullopt;
    }
  }
}

} // namespace crema::cli
