#include "net/grpc/call_output.h"

#include "net/buffers.h"

namespace vesper::net {

constexpr std::size_t kFullFrameBytes = std::size_t{16} * 1024;
constexpr std::size_t kKeptOutputBytes = 1024;
// A long reply may encode more bytes than fit into the current frame. This much of the budget is
// reserved for that excess from the start, so that the reply cannot fail half way for lack of
// memory.
constexpr std::size_t kLeftOverBytes = 2048;

void CallOutput::begin(std::string_view start, std::string buffer) {
  bytes_ = std::move(buffer);
  bytes_.clear();
  append_grpc_prefix(start.size() + (rest_ ? rest_->left() : 0), bytes_);
  bytes_ += start;
}

bool CallOutput::count() {
  if (!rest_) return share_.resize(bytes_.size());
  return share_.resize(std::max(bytes_.size(), kLeftOverBytes) + rest_->memory());
}

bool CallOutput::take(std::size_t most, ServerStream* stream, io::Output out) {
  if (rest_ && rest_->is_lost()) return false;
  const std::size_t start = out.size();
  out.text().append(bytes_, sent_, most);
  const std::size_t ready = out.size() - start;
  sent_ += ready;
  if (ready < most) stream ? stream->write(most - ready, out) : write_rest(most - ready, out);
  if (stream != nullptr && stream->is_broken()) return false;
  out.cut(start + most, bytes_);
  if (sent_ >= bytes_.size() / 2) {
    bytes_.erase(0, std::exchange(sent_, 0));
    if (bytes_.capacity() > kKeptOutputBytes) bytes_.shrink_to_fit();
  }
  return count();
}

void CallOutput::write_rest(std::size_t bytes, io::Output out) {
  if (!rest_) return;
  taken_ += bytes;
  rest_->write(bytes, out);
  if (rest_->left() == 0) rest_.reset();
}

bool CallOutput::take_progress() {
  if (taken_ < kFullFrameBytes) return false;
  taken_ = 0;
  return true;
}

void CallOutput::clear() {
  rest_.reset();
  empty(bytes_, 0);
  sent_ = 0;
  share_.give_back();
}

}  // namespace vesper::net
