// Writes the frames of an HTTP/2 client, and reads those of the server.
#pragma once

#include "tests/fuzz/targets.h"

namespace vesper::fuzz {

// Limits the size of a fuzzed call, so that the call's headers fit into one frame.
inline constexpr std::size_t kCallBytesMax = 4096;
inline constexpr char kDataFrame = 0;
inline constexpr char kHeadersFrame = 1;
inline constexpr char kResetFrame = 3;
inline constexpr char kSettingsFrame = 4;
inline constexpr char kWindowFrame = 8;
inline constexpr char kEndStream = 1;
inline constexpr char kEndHeaders = 4;

using Headers = std::vector<std::pair<std::string_view, std::string_view>>;

// Requires: fewer than 65536 bytes.
inline std::string frame_of(char type, char flags, char stream, std::string_view bytes) {
  const auto size = [&](int shift) { return static_cast<char>(bytes.size() >> shift); };
  return std::string{0, size(8), size(0), type, flags, 0, 0, 0, stream}.append(bytes);
}

// Appends `text` as an HPACK string literal (RFC 7541 section 5.2).
inline void append_literal(std::string_view text, std::string& out) {
  std::size_t size = text.size();
  if (size >= 127) {
    out += '\x7f';
    for (size -= 127; size >= 128; size /= 128) out += static_cast<char>(size % 128 + 128);
  }
  out.append(1, static_cast<char>(size)).append(text);
}

inline std::string frames_of_call(char stream, const Headers& headers, std::string_view body,
                                  std::size_t piece) {
  std::string block;
  for (const auto& [name, value] : headers) {
    block += '\0';
    append_literal(name, block);
    append_literal(value, block);
  }
  std::string frames = frame_of(kHeadersFrame, kEndHeaders, stream, block);
  while (body.size() > piece) frames += frame_of(kDataFrame, 0, stream, take_bytes(body, piece));
  return frames + frame_of(kDataFrame, kEndStream, stream, body);
}

inline std::string preface() {
  return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame_of(kSettingsFrame, 0, 0, "");
}

// Encodes `number` in big-endian order. Requires: number < 65536.
inline std::string four_bytes(int number) {
  return {0, 0, static_cast<char>(number >> 8), static_cast<char>(number)};
}

inline std::string cancel_frame(char stream) {
  return frame_of(kResetFrame, 0, stream, four_bytes(8));
}

// Returns a SETTINGS frame that sets the initial flow-control window of all streams.
inline std::string window_setting(int bytes) {
  return frame_of(kSettingsFrame, 0, 0, std::string{0, 4} + four_bytes(bytes));
}

inline std::string window_update(char stream, int bytes) {
  return frame_of(kWindowFrame, 0, stream, four_bytes(bytes));
}

struct Frame {
  char type;
  std::size_t stream;
  std::string_view payload;
};

inline std::vector<Frame> frames_in(std::string_view bytes) {
  std::vector<Frame> frames;
  while (!bytes.empty()) {
    const std::size_t length = take_length(bytes, 3);
    require(bytes.size() >= 6 + length, "the server sends whole frames");
    frames.push_back(
        {take_bytes(bytes, 2).front(), take_length(bytes, 4), take_bytes(bytes, length)});
  }
  return frames;
}

inline std::string data_in(std::string_view bytes) {
  std::string data;
  for (const Frame& frame : frames_in(bytes)) {
    if (frame.type == kDataFrame) data += frame.payload;
  }
  return data;
}

}  // namespace vesper::fuzz
